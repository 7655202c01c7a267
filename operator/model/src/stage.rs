//! One stage as a transition system.
//!
//! The state is each host's persisted votes, in order. What a host has heard is not part of it.
//! Before each step, a host may know any prefix of each host's votes, even an empty one and even of
//! its own. The API may hold any such prefix too. That includes every lost, late or repeated message,
//! every partition, and every crash, which keeps the votes and forgets the messages. Every timeout
//! and local failure may happen at any step.

use std::collections::BTreeSet;
use std::fmt;

use stateright::{Model, Property};

use crate::outcome::{
    Learned, Report, deciding_votes, learn, learn_in_formation, relayed_rollback,
};
use crate::vote::{Ballots, Cast, Local, Role, Vote};

/// The first host writes the stage's file.
const WRITER: usize = 0;

#[derive(Debug, Clone)]
pub struct Stage {
    roles: Vec<Role>,
    forms: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct State {
    votes: Vec<Vec<Vote>>,
    write: Write,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Write {
    NotStarted,
    InFlight,
    Landed,
    Lost,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    Votes(usize, Vote),
    Writes(Write),
}

/// Whether faults go on. After they have stopped, each host hears all votes that can reach it and
/// its timers expire, but its probes may never pass.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Faults {
    GoOn,
    Stopped,
}

impl State {
    fn last(&self, host: usize) -> Option<Vote> {
        self.votes[host].last().copied()
    }

    fn any(&self, vote: Vote) -> bool {
        self.votes.iter().any(|votes| votes.contains(&vote))
    }

    fn is_decided(&self, host: usize) -> bool {
        self.last(host).is_some_and(Vote::is_outcome)
    }

    /// Every combination of prefixes, each as their lengths.
    fn prefixes(&self, faults: Faults) -> Vec<Vec<usize>> {
        self.votes.iter().fold(vec![Vec::new()], |known, votes| {
            let shortest = if faults == Faults::GoOn { 0 } else { votes.len() };
            let longer = |known: &Vec<usize>| {
                (shortest..=votes.len()).map(|len| [known, &[len][..]].concat()).collect::<Vec<_>>()
            };
            known.iter().flat_map(longer).collect()
        })
    }
}

impl Stage {
    /// A reload, a join, a restart of one member and a new cluster.
    pub fn all(hosts: usize) -> [Self; 4] {
        let with = |last, forms| Self {
            roles: [vec![Role::Voter; hosts - 1], vec![last]].concat(),
            forms,
        };
        let founders = [vec![Role::Voter], vec![Role::Joiner; hosts - 1]].concat();
        [
            with(Role::Voter, false),
            with(Role::Joiner, false),
            with(Role::Restarter, false),
            Self { roles: founders, forms: true },
        ]
    }

    fn hosts(&self, role: Role) -> impl Iterator<Item = usize> {
        (0..self.roles.len()).filter(move |host| self.roles[*host] == role)
    }

    fn writes(&self) -> bool {
        self.roles.iter().all(|role| *role == Role::Voter)
    }

    fn ballots(&self, state: &State, heard: &[usize]) -> Ballots<usize> {
        let mut ballots = Ballots::new(self.roles.iter().copied().enumerate());
        for (from, len) in heard.iter().enumerate() {
            state.votes[from][..*len].iter().for_each(|vote| ballots.record(from, *vote));
        }
        ballots
    }

    fn reports(&self, state: &State, stored: &[usize]) -> Vec<Report<usize, ()>> {
        let report = |(host, len): (usize, &usize)| {
            let voter = (self.roles[host] == Role::Voter).then_some(host);
            Some(Report { voter, vote: *state.votes[host][..*len].last()?, message: () })
        };
        stored.iter().enumerate().filter_map(report).collect()
    }

