//! Restores on an in-memory host, with the real code of the unit for host edits.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;

use futures::executor::block_on;
use pvecm_core::net::host_files::{HOSTS, INTERFACES, PENDING_INTERFACES};

use super::verify::Login;
use super::*;
use crate::host::host_edit;
use crate::ports::DiskFile;
use crate::testing::host_files::{INSTALLED, Installation, saved};

struct Script(RefCell<VecDeque<String>>, RefCell<String>);

impl User for Script {
    fn say(&self, text: &str) -> io::Result<()> {
        self.1.borrow_mut().push_str(text);
        Ok(())
    }

    fn ask(&self, question: &str, _: &[String]) -> io::Result<Option<String>> {
        self.say(question).map(|()| self.0.borrow_mut().pop_front())
    }
}

/// Returns the output, which ends with the error if there is one.
fn run_with(
    machine: &Installation,
    saved: &Document,
    options: &Options,
    replies: &str,
) -> Result<String, String> {
    let replies = replies.split_whitespace().map(|reply| reply.replace("<enter>", "")).collect();
    let host = &machine.host();
    let user = &Script(RefCell::new(replies), RefCell::default());
    let files = saved.restored_files();
    let login = Login::parse("10.0.0.99 50000 10.0.0.1 22");
    match block_on(Restore { host, saved, files, options, login, user }.run()) {
        Ok(()) => Ok(user.1.take()),
        Err(error) => Err(format!("{}{error:#}", user.1.take())),
    }
}

fn agreed(cards: &str) -> Options {
    let cards = cards.split_whitespace().map(|pair| mapping::parse_pair(pair).unwrap()).collect();
    Options { cards, yes: true, ..Options::default() }
}

#[track_caller]
fn assert_untouched(machine: &Installation, result: Result<String, String>, cause: &str) {
    let output = result.unwrap_err();
    assert!(output.contains(cause), "{output}");
    assert_eq!(machine.get(INTERFACES), INSTALLED);
    assert_eq!([machine.get("/etc/vzdump.conf"), machine.get(FORMER)], ["", ""]);
    assert_eq!(machine.fake.world().nics.len(), 1);
}

#[test]
fn cards_are_matched_by_mac_and_by_asking_and_a_wrong_answer_can_be_corrected() {
    let machine = Installation::fresh();
    let output = run_with(&machine, &saved(), &Options::default(), "y nic3 y y typo 3 y").unwrap();
    assert!(output.contains("because n2 runs, but did not answer at 10.1.0.2"), "{output}");
    assert!(!output.contains("replaces eno1") && !output.contains("replaces eno4"), "{output}");
    let text = machine.get(INTERFACES);
    assert!(text.contains("bond-slaves nic0 nic1\n") && text.contains("iface nic2.20 "), "{text}");
    assert_eq!(machine.get(HOSTS), saved().files[HOSTS]);
    assert_eq!([machine.get("/etc/fstab"), machine.get(FORMER)], [String::new(), saved().text()]);
    let again = run_with(&machine, &saved(), &agreed("eno3=nic2"), "").unwrap();
    assert!(again.contains("Nothing differs"), "{again}");
}

#[test]
fn a_wrong_or_incomplete_mapping_leaves_the_host_as_it_was() {
    for (cards, cause) in [
        ("eno3=nic3", "rolled back, because n2 runs"),
        ("eno1=nic3 eno2=none eno3=nic2", "rolled back, because 10.0.0.2 no longer answered"),
        ("", "--card eno3=NEW, where NEW is one of: nic2, nic3, none"),
        ("eno9=nic2", "eno9 is not among the saved interfaces"),
        ("eno1=nic2 eno3=nic2", "nic2 is not among this host's free interfaces"),
    ] {
        let machine = Installation::fresh();
        assert_untouched(&machine, run_with(&machine, &saved(), &agreed(cards), ""), cause);
    }
}

#[test]
fn the_first_host_of_a_rebuild_names_the_network_that_it_cannot_try() {
    let options = Options { first: true, ..agreed("eno3=nic3") };
    let output = run_with(&Installation::fresh(), &saved(), &options, "").unwrap();
    assert!(output.contains("in the network of 10.1.0.1/24, so test it"), "{output}");
}

#[test]
fn a_no_declines_but_a_missing_reply_does_not() {
    for (decline, replies) in [(true, ""), (false, "n"), (false, "y 3 n")] {
        let machine = Installation::fresh();
        run_with(&machine, &saved(), &Options { decline, ..Options::default() }, replies).unwrap();
        assert_eq!(machine.get(INTERFACES), INSTALLED);
        assert_eq!(machine.get(FORMER), saved().text());
    }
    let machine = Installation::fresh();
    assert_untouched(&machine, run_with(&machine, &saved(), &Options::default(), ""), "--yes");
}

