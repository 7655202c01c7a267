//! The host's addresses and name, and the privileged unit with its timer. The unit outlives the agent,
//! and the power may fail before each of its effects.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use pvecm_agent::host::host_edit::step;
use pvecm_agent::ports::{DiskFile, HostError, HostSettings};
use pvecm_core::net::host_files::{HOSTNAME, HOSTS, KernelStep};
use pvecm_core::situation::uses::Table;

use super::{Port, wait_ms};
use crate::model::World;

/// The API server is behind the router.
pub(super) const API_SERVER: SocketAddr =
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 9, 0, 1)), 6443);
const TIMER_MS: u64 = 5_000;

impl Port {
    /// The process of the unit for host edits.
    pub(super) fn unit(&self) -> Self {
        Self { unit_of_boot: Some(self.inspect(|world| world.hosts[self.at].boot)), ..self.clone() }
    }

    fn has_power(&self, world: &World) -> bool {
        world.hosts[self.at].up && Some(world.hosts[self.at].boot) == self.unit_of_boot
    }

    /// Runs the unit now, and by its timer while the edit is open.
    pub(super) async fn start_host_edit(self) -> Result<(), HostError> {
        wait_ms(100).await;
        let is_open = step(&self.host());
        if !matches!(is_open, Ok(false)) {
            tokio::spawn(async move {
                wait_ms(TIMER_MS).await;
                while self.inspect(|world| self.has_power(world))
                    && !matches!(step(&self.host()), Ok(false))
                {
                    wait_ms(TIMER_MS).await;
                }
            });
        }
        is_open.map(drop)
    }

    /// What a boot does before it starts corosync: the host name, the unit, and the network.
    pub fn boot_settings(&self) {
        let allows_edits = self.shared.with(|world| {
            let host = &mut world.hosts[self.at];
            host.hostname =
                host.settings.files.get(HOSTNAME).unwrap_or(&host.name).trim().to_owned();
            host.settings.allows_edits
        });
        if allows_edits && step(&self.unit().host()).is_ok() {
            self.shared.with(|world| world.hosts[self.at].start_networking());
        }
    }

    fn edit_host(&self, edit: impl FnOnce(&mut World)) -> io::Result<()> {
        if self.unit_of_boot.is_none() {
            self.effect(edit);
            return Ok(());
        }
        self.shared.with(|world| {
            if self.has_power(world)
                && world.rates.agent_crash > 0
                && world.all_have_power()
                && world.feature_rng.chance(20)
            {
                world.record("power cut inside a host edit", self.at);
                world.power_cut(self.at);
            }
            self.has_power(world).then(|| edit(world)).ok_or_else(|| io::Error::other("no power"))
        })
    }
}

impl World {
    fn all_have_power(&self) -> bool {
        self.hosts.iter().all(|host| host.up || host.off)
    }
}

impl HostSettings for Port {
    fn allows_edits(&self) -> bool {
        self.inspect(|world| world.hosts[self.at].settings.allows_edits)
    }
    fn read_text(&self, path: &str) -> io::Result<Option<String>> {
        self.inspect(|world| {
            let host = &world.hosts[self.at];
            let hosts = host.disk.get(&DiskFile::Hosts).filter(|_| path == HOSTS);
            Ok(hosts
                .map(|bytes| String::from_utf8_lossy(bytes).into_owned())
                .or_else(|| host.settings.files.get(path).cloned()))
        })
    }
    /// The only sourced file is the agent's own, which it reads by name.
    fn list_directory(&self, _: &str) -> Vec<String> {
        Vec::new()
    }
    fn write_text(&self, path: &str, text: &str) -> io::Result<()> {
        self.edit_host(|world| {
            let host = &mut world.hosts[self.at];
            match (path, text) {
                (HOSTS, _) => _ = host.disk.insert(DiskFile::Hosts, text.into()),
                (_, "") => _ = host.settings.files.remove(path),
                _ => _ = host.settings.files.insert(path.to_owned(), text.to_owned()),
            }
        })
    }
    fn lock_interfaces(&self) -> io::Result<Box<dyn Send>> {
        Ok(Box::new(()))
    }
    fn change_kernel(&self, step: &KernelStep) -> Result<(), HostError> {
        Ok(self.edit_host(|world| {
            world.note("kernel", self.at, || format!("{step:?}"));
            world.hosts[self.at].change_kernel(step);
            world.settle();
        })?)
    }
    fn refresh_daemons(&self, has_new_name: bool) -> Result<(), HostError> {
        if has_new_name {
            self.effect(|world| {
                world.restart_lrm(self.at);
                world.stop_crm(self.at);
                world.start_ha_daemons(self.at);
            });
        }
        Ok(())
    }
    fn is_lookup_slow(&self, _: IpAddr) -> Result<bool, HostError> {
        Ok(false)
    }
    fn visit_files(&self, visit: &mut dyn FnMut(&str, &str)) -> io::Result<()> {
        let mut files = self.inspect(|world| world.hosts[self.at].settings.files.clone());
        files.extend(self.read_text(HOSTS)?.map(|text| (HOSTS.to_owned(), text)));
        files
            .iter()
            .filter(|(path, _)| path.starts_with("/etc/"))
            .for_each(|(path, text)| visit(path, text));
        Ok(())
    }
    fn is_as_shipped(&self, _: &str) -> bool {
        false
    }
    fn kernel_table(&self, _: Table) -> io::Result<String> {
        Ok(String::new())
    }
    fn api_server(&self) -> Vec<SocketAddr> {
        vec![API_SERVER]
    }
}
