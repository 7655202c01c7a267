//! Generates one page per list of reasons, with the help texts of `kubectl pvecm explain`.

use pvecm_core::guard::Refusal;
use pvecm_core::health::Code;
use pvecm_core::reason::Cause;
use pvecm_core::reason::Page;
use pvecm_crds::condition::reason;

use super::check_page;

const BLOCKERS: &str = "# Reasons: what stops a plan

When the operator cannot plan the next change, the PveCluster has the condition `Stalled` with one \
                        of these reasons and a message
that names the host, link or file. If the operator only waits for a report from an agent, the \
                        condition is `Reconciling`. Nothing
was written.";

const GUARDS: &str = "# Reasons: what refuses a plan

*Guards* check every stage of a plan against what the hosts report. They run when the change is \
                      created, and again before its
first stage. Later stages have [other checks](../concepts.md#what-is-checked-when). A plan that a \
                      guard refuses is not carried out:
the PveCluster has the condition `Stalled` with one of these reasons, and a message that begins \
                      with *the plan is refused*. Nothing
was written. A guard can also give a reason of [what stops a plan](blockers.md).";

const OTHERS: &str = "# Reasons of conditions

These are the other reasons in the conditions of PveCluster and PveHost. Reasons for which the \
                      operator stops are in
[what stops a plan](blockers.md) and [what refuses a plan](guards.md).";

#[test]
fn the_reason_pages_match_the_help_texts() {
    check_page(
        "reference/blockers.md",
        &render(BLOCKERS, Cause::ROWS.iter().map(|cause| cause.page())),
    );
    check_page("reference/guards.md", &render(GUARDS, Cause::of_guards().map(Cause::page)));
    check_page("reference/reasons.md", &render(OTHERS, reason::PAGES.iter()));
}

const PROBLEMS: &str = "# Problems

These are the codes in `status.problems`, and the reasons of the condition `Healthy`. A warning that \
                        costs the cluster its quorum is listed as critical.
[Find out what is wrong](../guides/health.md) shows how to read the list.

| Code | Severity | Meaning |
|---|---|---|
";

#[test]
fn the_page_of_problems_has_every_code() {
    let row = |code: &Code| {
        format!("| `{}` | {:?} | {} |\n", code.name(), code.severity(), code.page().means)
    };
    let rows: Vec<String> = Code::ALL.iter().map(row).collect();
    check_page("reference/problems.md", &format!("{PROBLEMS}{}", rows.concat()));
}

/// Sorts the reasons alphabetically, because readers look them up by name.
fn render(head: &str, pages: impl Iterator<Item = &'static Page>) -> String {
    let mut pages: Vec<&Page> = pages.collect();
    pages.sort_by_key(|page| page.reason);
    let mut text = format!(
        "{head}\n\n`kubectl pvecm explain CLUSTER` shows the current state, `kubectl pvecm \
         explain --reason REASON` one reason. The texts are the same as here.\n"
    );
    for Page { reason, means, prevents, act } in pages {
        text.push_str(&format!("\n## {reason}\n\n{means}\n"));
        if !prevents.is_empty() {
            text.push_str(&format!("\n**What it prevents.** {prevents}\n"));
        }
        text.push_str(&format!("\n**What to do.** {act}\n"));
    }
    text
}

#[test]
fn the_guards_page_quotes_the_real_message_prefix() {
    assert!(GUARDS.contains(&format!("*{}*", Refusal::BEGINS.trim_end_matches([':', ' ']))));
}
