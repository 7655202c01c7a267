//! Joins as the operator decides them, from the files on both sides. n3 joins n1 and n2.

mod backups;
mod firewall;
mod merge;
mod references;
mod reports;
mod volumes;

use std::collections::{BTreeMap, BTreeSet};

use super::{Catalog, CatalogReport, Files, HostCatalog, is_parsed};
use crate::change::{Plan, Proposed};
use crate::guard::prove;
use crate::plan::tests::guest_import::importing;
use crate::plan::tests::world::{World, host};
use crate::plan::{Proposal, State, propose};
use crate::pve::guest_import::storage::storages;
use crate::reason::Cause;
use crate::situation::Situation;

const VM: &str = "nodes/n3/qemu-server/100.conf";
const CONTAINER: &str = "nodes/n3/lxc/101.conf";
const RULES: &str = "firewall/100.fw";
const CLUSTER_FW: &str = "firewall/cluster.fw";
const STORAGES: &str = "storage.cfg";

/// The files of a database by their paths.
type Database<'a> = &'a [(&'a str, &'a str)];

struct Join {
    world: World,
}

impl Join {
    /// n3 has the guests 100 and 101, and n2 has 200.
    fn of(own: Database<'_>, cluster: Database<'_>) -> Self {
        let mut join = Self { world: importing() };
        join.install(3, own, &[(100, "n3"), (101, "n3")]);
        join.install(1, cluster, &[(200, "n2")]);
        join.install(2, cluster, &[(200, "n2")]);
        join
    }

    /// Reports these files as a host's agent does.
    fn install(&mut self, number: u32, database: Database<'_>, guests: &[(u32, &str)]) {
        let name = host(number);
        let owners: BTreeMap<_, _> =
            guests.iter().map(|(id, at)| (*id, (*at).to_owned())).collect();
        let is_own = |id| owners.get(&id).is_some_and(|node| node == name.as_str());
        let read = |(path, text): &(&str, &str)| {
            ((*path).to_owned(), if is_parsed(path, is_own) { text } else { "" }.to_owned())
        };
        let files: Files = database.iter().map(read).collect();
        let view = self.world.host(number);
        view.guests = owners.keys().copied().filter(|id| is_own(*id)).collect();
        view.import.storages =
            storages(crate::situation::host_catalog::text(&files, STORAGES), name.as_str());
        let configs: BTreeMap<_, _> = database.iter().copied().collect();
        let read_config = |path: &str| Ok::<_, ()>(configs[path].to_owned());
        let removed = ["gone".to_owned()].into();
        let catalog = Catalog::of(&files, name.as_str(), &owners, &removed, read_config).unwrap();
        view.catalog = Some(HostCatalog::new(CatalogReport::Read(catalog), BTreeSet::new()));
    }

    fn accept(mut self, name: &str) -> Self {
        self.world.host(3).catalog.as_mut().unwrap().accepted.insert(name.to_owned());
        self
    }

    fn situation(&self) -> Situation<'_> {
        self.world.situation()
    }

    fn planned(&self) -> Proposal {
        propose(self.situation())
    }

    #[track_caller]
    fn plan(&self) -> Plan<Proposed> {
        let Proposal { report, plan, .. } = self.planned();
        let plan = plan.unwrap_or_else(|| panic!("{}", report.sentence));
        prove(plan.clone(), self.situation()).unwrap();
        plan
    }

    /// The summaries of all stages.
    #[track_caller]
    fn summaries(&self) -> String {
        let summaries: Vec<_> = self.plan().stages.into_iter().map(|it| it.summary).collect();
        summaries.join("\n")
    }

    #[track_caller]
    fn refusal(&self) -> String {
        let report = self.planned().report;
        assert_eq!(report.state, State::Blocked(Cause::ImportConflict), "{}", report.sentence);
        report.sentence
    }
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "`{part}` is not in: {text}");
}

/// The join is refused with this problem, and planned once only its name is accepted.
#[track_caller]
fn assert_refused(own: Database<'_>, cluster: Database<'_>, problem: &str) {
    let (name, _) = problem.split_once(' ').unwrap();
    let join = Join::of(own, cluster).accept("alias/another");
    assert_has(&join.refusal(), problem);
    assert_has(&join.accept(name).summaries(), &format!("accepted losses: {name}"));
}
