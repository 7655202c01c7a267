//! The user of the service, as the API server knows them.

use anyhow::Context as _;
use k8s_openapi::api::authentication::v1::SelfSubjectReview;
use k8s_openapi::api::authorization::v1::{ResourceAttributes, SelfSubjectAccessReview};
use kube::api::PostParams;
use kube::{Api, Client, Resource as _};
use pvecm_crds::PveCluster;

use super::action::Action;
use super::page::ClusterId;
use super::run::{Input, Job, Runs, Transcript};
use super::task::Task;
use crate::connection::Connection;
use crate::output;

/// `pvecm-server login` continues the name of an account with `ID.NAME`.
const ACCOUNT_PREFIX: &str = "system:serviceaccount:kube-system:pvecm-login.";

/// A user who is logged in.
pub struct Visitor {
    account: String,
    /// This only decides about the buttons. The API server checks every write.
    pub may_act: bool,
    /// It has the token of the login, and no other credentials.
    connection: Connection,
    runs: Runs,
}

impl Visitor {
    /// `None` if the token is not valid, or its login was revoked. The client has that token.
    pub async fn identify(
        client: &Client,
        connection: Connection,
        runs: Runs,
    ) -> anyhow::Result<Option<Self>> {
        let reviews = Api::<SelfSubjectReview>::all(client.clone());
        let review =
            match reviews.create(&PostParams::default(), &SelfSubjectReview::default()).await {
                Err(kube::Error::Api(status)) if status.code == 401 => return Ok(None),
                result => result?,
            };
        let account = review.status.and_then(|status| status.user_info?.username);
        let account = account.context("the API server has not named the user")?;
        if !may(client, "list").await? {
            return Ok(None);
        }
        Ok(Some(Self { account, may_act: may(client, "patch").await?, connection, runs }))
    }

    pub fn name(&self) -> &str {
        let login = self.account.strip_prefix(ACCOUNT_PREFIX).and_then(|rest| rest.split_once('.'));
        login.map_or(&self.account, |(_id, name)| name)
    }

    /// Starts the command of a button with this user's token, and returns its ID.
    pub fn start(&self, cluster: &ClusterId, action: &Action) -> anyhow::Result<u64> {
        let command = action.command_line(&cluster.name, &cluster.namespace);
        let job = Job {
            cluster: cluster.to_string(),
            action: action.clone(),
            user: self.name().to_owned(),
            command: command.clone(),
        };
        let namespace = Some(cluster.namespace.clone());
        let connection = Connection { namespace, ..self.connection.clone() };
        let task = Task::of(action)?;
        let name = cluster.name.clone();
        let id = self
            .runs
            .start(&self.account, job, async move || task.run(&connection, &name).await)?;
        output::note(format!("{} runs: {command}", self.name()));
        Ok(id)
    }

    /// The user's last command, if it was for this cluster.
    pub fn last_run(&self, cluster: &ClusterId) -> Option<Transcript> {
        self.runs.of(&self.account).filter(|run| run.cluster == cluster.to_string())
    }

    pub fn tell(&self, run: u64, input: Input) {
        self.runs.tell(&self.account, run, input);
    }
}

/// Whether the client may use this verb on all clusters.
async fn may(client: &Client, verb: &str) -> kube::Result<bool> {
    let mut review = SelfSubjectAccessReview::default();
    review.spec.resource_attributes = Some(ResourceAttributes {
        group: Some(PveCluster::group(&()).into()),
        resource: Some(PveCluster::plural(&()).into()),
        verb: Some(verb.to_owned()),
        ..ResourceAttributes::default()
    });
    let answer = Api::all(client.clone()).create(&PostParams::default(), &review).await?;
    Ok(answer.status.is_some_and(|status| status.allowed))
}
