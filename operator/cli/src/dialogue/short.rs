//! How a short command shows its plan, and when it refuses its own edit.

use ipnet::IpNet;
use kube::ResourceExt as _;
use pvecm_core::reason::{Cause, Cure};

use super::flags::Style;
use super::preview::Preview;
use super::user::{self, Detail};
use crate::output::render::affected::{link_in, shared_networks};
use crate::output::render::cures::{Advice, advice};
use crate::output::render::plan_text;
use crate::output::{Text, Tone, label};
use crate::source::live::{allows_edits, node_name};

/// Whether the edit would stall the cluster until another edit. A cluster that is stalled for the same
/// reason already may need several edits, so those are stored.
pub(super) fn is_refused(preview: &Preview, style: Style) -> bool {
    let answer = &preview.answer;
    let is_stalled_already =
        || preview.without_edit().is_some_and(|it| it.stopped && it.reason == answer.reason);
    style != Style::File
        && answer.stopped
        && !answer.may_end
        && !preview.keeps_spec()
        && !is_stalled_already()
}

pub(super) fn show(preview: &Preview) -> anyhow::Result<()> {
    if preview.answer.stopped {
        return user::show_plan(&preview.answer, blocked(preview));
    }
    let known = preview.without_edit().filter(|_| !preview.keeps_spec()).map(|it| it.waiting_for);
    user::show_plan(&preview.answer, Detail::Summary { known: known.unwrap_or_default() })
}

fn blocked(preview: &Preview) -> Detail {
    let answer = &preview.answer;
    let mut text = Text::default();
    let Advice { cause, corrected, overriding } = match answer.steps.as_slice() {
        [] => Advice { cause: answer.sentence.clone(), corrected: None, overriding: None },
        steps => advice(steps, &user::command()),
    };
    text.verdict(&answer.cluster, Tone::Bad, plan_text::blocked(answer));
    text.facts(&[("Cause", cause.clone())]);
    let allowing =
        allow_edits(preview).map(|command| crate::output::terms::readers_command(&command));
    let after_allowing = |command: Option<String>| {
        let steps: Vec<_> = allowing.iter().cloned().chain(command).collect();
        (!steps.is_empty()).then(|| steps.join(" && "))
    };
    let lacks_addresses = answer.cures.iter().any(gives_addresses);
    let (next, otherwise) = if lacks_addresses
        || answer.reason == Cause::TransferNetworkUnfit.reason()
    {
        (Some(choose_network(preview, &mut text)), after_allowing(overriding))
    } else if overriding.is_some() {
        let again = after_allowing(Some(corrected.unwrap_or_else(user::command)));
        (again.map(|it| format!("change each place, then run `{it}`")), after_allowing(overriding))
    } else {
        let is_only_locked = matches!(answer.cures[..], [Cure::Run { .. }]) && allowing.is_some();
        (after_allowing(corrected.or_else(|| is_only_locked.then(user::command))), None)
    };
    if let Some(next) = next {
        text.long_line(format!("Next:   {next}"));
    } else {
        let help = format!("`kubectl pvecm explain --reason {}`", answer.reason);
        text.facts(&[(&*format!("{} ", label::HELP), help)]);
    }
    if let Some(otherwise) = otherwise {
        text.long_line(format!("Or:     {otherwise}"));
    }
    Detail::Blocked { cause, text }
}

/// Lists the networks that all nodes have, because the typed one may have a typo. Returns the next step.
fn choose_network(preview: &Preview, text: &mut Text) -> String {
    let shared = shared_networks(&preview.edited.observed());
    let link_in = |network: &IpNet| link_in(preview.live.as_ref()?, network);
    let named = shared.iter().map(|network| match link_in(network) {
        Some(link) => format!("{network} (link {link})"),
        None => network.to_string(),
    });
    let named: Vec<_> = named.collect();
    if !named.is_empty() {
        text.long_line(format!("        All nodes have addresses in {}", named.join(", ")));
    }
    let typed = user::command();
    let mut free = shared.iter().filter(|it| link_in(it).is_none());
    let is_unknown =
        |word: &&str| word.parse().is_ok_and(|it: IpNet| !shared.contains(&it.trunc()));
    match (typed.split(' ').find(is_unknown), free.next(), free.next()) {
        (Some(wrong), Some(only), None) => typed.replace(wrong, &only.to_string()),
        (Some(wrong), Some(_), Some(_)) => typed.replace(wrong, "CIDR"),
        _ => "correct the network or the nodes' addresses, and run the command again".to_owned(),
    }
}

fn gives_addresses(cure: &Cure) -> bool {
    matches!(cure, Cure::Set { field, .. } if field.path == "spec.networks")
}

/// The command that lets the hosts edit their addresses, if the cure needs that.
fn allow_edits(Preview { answer, edited, .. }: &Preview) -> Option<String> {
    let needs_edits = |cure: &Cure| match cure {
        Cure::Run { .. } => answer.reason == Cause::EditsNotAllowed.reason(),
        other => gives_addresses(other),
    };
    let locked = edited.hosts.values().filter(|host| !allows_edits(host));
    let names: Vec<_> = locked.map(|host| format!("root@{}", node_name(host))).collect();
    let namespace = edited.cluster.namespace().unwrap_or_default();
    (answer.cures.iter().any(needs_edits) && !names.is_empty()).then(|| {
        format!(
            "kubectl pvecm host enrol --ssh {} --allow-host-edits -n {namespace}",
            names.join(" ")
        )
    })
}
