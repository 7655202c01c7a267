//! Detects nested sections that crash the parser of corosync 3.1.7 with a double free.

use super::dialect::DEEPEST;
use crate::conf::document::SectionView;
use crate::conf::lint::Code;
use crate::conf::lint::report::{Report, quoted};

static NESTED_ABORTS: Code = Code {
    name: "nested-section-aborts-corosync",
    title: "A section inside an interface or logger section crashes every running corosync",
    explanation: "corosync 3.1.7 frees the values of a `logger_subsys`, a `logging_daemon` or an \
                  `interface` with a `knet_transport` at the end of each nested section, and \
                  again at the end of the outer section. It then dies with SIGABRT, both at start \
                  and on reload. One missing closing brace is enough, because it nests the next \
                  section. This is fixed in 3.1.10.",
    source: "measured with `corosync -t` and by reload of a running 3.1.7; exec/coroparse.c of \
             3.1.10",
};

pub(super) static CODES: &[&Code] = &[&NESTED_ABORTS];

pub(super) fn is_abort(code: &Code) -> bool {
    code == &NESTED_ABORTS
}

/// Checks an `interface` section. Its `knet_transport` can be freed at the end of a nested section
/// and again at the end of an outer one.
pub(super) fn check_interface(section: &SectionView<'_>, report: &mut Report) {
    let mut transport = Freed::Unset;
    follow(section, &mut transport, 0);
    if let (Freed::Twice, Some(inner)) = (transport, section.all_sections().next()) {
        report_crash("interface", &inner, report);
    }
}

/// Checks a logger section. The end of any nested section frees all of its values.
pub(super) fn check_logger(section: &SectionView<'_>, report: &mut Report) {
    if let Some(inner) = section.all_sections().next() {
        report_crash(&String::from_utf8_lossy(section.name()), &inner, report);
    }
}

fn report_crash(outer: &str, inner: &SectionView<'_>, report: &mut Report) {
    let what = format!("section {} is nested inside `{outer}`", quoted(inner.name()));
    let fix = "close the outer section before it";
    let start = format!("{what}; corosync 3.1.7 aborts at start; {fix}");
    report.refuses(&NESTED_ABORTS, Some(inner.line()), start);
    let reload =
        format!("{what}; every running corosync 3.1.7 that reloads this file aborts; {fix}");
    report.breaks(&NESTED_ABORTS, Some(inner.line()), reload);
}

/// The allocation state of the `knet_transport` string.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Freed {
    Unset,
    Allocated,
    Once,
    Twice,
}

/// Replays the parser on an `interface` section. The key allocates a string, and the end of every
/// section except `member` frees it. An unclosed section frees nothing.
fn follow(section: &SectionView<'_>, transport: &mut Freed, depth: usize) {
    if depth > DEEPEST {
        return;
    }
    let mut inner = section.all_sections().peekable();
    for (name, value) in section.keys() {
        while let Some(section) = inner.next_if(|section| section.line() < value.line) {
            follow(&section, transport, depth + 1);
        }
        if name == b"knet_transport" && *transport != Freed::Twice {
            *transport = Freed::Allocated;
        }
    }
    inner.for_each(|section| follow(&section, transport, depth + 1));
    let is_member = section.name() == b"member";
    if !is_member && section.is_closed() {
        *transport = match *transport {
            Freed::Unset => Freed::Unset,
            Freed::Allocated => Freed::Once,
            Freed::Once | Freed::Twice => Freed::Twice,
        };
    }
}
