//! `kubectl pvecm host enrol`: prints a bootstrap file, or sets hosts up over SSH.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
use kube::Api;
use kube::api::ListParams;
use pvecm_crds::PveCluster;
use pvecm_crds::cluster::Node;
use pvecm_crds::decode::Decoded;

use crate::connection::Connection;
use crate::dialogue::user;
use crate::exit::{Verdict, refuse};
use crate::output::note;
use crate::provision::enrolment::{
    Enrolment, Form, Request, SettingsArgs, enrol, expiry_notes, hand_over,
};
use crate::provision::ssh::Destination;
use crate::provision::{Checked, Enroller, Failures, Inventory, PackageArg, missing_rules};
use crate::source::live;

/// The arguments of `host enrol`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The host's name: the machine's host name in lower case.
    #[arg(required_unless_present = "ssh")]
    name: Option<String>,
    /// Further hosts for an --ssh that another flag follows.
    #[arg(hide = true, requires = "ssh")]
    more: Vec<Destination>,
    /// Log in to these hosts as root, install the agent and enrol it. `localhost` is this machine,
    /// and needs no SSH server.
    #[arg(long, value_name = "HOST", num_args = 0..)]
    #[arg(conflicts_with_all = ["one_line", "output"])]
    ssh: Option<Vec<Destination>>,
    #[command(flatten)]
    package: PackageArg,
    /// Enrol a witness: a host that provides the `QDevice` vote and never becomes a member.
    #[arg(long)]
    witness: bool,
    /// Print one line to paste on the host as root, instead of the file.
    #[arg(long)]
    one_line: bool,
    /// Replace the account of an enrolled host. Without --ssh, print one line to paste there. Use
    /// it when the token has expired or leaked, or when the API server has new certificates. All
    /// earlier tokens end at once.
    #[arg(long)]
    renew: bool,
    #[command(flatten)]
    settings: SettingsArgs,
    /// Write the file here (mode 0600) instead of to standard output.
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
}

/// Runs `host enrol`. With `--ssh`, the exit code is 1 if a host fails.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let Some(after_flag) = &args.ssh else {
        ensure!(!args.package.is_given(), "--package needs --ssh");
        return print_file(args.name.as_deref().unwrap_or_default(), args, connection)
            .await
            .map(|()| Verdict::Fine);
    };
    let first: Option<Destination> = args.name.as_deref().map(str::parse).transpose()?;
    let hosts = [after_flag.as_slice(), first.as_slice(), &args.more].concat();
    ensure!(!hosts.is_empty(), "--ssh needs a host, as in `kubectl pvecm host enrol --ssh pve1`");
    over_ssh(&hosts, args, connection).await
}

async fn print_file(name: &str, args: &Args, connection: &Connection) -> anyhow::Result<()> {
    let settings = args.settings.resolve(connection)?;
    ensure!(
        !settings.allows_host_edits,
        "--allow-host-edits needs --ssh; or run `pvecm-agent host-edits allow` on {name}"
    );
    let host = name.parse().context("no host can be enrolled under this name")?;
    let request = Request { host, witness: args.witness, renew: args.renew, settings };
    let (client, _) = connection.connect().await?;
    let Enrolment { bootstrap, expiry, is_spare } = enrol(&client, &request).await?;
    let is_line = args.one_line || (args.renew && args.output.is_none());
    let form = if is_line { Form::Line } else { Form::File };
    hand_over(&bootstrap, form, args.output.as_deref())?;
    if is_spare {
        note(format!(
            "{name} is connected, so this token expires in an hour. To replace the present one, pass --renew."
        ));
    } else {
        expiry_notes(&request.host, expiry, Timestamp::now()).into_iter().for_each(note);
    }
    Ok(())
}

async fn over_ssh(
    given: &[Destination],
    args: &Args,
    connection: &Connection,
) -> anyhow::Result<Verdict> {
    let package = &args.package.read()?;
    let settings = &args.settings.resolve(connection)?;
    let inventory = &Inventory::read(connection).await?;
    let enroller = Enroller {
        inventory,
        settings,
        package,
        witness: args.witness,
        renew: args.renew,
        replaces: false,
    };
    enroller.check_settings().await?;
    let mut failures = Failures::default();
    let sessions = failures.log_in(given).await;
    let hosts = enroller.check(sessions, &mut failures).await;
    failures.require_none("nothing was changed")?;
    for rule in missing_rules(&hosts) {
        let step = rule.step();
        let question = format!("The firewall blocks the server. May the command {step}?");
        if user::confirm(&question)? != Some(true) {
            refuse!("nothing was changed: the firewall blocks the server; {step}");
        }
    }
    let used = used_hosts(inventory).await;
    let is_new = |host: &&Checked| host.needs_enrolment && !used.contains(host.name.as_str());
    let first = hosts.iter().find(is_new).filter(|_| !args.renew).map(|host| host.name.clone());
    enroller.run(hosts).await?;
    if let Some(host) = first {
        let what = if args.witness { "qdevice" } else { "node" };
        let namespace = &inventory.namespace;
        note(format!(
            "Next, to use it in a cluster: `kubectl pvecm {what} add {host} -n {namespace}`"
        ));
    }
    Ok(Verdict::Fine)
}

/// The hosts that a cluster's spec names already. It only selects a hint, so an error gives none.
async fn used_hosts(Inventory { client, namespace, .. }: &Inventory) -> BTreeSet<String> {
    let api = Api::<Decoded<PveCluster>>::namespaced(client.clone(), namespace);
    let mut used = BTreeSet::new();
    for cluster in live::list(&api, &ListParams::default()).await.unwrap_or_default() {
        used.extend(cluster.spec.nodes.iter().map(Node::host));
        used.extend(cluster.spec.witness().map(str::to_owned));
    }
    used
}
