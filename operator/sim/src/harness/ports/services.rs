//! systemd as the agent sees it.

use futures::future::{BoxFuture, ready};
use futures::{FutureExt, TryFutureExt};
use pvecm_agent::ports::{HostError, Services, Unit};
use pvecm_core::node::boot_check::Idle;

use super::failure::failure;
use super::{Port, wait_ms};
use crate::harness::boot_check;
use crate::model::{Mode, World};

impl Services for Port {
    fn start(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        let shared = self.shared.clone();
        let at = self.at;
        if unit == Unit::Gate {
            return self.detached(boot_check::ask_again(shared, self.clone(), at).map_err(failure));
        }
        if unit == Unit::HostEdit {
            return self.detached(self.unit().start_host_edit());
        }
        self.detached(async move {
            let pause = shared.with(|world| world.rng.between(300, 900));
            wait_ms(pause).await;
            shared.with(|world| match unit {
                Unit::Corosync => world.start_corosync(at).map_err(failure),
                Unit::PveCluster => {
                    world.start_pmxcfs(at);
                    Ok(())
                }
                Unit::Qdevice => world.start_qdevice(at).map_err(failure),
                Unit::Qnetd => {
                    world.set_qnetd(at, true);
                    Ok(())
                }
                Unit::Gate | Unit::HostEdit | Unit::Copy => Ok(()),
            })
        })
    }
    fn stop(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        let shared = self.shared.clone();
        let at = self.at;
        self.detached(async move {
            let pause = shared.with(|world| world.rng.between(300, 1_100));
            wait_ms(pause).await;
            shared.with(|world| stop(world, at, unit));
            Ok(())
        })
    }
    fn force_restart(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        let shared = self.shared.clone();
        let at = self.at;
        self.detached(async move {
            let (boot, pause) = shared.with(|world| {
                world.watch_forced_restart(at, unit);
                stop(world, at, unit);
                (world.hosts[at].boot, world.rng.between(300, 900))
            });
            wait_ms(pause).await;
            shared.with(|world| match unit {
                _ if world.hosts[at].boot != boot => Ok(()),
                Unit::PveCluster if !world.hosts[at].resolves_itself() => {
                    Err(failure("pmxcfs cannot resolve the node name"))
                }
                Unit::Corosync => world.start_corosync(at).map_err(failure),
                Unit::PveCluster => {
                    world.start_pmxcfs(at);
                    Ok(())
                }
                Unit::Qdevice | Unit::Qnetd | Unit::Gate | Unit::HostEdit | Unit::Copy => {
                    Err(failure(format!("a forced restart of {unit:?} is not simulated")))
                }
            })
        })
    }
    fn enable(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        self.set_enabled(unit, true)
    }
    fn disable(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        self.set_enabled(unit, false)
    }
    fn is_enabled(&self, unit: Unit) -> bool {
        self.inspect(|world| match unit {
            Unit::Qdevice => world.hosts[self.at].qdevice_files.enabled,
            Unit::Qnetd => world.hosts[self.at].qnetd.as_ref().is_some_and(|qnetd| qnetd.enabled),
            Unit::Corosync | Unit::PveCluster | Unit::Gate | Unit::HostEdit | Unit::Copy => false,
        })
    }
    fn start_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), HostError>> {
        self.effect(|world| {
            let host = &mut world.hosts[self.at];
            (host.mode, host.runs_local_pmxcfs) = (Mode::Local, true);
        });
        async { Ok(()) }.boxed()
    }
    fn stop_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), HostError>> {
        self.effect(|world| world.end_pmxcfs(self.at));
        async { Ok(()) }.boxed()
    }
    fn exit_reason(&self) -> Option<Idle> {
        self.inspect(|world| {
            let host = &world.hosts[self.at];
            let held = host.held.as_ref().filter(|_| host.is_blocked());
            held.map(|(_, held)| Idle::Held(held.clone())).or_else(|| host.exit_reason.clone())
        })
    }
}

impl Port {
    fn set_enabled(&self, unit: Unit, enabled: bool) -> BoxFuture<'_, Result<(), HostError>> {
        let done = self.effect(|world| {
            let host = &mut world.hosts[self.at];
            match (unit, &mut host.qnetd) {
                (Unit::Qdevice, _) => host.qdevice_files.enabled = enabled,
                (Unit::Qnetd, Some(qnetd)) => qnetd.enabled = enabled,
                _ => {
                    return Err(failure(format!(
                        "{unit:?} cannot be enabled or disabled on this host"
                    )));
                }
            }
            Ok(())
        });
        ready(done).boxed()
    }
}

fn stop(world: &mut World, at: usize, unit: Unit) {
    let now = world.now();
    let host = &mut world.hosts[at];
    if matches!(unit, Unit::Corosync | Unit::PveCluster) && host.writable() {
        host.ha.stopped_by_agent = Some(now);
    }
    match unit {
        Unit::Corosync => world.end_corosync(at),
        Unit::PveCluster => world.end_pmxcfs(at),
        Unit::Qdevice => world.stop_qdevice(at),
        Unit::Qnetd => world.set_qnetd(at, false),
        Unit::Gate | Unit::HostEdit | Unit::Copy => {}
    }
}
