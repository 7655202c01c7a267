//! The known causes of a failed SSH login, and the certificates.

use super::facts::{Certificate, HostFacts, NodeCertificates, Program, TrustFiles};
use super::units::broken_package;
use crate::health::trials::{Function, Stop};
use crate::node::root_keys::key_data;
use crate::reason::code::Code;
use crate::situation::join_requirements::RootLoginRefusal;
use crate::situation::problem::{AUTHORITY_FILE, Problem, Subject, listed};

const DAY: i64 = 86_400;
const WEEK: i64 = 7 * DAY;
const NODE_FILE: &str = "pve-ssl.pem";
const CUSTOM_FILE: &str = "pveproxy-ssl.pem";
const UPDATE: &str = "pvecm updatecerts";
const RENEW: &str = "pvecm updatecerts --force && systemctl reload-or-restart pveproxy";

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    let mut found: Vec<_> = sshd(facts).into_iter().collect();
    // A new member is still setting these files up.
    let is_set_up = facts.ledger.unshared.is_none() || facts.ledger.sharing_error.is_some();
    let is_member = facts.config().is_some_and(|config| config.nodes.len() > 1);
    let trust = facts.inspection.trust.as_ref().filter(|_| is_set_up && facts.has_current_files());
    if let Some(trust) = trust {
        if is_member {
            let keys =
                [host_key(facts, trust), root_key(facts, trust), accepted_keys(facts, trust)];
            found.extend(keys.into_iter().flatten());
        }
        found.extend(trust.certificates.iter().flat_map(|files| certificates(facts, trust, files)));
    }
    found.retain(|problem| is_confirmed(facts, problem.code));
    found.extend(unloaded_certificate(facts));
    found
}

/// pveproxy reads its certificate only when it starts or reloads.
fn unloaded_certificate(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    (facts.trials?.stop(name, Function::Proxy)? == Stop::OtherCertificate).then(|| {
        let headline = format!("The web interface of {name} serves an outdated certificate");
        facts
            .problem(Code::CertificateNotLoaded, headline)
            .because(format!(
                "/etc/pve/nodes/{name} has another one, so the other nodes do not trust {name}."
            ))
            .then_run("systemctl reload-or-restart pveproxy")
    })
}

/// A cause counts only if the node's login to itself fails in the way that it predicts. sshd may use
/// another port, another file of keys or a certificate authority.
fn is_confirmed(facts: &HostFacts<'_>, code: Code) -> bool {
    let predicted = match code {
        Code::SshStopped => Stop::Refused,
        Code::HostKeyChanged => Stop::HostKey,
        Code::RootLoginRefused | Code::RootKeyUnknown => Stop::Denied,
        Code::ClusterKeysRefused if !accepts_own_key(facts) => Stop::Denied,
        _other => return true,
    };
    facts.trials.is_none_or(|report| report.stop(facts.name(), Function::Login) == Some(predicted))
}

/// With its own key in root's file, the node's login to itself says nothing about the others' keys.
fn accepts_own_key(facts: &HostFacts<'_>) -> bool {
    let has_own = |trust: &TrustFiles| {
        let own = trust.root_key.as_deref().and_then(key_data);
        own.is_some_and(|key| has_key(&trust.accepted_keys, key))
    };
    facts.inspection.trust.as_ref().is_some_and(has_own)
}

fn migrations_fail(facts: &HostFacts<'_>, code: Code) -> Problem {
    facts.problem(code, format!("Migrations to {} fail", facts.name()))
}

fn sshd(facts: &HostFacts<'_>) -> Option<Problem> {
    if facts.state.lacks_ssh {
        return Some(stopped_sshd(facts));
    }
    let RootLoginRefusal { cause, fix } = facts.state.root_login_refusal.as_ref()?;
    let problem = migrations_fail(facts, Code::RootLoginRefused).because(format!("Its {cause}."));
    Some(problem.then(format!("{fix} on {}", facts.name())))
}

fn stopped_sshd(facts: &HostFacts<'_>) -> Problem {
    const START: &str = "systemctl enable --now ssh";
    const SILENT: &str = "Nothing listens on its port 22.";
    let problem = migrations_fail(facts, Code::SshStopped);
    if let Some(Problem { evidence, steps, .. }) = broken_package(facts, Program::Sshd) {
        let mut problem = problem.because(format!("{SILENT} {evidence}"));
        problem.set_steps(steps);
        return problem;
    }
    match facts.inspection.ended_daemons.get(Program::Sshd.unit()) {
        Some(unit) => {
            unit.explain(facts, problem.because(format!("{SILENT} sshd does not run.")), START)
        }
        None => problem.because(SILENT).then_run(START),
    }
}

fn has_key(keys: &str, key: &str) -> bool {
    keys.lines().any(|line| key_data(line) == Some(key))
}

fn host_key(facts: &HostFacts<'_>, trust: &TrustFiles) -> Option<Problem> {
    let key = key_data(trust.host_key.as_ref()?)?;
    let known = trust.known_hosts.as_ref()?;
    (!has_key(known, key)).then(|| {
        let evidence = format!(
            "Its SSH host key is not the one in /etc/pve/nodes/{}/ssh_known_hosts.",
            facts.name()
        );
        migrations_fail(facts, Code::HostKeyChanged).because(evidence).then_run(UPDATE)
    })
}

