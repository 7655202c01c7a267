//! One problem, and how causes hide their symptoms.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::ids::LinkNumber;
use crate::reason::code::{Code, Severity};
use crate::reason::{Means, Precondition, Program, Step, TimelineEntry, program};

/// The component of a problem with the cluster's self-signed certificate authority.
pub(crate) const AUTHORITY_FILE: &str = "pve-root-ca.pem";

/// What a problem is about. With no field set, it is the whole cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct Subject {
    pub node: Option<String>,
    /// The other node of a pair.
    pub peer: Option<String>,
    pub link: Option<LinkNumber>,
    /// A unit, a file, a new address, a port, the witness or the time of an event.
    pub component: Option<String>,
}

impl Subject {
    pub(crate) fn node(name: impl fmt::Display) -> Self {
        Self { node: Some(name.to_string()), ..Self::default() }
    }

    pub(crate) fn on(self, link: LinkNumber) -> Self {
        Self { link: Some(link), ..self }
    }

    pub(crate) fn part(self, component: impl fmt::Display) -> Self {
        Self { component: Some(component.to_string()), ..self }
    }

    /// Whether this node is the subject, or one of the pair.
    pub fn concerns(&self, node: &str) -> bool {
        [&self.node, &self.peer].into_iter().flatten().any(|name| name == node)
    }
}

/// Something that is wrong, with one next step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// Its kind.
    pub code: Code,
    /// What it is about.
    pub subject: Subject,
    /// How urgent it is.
    pub severity: Severity,
    /// One line without a full stop.
    pub headline: String,
    /// Sentences with the values that were seen. They do not change while the problem lasts.
    pub evidence: String,
    /// The next step, without a full stop. Commands are between backticks. It is the wording of `steps`.
    pub next: String,
    /// The next step as data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<Step>,
    /// A reboot's evidence as data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub timeline: Vec<TimelineEntry>,
    /// The node's local time of a reboot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub local_time: Option<String>,
    /// A report or a test that may name another cause is still missing.
    #[serde(skip)]
    pub is_tentative: bool,
    /// It keeps a node from working now, although its kind can be accepted.
    #[serde(skip)]
    pub(crate) stops_node: bool,
    /// The protection that is off would protect nothing, so it stays a risk.
    #[serde(skip)]
    pub(crate) is_harmless: bool,
}

impl Problem {
    /// Whether it says that a node lacks its address on this link.
    pub(crate) fn is_missing_address(&self, link: LinkNumber) -> bool {
        self.code == Code::AddressMissing && self.subject.link == Some(link)
    }

    /// The unit whose daemon does not run, if that is the problem.
    pub(crate) fn stopped_unit(&self) -> Option<&str> {
        let is_down = matches!(self.code, Code::DaemonStopped | Code::DaemonFailed);
        self.subject.component.as_deref().filter(|_| is_down)
    }

    /// Whether it is a precondition of corosync that a running daemon can do without.
    pub(crate) fn prevents_corosync_start(&self) -> bool {
        let is_of_corosync = self.subject.component.as_deref() == Some("corosync");
        // With a link, the name resolves, although to another address than before.
        let lacks_name = self.code == Code::RingNameMoved && self.subject.link.is_none();
        matches!(self.code, Code::DiskFull | Code::DiskReadOnly)
            || lacks_name
            || self.code == Code::PackageBroken && is_of_corosync
    }

    /// Whether it is about a certificate authority that the cluster can reissue by itself.
    pub fn is_of_own_authority(&self) -> bool {
        matches!(self.code, Code::AuthorityExpires | Code::AuthorityRejected)
            && self.subject.component.as_deref() == Some(AUTHORITY_FILE)
    }

    pub(crate) fn is_of_ha_daemon(&self) -> bool {
        self.stopped_unit().is_some_and(|unit| unit.starts_with("pve-ha-"))
    }

    /// The time of an event, such as a reset, in seconds since 1970. It is the subject's component, so
    /// that each event has its own key.
    pub fn happened_secs(&self) -> Option<i64> {
        self.subject.component.as_ref().filter(|_| self.code.is_event())?.parse().ok()
    }

    /// The headline with the evidence. An event has its evidence below it, line by line.
    pub fn description(&self) -> String {
        if self.code.is_event() {
            return format!("{}.\n  {}", self.headline, self.evidence.replace('\n', "\n  "));
        }
        format!("{}. {}", self.headline, self.evidence)
    }

    /// The next step for a reader who has this program.
    pub fn next_for(&self, program: Program) -> String {
        program::for_reader(program, &self.next)
    }

    /// A problem with the usual severity of its code.
    pub fn new(code: Code, subject: Subject, headline: impl Into<String>) -> Self {
        let severity = code.severity();
        let headline = headline.into();
        let (evidence, next, steps, timeline, is_tentative, stops_node) = Default::default();
        Self {
            code,
            subject,
            severity,
            headline,
            evidence,
            next,
            steps,
            timeline,
            is_tentative,
            stops_node,
            is_harmless: false,
            local_time: None,
        }
    }

