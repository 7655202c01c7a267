# The steps of an acceptance run, between `install` and `remove`. e2e/src/steps describes the keys.
#
# A step without `do` is the production scenario's step of that name. The others replace those that
# depend on the lab's hardware or write guests' files by hand.
#
# In commands, the lab's words stand for the real hosts: n1 to n4, w1, their addresses in 10.49.0.0/24,
# and 10.51.0.0/24 for the second network. plan.rs has the placeholders in capitals.
#
# The virtual machines have no operating system and need no KVM. Their network cables are unplugged.

- name: create
  members: [n1, n2, n3]
  interrupts: [n1, n2, n3]
  do:
  - on: [n1, n2, n3, n4]
    sh: |
      cat > /var/lib/pvecm-acceptance/vm <<'END'
      id=$1 disk=$2; shift 2
      exec qm create "$id" --memory 32 --kvm 0 --startup down=3 --scsi0 "$disk" --boot order=scsi0 \
        --net0 virtio,bridge={BRIDGE},link_down=1 "$@"
      END
      mkdir -p /etc/pve/firewall
      cat > /etc/pve/firewall/cluster.fw <<END
      [OPTIONS]
      enable: 1

      [IPSET management]
      {CALLERS}
      END
  - on: [n1]
    sh: |
      sh /var/lib/pvecm-acceptance/vm 101 {STORAGE}:1 --name web --onboot 1
      qm start 101
      printf '[RULES]\nIN ACCEPT -p tcp -dport 443\n' > /etc/pve/firewall/101.fw
  - {on: [n1, n2, n3, n4], until: iptables-save | grep PVEFW-HOST-IN}
  - rememberGuestsOf: [n1]
  - run: create three-nodes root@n1 root@n2 root@n3 --allow-host-edits --allow-lost-settings --yes

# The guests under HA have no disk, so that every node can start them.
- name: guests
  members: [n1, n2, n3]
  do:
  - {on: [n1], sh: "sh /var/lib/pvecm-acceptance/vm 100 none,media=cdrom; ha-manager add vm:100"}
  - {on: [n2], sh: "sh /var/lib/pvecm-acceptance/vm 201 {STORAGE}:1 --name mail --onboot 1; qm start 201"}
  - on: [n3]
    sh: |
      sh /var/lib/pvecm-acceptance/vm 300 none,media=cdrom; ha-manager add vm:300
      sh /var/lib/pvecm-acceptance/vm 301 {STORAGE}:1 --name files --onboot 1; qm start 301
  - {on: [n1], until: qm status 100 | grep running}
  - {on: [n3], until: qm status 300 | grep running}
  - rememberGuestsOf: [n1, n2, n3]

- name: container
  needs: [template]
  members: [n1, n2, n3]
  do:
  - {on: [n2], sh: "pct create 202 {TEMPLATE} --rootfs {STORAGE}:4 --hostname db --onboot 1; pct start 202"}
  - rememberGuestsOf: [n2]

- name: guest-tasks
  quiet: true
  members: [n1, n2, n3]
  do:
  - on: [n1]
    sh: |
      sh /var/lib/pvecm-acceptance/vm 110 none,media=cdrom --name new
      qm clone 110 111 --name clone; qm snapshot 111 before; qm start 111; qm migrate 111 n2 --online
      vzdump 110 --dumpdir /var/lib/pvecm-acceptance; qm destroy 110
      qmrestore /var/lib/pvecm-acceptance/vzdump-qemu-110-*.vma 110
  - {on: [n2], sh: qm stop 111; qm destroy 111}
  - rememberGuestsOf: [n1]

- name: uninstall
  members: [n1, n2, n3]
  do:
  - run: uninstall --yes
  - {on: [desk], sh: apt-get purge --yes pvecm-server}

- name: adopt
  members: [n1, n2, n3]
  do:
  - {on: [desk], sh: apt-get install --yes /var/lib/pvecm-acceptance/pvecm-server.deb}
  - {run: adopt --allow-host-edits --yes, says: ["three-nodes: Ready"]}

- name: apply

- name: node-add
  needs: [fourth-node]
  interrupts: [n4]
  do:
  - {on: [n4], sh: "sh /var/lib/pvecm-acceptance/vm 401 {STORAGE}:1 --name own --onboot 1; qm start 401"}
  - rememberGuestsOf: [n4]
  - run: node add root@n4 --with-guests --allow-host-edits --allow-lost-settings --yes

- name: qdevice-add
  needs: [witness, fourth-node]
  do:
  - run: qdevice add root@w1 --address 10.49.0.101 --yes
  - {on: [n3], until: "corosync-quorumtool -s | grep 'Total votes: *5'"}

- name: link-add
  needs: [second-network]
  do:
  - run: link add 10.51.0.0/24 --yes
  - {on: [n3], sh: corosync-cfgtool -s | grep -F 10.51.0.3}

