//! Runs a command inside another program, which supplies the API client. The simulation and
//! the operator's tests do that.

use clap::Parser;
use kube::Client;

use crate::commands::spec::SpecCommand;
use crate::commands::status::check;
use crate::connection::{Connection, GivenClient};
use crate::exit::{MonitoringState, Verdict, settle};

#[derive(Parser)]
#[command(no_binary_name = true)]
struct Line {
    #[command(subcommand)]
    command: SpecCommand,
    #[command(flatten)]
    connection: Connection,
}

/// Runs one of the commands that edit the spec, such as `link add`, in the client's namespace.
/// A usage error ends the process, as on the command line.
pub async fn edit_spec(words: &[&str], client: Client) -> anyhow::Result<Verdict> {
    let Line { command, mut connection } = Line::parse_from(words);
    connection.client = Some(GivenClient(client));
    settle(command.run(&connection).await)
}

/// The state that `status --check` reports for a cluster in the client's namespace.
pub async fn check_status(name: &str, client: Client) -> MonitoringState {
    let connection = Connection { client: Some(GivenClient(client)), ..Connection::default() };
    check::report(Some(name), false, &connection).await.state
}
