//! Notifications without the API server, through a real postfix on each node.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use pvecm_e2e::network::Network::{Net0, Net1};
use pvecm_e2e::{Lab, wait_until};

use super::{boot, crash, say, three_nodes};
use crate::support::{CLUSTER, HOSTS};

/// Longer than any delay, so that a second message would have been sent.
const QUIET: Duration = Duration::from_secs(40);

#[test]
fn a_crash_its_end_and_lost_quorum_are_each_announced_once() -> Result<()> {
    let lab = three_nodes("notify")?;
    let refusal = say(&lab, &["notify", "test", CLUSTER])?;
    ensure!(refusal.contains("n1 cannot send") && refusal.contains("sendmail"), "{refusal}");
    for host in HOSTS {
        lab.host(host)?.apt_install(&["postfix"])?;
        lab.host(host)?.sh("systemctl start postfix")?;
    }
    let mut inbox = Inbox { lab: &lab, expected: Vec::new() };
    inbox.after(
        || say(&lab, &["notify", "test", CLUSTER]).map(drop),
        20,
        &["n1: test notification"],
    )?;

    lab.control_plane()?.stop_api_server()?;
    inbox.after(|| crash(&lab, "n1"), 60, &["n2: n1 is offline"])?;
    // The mail arrives before its sender learns that, and a sender that stops in between repeats it.
    let n3 = lab.host("n3")?;
    wait_until(Duration::from_secs(40), "n3 to learn that the mail was sent", || {
        let entry = n3.sh("grep -c node/n1 /var/lib/pvecm-agent/ledger.json");
        entry.map_err(|error| error.to_string())
    })?;
    lab.host("n2")?.sh("systemctl restart pvecm-agent")?;
    inbox.stays_quiet()?;
    inbox.after(|| boot(&lab, "n1"), 60, &["n1: n1 went down without a shutdown"])?;
    lab.host("n1")?.sh("grep 'n1 is back' /var/mail/root")?;
    inbox.stays_quiet()?;

    let cables = || HOSTS.into_iter().flat_map(|host| [(host, Net0), (host, Net1)]);
    let cut = || cables().try_for_each(|(host, network)| lab.host(host)?.cut(network));
    inbox.after(cut, 20, &["n1: NO QUORUM on n1", "n2: NO QUORUM on n2", "n3: NO QUORUM on n3"])?;
    inbox.stays_quiet()?;
    let heal = || cables().try_for_each(|(host, network)| lab.host(host)?.heal(network));
    inbox.after(heal, 60, &["n1: quorum is back"])?;
    inbox.stays_quiet()?;
    println!("{}", lab.host("n2")?.sh("cat /var/mail/root")?);
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_test_message_gets_the_result_of_the_queues_worker() -> Result<()> {
    let lab = three_nodes("notify-queue")?;
    let n1 = lab.host("n1")?;
    let test_says = |text: &str| -> Result<()> {
        let printed = say(&lab, &["notify", "test", CLUSTER])?;
        let words = printed.split_whitespace().collect::<Vec<_>>().join(" ");
        ensure!(words.contains(text), "`{text}` is missing in: {printed}");
        Ok(())
    };
    test_says("n1 cannot send: no notification target has accepted it: could not notify via")?;
    n1.write_file("/usr/sbin/sendmail", b"#!/bin/sh\ncat >> /root/mail\n", 0o755)?;
    test_says("notified via target `mail-to-root`")?;
    n1.sh("grep -c 'Subject: .*test notification' /root/mail | grep -x 1")?;
    n1.sh("systemctl stop pve-notify-worker")?;
    test_says("n1 cannot send: pve-notify-worker has not sent")?;
    let left = n1.sh("ls /var/lib/pve-manager/notifications/queue")?;
    ensure!(left.is_empty(), "the queue still has {left}");
    Ok(())
}

/// Root's mail on the running hosts, each as its host and the start of its subject.
struct Inbox<'a> {
    lab: &'a Lab,
    expected: Vec<&'static str>,
}

impl Inbox<'_> {
    fn after(
        &mut self,
        action: impl FnOnce() -> Result<()>,
        secs: u64,
        new: &[&'static str],
    ) -> Result<()> {
        action()?;
        let began = Instant::now();
        self.expected.extend(new);
        self.expected.sort_by_key(|mail| &mail[..2]);
        wait_until(Duration::from_secs(secs), &format!("{new:?}"), || self.compare())?;
        println!("{new:?} after {:.1?}", began.elapsed());
        Ok(())
    }

    fn stays_quiet(&self) -> Result<()> {
        let began = Instant::now();
        let result = wait_until(QUIET * 2, "the quiet period to end", || match self.compare() {
            Ok(()) if began.elapsed() < QUIET => Err(String::new()),
            result => Ok(result),
        });
        result?.map_err(anyhow::Error::msg)
    }

    fn compare(&self) -> Result<(), String> {
        for name in HOSTS {
            let read =
                |host: pvecm_e2e::Host<'_>| host.sh("grep -hs ^Subject: /var/mail/root || true");
            let Ok(subjects) = self.lab.host(name).and_then(read) else { continue };
            let subjects = subjects.replace(&format!("Subject: {CLUSTER}"), name);
            let expected: Vec<_> =
                self.expected.iter().filter(|mail| mail.starts_with(name)).collect();
            let are_equal =
                subjects.lines().zip(&expected).all(|(found, mail)| found.starts_with(*mail));
            if !are_equal || subjects.lines().count() != expected.len() {
                return Err(format!("{name} has {subjects:?}, and not {expected:?}"));
            }
        }
        Ok(())
    }
}
