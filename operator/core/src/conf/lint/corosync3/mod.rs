//! Lints for corosync 3: everything that 3.1.7 rejects, misreads, or accepts with harmful results.
//!
//! `corosync -t` also checks the host's addresses and names, the key file, log files and users.
//! These lints do not. `operator/core/tests/corosync` checks that both agree on everything else.
//! Where 3.1.10 differs, the code's explanation says so.

mod bad_values;
pub(super) mod cmap;
mod crypto;
pub(super) mod dialect;
mod double_free;
pub(super) mod facts;
mod links;
pub(super) mod nodelist;
pub(super) mod nodes;
mod qnetd_host;
pub(super) mod quorum;
pub(super) mod text;
pub(super) mod timers;
pub(super) mod values;

use self::cmap::Cmap;
use self::dialect::Dialect;
use self::facts::Facts;
use super::report::Report;
use super::{Code, Finding, Reader, syntax};
use crate::conf::Document;

/// Every code of this reader.
pub(super) fn codes() -> impl Iterator<Item = &'static Code> {
    let all = [
        cmap::CODES,
        double_free::CODES,
        values::CODES,
        nodelist::CODES,
        links::CODES,
        crypto::CODES,
    ];
    let more = [timers::CODES, quorum::CODES, qnetd_host::CODES, text::CODES];
    all.into_iter().chain(more).flatten().copied()
}

/// Returns the findings for corosync 3. A file with syntax errors gets only those and earlier
/// parser crashes, because one missing brace would cause many misleading findings.
pub(super) fn findings(document: &Document) -> Vec<Finding> {
    let mut report = Report::new(Reader::Corosync3);
    syntax::check(document, &mut report);
    if let Some(first) = document.problems().first() {
        let mut walked = Report::new(Reader::Corosync3);
        Cmap::read(document, Dialect::Three, &mut walked);
        let before = |found: &Finding| found.line.is_some_and(|line| line < first.line);
        let aborts = walked.into_findings().into_iter();
        let aborts = aborts.filter(|found| cmap::is_abort(found.code) && before(found));
        return report.into_findings().into_iter().chain(aborts).collect();
    }
    let stored = Cmap::read(document, Dialect::Three, &mut report);
    let facts = Facts::read(document, Dialect::Three, &stored);
    values::check(&stored, &mut report);
    nodelist::check(&facts, &mut report);
    links::check(&facts, &mut report);
    crypto::check(&facts, &mut report);
    timers::check(&facts, &mut report);
    quorum::check(&facts, &mut report);
    text::check(document, &facts, &mut report);
    report.into_findings()
}
