//! A host that returns after its server was replaced.

use std::sync::Mutex;

use super::*;
use crate::components::exchange::Topic as _;
use crate::ports::HostError;

/// A stand-in for the server on this host.
struct Installed {
    id: Mutex<&'static str>,
    /// The reasons for which it was retired.
    retirements: Mutex<Vec<String>>,
}

impl LocalServer for Installed {
    fn id(&self) -> Option<String> {
        Some((*self.id.lock().unwrap()).to_owned())
    }
    fn retire(&self, reason: &str) -> Result<(), HostError> {
        self.retirements.lock().unwrap().push(reason.to_owned());
        Ok(())
    }
}

fn server(id: &str, former: Option<EnrolledServer>) -> EnrolledServer {
    EnrolledServer::new(id.to_owned(), format!("https://{id}"), 0, former)
}

/// Returns whether an agent of the server `own` still obeys it, and why it has retired the local one.
/// That was `old` when the agent started, and is `installed` now.
fn after_hearing(own: &str, installed: &'static str, peer: &EnrolledServer) -> (bool, Vec<String>) {
    let local = Arc::new(Installed { id: Mutex::new("old"), retirements: Mutex::default() });
    let mut agent = member(TEXT).1.with_server(server(own, None), local.clone());
    *local.id.lock().unwrap() = installed;
    agent.on_corosync(CorosyncEvent::Message { from: node(2), bytes: peer.encode() }).unwrap();
    for _ in 0..2 {
        step(&mut agent);
        published_before(&mut agent, Vec::new());
    }
    (agent.env.api.host().is_some(), local.retirements.lock().unwrap().clone())
}

#[tokio::test(start_paused = true)]
async fn an_agent_ignores_a_replaced_server_and_stops_it_only_on_its_own_host() {
    let replacing = |id| server("new", Some(server(id, None)));
    let reason = "this server was replaced by the one at https://new".to_owned();
    assert_eq!(after_hearing("old", "old", &replacing("old")), (false, vec![reason]));
    assert_eq!(after_hearing("remote", "old", &replacing("remote")), (false, vec![]));
    assert_eq!(after_hearing("old", "old", &replacing("remote")), (true, vec![]));
}

#[tokio::test(start_paused = true)]
async fn an_agent_does_not_stop_a_server_that_was_installed_in_place_of_its_own() {
    let reinstalled = server("new", Some(server("old", None)));
    assert_eq!(after_hearing("old", "new", &reinstalled), (false, vec![]));
}
