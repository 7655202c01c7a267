//! The hosts that a command names: their enrolment, and the settings in their `PveHost`s.

use std::time::Duration;

use anyhow::{Context as _, bail};
use kube::{Api, ResourceExt as _};
use pvecm_core::ids::NodeName;
use pvecm_crds::PveClusterSpec;
use pvecm_crds::PveHost;
use pvecm_crds::host::Role;

use crate::commands::host_spec::{patch, read, set};
use crate::connection::Connection;
use crate::connection::field_owner::owner;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::{ApplyFlags, EditFlags, HostFields, HostNeed};
use crate::dialogue::{user, wait};
use crate::exit::{Refusal, Verdict, refuse};
use crate::output::{self, command_line};
use crate::provision::enrolment::{Settings, SettingsArgs};
use crate::provision::ssh::{Destination, Facts, Session};
use crate::provision::{
    Checked, Enroller, Failures, Inventory, Package, PackageArg, missing_rules,
};
use crate::source::live::{self, allows_edits};

/// How hosts without an agent are enrolled.
#[derive(Debug, clap::Args)]
pub struct EnrolFlags {
    #[command(flatten)]
    package: PackageArg,
    #[command(flatten)]
    settings: SettingsArgs,
}

/// What [`EnrolFlags`] name.
pub struct Enrolment {
    pub package: Package,
    settings: Settings,
    name: Option<String>,
    check: Check,
    sessions: Vec<Session>,
}

type Check = Box<dyn Fn(&Facts) -> Vec<Hindrance>>;