#[test]
fn yes_overrides_no_guard() {
    type Fault = fn(&Installation, &mut Document);
    let cases: [(Fault, &str); 7] = [
        (|_, saved| saved.node = "n2".parse().unwrap(), "but this host is n1"),
        (|_, saved| saved.addresses.clear(), "this login uses 10.0.0.1"),
        (|it, _| _ = it.fake.world().disk.insert(DiskFile::Conf, Vec::new()), "is in a cluster"),
        (|it, _| _ = it.fake.world().processes.here.insert(100), "guests may run"),
        (|it, _| it.put(PENDING_INTERFACES, "auto lo"), "has edits"),
        (
            |_, saved| *saved.files.get_mut(INTERFACES).unwrap() += "auto eno3.1000.2000.30",
            "more than 15",
        ),
        (|it, _| _ = host_edit::open(&it.host(), [], false, 1_000).unwrap(), "another edit"),
    ];
    for (fault, cause) in cases {
        let machine = Installation::fresh();
        let mut saved = saved();
        fault(&machine, &mut saved);
        assert_untouched(&machine, run_with(&machine, &saved, &agreed("eno3=nic2"), ""), cause);
    }
}

#[test]
fn the_timer_rolls_back_the_edit_of_a_command_that_has_died() {
    let machine = Installation::fresh();
    let host = &machine.host();
    host_edit::open(host, [&INTERFACES.to_owned()], true, 1_000).unwrap().unwrap();
    machine.put(INTERFACES, "auto lo\n");
    host.services.restart_network().unwrap();
    assert!(host_edit::step(host).unwrap() && machine.fake.world().nics.is_empty());
    machine.fake.world().millis += 1_000;
    assert!(!host_edit::step(host).unwrap());
    assert_eq!(machine.get(INTERFACES), INSTALLED);
    assert_eq!(machine.fake.world().nics.len(), 1);
}

#[test]
fn show_marks_what_is_not_restored() {
    let text = show::everything(&saved());
    for part in ["==> /etc/hosts <==\n10.0.0.1", "/etc/fstab (only shown)", "corosync ifupdown2"] {
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn the_numbers_of_the_cards_stay_and_a_card_of_the_same_name_is_the_default() {
    let machine = Installation::fresh();
    let output = run_with(&machine, &saved(), &Options::default(), "y 1 3 y").unwrap();
    assert!(
        output.contains("nic0 already replaces") && output.contains("eno3 becomes nic2"),
        "{output}"
    );

    let same_name = Document::parse(saved().text().replace("eno3", "nic2").as_bytes()).unwrap();
    let machine = Installation::fresh();
    run_with(&machine, &same_name, &Options::default(), "y <enter> y").unwrap();
    assert!(machine.get(INTERFACES).contains("iface nic2.20 "));
}

#[test]
fn commands_are_pointed_out_and_a_private_file_stays_private() {
    let machine = Installation::fresh();
    let mut saved = saved();
    *saved.files.get_mut(INTERFACES).unwrap() += "\tpost-up /tmp/x\n";
    saved.modes.insert(INTERFACES.to_owned(), 0o622);
    let output = run_with(&machine, &saved, &agreed("eno3=nic2"), "").unwrap();
    assert!(output.contains("the intruder's, so answer no:\n  post-up /tmp/x"), "{output}");
    assert_eq!(machine.host().settings.metadata(INTERFACES).unwrap().mode, 0o600);
}

#[test]
fn what_is_left_to_do_is_listed() {
    let machine = Installation::fresh();
    let mut saved = saved();
    machine.put("/etc/subuid", "same");
    for (path, text) in [
        ("/etc/frr/frr.conf", "router"),
        ("/etc/nvme/hostnqn", "nqn.old"),
        ("/etc/subuid", "same"),
        ("/etc/passwd", "daemon:x:1:1::/:/bin/false\nanna:x:1000:1000::/home/anna:/bin/sh\n"),
        ("/var/lib/vz/snippets/hook", "#!/bin/sh"),
    ] {
        saved.files.insert(path.to_owned(), text.to_owned());
    }
    machine.fake.world().inject(crate::testing::Fault::PackagesMissing);
    saved.packages.extend(["frr", "ceph-osd", "nvme-cli"].map(str::to_owned));
    let output = run_with(&machine, &saved, &agreed("eno3=nic2"), "").unwrap();
    for task in [
        "use: /etc/frr/frr.conf\n",
        "saved: anna\n",
        "snippets/hook",
        "ceph-volume",
        "NQN: /etc/nvme/hostnqn\n",
        "`apt install frr nvme-cli`",
    ] {
        assert!(output.contains(task), "{task}: {output}");
    }
    assert!(!output.contains("subuid") && !output.contains("all former files"), "{output}");
}
