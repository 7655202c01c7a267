//! `login`, `logins` and `revoke`: the access to the web page.

use std::io::{self, Write as _};

use anyhow::{Context as _, Result, ensure};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use crate::installation::{self, ADMIN_KUBECONFIG, CONFIG};
use crate::login_objects::{KEY, KINDS, Login, NAMESPACE, TOKEN_PREFIX};
use crate::{page, services};

/// The arguments of `login`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Who logs in. The history of changes shows this name.
    #[arg(default_value = "root", value_parser = user_name)]
    name: String,
    /// The login can look at everything, and change nothing.
    #[arg(long)]
    read_only: bool,
    /// How long the login lasts.
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(i64).range(1..=365))]
    days: i64,
    /// How long the link works.
    #[arg(long, value_name = "MINUTES", default_value_t = 15)]
    #[arg(value_parser = clap::value_parser!(i64).range(1..=1440))]
    link_minutes: i64,
    /// Do nothing unless the page is on and this is the URL of the API server. For `adopt`.
    #[arg(long, hide = true, value_name = "URL")]
    if_serving: Option<String>,
}

/// A login that the API server has.
#[derive(Debug)]
struct Stored {
    login: Login,
    has_unused_link: bool,
}

impl Stored {
    fn ends(&self) -> Timestamp {
        if self.has_unused_link { self.login.link_ends } else { self.login.ends }
    }
}

fn user_name(text: &str) -> Result<String, &'static str> {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    let is_word = |word: &str| !word.is_empty() && word.chars().all(is_plain);
    if text.len() <= 32 && text.split(['-', '.']).all(is_word) {
        Ok(text.to_owned())
    } else {
        Err("use up to 32 lower-case letters, digits, dots and dashes, such as anna.berg")
    }
}

/// Creates a login, and prints its link on standard output.
pub fn create(args: &Args) -> Result<()> {
    let config = installation::config()?;
    if let Some(server) = &args.if_serving
        && !(config.page.enabled && [config.url(), config.local_url()].contains(server))
    {
        return Ok(());
    }
    let url = config.page_url().with_context(|| {
        format!(
            "the web page is switched off; write `page: {{enabled: true}}` into {CONFIG}, and run \
             `systemctl restart pvecm-server`"
        )
    })?;
    let state = services::state(page::UNIT)?;
    ensure!(state == "active", "the web page is {state}; run `pvecmctl server status`");
    let link = store(args).context("cannot create the login")?;
    if config.page.own_files().is_none() {
        eprintln!("Your browser will warn about the certificate of the page. Its fingerprint is:");
        eprintln!("{}", installation::pki().page_fingerprint()?);
    }
    let Args { name, link_minutes, .. } = args;
    eprintln!(
        "This link logs {name} in to the web page. It works once, within {link_minutes} min:"
    );
    Ok(writeln!(io::stdout(), "{url}login?link={link}")?)
}

/// Returns the token of the link.
fn store(args: &Args) -> Result<String> {
    without_ended()?;
    let now = Timestamp::now();
    let hours = args.days * 24;
    let login = Login {
        id: random_word(6)?,
        name: args.name.clone(),
        read_only: args.read_only,
        link_ends: now + SignedDuration::from_mins(args.link_minutes),
        ends: now + SignedDuration::from_hours(hours),
    };
    let apply = ["apply", "--server-side", "--force-conflicts", "--validate=false", "--filename=-"];
    kubectl(&apply, &login.access().to_string())?;
    let token =
        kubectl(&["create", "token", &login.account(), &format!("--duration={hours}h")], "")?;
    let password = random_word(16)?;
    kubectl(&apply, &login.link(&password, token.trim()).to_string())?;
    Ok(format!("{}.{password}", login.id))
}

