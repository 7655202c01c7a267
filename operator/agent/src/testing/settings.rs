//! The in-memory host lets no change edit its addresses or name. The simulation and the lab test that.

use std::io;
use std::net::{IpAddr, SocketAddr};

use pvecm_core::net::host_files::KernelStep;
use pvecm_core::situation::uses::Table;

use super::{FakeHost, Fault, failure};
use crate::ports::{FileMetadata, HostError, HostSettings};

impl HostSettings for FakeHost {
    fn allows_edits(&self) -> bool {
        false
    }
    fn read_text(&self, path: &str) -> io::Result<Option<String>> {
        let is_hit = |fault: &Fault| matches!(fault, Fault::PathUnreadable(it) if *it == path);
        if self.world().faults.iter().any(is_hit) {
            return Err(nix::Error::EIO.into());
        }
        Ok(self.world().own_files.get(path).filter(|text| !text.is_empty()).cloned())
    }
    fn list_directory(&self, path: &str) -> Vec<String> {
        let name = |file: &String| Some(file.strip_prefix(path)?.split('/').next()?.to_owned());
        let mut names: Vec<_> = self.world().own_files.keys().filter_map(name).collect();
        names.dedup();
        names
    }
    fn write_text(&self, path: &str, text: &str) -> io::Result<()> {
        self.world().own_files.insert(path.to_owned(), text.to_owned());
        Ok(())
    }
    fn metadata(&self, path: &str) -> Option<FileMetadata> {
        let bytes = self.read_text(path).ok()??.len() as u64;
        Some(FileMetadata {
            bytes,
            mode: self.world().health.modes.get(path).copied().unwrap_or(0o644),
        })
    }
    fn set_mode(&self, path: &str, mode: u32) -> io::Result<()> {
        self.world().health.modes.insert(path.to_owned(), mode);
        Ok(())
    }
    fn lock_interfaces(&self) -> io::Result<Box<dyn Send>> {
        Ok(Box::new(()))
    }
    fn change_kernel(&self, _: &KernelStep) -> Result<(), HostError> {
        Err(failure("this host has no kernel"))
    }
    fn refresh_daemons(&self, _: bool) -> Result<(), HostError> {
        Ok(())
    }
    fn is_lookup_slow(&self, _: IpAddr) -> Result<bool, HostError> {
        Ok(false)
    }
    fn visit_files(&self, _: &mut dyn FnMut(&str, &str)) -> io::Result<()> {
        Ok(())
    }
    fn is_as_shipped(&self, _: &str) -> bool {
        false
    }
    fn kernel_table(&self, _: Table) -> io::Result<String> {
        Ok(String::new())
    }
    fn api_server(&self) -> Vec<SocketAddr> {
        vec![([192, 0, 2, 1], 6443).into()]
    }
}
