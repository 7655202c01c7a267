use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::Path;

use age::secrecy::ExposeSecret as _;
use age::x25519::Identity;
use jiff::Timestamp;
use pvecm_core::ids::Digest;
use pvecm_core::pve::outside_copy::hold::{GUESTS_HELD, RESOURCES};
use pvecm_core::pve::outside_copy::sheet::{Keys, owner_lines};
use pvecm_core::pve::outside_copy::storage::place;
use pvecm_crds::outside_copy::OutsideCopy;
use ring::signature::Ed25519KeyPair;
use tar::{EntryType, Header};
use tempfile::TempDir;

use super::contents::{Contents, PVE};
use super::files::{Files as _, LiveFiles};
use super::format::{Author, SignedCopy};
use super::release::ReleaseGuests;
use super::restore::{check_host, check_old_members, write_cluster_files};
use super::share::{Directory, open_mounted};
use super::write::{Current, write_if_changed};
use super::{Source, restore};
use crate::host::outside_copy::record::Record;
use crate::host::outside_copy::settings::settings;
use crate::ports::{Content, Host};
use crate::testing::FakeHost;

const GUEST: &str = "nodes/n1/qemu-server/100.conf";
const HA_RESOURCES: &str = RESOURCES.path;
const SECRET: &str = "correct-horse-battery";

fn put(host: &Host, path: &str, text: &str) {
    host.history.write_path(path, &Content::File(text.into())).unwrap();
}

pub(super) fn installed() -> FakeHost {
    let fake = FakeHost::fresh();
    put(&fake.host(), "priv/authorized_keys", "ssh-rsa AAAAnew root@n1\n");
    fake
}

/// A single host with a guest under HA, and its storage.
struct Site {
    fake: FakeHost,
    host: Host,
    key: Identity,
    storage: TempDir,
}

impl Site {
    fn new() -> Self {
        let fake = FakeHost::fresh();
        fake.world().node_addresses.insert("n1".into(), "192.0.2.1".parse().unwrap());
        let host = fake.host();
        put(&host, GUEST, "name: web\nonboot: 1\n");
        put(&host, HA_RESOURCES, "vm: 100\n");
        put(&host, "priv/storage/pbs.pw", SECRET);
        put(&host, "nodes/n1/ssh_known_hosts", "n1 ssh-rsa AAAAhost");
        Self { fake, host, key: Identity::generate(), storage: tempfile::tempdir().unwrap() }
    }

    fn write(&self) -> anyhow::Result<Current> {
        self.write_after(None)
    }

    fn settings(&self) -> OutsideCopy {
        OutsideCopy { recipient: self.key.to_public().to_string(), ..OutsideCopy::default() }
    }

    fn write_after(&self, record: Option<&Record>) -> anyhow::Result<Current> {
        let snapshot = self.host.history.snapshot()?.unwrap();
        let mut files = LiveFiles::new(&*snapshot)?;
        let copy = self.settings();
        files.few.add_agent_files(&self.host, self.storage.path(), &copy)?;
        write_if_changed(&self.host, &copy, record, files, self.storage.path())
    }

    fn copy(&self) -> Contents {
        let Current { path, manifest, .. } = self.write().unwrap();
        let keys = Keys::parse(&sheet(&manifest.signer, &self.key)).unwrap();
        SignedCopy::read(&path).unwrap().open(&keys, &self.key).unwrap()
    }
}

fn sheet(signer: &str, key: &Identity) -> String {
    owner_lines("n1", signer) + key.to_string().expose_secret()
}

/// Runs `copy restore --yes`, which must fail with this cause and write nothing.
#[track_caller]
fn assert_refused(fake: &FakeHost, bytes: &[u8], signer: &str, key: &Identity, cause: &str) {
    let directory = tempfile::tempdir().unwrap();
    let host = fake.host();
    let source =
        Source { copy: directory.path().join("copy"), sheet: directory.path().join("sheet") };
    fs::write(&source.copy, bytes).unwrap();
    fs::write(&source.sheet, sheet(signer, key)).unwrap();
    let state = || (host.history.database_activity(), fake.world().disk.clone());
    let before = state();
    let error = format!("{:#}", restore(&host, &source, true).unwrap_err());
    assert!(error.starts_with("nothing was changed") && error.contains(cause), "{error}");
    assert!(!error.contains("AGE-SECRET"), "{error}");
    assert_eq!(state(), before);
}