    /// Sets the evidence.
    pub fn because(self, evidence: impl Into<String>) -> Self {
        Self { evidence: evidence.into(), ..self }
    }

    /// Sets a manual next step.
    pub fn then(mut self, next: impl Into<String>) -> Self {
        self.set_steps(vec![Step::new(next, Means::Manual)]);
        self
    }

    /// Sets the next step from a template, which has a `STEP` for each means.
    pub fn then_use(
        mut self,
        template: impl AsRef<str>,
        means: impl IntoIterator<Item = Means>,
    ) -> Self {
        self.set_steps(Step::fill(template.as_ref(), means));
        self
    }

    /// Makes a command on the problem's node the next step.
    pub(crate) fn then_run(mut self, command: &str) -> Self {
        let nodes = self.subject.node.iter().cloned().collect();
        self.set_steps(vec![Step::new("run ", Means::Shell { command: command.into(), nodes })]);
        self
    }

    pub(crate) fn set_steps(&mut self, steps: Vec<Step>) {
        (self.next, self.steps) = (Step::sentence(&steps), steps);
    }

    pub(crate) fn add_steps(&mut self, steps: Vec<Step>) {
        self.set_steps([self.steps.clone(), steps].concat());
    }

    /// Puts a precondition before all steps.
    pub(crate) fn require(&mut self, precondition: Precondition) {
        let mut steps = self.steps.clone();
        if let Some(first) = steps.first_mut() {
            first.preconditions.insert(0, precondition);
        }
        self.set_steps(steps);
    }

    pub(crate) fn tentative(self, is_tentative: bool) -> Self {
        Self { is_tentative, ..self }
    }

    /// Identifies the problem for as long as it lasts.
    pub fn key(&self) -> String {
        let Subject { node, peer, link, component } = &self.subject;
        let link = link.map(|link| link.to_string());
        let parts = [node, peer, &link, component].map(|part| part.as_deref().unwrap_or_default());
        format!("{}/{}", self.code.name(), parts.join("/"))
    }

    fn explains(&self, symptom: &Self) -> bool {
        let (here, anywhere) = self.code.symptoms();
        let on_node = self.subject.node.as_ref().is_none_or(|node| symptom.subject.concerns(node));
        let on_link = self.subject.link.zip(symptom.subject.link).is_none_or(|(a, b)| a == b);
        // No report of such a node can be trusted, because it may be the other machine's.
        let is_of_twin = self.code == Code::DuplicateIdentity && symptom.code != self.code;
        anywhere.contains(&symptom.code)
            || on_node && (is_of_twin || on_link && here.contains(&symptom.code))
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}. {} Next: {}", self.headline, self.evidence, self.next)
    }
}

/// A kind of problem that the administrator wants to live with.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acceptance {
    /// The name of its code.
    pub code: String,
    /// The node, or `None` for all.
    pub node: Option<String>,
    /// The time of the one event that is dismissed, in seconds since 1970.
    #[serde(skip)]
    pub happened_secs: Option<i64>,
}

impl Acceptance {
    /// Accepts a code for one node or for all.
    pub const fn new(code: String, node: Option<String>) -> Self {
        Self { code, node, happened_secs: None }
    }

    /// Whether it hides a problem. A warning that has cost the cluster its quorum is critical, and stays.
    pub fn covers(&self, problem: &Problem) -> bool {
        problem.severity != Severity::Critical
            && problem.code.can_be_accepted()
            && !problem.stops_node
            && problem.code.name() == self.code
            && self.happened_secs.is_none_or(|secs| problem.happened_secs() == Some(secs))
            && self.node.as_ref().is_none_or(|node| problem.subject.concerns(node))
    }
}

/// Drops duplicates and every problem that another one explains, and sorts the rest.
pub fn without_symptoms(mut all: Vec<Problem>) -> Vec<Problem> {
    all.sort_by(|a, b| (a.code, &a.subject).cmp(&(b.code, &b.subject)));
    all.dedup_by(|a, b| (a.code, &a.subject) == (b.code, &b.subject));
    let is_cause = |problem: &&Problem| !all.iter().any(|other| other.explains(problem));
    let mut causes: Vec<Problem> = all.iter().filter(is_cause).cloned().collect();
    causes.sort_by_key(|problem| problem.severity);
    causes
}

/// Joins names as a sentence does: `n1, n2 and n3`.
pub(crate) fn listed(names: impl IntoIterator<Item = impl fmt::Display>) -> String {
    const MOST: usize = 8;
    let mut names: Vec<String> = names.into_iter().map(|name| name.to_string()).collect();
    if names.len() > MOST {
        let more = names.split_off(MOST - 1).len();
        names.push(format!("{more} more"));
    }
    match names.pop() {
        Some(last) if !names.is_empty() => format!("{} and {last}", names.join(", ")),
        last => last.unwrap_or_default(),
    }
}
