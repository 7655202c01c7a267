//! Checks, makes and verifies an edit of this host's addresses.

use std::future::ready;
use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;
use pvecm_core::change::{HostAction, HostEdit};
use pvecm_core::conf::{Config, Document};
use pvecm_core::kinds::address::host::{Interface, Machine, PATHS};
use pvecm_core::net::host_files::{EditRefusal, Settings};
use pvecm_core::net::link_quality::Limits;
use pvecm_core::situation::rehearsal::AddressMove;

use super::trust::announce_address;
use crate::host::paths::any_answers;
use crate::host::small_file;
use crate::ports::{DiskFile, Host, InterfaceAddress, NetworkPath, Reach};
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::host_edit::{edit, state, within};
use crate::stage::peer_trial::{still_reaches, working_peers};
use crate::stage::task::Task;

/// An interface negotiates its speed for a few seconds, and the other hosts begin a little later.
const SETTLES_MS: u64 = 15_000;
const SERVER_MS: u64 = 8_000;

/// Runs an action that is no rename.
pub async fn run(host: &Host, task: &Task<'_>, action: &HostAction) -> Result<(), ActionError> {
    let is_new = state(host, task).map_err(not_started)?.is_none();
    if is_new && let HostEdit::RemoveAddresses { addresses } = &action.edit {
        check_not_linked(host, addresses).map_err(not_started)?;
    }
    let is_own_switch = matches!(&action.edit, HostEdit::UseAddress { node, .. }
        if node.as_str() == host.machine.hostname());
    let may_cut_off = is_own_switch || matches!(action.edit, HostEdit::RemoveAddresses { .. });
    let peers = if is_new && may_cut_off { working_peers(host) } else { Vec::new() };
    let checks = async {
        verify(host, task, action).await?;
        still_reaches(host, &peers).await
    };
    let result = edit(host, task, action, checks).await;
    if is_own_switch && matches!(result, Err(ActionError::RolledBack(_))) {
        announce_again(host, task).await.map_err(ActionError::Failed)?;
    }
    result
}

/// After a rollback of /etc/hosts, pmxcfs, the certificate and the firewall may still have the new address.
async fn announce_again(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    let name = host.machine.hostname();
    let announced = host.node_files.node_addresses().remove(&name);
    if announced.is_some_and(|it| !host.machine.resolve(&name).unwrap_or_default().contains(&it)) {
        announce_address(host, task).await.map_err(ActionError::into_cause)?;
        host.settings.refresh_daemons(false)?;
    }
    Ok(())
}

/// Makes the remaining steps of this host's move on copies of its files.
pub fn refusals(
    host: &Host,
    AddressMove { from, to, .. }: &AddressMove,
    gateway: Option<IpAddr>,
) -> Result<Vec<StageError>, StageError> {
    let Some(InterfaceAddress { interface, .. }) = own(host, from.addr()) else {
        return Ok(Vec::new());
    };
    let name = host.machine.hostname();
    let files = host.settings.read_files(PATHS)?;
    let addresses: Vec<IpNet> =
        host.machine.addresses().iter().filter_map(|it| it.cidr.parse().ok()).collect();
    let machine = Machine { name: &name, files: &files, addresses: &addresses };
    let in_use = Settings::of(&files, &name).name_address;
    let of_files = if in_use.is_none_or(|address| address == from.addr()) {
        // The interface has an address, so it is up. Its MTU stays.
        let nic = Interface { name: &interface, is_up: true, mtu: 0 };
        machine.try_move(nic, from.addr(), *to, gateway.filter(|it| to.contains(it))).err()
    } else {
        None
    };
    let of_network =
        own(host, to.addr()).is_none().then(|| check_free(host, &interface, to.addr()));
    Ok(of_files.map(Into::into).into_iter().chain(of_network.and_then(Result::err)).collect())
}

fn own(host: &Host, address: IpAddr) -> Option<InterfaceAddress> {
    host.machine.addresses().into_iter().find(|it| it.ip() == Some(address))
}

/// Fails if the links and the witness are unknown, because an edit could cut them off.
fn config(host: &Host) -> Result<Option<Config>, StageError> {
    Ok(small_file::read_with(host, DiskFile::Conf, |bytes| Config::parse(&bytes)).or_fail()?)
}

fn qnetd_address(host: &Host) -> Result<Option<SocketAddr>, StageError> {
    let file = small_file::read_with(host, DiskFile::Conf, |bytes| {
        let document = Document::parse(&bytes);
        Config::read(&document).map(|config| (config.quorum.device, document.qnetd_port()))
    });
    let Some((Some(device), port)) = file.or_fail()? else { return Ok(None) };
    let ip = device.host.and_then(|host| host.parse().ok());
    Ok(ip.map(|ip| SocketAddr::new(ip, port)))
}

