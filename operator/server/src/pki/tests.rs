use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;
use std::sync::Arc;

use flate2::read::GzDecoder;
use pvecm_compat::{HISTORY_RELEASES, SERVER_RELEASES, stored_path};
use rustls::RootCertStore;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier as _;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tempfile::TempDir;

use super::*;

fn config() -> Config {
    Config::parse("address: 192.0.2.1\nextraAddresses: [a.example, '2001:db8::1']").unwrap()
}

fn day(number: i32) -> Timestamp {
    "2030-01-01T12:00:00Z".parse::<Timestamp>().unwrap() + DAY * number
}

fn issued() -> (TempDir, Pki) {
    let directory = TempDir::new().unwrap();
    let pki = Pki::at(directory.path().join("pki"));
    assert!(!pki.exists());
    pki.issue(&config(), day(0)).unwrap();
    assert!(pki.exists());
    (directory, pki)
}

/// Verifies a server's certificate with the library that the agent uses.
fn agent_trusts(authority: &str, certificate: &str, name: &str, now: Timestamp) -> bool {
    let der = |pem: &str| CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(der(authority)).unwrap();
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let verifier = WebPkiServerVerifier::builder_with_provider(roots.into(), provider);
    let now = UnixTime::since_unix_epoch(now.as_duration().unsigned_abs());
    let name = ServerName::try_from(name).unwrap();
    verifier.build().unwrap().verify_server_cert(&der(certificate), &[], &name, &[], now).is_ok()
}

#[test]
fn the_certificate_is_valid_for_the_configured_addresses_only() {
    let (_directory, pki) = issued();
    let authority = pki.read("ca.crt").unwrap();
    let served = pki.read("apiserver.crt").unwrap();
    for name in ["192.0.2.1", "a.example", "2001:db8::1", "127.0.0.1"] {
        assert!(agent_trusts(&authority, &served, name, day(0)), "{name}");
    }
    assert!(!agent_trusts(&authority, &served, "192.0.2.2", day(0)));
    assert!(!agent_trusts(&authority, &pki.read("etcd.crt").unwrap(), "127.0.0.1", day(0)));
}

#[test]
fn only_the_owner_can_read_the_files() {
    let (_directory, pki) = issued();
    let entries = fs::read_dir(pki.directory()).unwrap().map(|entry| entry.unwrap().path());
    for path in entries.chain([pki.directory().to_owned()]) {
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o077, 0, "{}", path.display());
    }
}

#[test]
fn renewal_is_due_90_days_before_expiry_and_after_the_clock_was_set_back() {
    let (_directory, pki) = issued();
    assert_eq!(pki.expiry().unwrap().to_string(), "2031-01-01T00:00:00Z");
    let due = [-3, 0, 274, 275, 400].map(|number| pki.needs_renewal(day(number)));
    assert_eq!(due, [true, false, false, true, true]);
}

#[test]
fn an_agent_with_the_first_ca_certificate_trusts_every_renewal() {
    let (_directory, pki) = issued();
    let first = pki.identity().unwrap();
    for (number, same_ca) in [(300, true), (3000, false), (8000, false)] {
        let served = || pki.read("apiserver.crt").unwrap();
        pki.issue(&config(), day(number)).unwrap();
        assert!(!pki.needs_renewal(day(number)));
        assert!(agent_trusts(&first.ca_certificate, &served(), "192.0.2.1", day(number + 100)));
        let renewed = pki.identity().unwrap();
        assert_eq!(renewed.ca_certificate == first.ca_certificate, same_ca);
        assert_eq!(renewed.service_account_key, first.service_account_key);
    }
}

#[test]
fn a_lost_or_damaged_key_is_not_replaced() {
    for name in ["ca.key", TOKEN_KEY] {
        let (_directory, pki) = issued();
        fs::write(pki.path(name), "x").unwrap();
        assert!(matches!(pki.issue(&config(), day(1)), Err(PkiError::Damaged(_))));
        assert!(!pki.identity().unwrap().is_valid());
        fs::remove_file(pki.path(name)).unwrap();
        assert!(matches!(pki.issue(&config(), day(1)), Err(PkiError::Lost(_))));
    }
}

