//! Gives this host's pveproxy a new certificate.

use pvecm_core::health::trials::Stop;

use crate::ports::{Host, HostError};

const SERVED_WITHIN_MS: u64 = 15_000;
const POLL_MS: u64 = 500;

/// Whether pveproxy serves another certificate than /etc/pve has for this host.
pub(crate) fn serves_other_certificate(host: &Host) -> bool {
    let name = host.machine.hostname();
    let Some(address) = host.node_files.node_addresses().remove(&name) else { return false };
    host.trials.shake_hands(&name, address).is_err_and(|it| it.stop == Stop::OtherCertificate)
}

/// Reloads pvedaemon and pveproxy. The old workers go on for some seconds after the reload has returned,
/// and a trial would report their certificate. One that stays longer is left to the trials.
pub(crate) async fn reload(host: &Host) -> Result<(), HostError> {
    host.trust.reload_daemons()?;
    let deadline_ms = host.clock.now().millis + SERVED_WITHIN_MS;
    while serves_other_certificate(host) && host.clock.now().millis < deadline_ms {
        host.clock.sleep_ms(POLL_MS).await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use futures::executor::block_on;

    use super::*;
    use crate::testing::FakeHost;

    #[test]
    fn a_reload_ends_when_the_new_certificate_is_served_or_at_its_deadline() {
        for (delay_ms, is_outdated) in [(3_000, false), (60_000, true)] {
            let fake = FakeHost::default();
            let host = fake.host();
            let name = host.machine.hostname();
            fake.world().node_addresses.insert(name, [10, 0, 0, 1].into());
            let end_ms = host.clock.now().millis + delay_ms;
            fake.world().health.old_workers_end_ms = end_ms;
            block_on(reload(&host)).unwrap();
            assert_eq!(serves_other_certificate(&host), is_outdated);
        }
    }
}
