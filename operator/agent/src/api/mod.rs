//! Communication with the API server: watches, status, heartbeat and token renewal. All of it may
//! fail for hours without endangering the host.

mod bootstrap_token;
pub(crate) mod cache;
mod call;
mod change_history;
pub mod claim;
mod connect;
mod connectivity_check;
mod node_server;
mod publish;
mod serve;
mod token;
mod watch;

pub(crate) use bootstrap_token::TOKEN;
pub use bootstrap_token::usable_token;
pub use cache::ApiUpdate;
pub use change_history::{left_by_changes, left_for};
pub use connect::{read_bootstrap, renewed};
pub use connectivity_check::{ConnectivityError, ConnectivityInfo, reach, token_end};
pub use serve::{AgentChannels, serve};