fn author(cluster: &str, key: &Identity, seed: u8) -> Author {
    let signing = Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).unwrap();
    Author { cluster: cluster.to_owned(), recipient: key.to_public(), key: signing }
}

fn written(write: impl FnOnce(&File) -> anyhow::Result<()>) -> Vec<u8> {
    let file = tempfile::NamedTempFile::new().unwrap();
    write(file.as_file()).unwrap();
    fs::read(file.path()).unwrap()
}

/// Writes a copy without files.
fn empty(author: &Author, now: Timestamp) -> impl FnOnce(&File) -> anyhow::Result<()> {
    move |file| author.write(file, &Contents::default(), Digest::of(b""), now)
}

fn encoded(author: &Author) -> Vec<u8> {
    written(empty(author, Timestamp::UNIX_EPOCH))
}

#[test]
fn a_wrong_key_and_a_foreign_or_damaged_copy_are_refused() {
    let key = Identity::generate();
    let fake = installed();
    let own = author("n1", &key, 1);
    let owner = own.signer();
    let whole = encoded(&own);
    assert_refused(&fake, &whole, &owner, &Identity::generate(), "and the sheet has the key");
    let refused = |bytes: &[u8], cause| assert_refused(&fake, bytes, &owner, &key, cause);
    refused(&encoded(&author("lab", &Identity::generate(), 2)), "a copy of \"lab\"");
    refused(&encoded(&author("n1", &key, 2)), "forged or from another cluster");
    refused(key.to_string().expose_secret().repeat(20).as_bytes(), "not a copy");
    // The signature is followed only by tar's padding.
    for length in (0..whole.len() - 1500).step_by(256) {
        refused(&whole[..length], "truncated");
    }
    for part in ["X255", "1970"] {
        let mut altered = whole.clone();
        altered[whole.windows(4).position(|it| it == part.as_bytes()).unwrap() + 3] ^= 1;
        refused(&altered, "altered");
    }
}

#[test]
fn a_signed_copy_with_a_bad_entry_is_refused() {
    let key = Identity::generate();
    let own = author("n1", &key, 1);
    for (path, kind, size, cause) in [
        ("etc/pve/../shadow", EntryType::Regular, 0, "leaves its directory"),
        ("agent//etc/shadow", EntryType::Regular, 0, "leaves its directory"),
        ("/etc/pve/user.cfg", EntryType::Regular, 0, "leaves its directory"),
        ("etc/shadow", EntryType::Regular, 0, "leaves its directory"),
        ("etc/pve/link", EntryType::Symlink, 0, "neither a file nor a directory"),
        ("etc/pve/user.cfg", EntryType::Regular, (1 << 20) + 1, "has 1048577 bytes"),
    ] {
        let mut header = Header::new_gnu();
        header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
        header.set_entry_type(kind);
        header.set_size(size);
        header.set_cksum();
        let bytes = written(|file| {
            let archive =
                |output: &mut dyn std::io::Write| Ok(output.write_all(header.as_bytes())?);
            own.write_archive(file, archive, Digest::of(b""), Timestamp::UNIX_EPOCH)
        });
        assert_refused(&installed(), &bytes, &own.signer(), &key, cause);
    }
}

#[test]
fn only_a_new_installation_with_an_old_name_is_restored() {
    let refused = |fake: &FakeHost, name: &str, cause| {
        let key = Identity::generate();
        let own = author(name, &key, 1);
        assert_refused(fake, &encoded(&own), &own.signer(), &key, cause);
    };
    let fake = installed();
    refused(&fake, "n7", "one of its names: n7");
    fake.world().processes.here.insert(300);
    refused(&fake, "n1", "n1 has guests (300)");
    put(&fake.host(), GUEST, "name: new\n");
    refused(&fake, "n1", "n1 has guests (100, 300)");
    fake.world().pmxcfs_conf = Some(Vec::new());
    refused(&fake, "n1", "is a member");
}

#[test]
fn an_old_node_that_answers_stops_the_restore() {
    let fake = installed();
    let copy = Site::new().copy();
    let answer_with = |key: &str| {
        fake.world().health.host_keys.insert("192.0.2.1".parse().unwrap(), key.to_owned());
        check_old_members(&fake.host(), "n1", &copy)
    };
    let error = answer_with("AAAAhost").unwrap_err();
    assert!(error.to_string().starts_with("n1 of the old cluster answers at 192.0.2.1"));
    answer_with("AAAAnew").unwrap();
}

