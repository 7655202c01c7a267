//! How a short command shows its plan, and when it refuses its own edit.

use kube::ResourceExt as _;
use pvecm_core::reason::{Cause, Cure};

use super::flags::Style;
use super::preview::Preview;
use super::user::{self, Detail};
use crate::output::{self, Text, Tone, label};
use crate::render::cures::{Advice, advice};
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
        return output::show(&blocked(preview));
    }
    let known = preview.without_edit().filter(|_| !preview.keeps_spec()).map(|it| it.waiting_for);
    user::show_plan(&preview.answer, Detail::Summary { known: known.unwrap_or_default() })
}

fn blocked(preview: &Preview) -> Text {
    let (answer, mut text) = (&preview.answer, Text::default());
    let Advice { cause, corrected } = match answer.steps.as_slice() {
        [] => Advice { cause: answer.sentence.clone(), corrected: None },
        steps => advice(steps, &user::command()),
    };
    text.verdict(&answer.cluster, Tone::Bad, format!("blocked ({})", answer.reason));
    text.facts(&[("Cause", cause)]);
    let allowing = allow_edits(preview);
    let is_only_locked = matches!(answer.cures[..], [Cure::Run { .. }]) && allowing.is_some();
    let again = corrected.or_else(|| is_only_locked.then(user::command));
    let steps: Vec<_> = allowing.into_iter().chain(again).collect();
    if steps.is_empty() {
        let help = format!("`kubectl pvecm explain --reason {}`", answer.reason);
        text.facts(&[(&*format!("{} ", label::HELP), help)]);
    } else {
        text.long_line(format!("Next:   {}", steps.join(" && ")));
    }
    text
}

/// The command that lets the hosts edit their addresses, if the cure needs that.
fn allow_edits(Preview { answer, edited, .. }: &Preview) -> Option<String> {
    let needs_edits = |cure: &Cure| match cure {
        Cure::Set { field, .. } => field.path == "spec.networks",
        Cure::Run { .. } => answer.reason == Cause::EditsNotAllowed.reason(),
        _ => false,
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