- {name: link-prefer, needs: [second-network]}
- {name: undo, needs: [second-network]}
- {name: manual-edit, needs: [second-network]}

# The judge then logs in over that network, as a migration does. The firewall's default rules block that.
- name: migration-set
  needs: [second-network]
  do:
  - on: [n1]
    sh: printf '\n[RULES]\nIN ACCEPT -source 10.51.0.0/24 -p tcp -dport 22\n' >> /etc/pve/firewall/cluster.fw
  - {on: [n1, n2, n3, n4], until: iptables-save | grep -F 10.51.0.0/24}
  - run: migration set --network 10.51.0.0/24 --yes
  - {on: [n3], sh: grep -F 10.51.0.0/24 /etc/pve/datacenter.cfg}

- name: edit
- name: repair
- name: restore-a-guest

# The copy stays in memory. An overlay stands in for a disk of its own, because a tmpfs is refused.
- name: copy-rehearsal
  do:
  - on: [n1]
    sh: |
      mkdir -p /run/pvecm-acceptance; cd /run/pvecm-acceptance; mkdir -p lower upper work copies
      mount -t overlay copies -o lowerdir=lower,upperdir=upper,workdir=work copies
      cp /etc/pve/storage.cfg .
      printf '\ndir: copies\n\tpath /run/pvecm-acceptance/copies\n\tcontent snippets\n\tnodes n1\n' >> /etc/pve/storage.cfg
  - run: copy enable copies --sheet /run/pvecm-acceptance-sheet.txt
  - {on: [desk], until: "pvecmctl status | tr -s ' \\n' ' ' | grep 'restored in a rehearsal'"}
  - run: copy disable
  - {on: [n1], until: test ! -e /var/lib/pvecm-agent/outside-copy.json}
  - on: [n1]
    sh: |
      cat /run/pvecm-acceptance/storage.cfg > /etc/pve/storage.cfg
      umount --lazy /run/pvecm-acceptance/copies; rm -rf /run/pvecm-acceptance /run/pvecm-acceptance-sheet.txt

- name: node-rename
  do:
  - run: node rename n2 renamed --yes
  - {on: [n1], sh: ls /etc/pve/nodes/renamed/qemu-server/201.conf}

- name: node-rename-back
  do:
  - run: node rename renamed n2 --yes

- name: maintenance

# An upgrade reboots a node in the same way, but needs new packages.
- name: maintenance-reboot
  interrupts: [n1, n2, n3, n4]
  do:
  - start: maintenance reboot --yes --allow-shutdown
    reboots: [n2, n3, n4, n1]
  - {on: [desk], until: "kubectl get pvecluster -o jsonpath='{..status.maintenanceRun.state}' | grep Done"}

- name: read
- {name: host-away, needs: [power]}
- {name: host-back, needs: [power]}

# A node whose guests are under HA cannot be separated.
- name: ha-remove
  do:
  - rememberGuestsOf: [n1, n2, n3, n4]
  - {on: [n1], sh: "ha-manager remove vm:100; ha-manager remove vm:300"}
  - {on: [n1], until: "! grep vm: /etc/pve/ha/manager_status"}

- name: node-remove
  needs: [fourth-node]
  members: [n1, n2, n3]
  standalone: [n4]
  do:
  - run: node remove n4 --standalone --yes

- {name: qdevice-remove, needs: [witness, fourth-node]}

- name: two-nodes
  members: [n1, n2]
  standalone: [n3]
  do:
  - run: node remove n3 --standalone --yes

- name: qdevice-of-two-nodes
  needs: [witness]
  members: [n1, n2]
  do:
  - run: qdevice add root@w1 --address 10.49.0.101 --yes
  - {on: [n2], until: "corosync-quorumtool -s | grep 'Total votes: *3'"}
  - run: qdevice remove --yes

# The CRM master keeps its watchdog open for 15 minutes after its last resource, so HA is stopped by hand.
- name: dissolve
  members: []
  standalone: [n1, n2, n3, n4]
  do:
  - {on: [n1, n2], sh: systemctl stop pve-ha-lrm}
  - {on: [n1, n2], sh: systemctl stop pve-ha-crm}
  - run: repair --standalone n1,n2 --yes
  - {on: [n1, n2], sh: systemctl start pve-ha-crm pve-ha-lrm}

# The survey has found no guest, and these IDs are the run's own.
- name: destroy-guests
  members: []
  standalone: [n1, n2, n3, n4]
  do:
  - run: uninstall --yes
  - on: [n1, n2, n3, n4]
    sh: |
      for id in 100 101 110 201 300 301 401; do
        if [ -e /etc/pve/local/qemu-server/$id.conf ]; then qm stop $id; qm destroy $id; fi
      done
      if [ -e /etc/pve/local/lxc/202.conf ]; then pct stop 202; pct destroy 202; fi
  - rememberGuestsOf: [n1, n2, n3, n4]
