//! Compares the spec and corosync.conf with the way the hosts' corosync was built.
//!
//! A default build of corosync 3.2 has only knet, and always encrypts (corosync.md 14). Proxmox's
//! package has neither restriction, so only what `corosync -v` lists counts.

use super::baseline;
use super::baseline::{Baseline, Member, host_list};
use crate::conf::{BuildConflict, Cipher, Document};
use crate::reason::{Cause, Cure, Field, Obstacle, STEP};
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::ObservedCluster;

/// Refuses a spec with which corosync would not start on one of its hosts.
pub(crate) fn refuse_spec(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
) -> Result<(), Obstacle> {
    let transport = desired.totem.transport.filter(|transport| !transport.is_knet());
    let is_unencrypted = desired.totem.cipher == Some(Cipher::None);
    let conflicts = transport.map(BuildConflict::Transport).into_iter();
    for conflict in conflicts.chain(is_unencrypted.then_some(BuildConflict::EncryptionOff)) {
        let affected: Vec<_> =
            hosts(desired, observed).filter(|host| is_affected(host, conflict)).collect();
        if !affected.is_empty() {
            let message = format!(
                "corosync on {} {}, so it would not start with this spec",
                names(&affected),
                restriction(conflict)
            );
            return Err(obstacle(conflict, message));
        }
    }
    Ok(())
}

/// Refuses a joiner that would not start with the current corosync.conf, or would encrypt
/// differently from the members.
pub(crate) fn refuse_joiner(joiner: &Member<'_>, baseline: &Baseline<'_>) -> Result<(), Obstacle> {
    let Some(conflict) = conflict_of(&baseline.document) else { return Ok(()) };
    let is_restricted = is_affected(joiner, conflict);
    let host = &joiner.node.host;
    let problem = if conflict == BuildConflict::DefaultCipher {
        let differs = |member: &&Member<'_>| is_affected(member, conflict) != is_restricted;
        let mut members = baseline.up().map(|(_, member)| member);
        let Some(member) = members.find(differs) else { return Ok(()) };
        let other = &member.node.host;
        let (encrypting, plain) = if is_restricted { (host, other) } else { (other, host) };
        format!(
            "corosync.conf sets no cipher, so corosync encrypts on {encrypting} and not on {plain}"
        )
    } else if is_restricted {
        format!("its corosync {}, and would not start in this cluster", restriction(conflict))
    } else {
        return Ok(());
    };
    Err(obstacle(conflict, format!("{host} cannot join: {problem}")))
}

/// Explains what a restricted build on some members has done to the cluster.
pub(crate) fn remark(desired: &DesiredCluster, observed: &ObservedCluster) -> Option<String> {
    let is_member = |host: &Member<'_>| host.view.connected && !host.view.is_empty();
    let members: Vec<_> = hosts(desired, observed).filter(is_member).collect();
    // After a split, no node may have quorum.
    let files = members.iter().filter_map(|member| member.view.pmxcfs_file.as_ref());
    let mut files = observed.file_in_force().into_iter().chain(files);
    let text = files.find_map(|file| file.text.as_ref())?;
    let conflict = conflict_of(&Document::parse(text.as_bytes()))?;
    let (affected, others): (Vec<_>, Vec<_>) =
        members.into_iter().partition(|member| is_affected(member, conflict));
    if affected.is_empty() { None } else { upgrade_damage(conflict, &affected, &others) }
}

/// The advice only restarts corosync on nodes without quorum, so that HA fences no further node.
fn upgrade_damage(
    conflict: BuildConflict,
    affected: &[Member<'_>],
    others: &[Member<'_>],
) -> Option<String> {
    let upgraded = names(affected);
    let remaining = names(others);
    let downgrade = || format!("{}, then {}", install(others, &upgraded), spec_edit(conflict));
    if conflict != BuildConflict::DefaultCipher {
        return Some(format!(
            "corosync on {upgraded} {}, and cannot start with this corosync.conf; {}",
            restriction(conflict),
            downgrade()
        ));
    }
    if others.is_empty() {
        return None;
    }
    let has_quorum = affected.iter().any(|member| member.view.quorate);
    let next_step = if has_quorum { install(affected, &remaining) } else { downgrade() };
    Some(format!(
        "corosync.conf sets no cipher, so corosync encrypts on {upgraded} and not on {remaining}, \
         which splits the cluster; {next_step}"
    ))
}

/// The advice to install on `targets` the corosync that `models` have.
fn install(models: &[Member<'_>], targets: &str) -> String {
    match models.iter().find_map(|model| model.view.fitness.corosync_version.as_ref()) {
        Some(version) => format!("run `apt install corosync={version}` on {targets}"),
        None => format!("install the previous corosync package on {targets}"),
    }
}

fn conflict_of(document: &Document) -> Option<BuildConflict> {
    let totem = document.top("totem")?;
    BuildConflict::find(|key| totem.value(key).map(|value| value.bytes))
}

fn hosts<'a>(
    desired: &'a DesiredCluster,
    observed: &'a ObservedCluster,
) -> impl Iterator<Item = Member<'a>> {
    let member = |node| Some(Member { node, view: baseline::view(node, observed)? });
    desired.nodes.iter().filter_map(member)
}

fn names(hosts: &[Member<'_>]) -> String {
    host_list(hosts.iter().map(|host| host.node))
}

fn is_affected(host: &Member<'_>, conflict: BuildConflict) -> bool {
    let fitness = &host.view.fitness;
    match conflict {
        BuildConflict::Transport(_) => fitness.lacks_udpu(),
        BuildConflict::EncryptionOff | BuildConflict::DefaultCipher => {
            fitness.enforces_encryption()
        }
    }
}

fn restriction(conflict: BuildConflict) -> String {
    match conflict {
        BuildConflict::Transport(transport) => format!("is built without {transport}"),
        BuildConflict::EncryptionOff | BuildConflict::DefaultCipher => {
            "is built to require encryption".to_owned()
        }
    }
}

fn cures(conflict: BuildConflict) -> Vec<Cure> {
    let encrypt = Field::of_cluster("totem.crypto").set("{cipher: AES256, hash: SHA256}");
    match conflict {
        BuildConflict::Transport(_) => {
            vec![Field::of_cluster("totem.transport").set("Knet"), encrypt]
        }
        BuildConflict::EncryptionOff | BuildConflict::DefaultCipher => vec![encrypt],
    }
}

fn spec_edit(conflict: BuildConflict) -> String {
    cures(conflict).iter().map(Cure::to_string).collect::<Vec<_>>().join(" and ")
}

fn obstacle(conflict: BuildConflict, problem: String) -> Obstacle {
    let cause = match conflict {
        BuildConflict::Transport(_) => Cause::TransportNotBuiltIn,
        BuildConflict::EncryptionOff | BuildConflict::DefaultCipher => Cause::EncryptionRequired,
    };
    let cures = cures(conflict);
    let edits = vec![STEP.to_string(); cures.len()].join(" and ");
    Obstacle::new(cause, problem).and(&edits).cured_by(cures)
}