/// corosync.conf may have a name for the address, which only this host can resolve.
fn check_not_linked(host: &Host, addresses: &[IpAddr]) -> Result<(), StageError> {
    for (link, text) in
        config(host)?.into_iter().flat_map(|it| it.nodes).flat_map(|node| node.addresses)
    {
        let resolved = text
            .parse()
            .map_or_else(|_| host.machine.resolve(&text).unwrap_or_default(), |ip| [ip].into());
        if let Some(address) = addresses.iter().find(|it| resolved.contains(it)) {
            return Err(EditRefusal::InUse {
                what: address.to_string(),
                users: vec![format!("link {link}")],
            }
            .into());
        }
    }
    Ok(())
}

async fn verify(
    host: &Host,
    task: &Task<'_>,
    HostAction { edit, only_checks }: &HostAction,
) -> Result<(), StageError> {
    match edit {
        HostEdit::AddAddress { interface, address, .. } if *only_checks => {
            let has_carrier =
                || host.inspector.interface(interface).is_some_and(|it| it.has_carrier);
            within(host, SETTLES_MS, || {
                ready(
                    has_carrier()
                        .then_some(())
                        .ok_or_else(|| StageError::NoCarrier(interface.clone())),
                )
            })
            .await?;
            check_free(host, interface, address.addr())
        }
        HostEdit::AddAddress { address, mtu, peers, gateway, .. } => {
            within(host, SETTLES_MS, || {
                ready(reaches(host, address.addr(), peers, mtu.is_some(), *gateway))
            })
            .await?;
            reaches_servers(host).await
        }
        HostEdit::UseAddress { node, to, gateway, .. }
            if node.as_str() == host.machine.hostname() && !only_checks =>
        {
            reaches(host, *to, &[], false, *gateway)?;
            reaches_servers(host).await?;
            announce_address(host, task).await.map_err(ActionError::into_cause)?;
            Ok(host.settings.refresh_daemons(false)?)
        }
        HostEdit::RemoveAddresses { addresses } => {
            match addresses.iter().find(|it| own(host, **it).is_some()) {
                Some(address) => Err(StageError::AddressNotApplied(*address)),
                None => reaches_servers(host).await,
            }
        }
        HostEdit::UseAddress { .. } | HostEdit::Rename { .. } => Ok(()),
    }
}

/// Asks by ARP whether another machine has the address.
fn check_free(host: &Host, nic: &str, address: IpAddr) -> Result<(), StageError> {
    let path = NetworkPath { nic, from: address, address, limits: Limits::default() };
    let claimed = host.network.survey(&[], &[path]).claimed.pop().transpose()?;
    claimed.flatten().map_or(Ok(()), |mac| Err(StageError::AddressInUse(address, mac)))
}

/// Checks that this host has an address, and that its neighbours answer there.
fn reaches(
    host: &Host,
    from: IpAddr,
    peers: &[IpAddr],
    has_mtu: bool,
    gateway: Option<IpAddr>,
) -> Result<(), StageError> {
    let nic = &own(host, from).ok_or(StageError::AddressNotApplied(from))?.interface;
    let path =
        |address: &IpAddr| NetworkPath { nic, from, address: *address, limits: Limits::default() };
    let paths: Vec<_> = gateway.iter().chain(peers).map(path).collect();
    for (NetworkPath { address, .. }, found) in
        paths.iter().copied().zip(host.network.survey(&paths, &[]).ways)
    {
        let large = match found?.reach {
            Reach::Absent | Reach::Unknown if Some(address) == gateway => {
                return Err(StageError::GatewaySilent(address, nic.clone()));
            }
            Reach::Absent | Reach::Unknown => {
                return Err(StageError::PeerSilent(address, nic.clone()));
            }
            Reach::Ping(measured) | Reach::Tcp(measured) => measured.large,
            Reach::Neighbour(large) => Some(large),
        };
        if has_mtu && large.is_some_and(|large| large.fault().is_some()) {
            return Err(StageError::MtuTooLarge(address, nic.clone()));
        }
    }
    Ok(())
}

/// Opens new connections, because an existing one says nothing about the new routes.
async fn reaches_servers(host: &Host) -> Result<(), StageError> {
    let witness = Vec::from_iter(qnetd_address(host)?);
    for (what, addresses) in
        [("the server", &host.settings.api_server()), ("the witness", &witness)]
    {
        within(host, SERVER_MS, move || async move {
            any_answers(host, addresses).await.map_err(|(at, source)| StageError::CutOff {
                what,
                at,
                source: Box::new(source),
            })
        })
        .await?;
    }
    Ok(())
}