#[test]
fn a_restore_holds_the_guests_and_can_be_repeated_until_one_is_edited() {
    let host = installed().host();
    let copy = Site::new().copy();
    for _twice in 0..2 {
        check_host(&host, "n1", &copy).unwrap();
        write_cluster_files(&host, "n1", &copy).unwrap();
    }
    let text = |path| Contents::of_database(&host).unwrap().pve_text(path);
    assert_eq!([GUEST, "priv/storage/pbs.pw"].map(text), ["name: web\nonboot: 1\n", SECRET]);
    assert_eq!(
        [HA_RESOURCES, GUESTS_HELD, "nodes/n1/ssh_known_hosts"].map(text),
        ["", "vm: 100\n", ""]
    );
    put(&host, GUEST, "name: edited\n");
    assert!(check_host(&host, "n1", &copy).is_err());
    let mut list = Vec::new();
    assert!(ReleaseGuests { yes: true, ..ReleaseGuests::default() }.run(&host, &mut list).is_err());
    assert!(String::from_utf8(list).unwrap().contains("Guest 100 stays held: it is another guest"));
    assert_eq!(text(HA_RESOURCES), "");
    ReleaseGuests { yes: true, anyway: vec![100], dry_run: false }
        .run(&host, &mut Vec::new())
        .unwrap();
    assert_eq!([HA_RESOURCES, GUESTS_HELD].map(text), ["vm: 100\n", ""]);
}

#[test]
fn the_new_installation_keeps_the_id_that_its_pmxcfs_has_written() {
    let site = Site::new();
    put(&site.host, "cluster-id", "oldoldoldoldoldoldol\n");
    let host = installed().host();
    put(&host, "cluster-id", "newnewnewnewnewnewne\n");
    let copy = site.copy();
    write_cluster_files(&host, "n1", &copy).unwrap();
    let restored = Contents::of_database(&host).unwrap();
    assert_eq!(restored.pve_text("cluster-id"), "newnewnewnewnewnewne\n");
    let note = restore::change_of_id(&restored, &copy).unwrap();
    assert!(note.contains("had the ID oldold") && note.contains("now has the ID newnew"), "{note}");
    assert_eq!(restore::change_of_id(&restored, &Site::new().copy()), None);
}

#[test]
fn a_restore_and_a_release_keep_every_byte_of_the_files_that_they_edit() {
    // Latin-1, and UTF-8 whose last byte is a space in Latin-1.
    let files: [(&str, &[u8]); 4] = [
        ("storage.cfg", b"# B\xfcro\ndir: local\n\tnew-key \xe4\n"),
        (
            "jobs.cfg",
            b"# M\xe4rz\nvzdump: a\n\tcomment \xfc\n\nnew-type: b\n\tcomment voil\xc3\xa0\n",
        ),
        ("vzdump.cron", b"0 2 * * * root vzdump 100 # \xe4\n"),
        ("priv/authorized_keys", b"ssh-rsa AAAAnew root@n1\nssh-rsa AAAAme j\xf6rg@desk\n"),
    ];
    let site = Site::new();
    for (path, bytes) in files {
        site.host.history.write_path(path, &Content::File(bytes.to_vec())).unwrap();
    }
    let host = installed().host();
    put(&host, "priv/authorized_keys", "");
    let copy = site.copy();
    write_cluster_files(&host, "n1", &copy).unwrap();
    let release = ReleaseGuests { yes: true, anyway: vec![100], dry_run: false };
    release.run(&host, &mut Vec::new()).unwrap();
    let restored = Contents::of_database(&host).unwrap();
    for (path, bytes) in &files[..3] {
        assert_eq!(restored.pve_file(path), Some(*bytes), "{path}");
    }
    assert!(restored.pve_file(files[3].0).unwrap().ends_with(b"j\xf6rg@desk\n"));
}

#[test]
fn a_hibernated_guest_is_not_to_be_unlocked() {
    let site = Site::new();
    put(&site.host, GUEST, "lock: suspended\nvmstate: nas:100/vm-100-state-suspend.raw\n");
    put(&site.host, "nodes/n1/lxc/101.conf", "lock: backup\n");
    let [locked, hibernated] = restore::locked_guests(&site.copy()).try_into().unwrap();
    assert!(hibernated.contains("100 is hibernated"), "{hibernated}");
    assert!(!hibernated.contains("qm unlock"), "{hibernated}");
    assert!(locked.contains("`pct unlock 101`"), "{locked}");
}

