//! The in-memory host allows no host edits. The simulation and the lab test them.

use std::io;
use std::net::{IpAddr, SocketAddr};

use pvecm_core::net::host_files::KernelStep;
use pvecm_core::situation::uses::Table;

use super::{FakeHost, failure};
use crate::ports::{HostError, HostSettings};

impl HostSettings for FakeHost {
    fn allows_edits(&self) -> bool {
        false
    }
    fn read_text(&self, _: &str) -> io::Result<Option<String>> {
        Ok(None)
    }
    fn list_directory(&self, _: &str) -> Vec<String> {
        Vec::new()
    }
    fn write_text(&self, _: &str, _: &str) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    fn lock_interfaces(&self) -> io::Result<Box<dyn Send>> {
        Err(io::ErrorKind::Unsupported.into())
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
