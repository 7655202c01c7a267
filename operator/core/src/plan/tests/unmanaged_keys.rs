//! Every kind of change on a corosync.conf with unknown keys and sections everywhere.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use proptest::prelude::*;

use super::rescue;
use super::world::{World, moved, wanted_link};
use crate::change::{Kind, Plan, Proposed, Stage};
use crate::conf::{Cipher, Debugging, Hash, IpVersion, LinkMode};
use crate::guard::prove;
use crate::guard::tests::cases::valid_proposals;
use crate::ids::Digest;
use crate::plan::{later_changes, propose};
use crate::rollout::approval::{Need, need_of_stages};
use crate::situation::Situation;
use crate::situation::qdevice::{AlgorithmWish, DeviceWish};

/// Each bit of `places` puts an unknown key or section into one of the sections. The names depend on
/// the section alone, so that equal files stay equal. `quorum` itself gets none, because the operator
/// cannot count votes with an unknown option. Nodes and interfaces get no section, whose end corosync
/// would take for their own.
fn with_unknown_keys(text: &str, places: u64) -> String {
    let mut edited = String::new();
    let mut number = 0;
    for line in text.split_inclusive('\n') {
        edited.push_str(line);
        let opens = line.trim_end().ends_with('{');
        let is_quorum = line.trim() == "quorum {";
        if line == "}\n" || opens && !is_quorum {
            number += 1;
            if opens && places >> (2 * number % 64) & 1 == 1 {
                writeln!(edited, "own_key_{number}_: 1").unwrap();
            }
            let may_nest = !matches!(line.trim(), "node {" | "interface {");
            if may_nest && places >> ((2 * number + 1) % 64) & 1 == 1 {
                writeln!(edited, "own{number} {{\nin {{\nown_inner_{number}_: 1\n}}\n}}").unwrap();
            }
        }
    }
    edited
}

fn unknown_keys(text: &str) -> BTreeSet<&str> {
    text.lines()
        .filter(|line| line.starts_with("own_"))
        .map(|line| &line[..line.len() - 3])
        .collect()
}

/// Edits every copy of corosync.conf on every host.
fn spread(world: &mut World, places: u64) {
    for view in world.observed.hosts.values_mut() {
        let files = [&mut view.pmxcfs_file, &mut view.disk_file, &mut view.running_file];
        for file in files.into_iter().flatten() {
            if let Some(text) = &mut file.text {
                *text = with_unknown_keys(text, places);
                file.digest = Digest::of(text.as_bytes());
            }
        }
    }
}

type Edit = fn(&mut World);

/// Edits of the spec for four nodes with two links and a QDevice. The flag says whether one removes
/// a node, a link or the QDevice.
const EDITS: &[(bool, Edit)] = &[
    (false, |w| w.resize(6)),
    (true, |w| w.resize(2)),
    (false, |w| w.desired.links.push(wanted_link(2, Some(5)))),
    (true, |w| w.desired.links.truncate(1)),
    (false, |w| moved(&mut w.desired.links[0])),
    (false, |w| w.desired.totem.token_millis = Some(4000)),
    (false, |w| w.desired.totem.link_mode = Some(LinkMode::Active)),
    (false, |w| w.desired.totem.ip_version = Some(IpVersion::Ipv4)),
    (false, |w| {
        w.desired.totem.cipher = Some(Cipher::Aes128);
        w.desired.totem.hash = Some(Hash::Sha512);
    }),
    (false, |w| w.desired.logging.debug = Some(Debugging::On)),
    (false, |w| w.desired.key_generation = 1),
    (false, |w| w.wanted().algorithm = AlgorithmWish::Lms),
    (true, |w| w.desired.device = Some(DeviceWish::Absent)),
];

/// Checks a plan and all that follow it. Returns the kinds of their stages, and the dropped keys.
fn check_changes(situation: Situation<'_>) -> (BTreeSet<Kind>, usize) {
    let planned = propose(situation);
    let first = planned.plan.expect(&planned.report.sentence);
    assert_eq!(prove(first.clone(), situation).map(drop), Ok(()), "{}", first.summary);
    let later = later_changes(situation, &first.stages);
    let refused = later.blocked.filter(|report| report.sentence.contains("KeyWouldBeLost"));
    assert_eq!(refused, None);

    let views = situation.observed.hosts.values();
    let mut files =
        views.flat_map(|it| [&it.pmxcfs_file, &it.disk_file, &it.running_file]).flatten();
    let parent = files.find(|file| first.parent.is_some_and(|it| it.digest == file.digest));
    let mut text = parent.and_then(|file| file.text.as_deref()).unwrap_or_default();
    let mut kinds = BTreeSet::new();
    let mut dropped = 0;
    for plan in [&first].into_iter().chain(&later.changes) {
        let after = &plan.stages.last().unwrap().config.text;
        let gone = &unknown_keys(text) - &unknown_keys(after);
        check_named(plan, &gone, situation);
        dropped += gone.len();
        kinds.extend(plan.stages.iter().map(Stage::change_kind));
        let actions = plan.stages.iter().flat_map(|stage| stage.actions.values().flatten());
        kinds.extend(actions.map(|action| action.kind().0));
        text = after;
    }
    (kinds, dropped)
}

fn check_named(plan: &Plan<Proposed>, dropped: &BTreeSet<&str>, situation: Situation<'_>) {
    assert_eq!(plan.summary.matches(".own_").count(), dropped.len(), "{}", plan.summary);
    for key in dropped {
        assert!(plan.summary.contains(key), "{key} is lost: {}", plan.summary);
        assert_eq!(need_of_stages(&plan.stages, &situation.desired.rollout), Some(Need::Always));
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 8, ..ProptestConfig::default() })]

    #[test]
    fn an_edit_of_the_spec_only_drops_the_keys_of_what_it_removes(places in any::<u64>()) {
        for places in [places, !places] {
            for (removes, edit) in EDITS {
                let mut world = World::running(4, &[0, 1]).voting(AlgorithmWish::Auto);
                spread(&mut world, places);
                edit(&mut world);
                let (_, dropped) = check_changes(world.situation());
                prop_assert!(*removes || dropped == 0);
            }
        }
    }

    /// Every guard has a case, so these plans cover every kind of change that has a guard.
    #[test]
    fn no_kind_of_change_drops_a_key_without_asking(places in any::<u64>()) {
        let mut seen = BTreeSet::new();
        for places in [places, !places] {
            for mut proposal in valid_proposals() {
                spread(&mut proposal.world, places);
                seen.extend(check_changes(proposal.situation()).0);
            }
        }
        let missing: Vec<_> = Kind::ALL.iter().filter(|kind| !seen.contains(kind)).collect();
        prop_assert!(missing.is_empty(), "{:?}", missing);
    }
}

#[test]
fn a_rescue_names_the_keys_of_a_leftover_interface_section() {
    let mut world = rescue::adding();
    let leftover = "totem {\n  interface {\n    linknumber: 1\n    own_key: 1\n  }\n";
    world.rewrite(|text| text.replace("totem {\n", leftover));
    let plan = super::goldens::proven(&rescue::cut(world));
    assert!(plan.summary.contains("`totem.interface[1].own_key`"), "{}", plan.summary);
}
