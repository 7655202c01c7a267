//! What the agents tell each other about their guests: the questions of restores with their answers,
//! and the guests that run without a configuration. An agent with nothing to say sends nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use pvecm_core::ids::NodeId;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::inspection::Inspections;
use crate::components::env::Env;
use crate::components::exchange::{Exchange, Topic};
use crate::history::survey::{
    ANSWERED_WITHIN_MS, Answer, Answers, GuestLocks, QUESTION_LASTS_MS, Question,
};
use crate::host::job::Job;
use crate::ports::Note;

/// One agent's state on this topic.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct GuestNews {
    node: String,
    question: Option<Question>,
    /// By the ID of the node that asks: the end of its question, and the answer.
    answers: BTreeMap<u32, (u64, Answer)>,
    /// The guests that run here without a configuration.
    strays: BTreeSet<u32>,
    /// The strays of other nodes that run here too.
    also_running: BTreeSet<u32>,
}

impl Topic for GuestNews {
    const KEY: &'static str = "guests";
}

/// The answer to another node's question.
#[derive(Debug)]
struct Given {
    question: u64,
    answer: Answer,
    locks: GuestLocks,
    at: Instant,
}

#[derive(Debug, Default)]
pub(super) struct GuestMonitor {
    pub exchange: Exchange<GuestNews>,
    has_spoken: bool,
    given: BTreeMap<NodeId, Given>,
    job: Job<(NodeId, Given)>,
    /// The question of a restore on this host, and when it was found.
    asked: Option<(u64, Instant)>,
    /// The last question whose answers were noted.
    delivered: Option<u64>,
    running_elsewhere: BTreeMap<u32, String>,
}

/// corosync also delivers an agent's own messages to it.
fn others<'a>(
    exchange: &'a Exchange<GuestNews>,
    env: &Env,
) -> impl Iterator<Item = (&'a NodeId, &'a GuestNews)> + use<'a> {
    let own = env.node_id();
    exchange.heard().iter().filter(move |(id, _)| Some(**id) != own)
}

impl GuestMonitor {
    /// This node's strays that another node runs too, each with that node.
    pub const fn running_elsewhere(&self) -> &BTreeMap<u32, String> {
        &self.running_elsewhere
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }

    /// Call during stages too, because a repair asks in one.
    pub fn update(&mut self, env: &Env, inspections: &Inspections) {
        self.answer_others(env);
        let mut news = GuestNews { question: Question::open(&env.host), ..GuestNews::default() };
        for (asker, given) in &self.given {
            news.answers.insert(asker.get(), (given.question, given.answer.clone()));
        }
        news.strays = inspections.current().stray_guests.keys().copied().collect();
        self.running_elsewhere.clear();
        for (_, other) in others(&self.exchange, env) {
            if let Some(running) = inspections.running_guests() {
                news.also_running.extend(other.strays.intersection(running));
            }
            let twice = other.also_running.intersection(&news.strays);
            self.running_elsewhere.extend(twice.map(|id| (*id, other.node.clone())));
        }
        if let Some(question) = &news.question {
            self.deliver_answers(env, question.until_ms);
        }
        self.has_spoken |= news != GuestNews::default();
        if self.has_spoken {
            self.exchange.tell(env, GuestNews { node: env.state.hostname.clone(), ..news });
        }
    }

    /// Releases the locks of the questions that have ended, and begins the answer to a new one.
    fn answer_others(&mut self, env: &Env) {
        self.given.extend(self.job.collect());
        let heard = others(&self.exchange, env);
        let open: BTreeMap<NodeId, &Question> =
            heard.filter_map(|(id, news)| Some((*id, news.question.as_ref()?))).collect();
        self.given.retain(|id, given| open.get(id).is_some_and(|it| it.until_ms == given.question));
        // The agent that asks may hang.
        let lasts = Duration::from_millis(QUESTION_LASTS_MS);
        for given in self.given.values_mut().filter(|given| given.at.elapsed() > lasts) {
            given.locks = GuestLocks::default();
        }
        let new = open.into_iter().find(|(id, _)| !self.given.contains_key(id));
        let Some((asker, question)) = new.filter(|_| !self.job.is_running()) else { return };
        let host = env.host.clone();
        let node = env.state.hostname.clone();
        let question = question.clone();
        let at = Instant::now();
        self.job.start(&env.host, async move {
            let (answer, locks) = question.answer(&host, &node);
            (asker, Given { question: question.until_ms, answer, locks, at })
        });
    }

    /// Notes the answers for the restore, once all agents have given theirs or the time is over.
    fn deliver_answers(&mut self, env: &Env, question: u64) {
        let Some(own) = env.node_id().filter(|_| self.delivered != Some(question)) else { return };
        let found_at = self.asked.filter(|(known, _)| *known == question).map(|(_, at)| at);
        let found_at = found_at.unwrap_or_else(Instant::now);
        self.asked = Some((question, found_at));
        let mut answers = Answers { question, nodes: BTreeMap::new() };
        let mut is_complete = true;
        for agent in env.agents.iter().filter(|agent| **agent != own) {
            let news = self.exchange.heard().get(agent);
            let given = news.and_then(|news| news.answers.get(&own.get()));
            match news.zip(given.filter(|(answered, _)| *answered == question)) {
                Some((news, (_, answer))) => {
                    answers.nodes.insert(news.node.clone(), answer.clone());
                }
                None => is_complete = false,
            }
        }
        if is_complete || found_at.elapsed() >= Duration::from_millis(ANSWERED_WITHIN_MS) {
            let bytes = serde_json::to_vec(&answers).unwrap_or_default();
            let is_noted = env.host.notes.write_note(Note::Answers, &bytes).is_ok();
            self.delivered = is_noted.then_some(question);
        }
    }
}

#[cfg(test)]
mod tests;