#[test]
fn a_copy_is_written_only_after_a_change_or_damage() {
    let site = Site::new();
    let first = site.write().unwrap().path;
    for path in ["nodes/n1/lrm_status", "ha/manager_status", "priv/authkey.key"] {
        put(&site.host, path, "renewed");
    }
    assert!(!site.write().unwrap().is_new);
    put(&site.host, GUEST, "name: edited\n");
    let second = site.write().unwrap().path;
    fs::write(&second, "rotten").unwrap();
    assert!(first < second && second < site.write().unwrap().path);
    SignedCopy::read(&first).unwrap();
}

#[test]
fn a_lost_signing_key_is_not_replaced_and_another_cluster_prunes_nothing() {
    let site = Site::new();
    let copy = site.copy();
    let (key, _) = copy.below(PVE).find(|(path, _)| path.contains("pvecm-copy")).unwrap();
    fs::write(site.write().unwrap().path, encoded(&author("n1", &site.key, 2))).unwrap();
    assert!(site.write().unwrap_err().to_string().contains("signed by another cluster"));
    site.host.history.write_path(key, &Content::Absent).unwrap();
    assert!(
        site.write().unwrap_err().to_string().contains(&format!("files restore /etc/pve/{key}"))
    );
}

#[test]
fn no_copy_is_written_that_the_sheet_would_not_open() {
    let site = Site::new();
    let record = Record::new(site.settings(), true, Some("that of the sheet".to_owned()), None);
    // Not even in a new directory, where no earlier copy shows the signer.
    assert!(
        site.write_after(Some(&record)).unwrap_err().to_string().contains("not that of the sheet")
    );
    let newer = Record::new(Site::new().settings(), true, None, Some(record));
    assert!(site.write_after(Some(&newer)).unwrap_err().to_string().contains("was replaced by"));
}

#[test]
fn a_sheet_finds_its_newest_copy_after_the_host_has_got_another_name() {
    let site = Site::new();
    let first = site.write().unwrap();
    let path = site.storage.path().join("sheet");
    fs::write(&path, sheet(&first.manifest.signer, &site.key)).unwrap();
    site.fake.world().millis += 60_000;
    let conf = "totem {\ncluster_name: prod\nconfig_version: 1\nversion: 2\n}\nquorum {\nprovider: corosync_votequorum\n}\n\
        nodelist {\nnode {\nname: n1\nnodeid: 1\nring0_addr: 192.0.2.1\n}\n}\n";
    put(&site.host, "corosync.conf", conf);
    site.write().unwrap();
    let other = Directory::create(
        site.storage.path(),
        &first.path.parent().unwrap().file_name().unwrap().to_string_lossy().replace("n1", "lab"),
    )
    .unwrap();
    let later = site.host.clock.time() + jiff::SignedDuration::from_mins(1);
    other.add(empty(&author("lab", &site.key, 2), later), later, 1).unwrap();
    for given in first.path.ancestors().skip(1).take(3) {
        let source = Source { copy: given.to_owned(), sheet: path.clone() };
        assert_eq!(source.open().unwrap().0.cluster, "prod", "{}", given.display());
    }
}

#[test]
fn daily_copies_are_kept_after_a_clock_that_was_a_year_ahead() {
    const DAY: i64 = 86_400;
    let storage = tempfile::tempdir().unwrap();
    let directory = Directory::create(storage.path(), "prod").unwrap();
    let own = author("prod", &Identity::generate(), 1);
    for second in [365 * DAY].into_iter().chain((0..60).map(|quarter| quarter * DAY / 4)) {
        let now = Timestamp::from_second(second).unwrap();
        directory.add(empty(&own, now), now, 12).unwrap();
    }
    let written =
        directory.times().unwrap().into_iter().map(|time| directory.written_secs(time) / DAY);
    assert_eq!(written.collect::<std::collections::BTreeSet<_>>(), (3..15).collect());
}

#[test]
fn pruning_removes_only_old_copies_and_unfinished_ones() {
    let storage = tempfile::tempdir().unwrap();
    let directory = Directory::create(storage.path(), "prod").unwrap();
    for name in ["notes.tar", ".pvecm-half"] {
        fs::write(directory.0.join(name), "").unwrap();
    }
    let own = author("prod", &Identity::generate(), 1);
    for second in 1..=12 {
        let now = Timestamp::from_second(second).unwrap();
        directory.add(empty(&own, now), now, 1).unwrap();
    }
    assert_eq!(directory.times().unwrap(), (3..=12).collect());
    assert_eq!(["notes.tar", ".pvecm-half"].map(|it| directory.0.join(it).exists()), [true, false]);
}