    fn steps(&self, state: &State, faults: Faults) -> BTreeSet<Step> {
        let mut steps = BTreeSet::new();
        if state.write == Write::InFlight {
            steps.extend([Write::Landed, Write::Lost].map(Step::Writes));
        }
        for known in state.prefixes(faults) {
            let heard = self.ballots(state, &known);
            let reports = self.reports(state, &known);
            for host in (0..self.roles.len()).filter(|host| !state.is_decided(*host)) {
                // Members that have rolled back no longer list a joiner, and cannot reach it.
                let has_left = |voter| {
                    state.last(voter).is_some_and(|it| it.is_outcome() && it != Vote::Confirmed)
                };
                let is_cut_off =
                    self.roles[host] == Role::Joiner && self.hosts(Role::Voter).any(has_left);
                let nothing = self.ballots(state, &[]);
                let heard = if is_cut_off && faults == Faults::Stopped { &nothing } else { &heard };
                let votes = self
                    .votes(state, host, heard, faults)
                    .into_iter()
                    .chain(self.relayed(state, host, &reports));
                // The rules wait for the end of a write before a vote to roll back.
                let is_writing = host == WRITER && state.write == Write::InFlight;
                steps.extend(
                    votes
                        .filter(|vote| !is_writing || *vote != Vote::RollingBack)
                        .map(|vote| Step::Votes(host, vote)),
                );
            }
            let is_acting = matches!(state.last(WRITER), Some(Vote::Going | Vote::Holds));
            if self.writes() && state.write == Write::NotStarted && is_acting && heard.begins() {
                steps.insert(Step::Writes(Write::InFlight));
            }
        }
        steps
    }

    /// The votes that a host may cast, or the outcomes that it may reach, after hearing these.
    fn votes(
        &self,
        state: &State,
        host: usize,
        heard: &Ballots<usize>,
        faults: Faults,
    ) -> Vec<Vote> {
        let role = self.roles[host];
        let own = state.last(host);
        let learned = match own {
            _ if !self.forms => {
                learn(heard, role, own, host == WRITER && state.write == Write::InFlight)
            }
            Some(Vote::Going | Vote::Holds) => learn_in_formation(heard, role),
            Some(Vote::Sealed) => Some(Learned::Committed),
            _ => None,
        };
        let mut votes = match (learned, own) {
            (Some(Learned::Aborted), _) => vec![Vote::Unwritten],
            (Some(Learned::Committed), _) => vec![Vote::Confirmed],
            (Some(Learned::RollBack), _) => vec![Vote::RollingBack],
            (Some(Learned::RolledBack), _) => vec![Vote::RolledBack],
            (Some(Learned::Failed), _) => vec![Vote::Failed],
            // Its checks fail or pass.
            (None, None) if role == Role::Joiner || self.forms => {
                vec![Vote::Unwritten, Vote::Going]
            }
            (None, None) => vec![Vote::Unwritten, Vote::Prepared],
            // Its rollback succeeds or fails. A voter of a running cluster waits for the decision.
            (None, Some(Vote::RollingBack))
                if role != Role::Voter || self.forms || heard.rolls_back() =>
            {
                vec![Vote::RolledBack, Vote::Failed]
            }
            (None, Some(own)) => locals(state, faults)
                .filter_map(|local| heard.next(role, own, local))
                .flat_map(|it| cast(host, it))
                .collect(),
        };
        let may_pass =
            faults == Faults::GoOn && (!self.writes() || state.write != Write::NotStarted);
        votes.extend((own == Some(Vote::Going) && may_pass).then_some(Vote::Holds));
        votes
    }

