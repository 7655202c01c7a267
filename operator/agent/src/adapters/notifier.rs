//! Sends a notification through Proxmox VE's notification system, or else as mail. Both run
//! in a transient unit, because the agent's sandbox and memory limit suit neither Perl nor sendmail.

use std::fs;
use std::path::Path;
use std::time::Duration;

use pvecm_core::health::Severity;
use serde_json::json;

use super::atomic_file::replace_file;
use super::command::{feed_within, transient_unit};
use super::notification_queue::{Queue, submitted_id};
use super::system_info::hostname;
use crate::ports::{Channel, HostError, Notification, Notifier};

/// Proxmox VE has this template since 8.2.3. Before that, its function had other arguments.
const OWN_TEMPLATE: &str = "/usr/share/pve-manager/templates/default/test-subject.txt.hbs";
/// The name of the package's templates, and the field `type` for matchers.
const NAME: &str = "pvecm";
const RECIPIENT: &str = "/var/lib/pvecm-agent/mail-recipient";
/// The arguments arrive as JSON, so no text is ever a part of the program.
const PERL: &str =
    "PVE::Cluster::cfs_update(); PVE::Notify::notify(@{decode_json(scalar <STDIN>)})";
/// A target that does not answer must not hold up the mail for longer.
const TIMEOUT: Duration = Duration::from_secs(20);
/// These limits keep the input within a pipe's buffer.
const MOST_SUBJECT_CHARS: usize = 200;
const MOST_BODY_CHARS: usize = 12_000;

/// Implements [`Notifier`] for the local machine.
#[derive(Debug, Clone, Copy)]
pub struct HostNotifier;

impl Notifier for HostNotifier {
    fn notify(&self, notification: &Notification) -> Result<Channel, HostError> {
        let queue = Queue::real();
        let has_targets = queue.directory.exists() || Path::new(OWN_TEMPLATE).exists();
        if notification.can_read_targets && has_targets {
            let perl = ["perl", "-MJSON::PP", "-MPVE::Notify", "-e", PERL];
            match run(&perl, &arguments(notification, &hostname())) {
                // Root's mail would go to the same targets.
                Ok(log) => return outcome(&log, &queue),
                Err(error) => tracing::warn!(%error, "the notification is sent as mail instead"),
            }
        }
        // Root's mail goes through proxmox-mail-forward, which reads its targets in /etc/pve.
        let known = fs::read_to_string(RECIPIENT).ok().filter(|_| !notification.can_read_targets);
        let recipient = known.filter(|it| is_address(it)).unwrap_or_else(|| "root".to_owned());
        run(&["/usr/sbin/sendmail", "-i", &recipient], &mail(notification, &recipient))?;
        Ok(Channel::Mail(recipient))
    }

    fn remember_recipient(&self) {
        let Ok(users) = fs::read_to_string("/etc/pve/user.cfg") else { return };
        let address = address_of_root(&users).unwrap_or_default();
        if fs::read_to_string(RECIPIENT).unwrap_or_default() != address
            && let Err(error) = replace_file(Path::new(RECIPIENT), address.as_bytes(), 0o600)
        {
            tracing::warn!(%error, "cannot keep the mail address of root@pam");
        }
    }
}

fn address_of_root(users: &str) -> Option<&str> {
    const MAIL_FIELD: usize = 6;
    let line = users.lines().find(|line| line.starts_with("user:root@pam:"))?;
    line.split(':').nth(MAIL_FIELD).filter(|address| is_address(address))
}

/// The address becomes an argument and a header.
fn is_address(text: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "@.+-_".contains(c);
    text.contains('@') && !text.starts_with('-') && text.chars().all(is_plain)
}

