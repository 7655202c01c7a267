# The steps of the production scenario. e2e/src/steps describes the keys.
# The acceptance run takes some of them by name (e2e/src/acceptance/steps.yaml).
# The guests are stand-ins: they have files, and a process that does nothing.

- name: create
  short: true
  members: [n1, n2, n3]
  interrupts: [n1, n2, n3]
  do:
  - on: [n1]
    sh: |
      cd /etc/pve
      printf 'dir: local\n\tpath /var/lib/vz\n\tcontent backup,images,iso,rootdir,snippets,vztmpl\n\n' > storage.cfg
      printf 'dir: fast\n\tpath /mnt/fast\n\tcontent images\n\tnodes n1,n2\n\n' >> storage.cfg
      printf 'dir: backup\n\tpath /mnt/backup\n\tcontent backup\n\tshared 1\n' >> storage.cfg
      printf 'cores: 1\nname: web\nonboot: 1\n\n[before]\ncores: 2\n' > local/qemu-server/101.conf
      qm start 101
      printf '[RULES]\nIN ACCEPT -p tcp -dport 443\n' > firewall/101.fw
  # Besides Proxmox VE's default rules, the firewall admits the workstation, and SSH on the links.
  - on: [n1, n2, n3, n4]
    sh: |
      cat > /etc/pve/firewall/cluster.fw <<END
      [OPTIONS]
      enable: 1

      [IPSET management]
      10.49.0.101

      [RULES]
      IN ACCEPT -source 10.50.0.0/24 -p tcp -dport 22
      IN ACCEPT -source 10.51.0.0/24 -p tcp -dport 22
      IN ACCEPT -source 10.52.0.0/24 -p tcp -dport 22
      END
  - {on: [n1, n2, n3, n4], until: iptables-save | grep PVEFW-HOST-IN}
  - rememberGuestsOf: [n1]
  - {run: create three-nodes root@n2 root@n1 --package pvecm-agent.deb --yes, exit: 1, says: ["has guests: 101"]}
  # The first run ends before it has approved anything, as if its SSH session were closed.
  # Only n1 gets the firewall rules for a server that runs on it, so the others' rules differ.
  - run: create three-nodes root@n1 root@n2 root@n3 --allow-host-edits --allow-lost-settings --package pvecm-agent.deb --yes --timeout 0s
    exit: 1
  - run: create three-nodes root@n1 root@n2 root@n3 --allow-host-edits --allow-lost-settings --package pvecm-agent.deb --yes

# A host with its own kernel answers late while it starts a process, so its links are slow.
- name: slow-host
  short: true
  members: [n1, n2, n3]
  do:
  - run: export > spec.yaml
  - {on: [desk], sh: "sed -i 's/^    number: 0/&\\n    limits: {roundTripMillis: 100}/' spec.yaml"}
  - run: apply -f spec.yaml --yes

- name: guests
  short: true
  members: [n1, n2, n3]
  do:
  # HA migrates these two. The real `qm set` gives each its uid, which a migration would add otherwise.
  # With the default memory, a migration of QEMU exceeds the mappings of a host with its own kernel.
  - {on: [n1], sh: "echo 'cores: 1' > /etc/pve/local/qemu-server/100.conf; qm set 100 --memory 32"}
  - {on: [n3], sh: "echo 'cores: 1' > /etc/pve/local/qemu-server/300.conf; qm set 300 --memory 32"}
  - on: [n1]
    sh: |
      cd /etc/pve
      printf 'name: mail\nonboot: 1\n' > nodes/n2/qemu-server/201.conf
      printf 'hostname: db\nonboot: 1\n' > nodes/n2/lxc/202.conf
      printf '[RULES]\nIN ACCEPT -p tcp -dport 25\n' > firewall/201.fw
      printf 'name: files\nonboot: 1\n' > nodes/n3/qemu-server/301.conf
      printf 'vzdump: nightly\n\tschedule 02:00\n\tnode n2\n\tstorage backup\n\tvmid 201,202\n' > jobs.cfg
      printf 'vm: 100\n\nvm: 300\n' > ha/resources.cfg
      echo 'user:operator@pve:1:0::::::' >> user.cfg
      mkdir -p priv/storage; echo correct-horse-battery > priv/storage/pbs.pw
  - rememberSettingsOf: n1
  - {on: [n2, n3], until: grep 300 /etc/pve/ha/resources.cfg}
  - {on: [n2], sh: qm start 201; pct start 202}
  - {on: [n3], sh: qm start 301}
  - {on: [n1], until: qm status 100 | grep running}
  - {on: [n3], until: qm status 300 | grep running}
  - rememberGuestsOf: [n1, n2, n3]