#[test]
fn an_imported_identity_is_kept() {
    let (_old, old) = issued();
    let new = TempDir::new().unwrap();
    let identity = old.identity().unwrap();
    let new = Pki::at(new.path());
    assert!(identity.is_valid());
    new.import(&identity).unwrap();
    new.issue(&config(), day(1)).unwrap();
    assert_eq!(new.identity().unwrap(), identity);
    let foreign = Identity { ca_key: new.read("etcd-ca.key").unwrap(), ..identity };
    assert!(!foreign.is_valid());
}

/// A time at which every stored certificate has expired, also those of the CAs.
fn after_expiry() -> Timestamp {
    day(365 * 30)
}

/// Renews the certificates as a start of the server does. An agent that was enrolled with the
/// stored identity must still trust the server, and its token must stay valid.
fn assert_renewal_keeps(identity: &Identity, pki: &Pki, config: &Config, now: Timestamp) {
    pki.issue(config, now).unwrap();
    assert!(!pki.needs_renewal(now));
    let served = pki.read("apiserver.crt").unwrap();
    let address = config.current_address().to_string();
    assert!(agent_trusts(&identity.ca_certificate, &served, &address, now));
    assert_eq!(pki.identity().unwrap().service_account_key, identity.service_account_key);
}

#[test]
fn the_keys_in_the_directory_of_a_release_outlive_its_certificates() {
    for release in SERVER_RELEASES {
        let root = TempDir::new().unwrap();
        let mut tar = Command::new("tar");
        tar.args(["--extract", "--no-same-owner", "--exclude=member", "--file"]);
        tar.arg(stored_path(release, "server/data.tar.gz")).current_dir(root.path());
        assert!(tar.status().unwrap().success());
        let config = fs::read_to_string(root.path().join("etc/pvecm-server/config.yaml")).unwrap();
        let config = Config::parse(&config).unwrap();
        let pki = Pki::at(root.path().join("var/lib/pvecm-server/pki"));
        assert!(pki.exists());
        assert!(pki.expiry().unwrap() < after_expiry());

        let files = fs::read_dir(pki.directory()).unwrap().map(|entry| entry.unwrap().path());
        let keys = files.filter(|path| path.extension().is_some_and(|it| it == "key"));
        let keys: Vec<_> = keys.map(|path| (fs::read(&path).unwrap(), path)).collect();
        let has_page_key = HISTORY_RELEASES.contains(&release);
        assert_eq!(keys.len(), 7 + usize::from(has_page_key));
        assert_renewal_keeps(&pki.identity().unwrap(), &pki, &config, after_expiry());
        for (key, path) in keys {
            assert_eq!(fs::read(&path).unwrap(), key, "{} was replaced", path.display());
        }
    }
}

#[test]
fn the_keys_in_the_backup_of_a_release_outlive_its_certificate() {
    for release in SERVER_RELEASES {
        let file = File::open(stored_path(release, "server/backup.json.gz")).unwrap();
        let mut backup: Value = serde_json::from_reader(GzDecoder::new(file)).unwrap();
        let identity: Identity = serde_json::from_value(backup["identity"].take()).unwrap();
        let config = Config::parse(backup["config"].as_str().unwrap()).unwrap();
        let directory = TempDir::new().unwrap();
        let pki = Pki::at(directory.path());
        pki.import(&identity).unwrap();
        assert!(pki.validity("ca").unwrap().1 < after_expiry());
        assert_renewal_keeps(&identity, &pki, &config, after_expiry());
    }
}

#[test]
fn the_certificate_of_the_page_lasts_and_no_agent_trusts_it() {
    let (_directory, pki) = issued();
    let issue = |host, now| {
        pki.issue_for_page(host, now).unwrap();
        pki.page_fingerprint().unwrap()
    };
    let first = issue("a.example", day(0));
    let [authority, own] = ["ca.crt", "page.crt"].map(|name| pki.read(name).unwrap());
    assert!(agent_trusts(&own, &own, "a.example", day(1)));
    assert!(!agent_trusts(&authority, &own, "a.example", day(1)));
    assert_eq!(issue("a.example", day(500)), first);
    let renewed = issue("a.example", day(530));
    assert_ne!(renewed, first);
    assert_ne!(issue("b.example", day(530)), renewed);
}
