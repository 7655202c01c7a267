//! Tests that call the loop's steps directly, on an in-memory host.

mod advice;
mod authkeys;
mod begin;
mod between_stages;
mod cluster_log;
mod exit_reason;
mod expected_votes;
mod guest_import;
mod ha;
mod housekeeping;
mod isolation;
mod late_peers;
mod links;
mod metrics;
mod no_server;
mod outdated_config;
mod path_probe;
mod pause;
mod protections;
mod qdevice;
mod qnetd;
mod rejoin;
mod relayed_outcome;
mod running_config;
mod silent_sources;
mod ssh_keys;
mod status;
mod succession;
mod successor;
mod trials;

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use pvecm_core::change::Stage;
use pvecm_core::ids::{ChangeNumber, Digest, LinkNumber, NodeId};
use pvecm_core::node::ledger::{ClaimFacts, Ledger, Pending};
use pvecm_core::protocol::{Attempt, Phase, Record};
use pvecm_crds::condition::kind;
use pvecm_crds::host::HostLinkFault;
use pvecm_crds::{PveHost, PveHostSpec};
use serde_json::{Value, json};

use super::*;
use crate::host::observe::observe;
use crate::ports::{DiskFile, InterfaceAddress, Votes};
use crate::testing::{FakeHost, Fault, Inline, MemoryStore};

/// The corosync.conf of a host whose nodelist does not matter.
const SINGLE: &str = "totem {\n  config_version: 1\n}\n";
const TEXT: &str = "totem {\n  version: 2\n  cluster_name: prod\n  config_version: \
                        1\n}\nquorum {\n  provider: corosync_votequorum\n}\nnodelist {\nnode \
                        {\n name: n1\n nodeid: 1\n ring0_addr: 10.0.0.1\n ring1_addr: \
                        10.1.0.1\n }\nnode {\n name: n2\n nodeid: 2\n ring0_addr: 10.0.0.2\n \
                        ring1_addr: 10.1.0.2\n }\nnode {\n name: n3\n nodeid: 3\n ring0_addr: \
                        10.0.0.3\n ring1_addr: 10.1.0.3\n }\n}\n";

fn node(id: u32) -> NodeId {
    NodeId::try_from(id).unwrap()
}

fn link(number: u32) -> LinkNumber {
    LinkNumber::try_from(number).unwrap()
}

/// n1 of three, all of whose links are connected.
fn member(text: &str) -> (FakeHost, Agent) {
    let fake = FakeHost::member(text);
    for number in [0, 1] {
        let interface = format!("net{number}");
        let cidr = format!("10.{number}.0.1/24");
        fake.world().nics.push(InterfaceAddress { interface, cidr });
        fake.world().links.extend([2, 3].map(|id| ((node(id), link(number)), true)));
    }
    let mut agent = agent_on(&fake, "n1", empty_ledger());
    published_before(&mut agent, Vec::new());
    (fake, agent)
}

fn published_before(agent: &mut Agent, link_faults: Vec<HostLinkFault>) {
    let mut host = PveHost::new("n1", PveHostSpec::default());
    host.status = Some(PveHostStatus { link_faults, ..PveHostStatus::default() });
    agent.on_api(ApiUpdate::Host(Box::new(host)));
}

fn empty_ledger() -> LedgerFile {
    LedgerFile::open(Arc::new(MemoryStore::default())).unwrap()
}

/// An agent that has seen neither its host nor its PveHost.
fn agent_on(fake: &FakeHost, name: &str, ledger_file: LedgerFile) -> Agent {
    let host = Host { workers: Arc::new(Inline), ..fake.host() };
    let key = SealingKey::open(&MemoryStore::default()).unwrap();
    Agent::new(host, name.parse().unwrap(), Identity::default(), key, ledger_file)
}

/// An agent whose observation is up to date.
fn settled(fake: &FakeHost) -> Agent {
    let mut agent = agent_on(fake, "n1", empty_ledger());
    agent.observe().unwrap();
    agent.on_timer().unwrap();
    assert!(!agent.on_timer().unwrap(), "nothing differs");
    agent
}

/// Observes the host and does the work that is due.
fn step(agent: &mut Agent) {
    agent.observe().unwrap();
    agent.step().unwrap();
}

/// Delivers an edited version of the PveHost.
fn edit_host(agent: &mut Agent, edit: impl FnOnce(&mut PveHost)) {
    let mut host = agent.env.api.host().unwrap().clone();
    edit(&mut host);
    agent.on_api(ApiUpdate::Host(Box::new(host)));
}

fn published(agent: &mut Agent) -> PveHostStatus {
    let (out, published) = watch::channel(None);
    agent.report(&out, None);
    published.borrow().clone().unwrap_or_default()
}

fn condition(agent: &mut Agent, kind: &str) -> Option<Condition> {
    published(agent).conditions.into_iter().find(|condition| condition.type_ == kind)
}

/// An unfinished stage with this saved progress.
fn pending(fake: &FakeHost, attempt: Attempt, stage: Stage, record: Record) -> Pending {
    Pending {
        attempt,
        stage,
        expects: None,
        parent: None,
        datacenter: None,
        daemon: None,
        had_authkey: true,
        claim: ClaimFacts::default(),
        keys: None,
        record: Some(record),
        recorded_at: fake.host().clock.now(),
    }
}
