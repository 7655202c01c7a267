//! Notices that this agent's server was replaced while the host was away (ADR 32). The agent then
//! ignores that server, and stops it if it runs here.

use std::sync::Arc;

use pvecm_core::node::boot_check::Idle;
use pvecm_core::node::succession::EnrolledServer;

use crate::components::env::Env;
use crate::components::exchange::{Exchange, Topic};
use crate::ports::{LocalServer, Source};

impl Topic for EnrolledServer {
    const KEY: &'static str = "server";
}

/// This agent's server, and those of the other agents.
pub(crate) struct Succession {
    own: EnrolledServer,
    local: Arc<dyn LocalServer>,
    pub exchange: Exchange<EnrolledServer>,
    is_replaced: bool,
}

impl Succession {
    pub fn new(own: EnrolledServer, local: Arc<dyn LocalServer>) -> Self {
        Self { own, local, exchange: Exchange::default(), is_replaced: false }
    }

    /// Whether the agent must ignore its server.
    pub const fn is_replaced(&self) -> bool {
        self.is_replaced
    }

    /// Compares the servers. Returns true at the moment when this one turns out to be replaced.
    pub fn update(&mut self, env: &Env) -> bool {
        if self.is_replaced {
            return false;
        }
        let Some(reason) = self.replacement(env) else {
            if !self.own.replaced.is_empty() {
                self.exchange.tell(env, self.own.clone());
            }
            return false;
        };
        tracing::warn!(reason, "the agent ignores its server; run `pvecmctl adopt` on the new one");
        self.is_replaced = true;
        if self.is_installed_here() {
            self.retire(env, reason);
        }
        true
    }

    /// The server may have been purged and installed again since the agent started. It is another one then.
    fn is_installed_here(&self) -> bool {
        self.local.id().as_ref() == Some(&self.own.id)
    }

    fn retire(&self, env: &Env, reason: String) {
        let local = self.local.clone();
        let result = env.host.ask(Source::Systemd, move |_| local.retire(&reason));
        if !matches!(result, Ok(Ok(()))) {
            tracing::warn!(
                ?result,
                "cannot stop the replaced server; run `apt purge pvecm-server`"
            );
        }
    }

    fn replacement(&self, env: &Env) -> Option<String> {
        let successor = self.exchange.heard().values().find(|other| self.own.is_replaced_by(other));
        if let Some(successor) = successor {
            return Some(replaced_by(successor));
        }
        // A removed node hears no other agent, and a server never removes its own node.
        let was_removed = matches!(env.state.idle, Some(Idle::Held(_)));
        (was_removed && env.identity.has_server_on_node && self.is_installed_here()).then(|| {
            format!(
                "this server has stopped, because the cluster has removed {}, on which it runs",
                env.state.hostname
            )
        })
    }
}

/// The reason for which a server is retired.
pub(crate) fn replaced_by(successor: &EnrolledServer) -> String {
    format!("this server was replaced by the one at {}", successor.url)
}
