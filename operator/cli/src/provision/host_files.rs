//! Offers a reinstalled host its saved files. The agent's command on the host leads the dialogue, and
//! the plugin only passes on its output and questions.

use anyhow::Context as _;

use super::{HostError, Package, progress};
use crate::dialogue::user;
use crate::exit::refuse;
use crate::output::{self, Text};
use crate::provision::ssh::{Prompt, Session, SshError};

/// Tells the agent that there is no user to ask.
const NO_REPLY: &str = "-";

/// Succeeds if the files are restored or declined, or if nothing differs. Installs the agent
/// first. Only a session from [`Session::open_reinstalled`] outlasts a rollback.
pub async fn offer(
    session: &mut Session,
    package: &Package,
    saved: &[u8],
    is_agreed: bool,
) -> anyhow::Result<()> {
    let node = session.facts.hostname.clone();
    install(session, package).await.with_context(|| format!("cannot set up {node}"))?;
    let mut next = session.offer_host_files(saved, is_agreed).await;
    loop {
        next = match next {
            Ok(Some(prompt)) => session.next_prompt(reply_to(prompt)?).await,
            Ok(None) => return Ok(()),
            Err(error @ SshError::Command { .. }) => refuse!("{node}: {error}"),
            Err(error) => refuse!(
                "{error}. If the network of {node} does not work, it rolls back within three \
                 minutes; then run the command again"
            ),
        };
    }
}

async fn install(session: &mut Session, package: &Package) -> Result<(), HostError> {
    if let Some(version) = package.needed_version(session).await? {
        progress(&session.facts.hostname, format!("installing pvecm-agent {version}"));
        session.install_agent().await?;
    }
    Ok(())
}

/// `None` for mere output.
fn reply_to(Prompt { text, options }: Prompt) -> anyhow::Result<Option<String>> {
    let Some(options) = options else {
        let mut lines = Text::default();
        lines.file(&(text + "\n"));
        return output::show(&lines).map(|()| None);
    };
    if !options.is_empty() {
        // After an empty reply, the agent asks again a few times.
        let number = user::choose(&text, &options)?.map(|at| (at + 1).to_string());
        return Ok(Some(number.unwrap_or_default()));
    }
    let reply = match user::confirm(&text)? {
        Some(true) => "y",
        Some(false) => "n",
        None => NO_REPLY,
    };
    Ok(Some(reply.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dialogue::user::tests::replying;

    #[tokio::test]
    async fn a_missing_user_is_not_passed_on_as_a_no() {
        let ask = |options: &str| {
            let prompt = format!(r#"{{"text": "Which?", "options": [{options}]}}"#);
            reply_to(serde_json::from_str(&prompt).unwrap()).unwrap().unwrap()
        };
        let dialogue = async { [r#""nic0", "nic1""#, "", "", ""].map(ask) };
        assert_eq!(replying(&["nic1", "yes", ""], dialogue).await.0, ["2", "y", "n", NO_REPLY]);
    }
}
