//! `conf lint`: checks how corosync, Proxmox VE and pmxcfs would each parse a file.

use anyhow::{Context as _, Result, bail};
use clap::Args as ClapArgs;
use pvecm_core::conf;
use pvecm_core::conf::lint::{self, Code, Effect, Finding, Reader};
use pvecm_core::pve::datacenter;

use super::Verdict;
use super::output::{self, Format, Text, Tone};
use crate::input::Input;
use crate::input::encoding::{self, Encoding};

/// Check a corosync.conf for content that is rejected, misread or harmful.
///
/// Four programs parse the file differently: corosync 3, corosync 2, Proxmox VE, and pmxcfs, which
/// reads only the version. The exit code is 1 if a selected reader rejects the file, misreads it,
/// or accepts it and harms the cluster. It is 0 if there is only advice. This machine's addresses,
/// names and keys are not checked; use `corosync -t` for that.
#[derive(Debug, ClapArgs)]
pub struct Lint {
    /// The file, or `-` for standard input.
    #[arg(required_unless_present = "explain")]
    file: Option<Input>,
    /// corosync3, corosync2, pve or pmxcfs; repeatable. Default: corosync3, pve and pmxcfs, as on a
    /// current Proxmox VE host.
    #[arg(long, value_name = "READER")]
    reader: Vec<Reader>,
    /// Check the file as a datacenter.cfg, which only Proxmox VE reads.
    #[arg(long, conflicts_with = "reader")]
    datacenter: bool,
    /// Explain a finding code, such as `comment-in-value`, instead of checking a file.
    #[arg(long, value_name = "CODE", conflicts_with_all = ["file", "reader", "datacenter"])]
    explain: Option<String>,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

impl Lint {
    pub(super) fn run(self) -> Result<Verdict> {
        if let Some(name) = &self.explain {
            return explain(name, self.output);
        }
        let file = self.file.context("the file is missing")?;
        let bytes = file.bytes()?;
        let (mut readers, mut findings) = if self.datacenter {
            (vec![Reader::Pve], datacenter::lint(&datacenter::Document::parse(&bytes)))
        } else {
            let readers = if self.reader.is_empty() { Reader::TODAY.to_vec() } else { self.reader };
            let findings = lint::lint(&conf::Document::parse(&bytes), &readers);
            (readers, findings)
        };
        if let Some(encoding) = Encoding::detect(&bytes) {
            findings = vec![encoding.finding(&findings, readers[0])];
            // The findings for the parsers that were not selected are hidden, so their summaries
            // would be wrong.
            readers.clear();
        }
        output::print(self.output, &findings, || text(&file, &findings, &readers))?;
        Ok(Verdict::when(findings.iter().all(|finding| !is_harm(finding))))
    }
}

/// Whether a finding is more than advice.
pub(super) fn is_harm(finding: &Finding) -> bool {
    finding.effect != Effect::Advice
}

/// Formats a finding like a compiler diagnostic, so that editors can jump to the line.
pub(super) fn line(before: &str, file: &Input, finding: &Finding) -> Text {
    let Finding { code, reader, effect, line, message } = finding;
    let tone = match effect {
        Effect::Refuses | Effect::Breaks => Tone::Bad,
        Effect::Misreads => Tone::Warning,
        Effect::Advice => Tone::Progress,
    };
    let message = output::terms::readers_finding(message);
    let place = line.map_or_else(|| file.to_string(), |line| format!("{file}:{line}"));
    let before = format!("{before}{place}: {reader} ");
    let after = format!(": {message} [{code}]");
    let mut text = Text::default();
    text.diagnostic(&before, tone, &effect.to_string(), &after);
    text
}

fn text(file: &Input, findings: &[Finding], readers: &[Reader]) -> Text {
    let mut text = Text::default();
    for finding in findings {
        text.append(line("", file, finding));
    }
    for reader in Reader::ALL.into_iter().filter(|reader| readers.contains(reader)) {
        text.long_line(format!("{file}: {reader} {}", verdict(findings, reader)));
    }
    text
}

/// Summarises how one parser, such as corosync 3 or pmxcfs, treats the file.
pub fn verdict(findings: &[Finding], reader: Reader) -> &'static str {
    let worst = findings.iter().filter(|finding| finding.reader == reader).map(|one| one.effect);
    match worst.min() {
        Some(Effect::Refuses) => "refuses the file",
        Some(Effect::Breaks) => "accepts the file and harms the cluster",
        Some(Effect::Misreads) => "accepts the file, but misreads it",
        Some(Effect::Advice) | None => "accepts the file as written",
    }
}

/// Every code that a finding of this command can have.
fn codes() -> impl Iterator<Item = &'static Code> {
    lint::codes().chain(datacenter::codes()).chain([&encoding::CODE])
}

fn explain(name: &str, format: Format) -> Result<Verdict> {
    let Some(code) = codes().find(|code| code.name == name) else {
        let known: Vec<_> = codes().map(|code| code.name).collect();
        bail!("`{name}` is not a finding code; valid codes: {}", known.join(", "));
    };
    let Code { name, title, explanation, source } = code;
    let page = serde_json::json!({
        "code": name, "title": title, "explanation": explanation, "source": source,
    });
    output::print(format, &page, || {
        format!("{name}: {title}\n\n{explanation}\n\nSource: {source}\n").into_bytes()
    })?;
    Ok(Verdict::Fine)
}
