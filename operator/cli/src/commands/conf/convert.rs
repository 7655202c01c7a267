//! `conf convert`: converts an older corosync.conf to the knet transport.

use anyhow::Result;
use clap::{Args as ClapArgs, ValueEnum};
use pvecm_core::conf::edit::bump;
use pvecm_core::conf::lint::{Finding, Reader, lint};
use pvecm_core::conf::{Converted, Document, Step, convert};
use serde::Serialize;

use super::Verdict;
use super::lint::{is_harm, line};
use super::output::{self, Format};
use crate::input::Input;

/// Convert a file for corosync 2, udp or udpu to corosync 3 with knet.
///
/// Prints the new file. The changes, and the settings that cannot be converted, go to standard
/// error. Increments `config_version` if anything changed. Exits with 1 and prints no file if a
/// setting that knet needs is missing, or if the result fails `conf lint`.
#[derive(Debug, ClapArgs)]
pub struct Convert {
    /// The file, or `-` for standard input.
    file: Input,
    /// The target transport.
    #[arg(long, value_enum)]
    to: Target,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

/// The target of a conversion.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Target {
    /// corosync 3 with its default transport.
    Knet,
}

/// The machine-readable result of a conversion.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Report {
    /// The changes, in file order.
    steps: Vec<Step>,
    /// Notes to read before the file is used.
    remarks: Vec<String>,
    /// The reason for a refusal that is not a lint finding.
    refused: Option<String>,
    /// The lint findings that make the result unusable.
    findings: Vec<Finding>,
    /// The converted file.
    text: Option<String>,
}

impl Convert {
    pub(super) fn run(self) -> Result<Verdict> {
        let Target::Knet = self.to;
        let document = Document::parse(&self.file.config()?);
        let (report, text) = match converted(&document) {
            Ok((converted, findings)) => report(converted, findings),
            Err(error) => (refusal(format!("{error:#}")), None),
        };
        if self.output == Format::Text {
            self.print_notes(&report);
        }
        let is_converted = text.is_some();
        if self.output == Format::Text {
            output::print_bytes(&text.unwrap_or_default())?;
        } else {
            output::print(self.output, &report, Vec::new)?;
        }
        Ok(Verdict::when(is_converted))
    }

    fn print_notes(&self, report: &Report) {
        let Report { steps, remarks, refused, findings, text: _ } = report;
        if let Some(refused) = refused {
            output::note(format!("refused: {}: {refused}", self.file));
        }
        for step in steps {
            let place = step.line.map_or_else(String::new, |line| format!(":{line}"));
            output::note(format!("{}{place}: {}", self.file, step.what));
        }
        for remark in remarks {
            output::note(format!("note: {remark}"));
        }
        if !findings.is_empty() {
            output::note("refused; the converted file would have these findings:");
        }
        for finding in findings {
            output::note_text(&line("", &self.file, finding));
        }
    }
}

fn converted(document: &Document) -> Result<(Converted, Vec<Finding>)> {
    let mut converted = convert(document)?;
    if !converted.steps.is_empty() {
        converted.document = bump(&converted.document)?;
    }
    let findings = lint(&converted.document, &Reader::TODAY);
    Ok((converted, findings.into_iter().filter(is_harm).collect()))
}

fn report(converted: Converted, findings: Vec<Finding>) -> (Report, Option<Vec<u8>>) {
    let Converted { document, steps, remarks } = converted;
    let bytes = findings.is_empty().then(|| document.to_bytes());
    let text = bytes.as_deref().map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    (Report { steps, remarks, refused: None, findings, text }, bytes)
}

fn refusal(why: String) -> Report {
    let steps = Vec::new();
    let remarks = Vec::new();
    let findings = Vec::new();
    Report { steps, remarks, refused: Some(why), findings, text: None }
}