/// Why a command cannot succeed with a machine, and the flag that it lacks for that.
pub type Hindrance = (String, Option<&'static str>);

impl EnrolFlags {
    /// Reads the files. A command does this first, so that a bad file stops it before it connects.
    pub fn read(&self, connection: &Connection) -> anyhow::Result<Enrolment> {
        Ok(Enrolment {
            package: self.package.read()?,
            settings: self.settings.resolve(connection)?,
            name: None,
            sessions: Vec::new(),
            check: Box::new(|_| Vec::new()),
        })
    }
}

impl Enrolment {
    /// Names the `PveHost` of a new machine after its future name.
    pub fn named(self, name: Option<&NodeName>) -> Self {
        Self { name: name.map(NodeName::to_string), ..self }
    }

    /// Whether the hosts will allow edits of their addresses.
    pub const fn allows_edits(&self) -> bool {
        self.settings.allows_host_edits
    }

    /// Uses logins that are open already, so that `ssh` does not ask for the password again.
    pub fn logged_in(self, sessions: impl IntoIterator<Item = Session>) -> Self {
        Self { sessions: sessions.into_iter().collect(), ..self }
    }

    /// Checks each new machine before anything is installed on it.
    pub fn checked_by(self, check: impl Fn(&Facts) -> Vec<Hindrance> + 'static) -> Self {
        Self { check: Box::new(check), ..self }
    }

    /// Returns the `PveHost`s of these machines. A machine is enrolled over SSH,
    /// unless it is given by the name of a connected `PveHost`. The order is kept, because only the
    /// first node of a new cluster keeps its /etc/pve.
    pub async fn hosts(
        self,
        given: &[Destination],
        role: Role,
        flags: &ApplyFlags,
        connection: &Connection,
    ) -> anyhow::Result<Vec<PveHost>> {
        let inventory = &Inventory::read(connection).await?;
        let needs_consent = self.settings.allows_host_edits && role == Role::Member;
        let is_ready =
            |host: &PveHost| live::is_connected(host) && (!needs_consent || allows_edits(host));
        let ready_host = |given: &Destination| {
            live::named_host(&inventory.hosts, given.bare_name()?).filter(|host| is_ready(host))
        };
        let others: Vec<_> = given.iter().filter(|it| ready_host(it).is_none()).cloned().collect();
        let mut names = Vec::new();
        if !others.is_empty() {
            names = Box::pin(self.enrol(inventory, &others, role, flags)).await?;
        }
        for (place, destination) in given.iter().enumerate() {
            if let Some(host) = ready_host(destination) {
                names.insert(place.min(names.len()), host.name_any());
            }
        }
        let mut hosts = Vec::new();
        for name in names {
            let host = reported(inventory, &name).await?;
            if host.spec.role != role {
                bail!(
                    "{name} is enrolled as a {:?}, not as a {role:?}; name another host",
                    host.spec.role
                );
            }
            hosts.push(host);
        }
        Ok(hosts)
    }

    async fn enrol(
        self,
        inventory: &Inventory,
        given: &[Destination],
        role: Role,
        flags: &ApplyFlags,
    ) -> anyhow::Result<Vec<String>> {
        let Self { ref package, ref settings, ref name, check, mut sessions } = self;
        let enroller = Enroller {
            inventory,
            settings,
            package,
            witness: role == Role::Witness,
            renew: false,
            replaces: false,
        };
        if !flags.dry_run {
            inventory.create_namespace().await?;
        }
        enroller.check_settings().await?;
        let mut failures = Failures::default();
        if sessions.is_empty() {
            sessions = failures.log_in(given).await;
        }
        for (session, name) in sessions.iter_mut().zip(name) {
            session.facts.hostname.clone_from(name);
        }
        let hindrances: Vec<_> =
            sessions.iter().flat_map(|session| check(&session.facts)).collect();
        if !hindrances.is_empty() {
            return Err(refusal(&hindrances).into());
        }
        let hosts = enroller.check(sessions, &mut failures).await;
        failures.require_none("nothing was changed")?;
        print_steps(&hosts);
        if let Some(Checked { session, .. }) = hosts.iter().find(|host| host.has_steps()) {
            if flags.dry_run {
                let witness = if role == Role::Witness { " --witness" } else { "" };
                let host = &session.destination;
                refuse!(
                    "a plan needs the host's agent; run `kubectl pvecm host enrol --ssh {host}{witness}`"
                );
            }
            if !missing_rules(&hosts).is_empty() {
                user::require_consent(flags.is_agreed(), "Edit the firewall?")?;
            }
        }
        let names = hosts.iter().map(|host| host.name.to_string()).collect();
        enroller.run(hosts).await.map(|()| names)
    }
}

fn print_steps(hosts: &[Checked]) {
    for host in hosts.iter().filter(|host| host.has_steps()) {
        output::note(format!("{}: {}", host.name, host.steps().join(", ")));
    }
    for rule in missing_rules(hosts) {
        output::note(format!("firewall: {}", rule.step()));
    }
}

/// Lists the obstacles of a command, and the command with the flags that it lacks.
pub fn refusal(hindrances: &[Hindrance]) -> Refusal {
    for (why, _) in hindrances {
        output::note(why);
    }
    let mut flags = Vec::new();
    for flag in hindrances.iter().filter_map(|(_, flag)| *flag) {
        // A flag that is given twice is a usage error.
        if !flags.iter().any(|known: &&str| known.ends_with(flag)) {
            flags.push(flag);
        }
    }
    if !flags.is_empty() {
        output::note(format!("Next:   {} {}", command_line::typed(), flags.join(" ")));
    }
    Refusal("nothing was changed".to_owned())
}

/// Reads a host. The first status of a new agent lacks facts that it reports moments later.
async fn reported(inventory: &Inventory, name: &str) -> anyhow::Result<PveHost> {
    let api = Api::namespaced(inventory.client.clone(), &inventory.namespace);
    let is_complete = |host: &PveHost| {
        let has_facts =
            host.status.iter().any(|it| it.name_addresses.is_some() && it.catalog.is_some());
        has_facts || host.spec.role == Role::Witness
    };
    let read = || live::get(&api, name);
    let host = wait::until("the agent's first report", Duration::from_secs(10), read, |host| {
        host.as_ref().is_none_or(is_complete)
    });
    host.await?.with_context(|| format!("the PveHost {name} was deleted"))
}

/// Proposes an edit of the spec that needs these fields of a `PveHost`. They get their old values back
/// unless the edit is stored. A dry run only assumes them.
pub async fn propose_with_fields(
    editor: &Editor,
    needed: HostFields,
    flags: &ApplyFlags,
    edit: impl Fn(&mut PveClusterSpec, &live::ClusterSnapshot) -> anyhow::Result<()>,
) -> anyhow::Result<Verdict> {
    let is_met = |mut host: PveHost| {
        let stored = host.spec.clone();
        needed.need.write(&mut host);
        host.spec == stored
    };
    if read(editor, &needed.host).await?.is_none_or(is_met) {
        return Box::pin(editor.propose(flags, edit)).await;
    }
    if flags.dry_run {
        return Box::pin(editor.propose(&flags.assuming(needed), edit)).await;
    }
    let HostFields { host: name, need } = &needed;
    let generation = async || anyhow::Ok(editor.cluster().await?.metadata.generation);
    let before = generation().await?;
    let old = set(editor, name, |host| need.write(host)).await?;
    let result = Box::pin(editor.propose(flags, edit)).await;
    if !matches!(result, Ok(Verdict::Fine)) && generation().await? == before {
        patch(editor, name, &old).await?;
    }
    result
}

/// Connects. A command that edits a `PveHost` before the spec is refused at once if the spec is
/// another tool's.
pub async fn open_editor(
    connection: &Connection,
    flags: &EditFlags,
    edits_host: bool,
) -> anyhow::Result<Editor> {
    let editor = Editor::open(connection, flags.cluster_name.as_deref()).await?;
    if edits_host && !flags.apply.dry_run {
        editor.refuse_if_foreign(&flags.apply).await?;
    }
    Ok(editor)
}

/// Resets the fields that a finished join or separation has used, so that they apply to no later
/// edit of the cluster's spec.
pub async fn reset_options(editor: &Editor, name: &str) -> anyhow::Result<()> {
    let reset = |host: &mut PveHost| {
        HostNeed::NoGuests.write(host);
        HostNeed::PutAway.write(host);
        if owner(&*host, &["spec", "acceptedLosses"]).is_none() {
            host.spec.accepted_losses.clear();
        }
    };
    set(editor, name, reset).await.map(drop)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fake;

    /// The patches that reset the options of a host with these field managers.
    async fn patches(spec: Value, managed_fields: Value) -> Vec<Value> {
        let metadata = json!({"name": "n2", "namespace": "pve", "managedFields": managed_fields});
        let host = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
                          "metadata": metadata, "spec": spec});
        let server = fake::server(&[host]);
        let editor =
            Editor { client: fake::client(&server), namespace: "pve".into(), name: "prod".into() };
        reset_options(&editor, "n2").await.unwrap();
        let writes = server.lock().unwrap().writes.clone();
        writes.into_iter().map(|(_, body)| body["spec"].clone()).collect()
    }

    #[tokio::test]
    async fn used_options_are_reset_unless_another_tool_manages_them() {
        let used = json!({"afterRemoval": "LiveAlone", "sharedStorages": ["nas"],
                          "importGuests": true, "acceptedLosses": ["alias/web"]});
        let reset = json!({"afterRemoval": "PutAway", "sharedStorages": null,
                           "importGuests": null, "acceptedLosses": null});
        assert_eq!(patches(used.clone(), json!([])).await, [reset]);
        let fields = json!({"f:afterRemoval": {}, "f:sharedStorages": {}, "f:importGuests": {},
                            "f:acceptedLosses": {}});
        let flux = json!({"manager": "flux", "operation": "Apply", "fieldsV1": {"f:spec": fields}});
        assert!(patches(used, json!([flux])).await.is_empty());
    }
}
