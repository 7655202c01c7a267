//! `kubectl pvecm check`: checks the installation, runs the trials, and names the fix for each problem.

mod clusters;
mod finding;
mod hosts;
mod installation;
pub mod trials;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
use kube::api::ListParams;
use kube::{Api, Client};
use pvecm_crds::decode::Decoded;
use pvecm_crds::{PveCluster, PveHost};
use serde::Serialize;

use self::finding::{Finding, Status};
use super::cluster_arg::ClusterArg;
use super::version;
use crate::connection::Connection;
use crate::exit::Verdict;
use crate::exit::failure::describe;
use crate::output::{self, Format, Text, terms};
use crate::source::{live, liveness};

/// The arguments of `check`.
#[derive(Debug, clap::Args)]
#[command(mut_arg("cluster_argument", |it| it.help("Try only this cluster [default: all]")))]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// Also exit with 1 for a warning, such as a failed trial.
    #[arg(long)]
    strict: bool,
    /// Also list the checks that have passed.
    #[arg(long)]
    verbose: bool,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

/// What is checked, in the order of the output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
enum Subject {
    ApiServer,
    Crds,
    Policies,
    Operator,
    Alerts,
    Versions,
    Hosts,
    Tokens,
    Health,
    Trials,
    Accepted,
}

#[derive(Debug, Serialize)]
struct Check {
    name: Subject,
    #[serde(flatten)]
    finding: Finding,
}

#[derive(Debug, Default, Serialize)]
struct Report {
    checks: Vec<Check>,
}

/// Runs the checks. The exit code is 1 if one fails, and otherwise 2 if one could not run.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    terms::set_verbose(args.verbose);
    let mut report = Report::default();
    let connected = async {
        let (client, namespace) = connection.connect().await?;
        anyhow::Ok((client.apiserver_version().await?, client, namespace))
    };
    match connected.await {
        Ok((version, client, namespace)) => {
            report.add(Subject::ApiServer, Ok(installation::api_server(&version)));
            report.check_installation(&client, &namespace, args.cluster.name()).await;
        }
        Err(error) => report.add_unreachable(&error),
    }
    output::print(args.output, &report, || {
        if terms::are_technical() { report.text() } else { report.brief() }
    })?;
    report.verdict(args.strict)
}

/// The named cluster, or else all of the namespace.
async fn chosen(
    client: &Client,
    namespace: &str,
    only: Option<&str>,
) -> anyhow::Result<Vec<PveCluster>> {
    match only {
        Some(name) => Ok(vec![live::cluster(client, namespace, name).await?]),
        None => live::clusters(client, namespace).await,
    }
}

impl Report {
    fn verdict(&self, is_strict: bool) -> anyhow::Result<Verdict> {
        if self.has(Status::Failed) || is_strict && self.has(Status::Warning) {
            return Ok(Verdict::Findings);
        }
        ensure!(!self.has(Status::Unknown), "some checks could not run");
        Ok(Verdict::Fine)
    }

    async fn check_installation(&mut self, client: &Client, namespace: &str, only: Option<&str>) {
        self.add(Subject::Crds, installation::crds(client).await);
        self.add(Subject::Policies, installation::policies(client).await);
        let leaders = liveness::leaders(client).await;
        let now = leaders.as_ref().map_or_else(|_| Timestamp::now(), |(_, now)| *now);
        let lacks_operator = leaders.as_ref().is_ok_and(|(leaders, _)| leaders.is_empty());
        self.add(Subject::Operator, leaders.map(|(leaders, _)| installation::operator(&leaders)));
        if let Some(finding) = installation::alerts(client).await {
            self.add(Subject::Alerts, finding);
        }
        let api = Api::<Decoded<PveHost>>::namespaced(client.clone(), namespace);
        let all = match live::list(&api, &ListParams::default()).await {
            Ok(all) => all,
            Err(error) => {
                return self.skip(
                    &[
                        Subject::Versions,
                        Subject::Hosts,
                        Subject::Tokens,
                        Subject::Health,
                        Subject::Trials,
                        Subject::Accepted,
                    ],
                    &error,
                );
            }
        };
        let operators = version::operators(client).await;
        let versions = |found| hosts::versions(env!("CARGO_PKG_VERSION"), &found, &all);
        self.add(Subject::Versions, operators.map(versions));
        let connections = (!lacks_operator).then(|| hosts::connections(&all, namespace));
        self.add(Subject::Hosts, connections.context(terms::no_operator()));
        self.add(Subject::Tokens, Ok(hosts::tokens(&all, now)));
        let trials = async {
            ensure!(!lacks_operator, terms::no_operator());
            Ok(trials::run(client, namespace, chosen(client, namespace, only).await?).await)
        };
        let trials = Box::pin(trials).await;
        let found = chosen(client, namespace, only).await;
        let accepted = found.as_deref().map_or_else(Finding::unknown, clusters::accepted);
        let health = found.map(|found| (!lacks_operator).then(|| clusters::health(&found)));
        self.add(Subject::Health, health.and_then(|it| it.context(terms::no_operator())));
        self.add(Subject::Trials, trials);
        self.add(Subject::Accepted, Ok(accepted));
    }

