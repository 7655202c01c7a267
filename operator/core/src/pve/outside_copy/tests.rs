use std::collections::{BTreeMap, BTreeSet};

use super::files::Write;
use super::hold::{GUESTS_HELD, Hold};
use super::inventory::Inventory;
use super::listing::Listing;
use super::restore::merge_storages;
use super::sheet::{Keys, Sheet, SheetError, SignerMatch};
use super::storage::{expired, place, source, writer};

const KEY: &str = "AGE-SECRET-KEY-1ZFLXXS4CWJN08KQQAYQV43HRT4VS25E8APJ8FTJWXQRRCA92VQFSXTDL94";
const SIGNER: &str = "s76XtQEtoOJSMmtHSBiD98FfQGk+4vrBrlt5dH+Xcko=";
const STORAGES: &str = "nfs: nas\n\tserver 192.0.2.9\n\ndir: usb\n\tpath /media/usb/pve\n\tis_mountpoint /media/usb\n\
    \tnodes n2\n\npbs: remote\n\tserver 192.0.2.8\n";

fn names(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

fn sheet() -> String {
    let source = &source("nfs: nas\n\tserver 192.0.2.9\n\texport /pve\n", "nas").unwrap();
    Sheet {
        cluster: "line1",
        recipient: "age1",
        private_key: KEY,
        signer: SIGNER,
        storage: "nas",
        source,
    }
    .text()
}

#[test]
fn a_sheet_leads_through_a_rebuild_and_is_read_however_it_is_typed() {
    let sheet = sheet();
    for part in
        ["mount -t nfs 192.0.2.9:/pve", "pvecm-server_*.deb", "pvecmctl rebuild", "release-guests"]
    {
        assert!(sheet.contains(part), "{sheet}");
    }
    let rows: String = sheet.lines().filter(|line| line.contains(" Line ")).collect();
    let typed = rows.to_lowercase().replace(['#', ':'], "").replace(' ', "\r\n").replace('0', "o");
    let released =
        format!("cluster: n1\n#SIGNER : {}\n {}", SIGNER.to_lowercase(), KEY.replace('Q', "q\n"));
    let with_dashes = rows.replace(' ', "-");
    for text in [&sheet, &sheet.to_lowercase(), &typed, &with_dashes, &released] {
        let keys = Keys::parse(text).unwrap();
        assert_eq!(
            (keys.private_key.as_str(), keys.signer_match(SIGNER)),
            (KEY, SignerMatch::Same)
        );
        assert_eq!(
            keys.signer_match(&SIGNER.replace(char::is_alphabetic, "A")),
            SignerMatch::Other
        );
    }
    let mistyped = Keys::parse(&released.replace("s76x", "s79x")).unwrap();
    assert_eq!(mistyped.signer_match(SIGNER), SignerMatch::Mistyped);
    assert_eq!(Keys::parse(KEY).err(), Some(SheetError::NoSigner));
}

#[test]
fn each_wrong_or_missing_character_is_a_typing_error_in_its_line() {
    let sheet = sheet();
    for number in 1..=4 {
        let start = sheet.find(&format!("Line {number}: ")).unwrap() + "Line 1: ".len();
        for at in (start..start + 29).filter(|at| &sheet[*at..=*at] != " ") {
            for typed in
                "QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L!".split("").filter(|it| *it != &sheet[at..=at])
            {
                let mistyped = format!("{}{typed}{}", &sheet[..at], &sheet[at + 1..]);
                // The text behind a shortened line may happen to begin with the missing character.
                match Keys::parse(&mistyped) {
                    Ok(keys) => assert!(typed.is_empty() && keys.private_key == KEY, "{mistyped}"),
                    Err(error) => assert_eq!(error, SheetError::Mistyped(number)),
                }
            }
        }
    }
    assert_eq!(Keys::parse(&sheet.replace("Line 3", "Lime 3")).err(), Some(SheetError::NoLine(3)));
}

#[test]
fn a_storage_needs_a_directory_on_this_node() {
    let mount_point = |id| place(STORAGES, id, "n2").unwrap().mount_point.unwrap();
    assert_eq!([mount_point("nas"), mount_point("usb")], ["/mnt/pve/nas", "/media/usb"]);
    for (id, cause) in [("usb", "not enabled on n1"), ("remote", "type pbs"), ("x", "no storage x")]
    {
        assert!(place(STORAGES, id, "n1").unwrap_err().to_string().contains(cause), "{id}");
    }
}

#[test]
fn one_node_tries_even_if_none_has_the_storage() {
    assert_eq!(writer(STORAGES, "usb", &names(&["n1", "n2", "n3"])).unwrap(), "n2");
    assert_eq!(writer(STORAGES, "usb", &names(&["n1", "n3"])).unwrap(), "n1");
}

#[test]
fn a_busy_day_after_a_long_pause_keeps_the_earlier_days() {
    let day = 86_400;
    let today = 900 * 86_400;
    let times = [1, day, day + 1, 2 * day]
        .into_iter()
        .chain(today..today + 11)
        .map(|it| (it, it))
        .collect();
    assert_eq!(expired(&times, 3), [today, day, 1]);
}

#[test]
fn the_storage_of_a_new_installation_stays_and_is_named() {
    let copied = "dir: local\n\tpath /var/lib/vz\n\nlvmthin: local-lvm\n\tvgname pve\n";
    let installed = "dir: local\n\tpath /var/lib/vz\n\nzfspool: local-zfs\n\tpool rpool/data\n";
    let merged = merge_storages(installed, copied, "n2");
    assert_eq!(
        merged.text,
        format!("{copied}\nzfspool: local-zfs\n\tpool rpool/data\n\tnodes n2\n")
    );
    let [kept, missing] = merged.notes.try_into().unwrap();
    assert!(
        kept.contains("local-zfs stays")
            && missing.contains("lacks the copy's local storage local-lvm")
    );
    assert_eq!(merge_storages(&merged.text, copied, "n2").text, merged.text);
    assert_eq!(merge_storages(copied, copied, "n2").notes, [""; 0]);
}

/// The files of /etc/pve after a restore.
struct Restored(BTreeMap<String, String>);

const COPIED: [(&str, &str); 9] = [
    (
        "nodes/n1/qemu-server/100.conf",
        "onboot: 1\nsmbios1: uuid=a\nscsi0: local:100/vm-100-disk-0.raw,size=1G\nide2: local:100/vm-100-cloudinit.qcow2,media=cdrom\n",
    ),
    (
        "nodes/n1/lxc/101.conf",
        "hostname: db\nrootfs: local:base-9-disk-0/vm-101-disk-0,size=2G\nhookscript: local:snippets/my hook\n[old]\nmp0: local:vm-101-disk-7\n",
    ),
    ("nodes/n1/qemu-server/102.conf", "smbios1: uuid=c\n"),
    (
        "ha/resources.cfg",
        "vm: 100\n\tstate started\n\nct: 101\n\tgroup near\n\nvm: 102\n\tgroup near\n",
    ),
    ("ha/groups.cfg", "group: near\n\tnodes n1\n"),
    ("jobs.cfg", "vzdump: one\n\tschedule 02:00\n\tvmid 100\n\nvzdump: every\n\tall 1\n"),
    ("vzdump.cron", "PATH=/usr/bin\n0 2 * * * root vzdump 100\n"),
    ("replication.cfg", "local: 100-0\n\ttarget n2\n\nlocal: 101-0\n\ttarget n2\n"),
    ("storage.cfg", ""),
];
const TABLE: &str = "Volid Format Type Size VMID\nlocal:100/vm-100-disk-0.raw raw images 1073741824 100\n\
    local:vm-101-disk-0 raw rootdir 2147483648 101\nlocal:vm-101-disk-7 raw rootdir 1 101\n\
    local:snippets/my hook snippet snippets 20\n";

impl Restored {
    fn new() -> Self {
        let mut restored =
            Self(COPIED.map(|(path, text)| (path.to_owned(), text.to_owned())).into());
        let writes = restored.hold().begin().unwrap();
        restored.0.remove("ha/resources.cfg");
        restored.write(writes);
        restored
    }

    fn hold(&self) -> Hold {
        let mut hold = Hold::new(self.0.clone()).unwrap();
        // The digits sort as the seconds do.
        hold.backup_time = |time| time.replace(|c: char| !c.is_ascii_digit(), "").parse().ok();
        hold
    }

    fn write(&mut self, writes: Vec<Write>) {
        for (path, text) in writes {
            self.0.remove(&path);
            self.0.extend(text.map(|text| (path, text)));
        }
    }

    fn inventory(&self, table: &str) -> Inventory {
        let volumes = [("local".to_owned(), Listing::parse(table))].into();
        let empty = [("local".to_owned(), Listing::parse(""))].into();
        self.hold().inventory(&[("n1".to_owned(), volumes), ("n2".to_owned(), empty)].into(), &[])
    }

    fn release(&mut self, ids: &BTreeSet<u32>) -> String {
        let release = self.hold().release(ids).unwrap();
        self.write(release.writes);
        [release.effects, release.remarks].concat().join("\n")
    }

    fn assert_as_copied(&self) {
        assert_eq!(self.0, COPIED.map(|(path, text)| (path.to_owned(), text.to_owned())).into());
    }
}

#[test]
fn nothing_acts_until_the_release_which_may_be_interrupted_anywhere() {
    let acting =
        ["ha/resources.cfg", "ha/groups.cfg", "jobs.cfg", "vzdump.cron", "replication.cfg"];
    assert!(acting.iter().all(|path| !Restored::new().0.contains_key(*path)));
    let inventory = Restored::new().inventory(TABLE);
    assert_eq!((inventory.ready.len(), inventory.sentences()), (3, Vec::new()));
    let writes = Restored::new().hold().release(&inventory.ready).unwrap().writes;
    for done in 0..=writes.len() {
        let mut restored = Restored::new();
        restored.write(writes[..done].to_vec());
        restored.release(&inventory.ready);
        restored.assert_as_copied();
    }
}

#[test]
fn a_guest_that_lacks_something_stays_held_with_its_jobs_and_its_group() {
    for (from, to, cause) in [
        ("vm-101-disk-0", "vm-555-disk-0", "vm-101-disk-0 is missing on n1"),
        ("my hook", "other", "local:snippets/my hook is missing"),
        ("2147483648", "8589934592", "has 8192 MiB instead of 2G"),
    ] {
        let mut restored = Restored::new();
        let inventory = restored.inventory(&TABLE.replace(from, to));
        let list = inventory.sentences().join("\n");
        assert!(
            list.contains(cause) && list.contains("102 stays held: it shares the HA group near"),
            "{list}"
        );
        assert_eq!(list.contains("local:vm-555-disk-0 on n1"), to.starts_with("vm-"));
        let said = restored.release(&inventory.ready);
        for part in [
            "HA will start vm:100",
            "job one will run",
            "job 100-0 will overwrite",
            "every` of jobs.cfg runs without the held guests (101, 102)",
        ] {
            assert!(said.contains(part), "{said}");
        }
        assert_eq!(restored.0["replication.cfg"], "local: 100-0\n\ttarget n2\n");
        assert_eq!(restored.hold().held_ids(), [101, 102].into());
        assert!(
            !restored.0.contains_key("ha/groups.cfg") && !restored.0.contains_key("vzdump.cron")
        );
        restored.release(&restored.inventory(TABLE).ready);
        restored.assert_as_copied();
    }
}

fn with_held_jobs(jobs: &str) -> Restored {
    let mut restored = Restored::new();
    restored.0.insert("pvecm-held-jobs.cfg".to_owned(), jobs.to_owned());
    restored
}

#[test]
fn a_backup_job_runs_without_the_held_guests_however_a_release_is_interrupted() {
    for stages in [
        ["\texclude 101,102\n\tall 1\n", "\texclude 102\n\tall 1\n", "\tall 1\n"],
        [
            "\tall 1\n\texclude 101,102,900\n",
            "\tall 1\n\texclude 102,900\n",
            "\tall 1\n\texclude 900\n",
        ],
        ["\tvmid 100\n", "\tvmid 100,101\n", "\tvmid 102,100,101\n"],
    ] {
        let jobs = stages.map(|lines| format!("vzdump: a\n{lines}\tschedule 02:00\n"));
        let mut restored = with_held_jobs(&jobs[2]);
        for (id, expected) in (100..).zip(&jobs) {
            let writes = restored.hold().release(&[id].into()).unwrap().writes;
            for done in 0..writes.len() {
                let mut interrupted = Restored(restored.0.clone());
                interrupted.write(writes[..done].to_vec());
                interrupted.release(&[id].into());
                assert_eq!(interrupted.0.get("jobs.cfg"), Some(expected), "{id} after {done}");
            }
            restored.write(writes);
        }
    }
}

#[test]
fn a_job_for_a_pool_or_only_for_held_guests_waits() {
    let mut restored = with_held_jobs("vzdump: a\n\tpool web\n\nvzdump: b\n\tvmid 101,102\n");
    restored.release(&[100].into());
    assert!(!restored.0.contains_key("jobs.cfg"));
}

#[test]
fn a_release_keeps_an_exclusion_by_hand_and_ends_that_of_a_deleted_guest() {
    let mut restored = with_held_jobs("vzdump: a\n\tall 1\n");
    restored.release(&[100].into());
    restored
        .0
        .insert("jobs.cfg".to_owned(), "vzdump: a\n\tall 1\n\texclude 100,101,102\n".to_owned());
    restored.0.remove(COPIED[2].0);
    restored.release(&[101].into());
    assert_eq!(restored.0["jobs.cfg"], "vzdump: a\n\tall 1\n\texclude 100\n");
}

#[test]
fn the_entries_of_an_id_do_not_pass_to_another_guest() {
    let mut restored = Restored::new();
    restored.0.insert(COPIED[0].0.to_owned(), COPIED[0].1.replace("uuid=a", "uuid=b"));
    assert!(restored.inventory(TABLE).obstacles[&100].contains("another guest"));
    restored.0.remove(COPIED[0].0);
    restored.0.insert("ha/resources.cfg".to_owned(), "vm: 102\n\tstate stopped\n".to_owned());
    let said = restored.release(&restored.inventory(TABLE).ready);
    assert!(said.contains("`vm: 100` of ha/resources.cfg is dropped"), "{said}");
    assert_eq!(
        restored.0["ha/resources.cfg"],
        "vm: 102\n\tstate stopped\n\nct: 101\n\tgroup near\n"
    );
}

#[test]
fn a_hold_of_the_previous_version_is_released() {
    let mut restored = Restored(
        [(COPIED[2]), (GUESTS_HELD, "vm: 102\n")].map(|(a, b)| (a.to_owned(), b.to_owned())).into(),
    );
    restored.release(&restored.inventory(TABLE).ready);
    assert!(!restored.hold().is_active() && restored.0["ha/resources.cfg"] == "vm: 102\n");
}

#[test]
fn a_guest_stays_held_while_its_replica_may_be_the_newer_side() {
    let node = |table: &str| [("local".to_owned(), Listing::parse(table))].into();
    let replica = "local:100/vm-100-disk-0.raw raw images 1073741824 100\n";
    let mut nodes = BTreeMap::from([("n1".to_owned(), node(TABLE))]);
    let hold = Restored::new().hold();
    assert!(hold.inventory(&nodes, &[]).obstacles[&101].contains("replica on n2"));
    nodes.insert("n2".to_owned(), node(replica));
    let inventory = hold.inventory(&nodes, &[]);
    assert_eq!(inventory.ready, [101, 102].into());
    assert!(inventory.obstacles[&100].contains("replica on n2"));
    assert!(hold.inventory(&nodes, &[100]).obstacles.is_empty());
}

#[test]
fn an_entry_whose_id_was_taken_during_the_hold_is_not_lost_silently() {
    let mut restored = Restored::new();
    restored.0.insert("jobs.cfg".to_owned(), "vzdump: one\n\tvmid 108\n".to_owned());
    restored.0.insert("replication.cfg".to_owned(), "local: 100-0\n\ttarget n3\n".to_owned());
    let ready = restored.inventory(TABLE).ready;
    let first_writes = restored.hold().release(&ready).unwrap().writes[..3].to_vec();
    let said = restored.hold().release(&ready).unwrap().remarks.join("\n");
    assert!(said.contains("`vzdump: one` of jobs.cfg returns as one-restored"), "{said}");
    assert!(said.contains("`local: 100-0` of replication.cfg is dropped"), "{said}");
    restored.write(first_writes);
    restored.release(&ready);
    assert_eq!(
        restored.0["jobs.cfg"],
        "vzdump: one\n\tvmid 108\n\nvzdump: one-restored\n\tschedule 02:00\n\tvmid 100\n\nvzdump: every\n\tall 1\n"
    );
}

#[test]
fn a_volume_without_an_exact_size_is_found() {
    for size in ["~1207959552", "-"] {
        let inventory = Restored::new().inventory(&TABLE.replace("1073741824", size));
        assert_eq!(inventory.sentences(), [""; 0], "{size}");
    }
}

#[test]
fn a_storage_is_listed_unless_its_content_is_known_to_be_of_no_guest() {
    for (content, is_listed) in [
        ("vm-vol", true),
        ("ct-vol,backup", true),
        ("new-type", true),
        ("backup", true),
        ("import,vztmpl", false),
    ] {
        let mut restored = Restored::new();
        restored.0.insert("storage.cfg".to_owned(), format!("nfs: nas\n\tcontent {content}\n"));
        assert_eq!(restored.hold().storages_of("n1").contains("nas"), is_listed, "{content}");
    }
}

#[test]
fn a_table_with_an_unknown_column_or_value_proves_nothing() {
    for table in [TABLE.replace("VMID", "VMID Used"), TABLE.replace("1073741824", "1G")] {
        let inventory = Restored::new().inventory(&table);
        assert!(inventory.obstacles[&100].contains("has printed an unknown line"), "{inventory:?}");
    }
}

#[test]
fn an_unknown_key_keeps_a_guest_or_a_job_held() {
    let mut restored = Restored::new();
    restored.0.insert(COPIED[0].0.to_owned(), format!("{}nvme0: nas:vm-100-disk-3\n", COPIED[0].1));
    let jobs =
        "vzdump: a\n\tvmid 102\n\ttags web\n\nnew-type: b\n\nvzdump: c\n\tvmid 102\n\tall some\n";
    restored.0.insert("pvecm-held-jobs.cfg".to_owned(), jobs.to_owned());
    let inventory = restored.inventory(TABLE);
    assert!(inventory.obstacles[&100].contains("the unknown key `nvme0`"), "{inventory:?}");
    restored.release(&inventory.ready);
    assert!(!restored.0.contains_key("jobs.cfg"));
    restored.release(&[100].into());
    assert_eq!(restored.0["jobs.cfg"], jobs);
}

#[test]
fn a_guest_of_ha_is_not_started_for_its_onboot() {
    for (resources, started) in [
        ("vm: 100\n\tstate stopped\n", false),
        ("vm: 100\n", false),
        ("vm: 100\n\tstate ignored\n", true),
        ("", true),
    ] {
        let mut restored = Restored::new();
        restored.0.insert(GUESTS_HELD.to_owned(), resources.to_owned());
        let ready = restored.inventory(TABLE).ready;
        assert_eq!(restored.hold().starts_at_boot(&ready).len(), usize::from(started));
        restored.release(&ready);
        let to_start = restored.hold().to_start_on("n1");
        assert_eq!(to_start.contains(&(100, false)), started, "{resources}");
    }
}

#[test]
fn the_list_of_twenty_thousand_guests_fits_into_files_of_pmxcfs() {
    let config = |id: u32, uuid: u32| {
        let text = format!(
            "name: a-guest-with-a-long-name-{id}\nnet0: virtio=BC:24:11:5E:01:07,bridge=vmbr0\n\
             smbios1: uuid=00000000-0000-0000-0000-{uuid:012}\n"
        );
        (format!("nodes/n1/qemu-server/{id}.conf"), text)
    };
    let ids = 999_000_000..999_020_000;
    let copied: BTreeMap<String, String> = ids.clone().map(|id| config(id, id)).collect();
    let mut restored = Restored(copied.clone());
    restored.write(restored.hold().begin().unwrap());
    let last = ids.end - 1;
    restored.0.extend([config(last, 0)]);
    let inventory = restored.inventory("");
    assert_eq!(inventory.obstacles.into_keys().collect::<Vec<_>>(), [last]);
    restored.release(&inventory.ready);
    let too_large = restored.0.iter().find(|(_, text)| text.len() > 1 << 20);
    assert_eq!(too_large.map(|(path, _)| path), None);
    restored.release(&[last].into());
    assert!(restored.0.keys().eq(copied.keys()));
}

#[test]
fn a_guest_without_its_disk_is_listed_with_its_newest_backup() {
    let backups = "local:backup/vzdump-qemu-100-2026_03_01-02_00_00.vma.zst vma.zst backup 9 100\n\
        local:backup/vzdump-qemu-100-2026_03_02-02_00_00.vma.zst vma.zst backup 9 100\n\
        local:backup/vzdump-qemu-1000-2026_03_03-02_00_00.vma vma backup 9 1000\n\
        local:backup/vzdump-lxc-100-2026_03_04-02_00_00.tar tar backup 9 100\n\
        local:backup/ct/101/2026-03-02T01:00:00Z pbs-ct backup 9 101\n";
    let mut restored = Restored::new();
    let obstacles = restored.inventory(backups).obstacles;
    let vm =
        "`qmrestore local:backup/vzdump-qemu-100-2026_03_02-02_00_00.vma.zst 100 --force 1` on n1";
    let container =
        "`pct restore 101 local:backup/ct/101/2026-03-02T01:00:00Z --storage local --force 1`";
    assert!(obstacles[&100].contains(vm) && obstacles[&101].contains(container), "{obstacles:?}");
    assert!(restored.inventory("").obstacles[&100].ends_with("n1 lists no backup of it"));

    // `--force` would destroy the disk that is still there.
    *restored.0.get_mut(COPIED[0].0).unwrap() += "scsi1: local:100/vm-100-disk-1.raw\n";
    let obstacle = &restored.inventory(&format!("{TABLE}{backups}")).obstacles[&100];
    assert!(obstacle.contains("2026_03_02") && !obstacle.contains("--force"), "{obstacle}");
}

#[test]
fn the_advice_to_restore_a_backup_fits_the_guest() {
    let backup = "local:backup/vzdump-qemu-100-2026_03_02-02_00_00.vma vma backup 9 100\n";
    for (line, expected, has_command) in [
        ("scsi1: disabled:100/vm-100-disk-1.raw", "disks that it may still have", false),
        ("meta: ctime=20260302020001", "of an earlier guest", false),
        ("meta: ctime=20260302015959", "`pvecmctl files restore 100`", true),
        ("scsi1: local:100/vm-100-disk-1.raw,backup=0", "Its backups leave out scsi1", true),
        ("protection: 1", "`qm set 100 --protection 0 && qmrestore ", true),
    ] {
        let mut restored = Restored::new();
        restored.0.get_mut(COPIED[0].0).unwrap().extend([line, "\n"]);
        let obstacle = &restored.inventory(backup).obstacles[&100];
        assert!(obstacle.contains(expected), "{obstacle}");
        assert_eq!(obstacle.contains("--force"), has_command, "{obstacle}");
    }
}
