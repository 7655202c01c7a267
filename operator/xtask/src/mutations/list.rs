//! The mutations. Each edit replaces an expression in the sources with a wrong one.

use Finder::{Model, Sim};

/// One deliberate bug.
#[derive(Debug)]
pub struct Bug {
    /// A description of the wrong behaviour.
    pub name: &'static str,
    /// What has to find it.
    pub finder: Finder,
    /// The path, the original expression and its replacement. If the original needs context to be
    /// unique, « and » mark the expression within it.
    pub edits: &'static [(&'static str, &'static str, &'static str)],
}

/// A program that finds bugs.
#[derive(Debug, Clone, Copy)]
pub enum Finder {
    /// The model checker of the votes.
    Model,
    /// The simulation, with these flags of `cargo xtask sim`. They select the stories in which the
    /// bug matters. `--from` skips seeds that are known not to find a rare one.
    Sim(&'static str),
}

const AGENT_CHANGE_HISTORY: &str = "operator/agent/src/api/change_history.rs";
const AGENT_CONFIG: &str = "operator/agent/src/stage/conf_file.rs";
const AGENT_DETACH: &str = "operator/agent/src/kinds/detach.rs";
const AGENT_EXECUTOR: &str = "operator/agent/src/components/execute/executor.rs";
const AGENT_GROUP: &str = "operator/agent/src/components/execute/group.rs";
const AGENT_JOIN: &str = "operator/agent/src/kinds/join.rs";
const AGENT_LEAVE: &str = "operator/agent/src/kinds/remove.rs";
const AGENT_REJOIN: &str = "operator/agent/src/kinds/rejoin.rs";
const AGENT_RESTORE: &str = "operator/agent/src/kinds/restore_config.rs";
const AGENT_REUNITE: &str = "operator/agent/src/kinds/reunite.rs";
const CONTROLLER_APPLY: &str = "operator/controller/src/cluster_controller/apply.rs";
const CONTROLLER_HOST_CONTROLLER: &str = "operator/controller/src/host_controller.rs";
const CONTROLLER_LEADER: &str = "operator/controller/src/leader.rs";
const CONTROLLER_INTAKE: &str = "operator/controller/src/cache/intake.rs";
const CRDS_ABSENCE: &str = "crds/src/convert/absence.rs";
const HISTORY_LINEAGE: &str = "operator/core/src/pve/history/lineage.rs";
const GUARD_HA: &str = "operator/core/src/kinds/ha/guard.rs";
const GUARD_HOSTS: &str = "operator/core/src/kinds/common/guard/hosts.rs";
const GUARD_INPUT: &str = "operator/core/src/kinds/common/guard/input.rs";
const GUARD_REMOVAL: &str = "operator/core/src/kinds/remove/guard.rs";
const GUARD_VOTES: &str = "operator/core/src/kinds/common/guard/votes.rs";
const HA_STATUS: &str = "operator/core/src/pve/ha/status.rs";
const KIND_CHECKS: &str = "operator/core/src/kinds/checks.rs";
const NODE_BOOT_CHECK: &str = "operator/core/src/node/boot_check/mod.rs";
const NODE_DETACH: &str = "operator/core/src/kinds/detach/host.rs";
const NODE_DUE: &str = "operator/core/src/node/repair/due.rs";
const NODE_EXCLUDED_NODES: &str = "operator/core/src/node/excluded_nodes.rs";
const NODE_LEDGER: &str = "operator/core/src/node/ledger/mod.rs";
const NODE_REMOVAL: &str = "operator/core/src/kinds/remove/host.rs";
const NODE_RESCUE: &str = "operator/core/src/kinds/rescue/host.rs";
const NODE_SELECT: &str = "operator/core/src/node/select.rs";
const NODE_VERIFY: &str = "operator/core/src/node/verify.rs";
const PLAN: &str = "operator/core/src/plan/propose.rs";
const PLAN_ADD_REMOVE: &str = "operator/core/src/kinds/reload/links/add_remove.rs";
const PLAN_AUTHKEY: &str = "operator/core/src/kinds/authkey/plan.rs";
const PLAN_AWAY_NODES: &str = "operator/core/src/kinds/common/plan/baseline/away_nodes.rs";
const PLAN_BUILDER: &str = "operator/core/src/kinds/common/plan/builder.rs";
const PLAN_ESTABLISH: &str = "operator/core/src/kinds/common/plan/baseline/establish.rs";
const PLAN_JOIN: &str = "operator/core/src/kinds/join/plan.rs";
const PLAN_REMOVAL_CHECKS: &str = "operator/core/src/kinds/remove/removal_checks.rs";
const PMXCFS_GUARD: &str = "operator/core/src/kinds/pmxcfs/guard.rs";
const PMXCFS_PLAN: &str = "operator/core/src/kinds/pmxcfs/plan.rs";
const PROTOCOL_FORMATION: &str = "operator/core/src/protocol/machine/formation.rs";
const PROTOCOL_FORWARD: &str = "operator/core/src/protocol/machine/forward.rs";
const PROTOCOL_MACHINE: &str = "operator/core/src/protocol/machine/mod.rs";
const PROTOCOL_ROLLBACK: &str = "operator/core/src/protocol/machine/rollback.rs";
const PROTOCOL_OUTCOME: &str = "operator/core/src/protocol/outcome.rs";
const PROTOCOL_VOTE: &str = "operator/core/src/protocol/vote.rs";
const TARGET: &str = "operator/core/src/situation/target.rs";
const ROLLOUT_ADVANCE: &str = "operator/core/src/rollout/advance.rs";
const ROLLOUT_APPROVAL: &str = "operator/core/src/rollout/approval.rs";
const ROLLOUT_CLAIMS: &str = "operator/core/src/rollout/claims.rs";
const ROLLOUT_DECIDE: &str = "operator/core/src/rollout/decide.rs";
const ROLLOUT_HANDOFF: &str = "operator/core/src/rollout/handoff.rs";
const ROLLOUT_PROGRESS: &str = "operator/core/src/rollout/progress.rs";
const ROLLOUT_RETRY: &str = "operator/core/src/rollout/retry.rs";
const ROLLOUT_STALENESS: &str = "operator/core/src/rollout/staleness.rs";
const MAINTENANCE_PERMIT: &str = "operator/core/src/rollout/maintenance/permit.rs";
const MAINTENANCE_STANDING: &str = "operator/core/src/rollout/maintenance/standing.rs";
const STALE_LINK: &str = "operator/core/src/plan/stale_link.rs";
const HOST_EDIT: &str = "operator/agent/src/host/host_edit.rs";
const AGENT_RENAME: &str = "operator/agent/src/kinds/rename.rs";
const TRUST_HOST: &str = "operator/core/src/kinds/trust/host.rs";

/// All mutations, numbered from 1 in this order.
pub const BUGS: &[Bug] = &[
    Bug {
        name: "one vote is enough to start",
        finder: Model,
        edits: &[(
            PROTOCOL_VOTE,
            "self.count(Vote::has_gone, carries)",
            "self.any(Vote::has_gone)",
        )],
    },
    Bug {
        name: "one vote is enough to commit",
        finder: Model,
        edits: &[(
            PROTOCOL_VOTE,
            "self.count(|vote| vote == Vote::Sealed, carries)",
            "self.any(|vote| vote == Vote::Sealed)",
        )],
    },
    Bug {
        name: "a tie decides nothing",
        finder: Model,
        edits: &[(
            PROTOCOL_VOTE,
            "«self.count(Vote::is_against, blocks)»",
            "self.count(Vote::is_against, carries)",
        )],
    },
    Bug {
        name: "hosts vote to commit when only one host has verified",
        finder: Model,
        edits: &[(
            PROTOCOL_VOTE,
            "self.0.iter().find(|it| !it.has_held).map(|it| it.id)",
            "self.0.first().filter(|_| !self.0.iter().any(|it| it.has_held)).map(|it| it.id)",
        )],
    },
    Bug {
        name: "a stage starts before all hosts are prepared",
        finder: Model,
        edits: &[(PROTOCOL_VOTE, "it.role != Role::Joiner && !it.was_prepared", "false")],
    },
    Bug {
        name: "a joiner follows one relayed vote to roll back",
        finder: Model,
        edits: &[(PROTOCOL_OUTCOME, "blocks(cast.len(), voters)", "true")],
    },
    Bug {
        name: "a stage is verified although its probes fail",
        finder: Sim("--agreement"),
        edits: &[(
            PROTOCOL_MACHINE,
            "passed && self.view.quorate && written",
            "self.view.quorate && written",
        )],
    },
    Bug {
        name: "no host ever votes to roll back",
        finder: Sim("--agreement"),
        edits: &[(
            PROTOCOL_FORWARD,
            "(lost || late).then(|| self.loss_or_deadline())",
            "{ let _ = (lost, late); None }",
        )],
    },
    Bug {
        name: "every host is the writer",
        finder: Sim("--agreement"),
        edits: &[(
            PROTOCOL_FORWARD,
            "self.writer == Some(self.setup.me) && self.view.quorate && self.view.writable",
            "self.view.quorate && self.view.writable",
        )],
    },
    Bug {
        name: "an isolated host never restores its own disk",
        finder: Sim("--agreement"),
        edits: &[(PROTOCOL_ROLLBACK, "self.alone_too_long() && restores", "false")],
    },
    Bug {
        name: "an isolated joiner ignores the relayed outcome",
        finder: Sim("--agreement"),
        edits: &[(PROTOCOL_ROLLBACK, "self.given_up.clone()).filter(|_| «is_cut_off»)", "false")],
    },
    Bug {
        name: "a host that restored its disk never returns to the cluster's configuration",
        finder: Sim("--agreement --from 20000"),
        edits: &[
            (
                PROTOCOL_MACHINE,
                "self.restored && self.setup.in_force != WhichConfig::Back",
                "false",
            ),
            (PLAN_ESTABLISH, "!view.drift.is_empty() && can_repair_drift(baseline)", "false"),
        ],
    },
    Bug {
        name: "a finished host neither answers nor greets its peers",
        finder: Sim("--agreement"),
        edits: &[
            (PROTOCOL_MACHINE, "asks && !self.unfinished()", "{ let _ = asks; false }"),
            (
                PROTOCOL_MACHINE,
                "view.agents != self.view.agents",
                "self.unfinished() && view.agents != self.view.agents",
            ),
        ],
    },
    Bug {
        name: "a host never repeats its phase, even for a new peer",
        finder: Sim("--agreement"),
        edits: &[
            (PROTOCOL_MACHINE, "now_ms >= self.said_at + REPEAT_MS", "false"),
            (PROTOCOL_MACHINE, "if «regrouped || changed» {\n            self.say()", "changed"),
        ],
    },
    Bug {
        name: "an old change is treated as the newest",
        finder: Sim("--features none --hosts 3 --tale none --faults all"),
        edits: &[(NODE_LEDGER, "Ordering::Less => «Admission::Older»", "Admission::Known")],
    },
    Bug {
        name: "the stage is not stored in the ledger",
        finder: Sim("--features none --hosts 3 --tale none --faults agents"),
        edits: &[(
            AGENT_GROUP,
            "ledger_file.change(|ledger| ledger.pending = Some(pending))",
            "{ let _ = (ledger_file, pending); Ok(()) }",
        )],
    },
    Bug {
        name: "a finished stage starts again",
        finder: Sim("--features none --hosts 3 --tale none --faults all"),
        edits: &[
            (NODE_SELECT, "last.stage < released", "{ let _ = (last, released); true }"),
            (NODE_SELECT, "(Some(_), None) | (None, Some(_)) => «false»", "true"),
        ],
    },
    Bug {
        name: "the writer overwrites any configuration",
        finder: Sim("--features none --hosts 3 --tale none --faults persons"),
        edits: &[(AGENT_CONFIG, "|| «!may_replace(before.as_deref())?»", "false")],
    },
    Bug {
        name: "the writer does not check the parent configuration",
        finder: Sim("--features none --hosts 3 --tale none --faults persons --from 430"),
        edits: &[(KIND_CHECKS, "parent_is_active(expects, observed)?", "()")],
    },
    Bug {
        name: "the probes ignore the running configuration",
        finder: Sim("--features none --hosts 3 --tale none --faults hosts"),
        edits: &[
            (NODE_VERIFY, "every_member_runs(corosync, config.version)?", "()"),
            (
                NODE_VERIFY,
                "observed.disk_conf.as_deref(), config)?;\n    «runs(observed, config.version)?»",
                "()",
            ),
            (NODE_VERIFY, "running == value.as_ref()", "true"),
        ],
    },
    Bug {
        name: "the probes accept a disconnected link",
        finder: Sim("--features none --hosts 3 --tale none --faults hosts"),
        edits: &[(NODE_VERIFY, "corosync.links.get(&(**node, link)) != Some(&true)", "false")],
    },
    Bug {
        name: "a missed reload is never repeated",
        finder: Sim("--features none --hosts 3 --tale none --faults hosts"),
        edits: &[
            (NODE_DUE, "=> «self.missed_reload()»,", "Verdict::NotNeeded"),
            (PLAN_ESTABLISH, "!view.drift.is_empty() && can_repair_drift(baseline)", "false"),
        ],
    },
    Bug {
        name: "a restarted agent forgets the stage in progress",
        finder: Sim("--features none --hosts 3 --tale none --faults agents"),
        edits: &[(
            AGENT_EXECUTOR,
            "} else {\n            «self.begin_group(env, ledger_file, pending, None)»",
            "Ok(())",
        )],
    },
    Bug {
        name: "a restarted agent does not answer late peers",
        finder: Sim("--features none --hosts 3 --tale none --faults all --from 1850"),
        edits: &[(AGENT_EXECUTOR, "ledger_file.ledger().ended.clone()", "None")],
    },
    Bug {
        name: "a joiner keeps its own database",
        finder: Sim("--features none --hosts 3 --tale none --faults none"),
        edits: &[(AGENT_JOIN, "host.disk.set_database_aside(task.pending.attempt)?", "()")],
    },
    Bug {
        name: "the joiner's corosync.conf remains after a rollback",
        finder: Sim("--features none --hosts 3 --tale none --faults hosts"),
        edits: &[(AGENT_JOIN, "conf_file::uninstall(host)?", "()")],
    },
    Bug {
        name: "a join adds no temporary vote",
        finder: Sim("--features none --hosts 3 --tale none --faults none"),
        edits: &[(PLAN_JOIN, "quorum::staying_are_quorate(&now, &then)", "true")],
    },
    Bug {
        name: "a join adds no temporary vote, and no guard checks quorum",
        finder: Sim("--features none --hosts 3 --tale none --faults none"),
        edits: &[
            (PLAN_JOIN, "let lent = «lend(&mut builder, baseline, node, &entry)?»", "0"),
            (
                GUARD_VOTES,
                "is_plain(text) && !case.is_before_recovery(text) && !is_quorate(present, expected)",
                "false",
            ),
        ],
    },
    Bug {
        name: "a configuration and its rollback have the same version",
        finder: Sim("--features none --hosts 3 --tale none --faults none"),
        edits: &[(PLAN_BUILDER, "rollback_version = «self.next.next()»", "self.next")],
    },
    Bug {
        name: "no link is ever removed",
        finder: Sim("--features none --hosts 3 --tale none --faults none"),
        edits: &[(PLAN_ADD_REMOVE, "!now.remove.is_empty()", "false")],
    },
    Bug {
        name: "a change ends after its first stage",
        finder: Sim("--features none --hosts 3 --tale none --faults none"),
        edits: &[(ROLLOUT_ADVANCE, "let Some(next) = «change.next_stage()» else", "None")],
    },
    Bug {
        name: "a change ends while hosts are still working",
        finder: Sim("--features none --hosts 3 --tale none --faults hosts"),
        edits: &[(
            ROLLOUT_PROGRESS,
            "(ended, running, silent, gone)",
            "{ let none = ended.is_none(); (ended, running.filter(|_| none), silent, gone) }",
        )],
    },
    Bug {
        name: "a failed change is retried forever",
        finder: Sim("--features host-edits --hosts 3 --tale none --faults none"),
        edits: &[(
            ROLLOUT_RETRY,
            "«after_failures(state, proposed)»\n        .or_else",
            "after_failures(state, proposed).filter(|_| false)",
        )],
    },
    Bug {
        name: "the finalizer is never removed",
        finder: Sim("--features none --hosts 3 --tale none --faults none"),
        edits: &[(
            ROLLOUT_DECIDE,
            "ended.find(|change| change.has_finalizer)",
            "{ let _ = &mut ended; None::<&super::records::ChangeRecord> }",
        )],
    },
    Bug {
        name: "a stage is released before the change has a finalizer",
        finder: Sim("--features none --hosts 3 --tale none --faults none"),
        edits: &[(
            CONTROLLER_APPLY,
            "object.finalizers().iter().any(|name| name == CHANGE_FINALIZER)",
            "true",
        )],
    },
    Bug {
        name: "a secret is deleted before its receiver has it",
        finder: Sim("--features none --hosts 3 --tale none --faults none"),
        edits: &[(
            ROLLOUT_HANDOFF,
            "!received(change, &to, hosts, Stage::receives_secret)",
            "false",
        )],
    },
    Bug {
        name: "the condition Connected is written with each heartbeat",
        finder: Sim("--features none --hosts 3 --tale none --faults none"),
        edits: &[
            (CONTROLLER_HOST_CONTROLLER, "old.is_some_and(|old| old.status == status)", "false"),
            (CONTROLLER_INTAKE, "beats.has_flipped(&key)", "true"),
        ],
    },
    Bug {
        name: "an operator takes the lease before it expires",
        finder: Sim("--features none --hosts 3 --tale none --faults operators"),
        edits: &[(
            CONTROLLER_LEADER,
            "holder.is_empty() || now.duration_since(*at) > duration(spec)",
            "{ let _ = at; true }",
        )],
    },
    Bug {
        name: "leadership is not checked",
        finder: Sim("--features none --hosts 3 --tale none --faults operators"),
        edits: &[(CONTROLLER_LEADER, "self.held.borrow().holds()", "true")],
    },
    Bug {
        name: "the boot check blocks no host",
        finder: Sim("--features none --hosts 4 --tale dead"),
        edits: &[(
            NODE_BOOT_CHECK,
            "answers.iter().all(|answer| !self.is_listed(&answer.config))",
            "false",
        )],
    },
    Bug {
        name: "the boot check never installs a newer configuration",
        finder: Sim("--features none --hosts 4 --tale away"),
        edits: &[(NODE_BOOT_CHECK, "if «is_one» { Verdict::Refresh", "{ let _ = is_one; false }")],
    },
    Bug {
        name: "the boot check installs a rollback configuration that was never used",
        finder: Sim("--features none --hosts 4 --tale away"),
        edits: &[(
            AGENT_CHANGE_HISTORY,
            "was_in_force(changes, uid)",
            "pvecm_crds::convert::left(changes, uid)",
        )],
    },
    Bug {
        name: "running nodes are removed as dead",
        finder: Sim("--features none --hosts 4 --tale dead"),
        edits: &[
            (PLAN_ESTABLISH, "refuse_living(&baseline, observed.witness.as_ref())?", "()"),
            (PLAN_ESTABLISH, "view.members != *listed", "!listed.is_subset(&view.members)"),
            (GUARD_HOSTS, "view.members != case.members", "!case.members.is_subset(&view.members)"),
            (
                GUARD_REMOVAL,
                "dead.connected || votes || members(case).into_values().any(sees)",
                "{ let _ = sees; false }",
            ),
            (NODE_REMOVAL, "corosync.sees(removed.node_id)", "false"),
            (
                ROLLOUT_STALENESS,
                "rest.find_map(|stage| removes_live_node(stage, hosts))",
                "{ let _ = &mut rest; None::<SupersededBy> }",
            ),
        ],
    },
    Bug {
        name: "an absence declaration never expires",
        finder: Sim("--features none --hosts 4 --tale dead"),
        edits: &[(CRDS_ABSENCE, "stated.is_valid_at(now)", "true")],
    },
    Bug {
        name: "the authkey is not rotated after a dead node is removed",
        finder: Sim("--features none --hosts 4 --tale dead"),
        edits: &[(
            PLAN_AUTHKEY,
            "(is_kept || is_lost).then(|| now.saturating_add(1))",
            "(is_kept && is_lost && false).then(|| now.saturating_add(1))",
        )],
    },
    Bug {
        name: "a running member is excluded as away",
        finder: Sim("--features none --hosts 4 --tale away"),
        edits: &[
            (PLAN_ESTABLISH, "view.members != *listed", "!listed.is_subset(&view.members)"),
            (
                PLAN_AWAY_NODES,
                "away.find_map(connected)",
                "{ let _ = (&mut away, connected); None::<(&Member<'_>, String)> }",
            ),
            (GUARD_HOSTS, "view.members != case.members", "!case.members.is_subset(&view.members)"),
            (GUARD_INPUT, "!is_heard(case, parent, listed)", "true"),
            (NODE_EXCLUDED_NODES, "if «corosync.members.contains(&id)» {", "false"),
            (
                NODE_EXCLUDED_NODES,
                "links.find(|(_, connected)| **connected)",
                "links.find(|_| false)",
            ),
        ],
    },
    Bug {
        name: "a recovery needs no approval",
        finder: Sim("--features none --hosts 4 --tale recovery"),
        edits: &[(
            ROLLOUT_APPROVAL,
            "Risk::Recovery | Risk::Dissolution => «Some(Need::Always)»",
            "None",
        )],
    },
    Bug {
        name: "the expected votes stay lowered after an abandoned recovery",
        finder: Sim("--features none --hosts 4 --tale recovery"),
        edits: &[(NODE_DUE, "self.restore_expected_votes(lookup)", "Verdict::Wait")],
    },
    Bug {
        name: "a host that becomes standalone loses its database",
        finder: Sim("--features none --hosts 3 --tale separation"),
        edits: &[(
            AGENT_LEAVE,
            "host.disk.copy_database_aside(attempt)",
            "host.disk.set_database_aside(attempt)",
        )],
    },
    Bug {
        name: "a host that becomes standalone keeps the other nodes' guests",
        finder: Sim("--features none --hosts 3 --tale dissolution"),
        edits: &[(
            AGENT_LEAVE,
            "host.node_files.archive_other_nodes(&peers, &task.pending.claim.root_keys)",
            "{ let _ = (&peers, task); Ok::<(), std::io::Error>(()) }",
        )],
    },
    Bug {
        name: "shared storages need no consent for a separation",
        finder: Sim("--features none --hosts 3 --tale dissolution"),
        edits: &[
            (
                PLAN_REMOVAL_CHECKS,
                "inventory.shared_storages.difference(accepted).cloned().collect()",
                "Vec::<String>::new()",
            ),
            (GUARD_REMOVAL, "unsaid.next()", "{ let _ = &mut unsaid; None::<&String> }"),
            (
                NODE_REMOVAL,
                "inventory.shared_storages.difference(accepted).next()",
                "{ let _ = (inventory, accepted); None::<&String> }",
            ),
        ],
    },
    Bug {
        name: "the PveCluster is deleted before its hosts are separated",
        finder: Sim("--features none --hosts 3 --tale dissolution"),
        edits: &[(
            ROLLOUT_CLAIMS,
            "!has_hosts && !is_registered",
            "{ let _ = (has_hosts, is_registered); true }",
        )],
    },
    Bug {
        name: "an unmounted /etc/pve counts as having no guests",
        finder: Sim("--features delnode --hosts 4 --tale none"),
        edits: &[
            (
                TARGET,
                "InventoryState::NotMounted => «!was_removed_by_operator(view, observed)»,",
                "false",
            ),
            (AGENT_LEAVE, "if «!task.pending.claim.removed_as_dead» {", "false"),
        ],
    },
    Bug {
        name: "the last HA report of a dead host counts",
        finder: Sim("--features ha --hosts 4 --tale dead"),
        edits: &[(
            GUARD_HA,
            "«case.members.iter()».filter_map(|id| member(case, *id))",
            "{ let listed = case.parent.iter().flat_map(|parent| &parent.config.nodes).map(|node| node.id); \
             let dead = listed.filter(|id| member(case, *id).is_some_and(|(_, view)| view.declared_dead().is_some())); \
             let all: BTreeSet<NodeId> = dead.chain(case.members.iter().copied()).collect(); \
             Box::leak(Box::new(all)).iter() }",
        )],
    },
    Bug {
        name: "the first change starts although the spec cannot be reached",
        finder: Sim("--features typos --hosts 3 --tale none"),
        edits: &[(PLAN, "refuse_unreachable(situation, next)", "Ok(())")],
    },
    Bug {
        name: "a restarting LRM counts as idle",
        finder: Sim("--features ha --hosts 3 --tale none"),
        edits: &[(HA_STATUS, "self.has_services() || self.is_master()", "false")],
    },
    Bug {
        name: "a joiner's database wins, because it starts without the first node",
        finder: Sim("--features formation --hosts 3 --tale none --faults hosts"),
        edits: &[
            (PROTOCOL_FORMATION, "self.tally.votes.any(|vote| vote == Vote::Holds)", "true"),
            (PROTOCOL_FORMATION, "self.setup.group.is_subset(&self.view.members)", "true"),
        ],
    },
    Bug {
        name: "a rescue link is rolled back although a quorate ring needs it",
        finder: Sim("--features rescue --hosts 4 --tale none --faults none --from 120"),
        edits: &[(
            NODE_RESCUE,
            "connects(&nodes(stage)) || corosync.quorate && (serves_members || is_needed)",
            "{ let _ = (serves_members, is_needed); false }",
        )],
    },
    Bug {
        name: "a restore leaves the rejected file in /etc/pve",
        finder: Sim("--features edits --hosts 3 --tale none --faults none"),
        edits: &[(AGENT_RESTORE, "|bytes| «is_restored(bytes).is_ok()»", "true")],
    },
    Bug {
        name: "a restore writes an empty file to the disks",
        finder: Sim("--features edits --hosts 3 --tale none --faults none"),
        edits: &[(AGENT_RESTORE, "conf_file::install(host, «text.as_bytes()»)", "&b\"\"[..]")],
    },
    Bug {
        name: "a locked-out member keeps its own authkey",
        finder: Sim("--features edits --hosts 3 --tale none --faults none"),
        edits: &[(AGENT_REJOIN, "if let Some(key) = «key» {", "None")],
    },
    Bug {
        name: "a locked-out member keeps its own corosync.conf",
        finder: Sim("--features edits --hosts 3 --tale none --faults none"),
        edits: &[(AGENT_REJOIN, "conf_file::install(host, config.text.as_bytes())?", "()")],
    },
    Bug {
        name: "a join replaces the database without staging the guests",
        finder: Sim("--features imports --hosts 3 --tale none --faults none"),
        edits: &[(
            AGENT_JOIN,
            "database::stage_before_joining(host, task.pending.attempt, planned).await?",
            "()",
        )],
    },
    Bug {
        name: "staged guests are never imported",
        finder: Sim("--features imports --hosts 3 --tale none --faults none"),
        edits: &[(NODE_DUE, "at_once(state.has_staged_files)", "Verdict::NotNeeded")],
    },
    Bug {
        name: "a damaged database is replaced while the only other current copy is off",
        finder: Sim("--features repairs --hosts 3 --tale none --faults none"),
        edits: &[
            (PMXCFS_PLAN, "«has_other_copies(*member, &members, &file, situation)»", "true"),
            (PMXCFS_GUARD, "=> «check_other_copies(case, parent, part)»,", "Ok(())"),
        ],
    },
    Bug {
        name: "/etc/hosts keeps an old address",
        finder: Sim("--features repairs --hosts 3 --tale none --faults none"),
        edits: &[(
            TRUST_HOST,
            "line.replacen(address, &found.to.to_string(), 1)",
            "line.to_owned()",
        )],
    },
    Bug {
        name: "renumbered nodes restart with their old corosync.conf",
        finder: Sim("--features repairs --hosts 3 --tale none --faults none"),
        edits: &[(AGENT_REUNITE, "conf_file::install(host, new).map_err(not_started)?", "()")],
    },
    Bug {
        name: "a node that is cut off reports that it is standalone, and stays a member",
        finder: Sim("--features repairs --hosts 3 --tale none --faults none"),
        edits: &[(AGENT_DETACH, "remove::become_standalone(host, task, shared).await", "Ok(())")],
    },
    Bug {
        name: "a node that is cut off becomes standalone with a guest that was taken from it",
        finder: Sim("--features repairs,guests --hosts 3 --tale none --faults none --from 63"),
        edits: &[(NODE_DETACH, "«*other != host» && it.pmxcfs_file.is_some()", "false")],
    },
    Bug {
        name: "a rollback of a host edit leaves the new files",
        finder: Sim("--features host-edits --hosts 3 --tale none --faults none"),
        edits: &[(
            HOST_EDIT,
            "record.files.iter().try_for_each(|(path, text)| write(host, path, text))?",
            "()",
        )],
    },
    Bug {
        name: "a renamed host leaves its guests in the old directory",
        finder: Sim("--features host-edits --hosts 3 --tale none --faults none"),
        edits: &[(
            AGENT_RENAME,
            "finish(host, task, from).await.map_err(ActionError::Failed)",
            "write(host, RENAMING, \"\").map_err(not_started)",
        )],
    },
    Bug {
        name: "a node may go down although the others then lack quorum",
        finder: Sim("--features maintenance --hosts 2 --tale none --faults none"),
        edits: &[(MAINTENANCE_STANDING, "(«!survives» && self.members.len() > 1)", "false")],
    },
    Bug {
        name: "a node may go down while another is off",
        finder: Sim("--features maintenance --hosts 3 --tale none --faults none"),
        edits: &[(
            MAINTENANCE_PERMIT,
            "self.objection(node, options.allow_quorum_loss)",
            "None::<Objection<'_>>",
        )],
    },
    Bug {
        name: "a maintenance holds back no change",
        finder: Sim("--features maintenance --hosts 3 --tale none --faults none"),
        edits: &[(ROLLOUT_DECIDE, "«state.maintained_node()»?", "None")],
    },
    Bug {
        name: "a moved link gets any network that the hosts share",
        finder: Sim("--features moved-link --hosts 3 --tale none --faults none"),
        edits: &[(
            STALE_LINK,
            "candidates.iter().copied().find(has_all_successors)",
            "candidates.first().copied()",
        )],
    },
    Bug {
        name: "a lost write is only found if the winner's database shows it",
        finder: Sim("--features divergence --hosts 3 --tale none --faults none"),
        edits: &[(HISTORY_LINEAGE, "(«has_won && is_excluded»)", "false")],
    },
];