    fn add_unreachable(&mut self, error: &anyhow::Error) {
        use Subject::{
            Accepted, Crds, Health, Hosts, Operator, Policies, Tokens, Trials, Versions,
        };
        let fix = terms::choose(
            "on a standalone server, `pvecm-server status` shows what is down",
            "`pvecm-server status` shows what is down",
        );
        self.add(Subject::ApiServer, Ok(Finding::failed(describe(error), fix)));
        let reason = anyhow::anyhow!("needs the {}", terms::server());
        self.skip(
            &[Crds, Policies, Operator, Versions, Hosts, Tokens, Health, Trials, Accepted],
            &reason,
        );
    }

    fn add(&mut self, name: Subject, result: anyhow::Result<Finding>) {
        let finding = result.unwrap_or_else(|error| Finding::unknown(&error));
        self.checks.push(Check { name, finding });
    }

    fn skip(&mut self, subjects: &[Subject], reason: &anyhow::Error) {
        for subject in subjects {
            self.add(*subject, Ok(Finding::unknown(reason)));
        }
    }

    fn has(&self, status: Status) -> bool {
        self.checks.iter().any(|check| check.finding.status == status)
    }

    /// The checks that have not passed, and one line for the others.
    fn brief(&self) -> Text {
        let mut facts: Vec<(&str, String)> = Vec::new();
        let mut passed = 0;
        for Check { name, finding } in &self.checks {
            if finding.status == Status::Ok {
                passed += 1;
                continue;
            }
            let line = format!("{}: {}", finding.status.shown().1, finding.message);
            // One cause keeps many checks from running.
            match facts.last_mut() {
                Some((label, last)) if *last == line => *label = "Others",
                _ => facts.push((name.label(), line)),
            }
            facts.extend(finding.fix.as_ref().map(|fix| ("", format!("Next: {fix}"))));
        }
        let mut text = Text::default();
        text.facts(&facts);
        let all = self.checks.len();
        text.line(format!("{passed} of {all} checks passed; --verbose lists them"));
        text
    }

    fn text(&self) -> Text {
        let mut text = Text::default();
        for Check { name, finding } in &self.checks {
            let (tone, status) = finding.status.shown();
            let label = format!("{:12}", name.label());
            let status = format!("{status:9}");
            text.diagnostic(&label, tone, &status, &terms::with_readers_commands(&finding.message));
            if let Some(fix) = &finding.fix {
                text.long_line(format!("{:12}{:9}{fix}", "", "fix:"));
            }
        }
        text
    }
}

impl Subject {
    fn label(self) -> &'static str {
        match self {
            Self::ApiServer => terms::choose("API server", "Server"),
            Self::Crds => terms::choose("CRDs", "Schema"),
            Self::Policies => "Policies",
            Self::Operator => terms::choose("Operator", "Service"),
            Self::Alerts => "Alerts",
            Self::Versions => "Versions",
            Self::Hosts => "Hosts",
            Self::Tokens => "Tokens",
            Self::Health => "Health",
            Self::Trials => "Trials",
            Self::Accepted => "Accepted",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_brief_form_has_what_is_wrong_and_one_line_for_the_rest() {
        let mut report = Report::default();
        report.add(Subject::Crds, Ok(Finding::ok("installed")));
        report.add(Subject::Health, Ok(Finding::warning("n3 is offline", "switch it on")));
        let expected = "Health   warning: n3 is offline\n         Next: switch it on\n\
                        1 of 2 checks passed; --verbose lists them\n";
        assert_eq!(report.brief().to_string(), expected);
        report.skip(&[Subject::Hosts, Subject::Tokens], &anyhow::anyhow!("needs the server"));
        assert_eq!(report.brief().to_string().matches("needs the server").count(), 1);
    }

    #[test]
    fn a_warning_fails_only_a_strict_check() {
        let verdicts = |finding| {
            let mut report = Report::default();
            report.add(Subject::Trials, Ok(finding));
            [false, true].map(|is_strict| report.verdict(is_strict).unwrap())
        };
        assert_eq!(verdicts(Finding::ok("")), [Verdict::Fine; 2]);
        assert_eq!(verdicts(Finding::warning("", "")), [Verdict::Fine, Verdict::Findings]);
        assert_eq!(verdicts(Finding::failed("", "")), [Verdict::Findings; 2]);
    }
}