fn root_key(facts: &HostFacts<'_>, trust: &TrustFiles) -> Option<Problem> {
    (!has_key(&trust.cluster_keys, key_data(trust.root_key.as_ref()?)?)).then(|| {
        let problem =
            facts.problem(Code::RootKeyUnknown, format!("Migrations from {} fail", facts.name()));
        problem
            .because("Its /root/.ssh/id_rsa.pub is not in /etc/pve/priv/authorized_keys.")
            .then_run(UPDATE)
    })
}

/// Root's file is normally a link to the cluster's.
fn accepted_keys(facts: &HostFacts<'_>, trust: &TrustFiles) -> Option<Problem> {
    let is_refused = |name: &&str| {
        let of_node =
            trust.cluster_keys.lines().filter(|line| line.ends_with(&format!(" root@{name}")));
        let mut keys = of_node.filter_map(key_data).peekable();
        *name != facts.name()
            && keys.peek().is_some()
            && !keys.any(|key| has_key(&trust.accepted_keys, key))
    };
    let names = facts.config()?.nodes.iter().map(|node| node.name.as_str());
    let refused = Some(listed(names.filter(is_refused))).filter(|names| !names.is_empty())?;
    let evidence = format!("Its /root/.ssh/authorized_keys lacks root's key of {refused}.");
    Some(migrations_fail(facts, Code::ClusterKeysRefused).because(evidence).then_run(UPDATE))
}

fn certificates(
    facts: &HostFacts<'_>,
    trust: &TrustFiles,
    files: &NodeCertificates,
) -> Vec<Problem> {
    let name = facts.name();
    let NodeCertificates { authority, node, custom } = files;
    let fails = |why: &str| {
        let problem =
            facts.problem(Code::CertificateMissing, format!("The web interface of {name} fails"));
        let error = facts
            .ledger
            .sharing_error
            .as_ref()
            .map(|error| format!(" The last attempt to create it failed: {error}."));
        problem
            .because(format!("Its certificate pve-ssl.pem {why}.{}", error.unwrap_or_default()))
            .then_run(RENEW)
    };
    // Some authorities issue certificates for a day, and renew them in its last third.
    let warning_secs = |file: &str| trust.lifetimes.get(file).map_or(WEEK, |it| WEEK.min(it / 6));
    let of_node = match (node, trust.foreign_issuer()) {
        (None, _) => Some(fails("or its key is missing or damaged")),
        // The other nodes compare its fingerprint, so its authority does not matter to them.
        (Some(node), Some(issuer)) => {
            expiry(facts, node, NODE_FILE, warning_secs(NODE_FILE)).map(|it| {
                let it = Problem { subject: Subject::node(name).part(issuer), ..it };
                it.then(format!("get a new one for {name} from its authority, {issuer}"))
            })
        }
        // Proxmox VE renews it by itself in its last two weeks.
        (Some(node), None) => expiry(facts, node, NODE_FILE, WEEK).map(|it| it.then_run(RENEW)),
    };
    let of_custom =
        custom.as_ref().and_then(|it| expiry(facts, it, CUSTOM_FILE, warning_secs(CUSTOM_FILE)));
    let of_custom = of_custom.map(|it| {
        it.then(format!("renew it under System, Certificates of {name} in the web interface"))
    });
    let of_authority = authority.as_ref().and_then(|it| unfit_authority(facts, trust, it));
    [of_node, of_custom, of_authority].into_iter().flatten().collect()
}

/// The cluster can reissue only an authority that has signed itself.
fn unfit_authority(
    facts: &HostFacts<'_>,
    trust: &TrustFiles,
    authority: &Certificate,
) -> Option<Problem> {
    let Certificate { subject, issuer, expires_secs, expires_on } = authority;
    let is_own = subject == issuer;
    let about = Subject::default().part(if is_own { AUTHORITY_FILE } else { issuer });
    let problem = if *expires_secs < facts.inspection.now_secs + 30 * DAY {
        let headline =
            format!("The cluster's certificate authority is valid only until {expires_on}");
        Problem::new(Code::AuthorityExpires, about, headline)
            .because("It signs no certificate in its last two weeks, so joins and renewals fail.")
    } else if trust.lacks_key_usage {
        let headline = "Strict clients reject the cluster's certificate authority";
        Problem::new(Code::AuthorityRejected, about, headline).because(
            "It lacks the extension `keyUsage`, which Python requires from version 3.13 on.",
        )
    } else {
        return None;
    };
    Some(problem.then(if is_own {
        format!(
            "run `{UPDATE}` on one node, which renews it with its present key if that node has \
             pve-cluster 9.1.8 or later"
        )
    } else {
        format!("get a new one from its issuer, {issuer}")
    }))
}

fn expiry(
    facts: &HostFacts<'_>,
    certificate: &Certificate,
    file: &str,
    warning_secs: i64,
) -> Option<Problem> {
    let name = facts.name();
    let left = certificate.expires_secs - facts.inspection.now_secs;
    (left < warning_secs).then(|| {
        let state = if left < 0 { "has expired" } else { "expires soon" };
        let subject = Subject::node(name).part(file);
        Problem::new(
            Code::CertificateExpired,
            subject,
            format!("The certificate of {name} {state}"),
        )
        .because(format!("{file} is valid until {}.", certificate.expires_on))
    })
}