- name: guest-tasks
  short: true
  quiet: true
  members: [n1, n2, n3]
  do:
  - on: [n1]
    sh: |
      qm create 110 --name new; qm clone 110 111 --name clone; qm start 111
      qm snapshot 111 before; qm migrate 111 n2 --online
      vzdump 110 --dumpdir /var/tmp; qm destroy 110; qmrestore /var/tmp/vzdump-qemu-110-*.vma 110
  - {on: [n2], sh: qm stop 111; qm destroy 111}
  - rememberGuestsOf: [n1]

- name: copy
  short: true
  quiet: true
  members: [n1, n2, n3]
  do:
  # An overlay stands in for a disk of its own, because a directory in memory is refused.
  - on: [n1]
    sh: |
      mkdir -p /mnt/backup /run/disk/lower /run/disk/upper /run/disk/work
      mount -t overlay backup -o lowerdir=/run/disk/lower,upperdir=/run/disk/upper,workdir=/run/disk/work /mnt/backup
  - run: export > earlier.yaml
  - {run: copy enable mistyped, exit: 1, says: [the settings are unchanged]}
  - {run: copy enable backup, says: [The recovery sheet is]}
  - {on: [n1], sh: ls /mnt/backup/pvecm-copies/*/*.tar}
  - {on: [desk], until: "pvecmctl status | tr -s ' \\n' ' ' | grep 'restored in a rehearsal'"}
  - {run: apply -f earlier.yaml --yes, says: [the outside copy on backup goes on]}
  - {on: [n1, n2, n3], until: "grep 'isFromSpec.:false' /var/lib/pvecm-agent/outside-copy.json"}
  - run: copy disable
  - {on: [n1, n2, n3], until: test ! -e /var/lib/pvecm-agent/outside-copy.json}

# It leaves a cluster that has nothing but its own SSH trust.
- name: uninstall
  members: [n1, n2, n3]
  do:
  - run: uninstall --yes
  - {on: [n1, n2, n3], sh: rm .ssh/authorized_keys2}
  - on: [desk]
    sh: |
      apt-get purge --yes pvecm-server; mv .ssh/config ssh-config
      grep -v pvecm-server /etc/pve/firewall/cluster.fw > cluster.fw; cat cluster.fw > /etc/pve/firewall/cluster.fw
  - {on: [desk], until: "! iptables-save | grep 6443"}

- name: adopt
  members: [n1, n2, n3]
  do:
  - {on: [desk], sh: apt install ./pvecm-server_*.deb}
  - {run: adopt --allow-host-edits --heartbeat 5 --yes, says: [-dport 6443, "three-nodes: Ready"]}
  - run: adopt --yes
  - {on: [desk], sh: mv ssh-config .ssh/config}

- name: apply
  short: true
  members: [n1, n2, n3]
  do:
  - run: export > spec.yaml
  - on: [desk]
    sh: |
      sed -i '/confirmTimeoutSeconds:/d' spec.yaml
      sed -i 's/^  rollout:/&\n    confirmTimeoutSeconds: 40/' spec.yaml
  # The adoption has written a new spec.
  - {on: [desk], sh: "grep -q roundTrip spec.yaml || sed -i 's/^    number: 0/&\\n    limits: {roundTripMillis: 100}/' spec.yaml"}
  - run: apply -f spec.yaml --yes

- name: node-add
  short: true
  interrupts: [n4]
  do:
  - {on: [n4], sh: qm create 401 --name own --onboot 1; qm start 401}
  - rememberGuestsOf: [n4]
  - {run: node add root@n4 --package pvecm-agent.deb --yes, exit: 1, says: ["has guests: 401", --with-guests]}
  - run: host enrol --ssh root@n4 --allow-host-edits --heartbeat 5 --package pvecm-agent.deb
  - kubectl: wait pvehost/n4 --for=jsonpath={.status.guests[0]}=401 --timeout=90s
  - run: node add root@n4 --with-guests --allow-lost-settings --package pvecm-agent.deb --yes
  # This fails if the option has outlasted its command.
  - kubectl: 'patch pvehost/n4 --dry-run=server --type=json --patch=[{"op":"test","path":"/spec/importGuests","value":null}]'

- name: undo-a-join
  do:
  - {run: undo --yes, exit: 1, says: [n4 has joined, node remove n4]}

- name: qdevice-add
  short: true
  do:
  - run: qdevice add root@w1 --package pvecm-agent.deb --yes
  - {on: [n3], until: "corosync-quorumtool -s | grep 'Total votes: *5'"}

- name: link-add
  short: true
  do:
  - {run: link add 10.51.0.0/24 --interface eth9 --yes, exit: 1, says: [there is no interface eth9, net1, not applied]}
  - run: link add 10.51.0.0/24 --interface net1 --yes
  - run: export > spec.yaml
  - {on: [desk], sh: "sed -i 's/^    number: 1/&\\n    limits: {roundTripMillis: 100}/' spec.yaml"}
  - run: apply -f spec.yaml --yes

- name: link-prefer
  short: true
  do:
  - run: link prefer 1 --yes
  - {on: [n3], sh: corosync-cmapctl -g totem.interface.1.knet_link_priority | grep '= 11$'}

- name: undo
  short: true
  do:
  - run: undo --yes
  - {on: [n3], sh: corosync-cmapctl -g totem.interface.1.knet_link_priority | grep '= 1$'}

- name: link-move
  do:
  - {run: link move 1 10.52.0.0/24 --yes, exit: 1, says: [not applied]}
  - run: link move 1 10.52.0.0/24 --interface net2 --yes
  - {on: [n4], sh: corosync-cfgtool -s | grep 10.52.0.4}

- name: migration-set
  do:
  - run: migration set --network 10.50.0.0/24 --interface net0 --yes
  - run: migration set --type secure --yes
  - {on: [n4], sh: grep 10.50.0.0/24 /etc/pve/datacenter.cfg}

- name: accept
  do:
  - {run: accept SharedCard --node n4, says: [SharedCard is accepted for n4]}
  - run: accept SharedCard
  - {run: accept SharedCard --withdraw, says: [no longer accepted]}

- name: manual-edit
  do:
  - on: [n1]
    sh: &edit |
      cd /etc/pve
      awk '/config_version/ { sub(/[0-9]+/, $2 + 1) } /knet_link_priority/ { sub(/[0-9]+/, $2 + 2) } { print }' corosync.conf > corosync.conf.new
      mv corosync.conf.new corosync.conf
  - {on: [desk], until: kubectl-pvecm status | grep 'manual-edit keep'}
  - run: manual-edit keep --yes
  - {on: [n1], sh: *edit}
  - {on: [desk], until: kubectl-pvecm status | grep 'manual-edit keep'}
  - run: manual-edit revert --yes
  - {on: [n4], sh: corosync-cmapctl -g totem.interface.1.knet_link_priority | grep '= 3$'}

- name: retry
  do:
  - {on: [n2], sh: ip link set net1 mtu 1300}
  - {run: link add 10.51.0.0/24 --yes, exit: 1, says: [MTU]}
  - {on: [n2], sh: ip link set net1 mtu 1500}
  - run: retry --yes
  - {on: [n4], sh: corosync-cfgtool -s | grep 10.51.0.4}

- name: pause
  do:
  - run: pause
  - {run: link remove 2 --yes, exit: 1, says: [paused]}
  - {on: [n4], sh: corosync-cfgtool -s | grep 10.51.0.4}

- name: resume
  do:
  - run: resume
  - approveUntil: AsWanted
  - {on: [n4], sh: "! corosync-cfgtool -s | grep 10.51.0.4"}

# A new authkey, and a setting that needs a rolling restart.
- name: edit
  interrupts: [n1, n2, n3, n4]
  do:
  - on: [desk]
    sh: |
      cat > /usr/local/bin/editor <<'END'
      #!/bin/sh
      sed -i '/linkMode:/d; /keyGeneration:/d; s/^  totem:/&\n    linkMode: Active\n    keyGeneration: 1/' "$1"
      END
      chmod +x /usr/local/bin/editor
  - run: edit --yes
  - {on: [n4], sh: corosync-cmapctl -g totem.link_mode | grep active}

- name: repair
  short: true
  do:
  - on: [n2]
    sh: |
      systemctl stop pve-cluster
      head -c 8192 /dev/zero | tr '\0' '\377' > /var/lib/pve-cluster/config.db
      systemctl start pve-cluster || true
  - {on: [desk], until: kubectl-pvecm status | grep 'on n2 is damaged'}
  - {run: repair --yes, says: [Back up the damaged database of n2, Healthy]}

- name: restore-a-guest
  short: true
  do:
  - {on: [n1], sh: "pvecm-agent files log 101; rm /etc/pve/local/qemu-server/101.conf /etc/pve/firewall/101.fw"}
  - {on: [n1], sh: pvecm-agent files restore 101 --yes}

# The database of n4 gets more writes, so it replaces the cluster's.
- name: repair-lost-guest
  interrupts: [n4]
  do:
  - on: [n4]
    sh: |
      systemctl disable --now pve-ha-lrm pve-ha-crm
      systemctl stop pve-cluster
      systemd-run --service-type=forking pmxcfs -l
      for n in $(seq 2000); do echo "$n" > /etc/pve/local/lrm_status.tmp.1; done
      rm /etc/pve/local/lrm_status.tmp.1
  - {on: [n1], sh: "echo 'name: lost' > /etc/pve/local/qemu-server/777.conf"}
  - {on: [desk], until: kubectl-pvecm status | grep 'runs in local mode'}
  - {run: repair --yes, says: [restore guest 777, Healthy]}
  - {on: [n4], sh: "systemctl enable --now pve-ha-crm pve-ha-lrm; grep lost /etc/pve/nodes/n1/qemu-server/777.conf"}
  - {on: [n1], sh: rm /etc/pve/local/qemu-server/777.conf}

- name: repair-keys
  do:
  - {on: [n1], sh: rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh}
  - {on: [desk], until: kubectl-pvecm status | grep 'host key'}
  - {run: repair --yes, says: [Healthy]}

- name: node-rename
  short: true
  do:
  - run: node rename n2 mail1 --yes
  - {on: [n1], sh: "cd /etc/pve; test ! -e nodes/n2/lxc; grep n1,mail1 storage.cfg; grep 'node mail1' jobs.cfg"}

- name: new-name-in-commands
  do:
  - {run: host back mail1, says: [mail1 is no longer declared]}
  - {run: hosts, says: [mail1 (n2)]}

# A container would have to stop. The scenarios `maintenance::` have the runs that start.
- name: maintenance-refused
  short: true
  do:
  - {run: "maintenance each --yes -- ssh root@{address} reboot", exit: 1, says: [no command was run, runs guest 202]}
  - {run: maintenance begin mail1, exit: 1, says: [must not go down, runs guest 202]}
  - {run: maintenance reboot --yes, exit: 1, says: [was refused, runs guest 202]}
  - {on: [n1], sh: "echo 'deb copy:/srv/missing ./' > /etc/apt/sources.list.d/missing.list"}
  - {run: maintenance upgrade --yes, exit: 1, says: [was refused, the check of n1 has failed]}
  - {on: [n1], sh: rm /etc/apt/sources.list.d/missing.list}
  - {run: maintenance resume, exit: 1, says: [no upgrade or rolling reboot is open]}
  - {run: maintenance abort, exit: 1, says: [no run is open]}

- name: maintenance
  short: true
  interrupts: [n3]
  do:
  - {run: "maintenance each --dry-run --nodes n3 -- ssh root@{address} reboot", says: ["n3 ssh root@10.49.0.3 reboot", "301"]}
  - {run: maintenance begin n3, says: [moved guest 301]}
  - {on: [n3], sh: systemctl --no-block reboot}
  - {run: maintenance end, reboots: [n3]}
  - {on: [n3], sh: qm status 301 | grep running}

# Like all other output, this is checked for the words of wording.rs.
- name: read
  short: true
  do:
  - run: status
  - run: status --links
  - run: explain
  - run: history
  - run: hosts
  - run: check
  - run: plan

- name: node-address
  do:
  - {run: node address n4 10.49.0.44 --yes, exit: 1, says: [needs approval]}
  - run: approve --yes
  - approveUntil: AsWanted
  - {on: [n4], sh: "ip address | grep 10.49.0.44/; ! ip address | grep 10.49.0.4/"}

- name: network-move
  do:
  - {run: network move 10.60.0.0/24 --yes, exit: 1, says: [gateway]}
  - {run: network move 10.60.0.0/24 --gateway 10.60.0.254 --yes, exit: 1, says: [machines in 10.49.0.0/24, needs approval]}
  - approveUntil: AsWanted
  - {on: [n1, n2, n3, n4], sh: "! ip address | grep 10.49.0"}

- name: maintenance-each
  interrupts: [n1, n2, n3, n4]
  do:
  - start: maintenance each --yes --allow-shutdown -- ssh root@{address} reboot
    reboots: [n2, n3, n4, n1]
  - {on: [desk], until: "kubectl get pvecluster -o yaml > now.yaml && ! grep -E 'pvecm.io/maintenance(-remaining)?:|^ *maintenance:' now.yaml"}

# The rule that covers both networks must not hide that `local_network` covers only the old one.
- name: network-move-with-an-alias
  do:
  - on: [n1]
    sh: |
      cd /etc/pve/firewall; cp cluster.fw /root/cluster.fw
      printf 'IN ACCEPT -source 10.0.0.0/8 -p tcp -dport 9100\n\n[ALIASES]\nlocal_network 10.60.0.0/24\n' |
        cat /root/cluster.fw - > cluster.fw
  - run: network move 10.49.0.0/24 --gateway 10.49.0.254 --dry-run
    exit: 1
    says: ["/etc/pve/firewall/cluster.fw:", has 10.60.0.0/24]
  # If the administrator accepts the alias, the first node takes its step back.
  - run: network move 10.49.0.0/24 --gateway 10.49.0.254 --accept-use /etc/pve/firewall/cluster.fw --yes
    exit: 1
    says: [fails after the edit]
  - {on: [n1], sh: "cat /root/cluster.fw > /etc/pve/firewall/cluster.fw; grep -F '10.60.0.1\"' /etc/pve/.members"}
  - {run: network move 10.49.0.0/24 --gateway 10.49.0.254 --yes, exit: 1, says: [needs approval]}
  - approveUntil: AsWanted

- name: blocked-ports
  do:
  - {on: [n1], sh: "iptables -I INPUT -p tcp -m multiport --dports 22,8006 -j DROP"}
  - {run: check, says: [Health warning, of n1 does not answer]}
  - {run: status --check, exit: 1, says: [PVECM WARNING]}
  - {on: [n1], sh: "iptables -D INPUT -p tcp -m multiport --dports 22,8006 -j DROP"}
  - {run: check, says: [10 of 10 checks passed]}

- name: host-upgrade
  do:
  - on: [desk]
    sh: |
      dpkg-deb --raw-extract pvecm-agent.deb newer
      sed -i 's/^Version: .*/&+1/' newer/DEBIAN/control
      dpkg-deb --build -Zgzip -z1 newer
  - {run: host upgrade n1 --package newer.deb --yes, says: ["n1: installing", "n1: connected"]}

- name: host-enrol
  do:
  - run: host enrol --ssh n1 --package pvecm-agent.deb
  - run: host enrol --renew --ssh n1 --heartbeat 2 --package pvecm-agent.deb

- name: host-away
  members: [n1, n2, n4]
  do:
  - crash: [n3]
  - kubectl: wait pvehost/n3 --for=condition=Connected=False --timeout=3m
  - run: host away n3 --because 'new board'

- name: host-back
  interrupts: [n3]
  do:
  - boot: n3
  - run: host back n3
  - approveUntil: AsWanted

- name: node-remove
  members: [n1, n2, n3]
  standalone: [n4]
  do:
  - {run: node remove n4 --yes, exit: 1, says: ["401", not applied]}
  - {run: node remove n4 --standalone --yes, exit: 1, says: [--share-storage backup]}
  - {run: node remove n4 --standalone --share-storage backup --yes --timeout 0s, exit: 1}
  - run: node remove n4 --standalone --share-storage backup --yes

- name: host-remove
  members: [n1, n2, n3]
  do:
  - {run: host remove mail1, exit: 1, says: [node remove mail1]}
  - {run: host revoke n9, exit: 1, says: [n9 has no access]}
  - run: host revoke n4
  - {on: [n4], until: "! pvecm-agent enrol --check"}
  - run: host remove n4

- name: qdevice-remove
  members: [n1, n2, n3]
  do:
  - run: qdevice remove --yes

- name: host-dead
  members: [n1, n2]
  do:
  - crash: [n3]
  - kubectl: wait pvehost/n3 --for=condition=Connected=False --timeout=3m
  - {on: [n1], sh: cd /etc/pve/nodes; mv n3/qemu-server/301.conf n1/qemu-server/}
  - rememberGuestsOf: [n1]
  - run: host dead n3 --because 'disk died'
  - approveUntil: matches the spec on n1, mail1

- name: host-replace
  members: [n1, n2, n3]
  interrupts: [n3]
  do:
  - reinstall: n3
  - run: host enrol --ssh root@10.49.0.3 --allow-host-edits --heartbeat 5
  - run: host replace n3
  - approveUntil: AsWanted

# The survivor restarts too, because its watchdog would reset it without quorum.
- name: recover
  members: [n1]
  interrupts: [n1]
  do:
  - crash: [n1, n2, n3]
  - boot: n1
  - {on: [desk], sh: pvecm-server status --wait 120}
  - kubectl: wait pvehost/n2 pvehost/n3 --for=condition=Connected=False --timeout=3m
  - kubectl: wait pvehost/n1 --for=condition=Connected --timeout=3m
  - {run: "recover three-nodes --survivors n1 --dead mail1,n3 --because fire", exit: 1, says: [--yes-they-are-off]}
  - run: recover three-nodes --survivors n1 --dead mail1,n3 --because fire --yes-they-are-off mail1,n3