pub fn list() -> Result<()> {
    let logins = without_ended()?;
    let width = logins.iter().map(|stored| stored.login.name.len()).fold(4, usize::max);
    let mut out = io::stdout().lock();
    writeln!(out, "ID      {:width$}  ACCESS     STATE        ENDS", "NAME")?;
    for stored in &logins {
        let Login { id, name, read_only, .. } = &stored.login;
        let access = if *read_only { "read-only" } else { "full" };
        let state = if stored.has_unused_link { "link unused" } else { "link used" };
        let ends = stored.ends().to_zoned(TimeZone::system()).strftime("%F %H:%M");
        writeln!(out, "{id}  {name:width$}  {access:9}  {state:11}  {ends}")?;
    }
    for id in foreign_tokens(&logins)? {
        writeln!(out, "{id}  {:width$}  unknown    foreign      unknown", "-")?;
        eprintln!(
            "Warning: the bootstrap token {id} belongs to no login. If you did not create it, run \
             `pvecmctl revoke {id}`."
        );
    }
    Ok(())
}

pub fn revoke(wanted: &str) -> Result<()> {
    let mut logins = without_ended()?;
    if foreign_tokens(&logins)?.iter().any(|id| id == wanted) {
        kubectl(&["delete", "secret", &format!("{TOKEN_PREFIX}{wanted}"), "--wait=false"], "")?;
        eprintln!("The bootstrap token {wanted} is revoked.");
        return Ok(());
    }
    logins.retain(|Stored { login, .. }| login.id == wanted || login.name == wanted);
    ensure!(!logins.is_empty(), "no login has the ID or name `{wanted}`; run `pvecmctl logins`");
    for Stored { login, .. } in logins {
        delete(&login)?;
        eprintln!("The login {} of {} is revoked.", login.id, login.name);
    }
    Ok(())
}

/// Deletes the objects of the logins that have ended, and returns the other logins.
fn without_ended() -> Result<Vec<Stored>> {
    let list = kubectl(&["get", "serviceaccounts,secrets", "--selector", KEY, "--output=json"], "");
    let list = list.context("cannot read the logins; run `pvecmctl server status`")?;
    let mut current = Vec::new();
    for stored in parse(&serde_json::from_str(&list)?) {
        if stored.ends() > Timestamp::now() {
            current.push(stored);
        } else {
            delete(&stored.login)?;
        }
    }
    Ok(current)
}

/// The IDs of the bootstrap tokens that `login` did not create. The API server accepts them too.
fn foreign_tokens(logins: &[Stored]) -> Result<Vec<String>> {
    let names = kubectl(&["get", "secrets", "--output=jsonpath={.items[*].metadata.name}"], "");
    Ok(foreign_ids(&names.context("cannot read the bootstrap tokens")?, logins))
}

fn foreign_ids(secrets: &str, logins: &[Stored]) -> Vec<String> {
    let is_link = |id: &str| logins.iter().any(|it| it.has_unused_link && it.login.id == id);
    let ids = secrets.split_whitespace().filter_map(|name| name.strip_prefix(TOKEN_PREFIX));
    ids.filter(|id| !is_link(id)).map(str::to_owned).collect()
}

fn parse(list: &Value) -> Vec<Stored> {
    let objects = || list["items"].as_array().into_iter().flatten();
    let mut logins = Vec::new();
    for object in objects() {
        let record = object["metadata"]["annotations"][KEY].as_str().unwrap_or_default();
        if let Ok(login) = serde_json::from_str::<Login>(record) {
            let has_unused_link =
                objects().any(|other| other["metadata"]["name"] == login.secret());
            logins.push(Stored { login, has_unused_link });
        }
    }
    logins
}

fn delete(login: &Login) -> Result<()> {
    let selector = format!("--selector={KEY}={}", login.id);
    let deleted = kubectl(&["delete", KINDS, &selector, "--wait=false"], "");
    deleted.map(drop).with_context(|| format!("cannot delete the login {}", login.id))
}

