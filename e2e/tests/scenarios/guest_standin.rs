//! Checks that the lab's stand-in for `qm` and `pct` behaves as e2e/guests/README.md says, on a
//! cluster without the operator.

use anyhow::{Context as _, Result};
use pvecm_e2e::judge::excuse_kills;
use pvecm_e2e::{Lab, Level, Options};

use crate::adoption::{form, plain};
use crate::support::{judge, wait_for};

const PAIR: [&str; 2] = ["n1", "n2"];

/// The functions of all scripts. They look at the guest whose file is `$conf`.
const HELPERS: &str = r#"export STANDIN_TASK_SECONDS=0
    not() { if "$@"; then return 1; fi; }
    fails() { cause=$1; shift; not "$@" 2> /run/error; grep "$cause" /run/error; }
    main() { sed '/^\[/,$d' $conf | grep -x "$1"; }
    section() { sed -n "/^\[$1\]/,/^$/p" $conf | grep -x "$2"; }
    uses() { readlink /proc/$(cat /run/*/$(basename $conf .conf).pid)/fd/* | grep "$1"; }
    set -x"#;

const PENDING_CHANGES: &str = r"conf=/etc/pve/local/qemu-server/100.conf
    qm create 100 --cores 2 --ide2 local:cloudinit --ciuser anna --description 'a: b'; qm start 100
    main '#a%3A b'
    qm set 100 --memory=64 --delete cores --name web --net1 virtio,bridge=vmbr0 --ciuser bert
    section PENDING 'memory: 64'; section PENDING 'delete: cores'; main 'cores: 2'
    main 'name: web'; main 'net1: virtio=BC:.*'; main 'ciuser: bert'
    section special:cloudinit 'ciuser: anna'; section special:cloudinit 'added: name,net1'
    qm set 100 --revert cores; not section PENDING 'delete.*'
    fails 'checksum mismatch' qm set 100 --digest 0 --name other
    sed -i 's/^memory: 64/&\nnet2: e1000=BC:24:11:00:00:02/' $conf
    qm set 100 --digest=$(sha1sum < $conf | cut -c-40) --net2=e1000=BC:24:11:00:00:02
    main 'net2: e1000.*'; not main 'memory.*'
    systemctl stop guest-100; qm start 100
    main 'memory: 64'; not grep '^\[' $conf
    qm set 100 --cores 4; qm stop 100; main 'cores: 4'";

const VOLUMES: &str = r#"conf=/etc/pve/local/qemu-server/101.conf; disk=101/vm-101-disk
    qm create 101; qm start 101; qm set 101 --scsi1 local:2 --sata0 local:1
    main "scsi1: local:$disk-2.raw,size=2G"; uses $disk-2
    section PENDING "sata0: local:$disk-1.*"; not uses $disk-1
    qm set 101 --delete scsi1; main "unused0: local:$disk-2.raw"; not uses $disk-2
    qm set 101 --virtio0 local:$disk-2.raw; not main 'unused.*'; uses $disk-2
    qm disk move 101 scsi0 fast; main "unused0: local:$disk-0.raw"; uses fast/images/$disk-0
    qm set 101 --delete unused0; test ! -e /var/lib/vz/images/$disk-0.raw
    fails 'does not exist' qm set 101 --scsi2 local:$disk-0.raw
    sed -i /^virtio0/d $conf; grep -x 'saved: scsi0' $(vzdump 101)
    fails 'differ in virtio0' qm migrate 101 n2 --online
    sed -i "1i virtio0: local:$disk-2.raw,size=2G" $conf; qm migrate 101 n2 --online"#;

const TASKS: &str = r#"conf=/etc/pve/local/qemu-server/102.conf; images=/var/lib/vz/images/102
    qm create 102 --cores 2; qm start 102; qm snapshot 102 before; generation=$(main 'vmgenid.*')
    qm suspend 102 --todisk 1; main 'lock: suspended'; main 'vmstate: .*'; ls $images/*state*
    qm start 102; not main 'lock.*'; not ls $images/*state*
    backup=$(vzdump 102); qm set 102 --scsi1 local:1 --cores 4; qm rollback 102 before
    main 'cores: 2'; main 'unused0: .*disk-1.raw'; not main "$generation"
    qm clone 102 103; grep 'scsi0: local:103/vm-103-disk-0' ${conf%/*}/103.conf
    fails 'already exists' qmrestore $backup 102
    STANDIN_TASK_SECONDS=3 qmrestore --force $backup 102 &
    timeout 20 sh -c "until grep -x 'memory: 128' $conf; do sleep 0.1; done"; not main 'lock.*'
    wait $!; main 'scsi0: .*disk-0.raw,size=1G'; main 'unused0: .*disk-1.raw'
    qm destroy 102; not ls $images/*
    grep -Ex 'UPID:n1:([0-9A-F]{8}:){3}qmdestroy:102:root@pam: [0-9A-F]{8} OK' /var/log/pve/tasks/index"#;

const FAILED_UNPLUG: &str = r#"conf=/etc/pve/local/qemu-server/104.conf
    has_drive() { qm status 104 --verbose | sed -n '/^blockstat:/,/^[a-z]/p' | grep -P "^\t$1:"; }
    qm create 104 --name noacpi --virtio0 local:1; qm start 104; has_drive scsi0
    fails 'hotplug problem' qm set 104 --delete scsi0
    main 'scsi0: .*'; section PENDING 'delete: scsi0'; not uses disk-0; not has_drive scsi0; has_drive virtio0
    qm set 104 --revert scsi0; not grep PENDING $conf; not has_drive scsi0; qm stop 104"#;

const SIZES: &str = r"echo 'lvm: san' > /etc/pve/storage.cfg; mkdir -p /mnt/pve/san/images; cd /mnt/pve/san/images
    echo 1K | tee vm-105-disk-0 > vm-105-disk-1.qcow2; touch vm-105-disk-2.qcow2; pvesm list san > /run/list
    grep 'disk-0 raw images 1024 105' /run/list; grep 'disk-1.qcow2 qcow2 images ~1024 105' /run/list
    grep 'disk-2.qcow2 qcow2 images - 105' /run/list";

const CONTAINERS: &str = r"conf=/etc/pve/local/lxc/200.conf
    pct create 200 --unprivileged 1; printf 'lxc.cap.drop: a\nlxc.cap.drop: b\n' >> $conf; pct start 200
    pct set 200 --memory 64 --mp0 local:1,mp=/srv --features nesting=1
    main 'memory: 64'; uses disk-1; section pve:pending 'features: nesting=1'
    main 'lxc.cap.drop: a'; main 'lxc.cap.drop: b'
    pct set 200 --delete mp0; section pve:pending 'delete: mp0'; uses disk-1
    fails read-only pct set 200 --unprivileged 0
    pct stop 200; pct start 200; main 'unused0: .*disk-1.raw'; not uses disk-1
    pct create 201; pct destroy 201; grep vzdestroy:201 /var/log/pve/tasks/index";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn guests_have_volumes_pending_changes_and_tasks() -> Result<()> {
    let options = Options { hosts: 2, level: Level::Hosts, ..Options::scenario("guest-standin") };
    let lab = Lab::up(options, &mut |_| ())?;
    form(&lab, &PAIR, &plain(2, |n| format!("10.50.0.{n}"), ""))?;
    let n1 = lab.host("n1")?;
    for script in [PENDING_CHANGES, VOLUMES, TASKS, FAILED_UNPLUG, SIZES, CONTAINERS] {
        n1.sh(&format!("{HELPERS}\n{script}")).context("the last traced command has failed")?;
    }
    excuse_kills(lab.state(), &n1)?;

    n1.sh("printf 'vm: 100\\n\\tstate stopped\\n' > /etc/pve/ha/resources.cfg; qm start 100")?;
    n1.sh("grep 'state started' /etc/pve/ha/resources.cfg")?;
    wait_for(&lab, "n1", "qm status 100 | grep running")?;
    judge(&lab, &PAIR)?;
    n1.sh("qm stop 100; grep 'state stopped' /etc/pve/ha/resources.cfg")?;
    wait_for(&lab, "n1", "qm status 100 | grep stopped")?;
    n1.sh("qm set 100 --onboot 1; pvesh --nooutput create /nodes/localhost/startall --vms 100")?;
    n1.sh("grep 'state started' /etc/pve/ha/resources.cfg").map(drop)
}