    /// What a host does with the results in the API.
    fn relayed(&self, state: &State, host: usize, reports: &[Report<usize, ()>]) -> Option<Vote> {
        let role = self.roles[host];
        let own = state.last(host)?;
        let voters = self.hosts(Role::Voter).count();
        let follows = if own == Vote::Sealed && !self.forms {
            let mut ballots = self.ballots(state, &[]);
            for (from, ()) in deciding_votes(reports, voters) {
                ballots.record(from, Vote::RollingBack);
            }
            learn(&ballots, role, Some(own), false) == Some(Learned::RollBack)
        } else {
            let listens =
                (role == Role::Joiner || self.forms) && matches!(own, Vote::Going | Vote::Holds);
            // The operator ends the change if the first node's rollback fails.
            let is_given_up = self.forms
                && reports.iter().any(|it| it.voter.is_some() && it.vote == Vote::Failed);
            listens && (relayed_rollback(reports, voters, self.forms).is_some() || is_given_up)
        };
        follows.then_some(Vote::RollingBack)
    }
}

fn locals(state: &State, faults: Faults) -> impl Iterator<Item = Local> {
    let was_written = state.write == Write::Landed;
    let is_calm = faults == Faults::Stopped;
    (0..16_u8).map(move |bits| Local {
        is_quorate: bits & 1 != 0 || is_calm,
        was_written: bits & 2 != 0 && was_written,
        is_late: bits & 4 != 0 || is_calm,
        has_failed: bits & 8 != 0 || is_calm,
    })
}

fn cast(host: usize, cast: Cast) -> Vec<Vote> {
    match cast {
        Cast::First if host == WRITER => vec![Vote::Going, Vote::GaveUp],
        Cast::First | Cast::Abort | Cast::AbortToo => vec![Vote::GaveUp],
        Cast::Start => vec![Vote::Going],
        Cast::Commit => vec![Vote::Sealed],
        Cast::RollBack | Cast::RollBackToo => vec![Vote::RollingBack],
    }
}

impl Model for Stage {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        vec![State { votes: vec![Vec::new(); self.roles.len()], write: Write::NotStarted }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Step>) {
        actions.extend(self.steps(state, Faults::GoOn));
    }

    fn next_state(&self, state: &State, step: Step) -> Option<State> {
        let mut next = state.clone();
        match step {
            Step::Votes(host, vote) => next.votes[host].push(vote),
            Step::Writes(write) => next.write = write,
        }
        Some(next)
    }

    /// A host that repeats a vote breaks a property, so the search need not follow it further.
    fn within_boundary(&self, state: &State) -> bool {
        state.votes.iter().all(|votes| votes.len() <= 8)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("no two hosts decide differently", |_, state: &State| {
                let against = [Vote::Unwritten, Vote::RolledBack, Vote::Failed];
                !state.any(Vote::Confirmed) || !against.into_iter().any(|vote| state.any(vote))
            }),
            Property::always("a refused stage has written nothing", |_, state: &State| {
                state.write == Write::NotStarted || !state.any(Vote::Unwritten)
            }),
            Property::always(
                "no member starts before all are prepared",
                |stage: &Self, state: &State| {
                    let members = || {
                        stage
                            .hosts(Role::Voter)
                            .chain(stage.hosts(Role::Restarter))
                            .map(|it| &state.votes[it])
                    };
                    stage.forms
                        || members().all(|it| it.contains(&Vote::Prepared))
                        || !members().any(|it| it.contains(&Vote::Going))
                },
            ),
            Property::always("a commit needs the probes of all hosts", |_, state: &State| {
                !state.any(Vote::Confirmed)
                    || state.votes.iter().all(|votes| votes.contains(&Vote::Holds))
            }),
            // Together these two mean that every host decides once the faults stop.
            Property::always("no host casts a vote twice", |_, state: &State| {
                state
                    .votes
                    .iter()
                    .all(|votes| votes.iter().collect::<BTreeSet<_>>().len() == votes.len())
            }),
            Property::always(
                "without faults, some host can go on",
                |stage: &Self, state: &State| {
                    (0..stage.roles.len()).all(|host| state.is_decided(host))
                        || !stage.steps(state, Faults::Stopped).is_empty()
                },
            ),
            Property::sometimes("a commit", |_, state: &State| state.any(Vote::Confirmed)),
            Property::sometimes("a rollback", |_, state: &State| state.any(Vote::RolledBack)),
        ]
    }
}

impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}{}", self.roles, if self.forms { " in a new cluster" } else { "" })
    }
}