fn kubectl(arguments: &[&str], input: &str) -> Result<String> {
    let url = installation::config()?.local_url();
    let mut kubectl = installation::kubectl(ADMIN_KUBECONFIG);
    kubectl.args(["--server", &url, "--namespace", NAMESPACE, "--request-timeout=30s"]);
    installation::output(kubectl.args(arguments), input)
}

/// Each character has five random bits. None looks like another, because a link may be typed.
fn random_word(length: usize) -> Result<String> {
    const ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";
    let mut bytes = vec![0; length];
    getrandom::fill(&mut bytes).context("cannot get random numbers")?;
    Ok(bytes.iter().map(|byte| char::from(ALPHABET[usize::from(byte % 32)])).collect())
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{HISTORY_RELEASES, stored};
    use serde_json::json;

    use super::*;

    #[test]
    fn a_login_ends_with_its_link_unless_that_was_used() {
        let [link_ends, ends] = [60, 86_400].map(|secs| Timestamp::from_second(secs).unwrap());
        let id = "abcdef".to_owned();
        let name = "anna".to_owned();
        let login = Login { id, name, read_only: true, link_ends, ends };
        let read = |list: &Value| parse(list).iter().map(Stored::ends).collect::<Vec<_>>();
        let mut list = login.access();
        assert_eq!(read(&list), [ends]);
        list["items"].as_array_mut().unwrap().push(login.link("password", "token"));
        assert_eq!(read(&list), [link_ends]);
    }

    #[test]
    fn a_bootstrap_token_is_foreign_unless_it_is_the_unused_link_of_a_login() {
        let stored = |id: &str, has_unused_link| {
            let id = id.to_owned();
            let name = "anna".to_owned();
            let ends = Timestamp::MAX;
            let login = Login { id, name, read_only: false, link_ends: ends, ends };
            Stored { login, has_unused_link }
        };
        let secrets = "bootstrap-token-aaaaaa bootstrap-token-bbbbbb bootstrap-token-cccccc other";
        let logins = [stored("aaaaaa", true), stored("bbbbbb", false)];
        assert_eq!(foreign_ids(secrets, &logins), ["bbbbbb", "cccccc"]);
    }

    #[test]
    fn a_name_must_fit_into_that_of_an_account() {
        assert!(user_name("anna.berg-2").is_ok());
        for name in ["", "Anna", "root@pam", "a..b", "-a", "a b", &"a".repeat(33)] {
            assert!(user_name(name).is_err(), "{name}");
        }
    }

    #[test]
    fn the_logins_of_a_release_are_listed_and_revoked_whole() {
        for release in HISTORY_RELEASES {
            let list: Value = serde_json::from_str(&stored(release, "server/logins.json")).unwrap();
            let mut objects = list["items"].as_array().unwrap().clone();
            let mut listed = Vec::new();
            for Stored { login, has_unused_link } in parse(&list) {
                let is_account = |object: &&Value| {
                    object["kind"] == "ServiceAccount"
                        && object["metadata"]["name"] == login.account()
                };
                let record = &objects.iter().find(is_account).unwrap()["metadata"]["annotations"];
                let record: Value = serde_json::from_str(record[KEY].as_str().unwrap()).unwrap();
                for (field, value) in record.as_object().unwrap() {
                    assert_eq!(&json!(login)[field], value, "{field}");
                }
                objects.retain(|object| !is_deleted_with(&login, object));
                listed.push((login.name, login.read_only, has_unused_link));
            }
            listed.sort();
            assert_eq!(
                listed,
                [("anna".to_owned(), false, false), ("bert".to_owned(), true, true)]
            );
            assert!(objects.is_empty(), "`revoke` leaves {objects:?}");
        }
    }

    /// Whether the selector and the kinds of [`delete`] match an object.
    fn is_deleted_with(login: &Login, object: &Value) -> bool {
        let plural = format!("{}s", object["kind"].as_str().unwrap().to_lowercase());
        KINDS.split(',').any(|kind| kind == plural) && object["metadata"]["labels"][KEY] == login.id
    }
}