#[test]
fn nothing_is_written_to_the_system_disk() {
    let storage = tempfile::tempdir().unwrap();
    for (kind, path) in [("nfs", storage.path()), ("dir", Path::new("/var"))] {
        let place =
            place(&format!("{kind}: nas\n\tpath {}\n", path.display()), "nas", "n1").unwrap();
        assert!(open_mounted(&place).unwrap_err().to_string().contains("is not mounted"));
    }
    symlink(".", storage.path().join("pvecm-copies")).unwrap();
    assert!(Directory::create(storage.path(), "prod").is_err());
}

#[test]
fn a_copy_of_the_first_format_is_restored() {
    let stored = |name| pvecm_compat::stored_path(pvecm_compat::COPY_RELEASES[0], name);
    let source =
        Source { copy: stored("outside-copy/copy.tar"), sheet: stored("outside-copy/sheet.txt") };
    let host = installed().host();
    let (manifest, copy) = source.open().unwrap();
    let cluster = manifest.cluster;
    check_host(&host, &cluster, &copy).unwrap();
    write_cluster_files(&host, &cluster, &copy).unwrap();
    assert!(Contents::of_database(&host).unwrap().pve_text(GUEST).contains("onboot: 1"));
    let kept = fs::read(stored("outside-copy/outside-copy.json")).unwrap();
    assert_eq!(settings(&host).unwrap(), Some(serde_json::from_slice(&kept).unwrap()));
}

#[test]
fn only_the_old_machines_lose_their_logins() {
    let present = "ssh-rsa AAAAnew root@n1\n";
    let copied =
        "ssh-rsa AAAAold root@n1\nssh-rsa AAAAtwo root@n2.example.net\nssh-rsa AAAAme me@desk\n";
    let nodes = ["n1", "n2"].map(str::to_owned).into();
    let merged = restore::authorized_keys(present, copied, &nodes);
    assert_eq!(merged, format!("{present}ssh-rsa AAAAme me@desk\n"));
    assert_eq!(restore::authorized_keys(&merged, copied, &nodes), merged);
}

#[test]
fn a_file_that_pmxcfs_refuses_does_not_hold_up_the_others() {
    let fake = installed();
    let copy = Site::new().copy();
    fake.world().history.refused.insert(GUEST.to_owned());
    let unwritten = write_cluster_files(&fake.host(), "n1", &copy).unwrap();
    assert_eq!(restore::summary(&unwritten), format!("cannot write /etc/pve/{GUEST}: refused"));
    let restored = Contents::of_database(&fake.host()).unwrap();
    assert_eq!(restored.pve_text("priv/storage/pbs.pw"), SECRET);
    let kept = tempfile::tempdir().unwrap();
    restore::keep_for_rebuild(&copy, &unwritten, kept.path()).unwrap();
    let saved = fs::read(kept.path().join("unwritten").join(GUEST)).ok();
    assert_eq!(saved.as_deref(), copy.pve_file(GUEST));

    // Without that file, the guests would start.
    let fake = installed();
    fake.world().history.refused.insert(GUESTS_HELD.to_owned());
    write_cluster_files(&fake.host(), "n1", &copy).unwrap_err();
    assert_eq!(Contents::of_database(&fake.host()).unwrap().guests().count(), 0);
}

#[test]
fn a_file_beyond_the_limit_is_refused_before_it_is_read() {
    let file = tempfile::NamedTempFile::new().unwrap();
    file.as_file().set_len(1 << 40).unwrap();
    let error = SignedCopy::read(file.path()).err().unwrap().to_string();
    assert!(error.ends_with("no copy has more than 256 MiB"), "{error}");
}

#[test]
fn the_files_of_a_released_copy_have_the_digest_in_its_manifest() {
    let stored = |name| pvecm_compat::stored_path(pvecm_compat::COPY_RELEASES[0], name);
    let source =
        Source { copy: stored("outside-copy/copy.tar"), sheet: stored("outside-copy/sheet.txt") };
    let (manifest, copy) = source.open().unwrap();
    assert_eq!(copy.digest().unwrap(), manifest.contents_digest);
}