/// Proxmox VE 9.2 sends a notification at once, and 9.3 leaves that to the worker of its queue.
fn outcome(log: &str, queue: &Queue<'_>) -> Result<Channel, HostError> {
    let is_silent = |channel: &Channel| *channel == Channel::Proxmox(Vec::new());
    let Some(id) = submitted_id(log) else {
        let channel = results(log)?;
        let may_be_queued = is_silent(&channel) && queue.directory.exists();
        return Ok(if may_be_queued { Channel::Queue } else { channel });
    };
    let is_finished = queue.wait(id)?;
    let channel = match queue.log_of(id) {
        Some(log) => results(&log)?,
        None => Channel::Queue,
    };
    if !is_finished && (channel == Channel::Queue || is_silent(&channel)) {
        return Err(HostError::QueueStuck);
    }
    Ok(channel)
}

/// Proxmox VE only logs the result of each target, and reports success even if all have failed.
fn results(log: &str) -> Result<Channel, HostError> {
    let result = |line: &str| {
        let start = ["could not notify via", "notified via"].iter().find_map(|it| line.find(it))?;
        Some(line[start..].chars().take(200).collect::<String>())
    };
    let results: Vec<String> = log.lines().filter_map(result).collect();
    if results.is_empty() || results.iter().any(|it| it.starts_with("notified")) {
        Ok(Channel::Proxmox(results))
    } else {
        Err(HostError::TargetsFailed(results))
    }
}

/// Returns what the program has logged.
fn run(program: &[&str], input: &str) -> Result<String, HostError> {
    let mut command = transient_unit();
    // Some mail servers deliver from a child of sendmail.
    command
        .arg("--property=KillMode=process")
        .arg(format!("--property=RuntimeMaxSec={}", TIMEOUT.as_secs()));
    command.args(program);
    feed_within(command, input, TIMEOUT * 2).map_err(|error| error.of(program[0]))
}

/// Printable ASCII cannot end the header, and needs no encoding.
fn subject(notification: &Notification) -> String {
    let printable = |c: char| if c.is_ascii_graphic() { c } else { ' ' };
    let line: String =
        notification.subject.chars().take(MOST_SUBJECT_CHARS).map(printable).collect();
    // A mail program would decode an encoded word.
    line.replace("=?", "= ?")
}

fn body(notification: &Notification) -> String {
    let printable = |c: char| if c.is_control() && c != '\n' { ' ' } else { c };
    notification.body.chars().take(MOST_BODY_CHARS).map(printable).collect()
}

/// The severity, template, data and fields of `PVE::Notify::notify`.
fn arguments(notification: &Notification, hostname: &str) -> String {
    let severity = match notification.severity {
        Some(Severity::Critical) => "error",
        Some(Severity::Warning | Severity::Risk) => "warning",
        None => "info",
    };
    let data = json!({"subject": subject(notification), "body": body(notification)});
    json!([severity, NAME, data, {"type": NAME, "hostname": hostname}]).to_string()
}

