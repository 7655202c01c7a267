//! One topic on which the agents of a partition tell each other their state, without the API server.

use std::collections::BTreeMap;

use pvecm_core::ids::NodeId;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::components::env::Env;
use crate::ports::Source;

/// What an agent tells the others. On the wire it is an object with one key.
pub(crate) trait Topic: Serialize + DeserializeOwned + PartialEq {
    const KEY: &'static str;

    fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(&BTreeMap::from([(Self::KEY, self)])).unwrap_or_default()
    }

    /// `None` for a message on another topic.
    fn decode(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice::<BTreeMap<String, Self>>(bytes).ok()?.remove(Self::KEY)
    }
}

/// The last state of each agent.
#[derive(Debug)]
pub(crate) struct Exchange<T> {
    /// The state that every agent of the group has got from this one.
    told: Option<T>,
    heard: BTreeMap<NodeId, T>,
}

impl<T> Default for Exchange<T> {
    fn default() -> Self {
        Self { told: None, heard: BTreeMap::new() }
    }
}

impl<T: Topic> Exchange<T> {
    /// Takes a message of another agent, and returns it if it is on this topic.
    pub fn receive(&mut self, from: NodeId, bytes: &[u8]) -> Option<&T> {
        self.heard.insert(from, T::decode(bytes)?);
        self.heard.get(&from)
    }

    /// An agent that has left and joined again has lost the state, although the group looks the same.
    pub fn on_group_change(&mut self) {
        self.told = None;
    }

    /// The states of the other agents, as of the last call of [`Self::tell`].
    pub const fn heard(&self) -> &BTreeMap<NodeId, T> {
        &self.heard
    }

    /// Sends this agent's state if it or the group has changed, and forgets the agents that have left.
    pub fn tell(&mut self, env: &Env, own: T) {
        self.heard.retain(|id, _| env.agents.contains(id) && Some(*id) != env.node_id());
        if env.agents.len() < 2 || env.silence.is_silent(Source::Corosync) {
            self.told = None;
        } else if self.told.as_ref() != Some(&own) {
            let bytes = own.encode();
            let sent = env.host.ask(Source::Ring, move |host| host.corosync.send(&bytes).is_ok());
            self.told = (sent == Ok(true)).then_some(own);
        }
    }
}
