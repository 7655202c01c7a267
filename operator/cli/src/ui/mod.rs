//! `kubectl pvecm ui`: serves a web page on loopback, with the user's own credentials.
//!
//! A request passes [`access`], and [`routes`] turns its address into a [`page::Page`]. [`source`]
//! reads what that page needs, and [`view`] renders it from the functions that the text commands
//! use. [`updates`] repeats both for every open browser tab. All writes begin in [`forms`].
//!
//! [`service`] serves the same pages for pvecm-server, each with the token of its [`visitor`]. There, an
//! [`action`] is a button. It stands for a [`task`], which [`mod@run`] carries out.
//!
//! [`manual`] serves the manual. The style sheet and the script are in `operator/cli/web`.

mod access;
mod action;
mod approval;
mod forms;
mod guest_history;
mod manual;
mod mesh;
mod page;
mod routes;
mod run;
mod service;
mod source;
mod state;
mod task;
mod topology;
mod updates;
mod view;
mod visitor;

use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;

use anyhow::Context as _;
use tokio::net::TcpListener;

use self::access::Access;
use self::source::Source;
use crate::commands::cluster_arg::ClusterArg;
use crate::connection::{Connection, online};
use crate::exit::Verdict;
use crate::input::Input;
use crate::output::{note, say};

const CLUSTER_HELP: &str = "The cluster to open first [default: the overview of all clusters]";

/// The arguments of `ui`.
#[derive(Debug, clap::Args)]
#[command(mut_arg("cluster_argument", |it| it.help(CLUSTER_HELP)))]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// Work offline, and show this corosync.conf.
    #[arg(long, value_name = "FILE", conflicts_with = "cluster")]
    conf: Option<Input>,
    /// The port on 127.0.0.1 [default: a free one].
    #[arg(long)]
    port: Option<u16>,
    /// Serve HTTPS with logins, with the certificate from systemd. For pvecm-server.
    #[arg(long, hide = true, requires = "port", conflicts_with_all = ["cluster", "conf"])]
    service: bool,
    /// The only address of the service [default: all].
    #[arg(long, hide = true, requires = "service", value_name = "ADDRESS")]
    listen: Option<IpAddr>,
}

/// Prints the address of the page, and serves it until the process is interrupted.
pub fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    if let (true, Some(port)) = (args.service, args.port) {
        let credentials = std::env::var_os("CREDENTIALS_DIRECTORY")
            .context("only pvecm-server-page.service can use --service")?;
        return online(service::run(&PathBuf::from(credentials), args.listen, port, connection));
    }
    online(async {
        let (source, start) = match &args.conf {
            Some(file) => Source::file(file)?,
            None => Source::api_server(connection, args.cluster.name()).await?,
        };
        let port = args.port.unwrap_or(0);
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await.with_context(|| {
            format!("cannot listen on 127.0.0.1:{port}, so choose another --port")
        })?;
        let access = Access::new(start.href()).context("cannot generate the token")?;
        say(access.url(listener.local_addr()?))?;
        note("Open this address in a browser, and do not share it. Press Ctrl+C to stop.");
        let session = std::env::var("SSH_CONNECTION").unwrap_or_default();
        tunnel(&session, listener.local_addr()?.port()).into_iter().for_each(note);
        axum::serve(listener, routes::router(source, access)).await?;
        Ok(Verdict::Fine)
    })
}

/// The command that brings the page to the user's own machine, from the value of `SSH_CONNECTION`.
fn tunnel(session: &str, port: u16) -> Option<String> {
    let [_, _, address, ssh_port] = session.split(' ').collect::<Vec<_>>()[..] else { return None };
    let user = crate::dialogue::user::name();
    Some(format!(
        "You are logged in over SSH. On your own machine, first run: ssh -N -p {ssh_port} -L \
         {port}:127.0.0.1:{port} {user}@{address}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_ssh_session_gets_the_command_for_a_tunnel() {
        let line = tunnel("192.0.2.9 50000 192.0.2.1 2222", 8080).unwrap();
        assert!(
            line.contains("ssh -N -p 2222 -L 8080:127.0.0.1:8080 ") && line.ends_with("@192.0.2.1"),
            "{line}"
        );
        assert_eq!(tunnel("", 8080), None);
    }
}