fn mail(notification: &Notification, recipient: &str) -> String {
    format!(
        "To: {recipient}\nSubject: {}\nAuto-Submitted: auto-generated\nMIME-Version: 1.0\nContent-Type: \
         text/plain; charset=UTF-8\nContent-Transfer-Encoding: 8bit\n\n{}",
        subject(notification),
        body(notification)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hostile() -> Notification {
        Notification {
            severity: Some(Severity::Critical),
            subject: "n1\r\nBcc: x@example.org =?utf-8?q?a?=".to_owned(),
            body: "{{x}} \"$HOME\"\u{1b}[2J\r\n.\nend\n".to_owned(),
            can_read_targets: true,
        }
    }

    #[test]
    fn text_from_a_host_adds_no_header_and_no_control_character() {
        let mail = mail(&hostile(), "root");
        let (head, body) = mail.split_once("\n\n").unwrap();
        assert_eq!(head.lines().nth(1), Some("Subject: n1  Bcc: x@example.org = ?utf-8?q?a?="));
        assert_eq!(head.lines().count(), 6, "{head}");
        assert_eq!(body, "{{x}} \"$HOME\" [2J \n.\nend\n");
    }

    #[test]
    fn a_notification_is_sent_only_if_one_target_has_taken_it() {
        let failed = "ERROR: could not notify via target `mail-to-root`: no recipients provided\n";
        let error = results(failed).unwrap_err().to_string();
        assert!(error.ends_with("target `mail-to-root`: no recipients provided"), "{error}");
        let both = results(&format!("{failed}INFO: notified via target `phone`\n")).unwrap();
        assert!(both.to_string().ends_with("provided; notified via target `phone`"), "{both}");
    }

    const SUBMITTED: &str = "INFO: submitted notification 0a-1 to notification queue\n";

    /// The outcome, and the number of files that stay in a queue with this one.
    fn queued(log: &str, file: &str, journal: &str) -> (Result<String, String>, usize) {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join(file), "{}").unwrap();
        let journal = || journal.to_owned();
        let queue =
            Queue { directory: directory.path(), journal: &journal, timeout: Duration::ZERO };
        let result = outcome(log, &queue).map(|it| it.to_string()).map_err(|it| it.to_string());
        (result, fs::read_dir(directory.path()).unwrap().count())
    }

    #[test]
    fn a_queued_notification_has_the_result_that_the_worker_logs_for_it() {
        let handled = |line: &str| {
            let other = |id| format!("handling notification {id}\nnotified via target `other`\n");
            let journal =
                format!("{}handling notification 0a-1\n{line}\n{}", other("b"), other("c"));
            queued(SUBMITTED, "notification-d", &journal).0
        };
        let sent = handled("notified via target `phone`").unwrap();
        assert!(sent.ends_with("system: notified via target `phone`"), "{sent}");
        let failed = handled("could not notify via target `phone`: status 400").unwrap_err();
        assert!(failed.ends_with("status 400"), "{failed}");
        let unmatched = handled("notification was not matched by any matcher").unwrap();
        assert!(unmatched.contains("no matcher"), "{unmatched}");
    }

    #[test]
    fn a_notification_that_stays_in_the_queue_is_not_sent_and_leaves_no_copy() {
        let stuck = Err(HostError::QueueStuck.to_string());
        for (suffix, left) in
            [("", 0), (".attempt-0", 0), (".attempt-1", 1), (".attempt-1.broken", 1)]
        {
            let file = format!("notification-0a-1{suffix}");
            assert_eq!(queued(SUBMITTED, &file, ""), (stuck.clone(), left), "{file}");
        }
        let sending = |journal| queued(SUBMITTED, "notification-0a-1.attempt-1", journal).0;
        assert_eq!(sending("handling notification 0a-1\n"), stuck);
        sending("handling notification 0a-1\nnotified via target `phone`\n").unwrap();
    }

    #[test]
    fn a_queued_notification_without_a_readable_result_is_called_queued() {
        for log in ["", SUBMITTED] {
            assert_eq!(queued(log, "notification-d", ""), (Ok(Channel::Queue.to_string()), 1));
        }
        let directory = tempfile::tempdir().unwrap();
        let before_9_3 = Queue { directory: &directory.path().join("missing"), ..Queue::real() };
        assert_eq!(outcome("", &before_9_3).unwrap(), Channel::Proxmox(Vec::new()));
    }

    #[test]
    fn only_a_plain_address_of_root_is_used() {
        let of =
            |mail| format!("user:a@pve:1:0:::a@example.org:::\nuser:root@pam:1:0:::{mail}:::\n");
        assert_eq!(address_of_root(&of("ops@example.org")), Some("ops@example.org"));
        for mail in ["", "-Xa@b", "a@b c"] {
            assert_eq!(address_of_root(&of(mail)), None);
        }
    }

    #[test]
    fn the_texts_are_template_data_on_one_line() {
        let line = arguments(&hostile(), "n1");
        assert_eq!(line.lines().count(), 1);
        let parsed: serde_json::Value = serde_json::from_str(&line).unwrap();
        assert_eq!((&parsed[0], &parsed[1]), (&json!("error"), &json!("pvecm")));
        assert!(parsed[2]["body"].as_str().unwrap().starts_with("{{x}}"));
        assert_eq!(parsed[3], json!({"type": "pvecm", "hostname": "n1"}));
    }
}
