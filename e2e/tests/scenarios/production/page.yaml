# The steps in which the production scenario uses the page. page.rs describes the keys of `press`.

- name: accept-a-risk
  members: &three [n1, n2, n3]
  do:
  # The browser is outside the nodes' own rules.
  - {on: [n1], sh: "echo 'IN ACCEPT -source 10.49.0.0/24 -p tcp -dport 8016' >> /etc/pve/firewall/cluster.fw"}
  - {on: [n1], until: iptables-save | grep 8016}
  - {press: Accept, within: "#risks article:has([href*=SingleLink])", says: [Done, SingleLink is accepted]}
  - {on: [desk], sh: "pvecmctl export | grep 'code: SingleLink'"}
  - {press: Withdraw, says: [Done, no longer accepted]}
  - {on: [desk], sh: "! pvecmctl export | grep SingleLink"}

- name: add-and-undo-a-link
  members: *three
  do:
  - {press: AddLink, choose: ["#other"], fill: {network: 10.51.0.0/24, interface: net1}, says: [Done, Ready]}
  - {on: [n3], sh: corosync-cfgtool -s | grep 10.51.0.3}
  - {press: Measure, says: [Done, " ms"]}
  - {press: Undo, tab: changes, says: [Done, Ready]}
  - {on: [n3], sh: "! corosync-cfgtool -s | grep 10.51.0.3"}

- name: decline-a-change
  members: *three
  do:
  # The command ends while the cluster is paused, so its change waits.
  - &request {on: [desk], sh: "pvecmctl pause; ! pvecmctl link add 10.51.0.0/24 --yes; pvecmctl resume"}
  - {press: Decline, says: [Done, Ready]}
  - {on: [n3], sh: "! corosync-cfgtool -s | grep 10.51.0.3"}

- name: approve-and-retry-a-change
  members: *three
  do:
  - *request
  - {on: [desk], until: pvecmctl status | grep 'for approval'}
  - {on: [n2], sh: ip link set net1 mtu 1300}
  - {press: Approve, says: [Rolled back]}
  - {on: [n2], sh: ip link set net1 mtu 1500}
  - {press: Retry, within: "#problems:has([formaction*=Undo])", says: [Done, Ready]}
  # The addresses that the undone link has left are in use again.
  - {on: [desk], sh: "! pvecmctl status | grep SettingLeftover"}
  - {on: [n3], sh: corosync-cfgtool -s | grep 10.51.0.3}

- name: keep-and-revert-an-edit
  members: *three
  do:
  - run: link prefer 1 --yes
  - on: [n1]
    sh: &edit |
      cd /etc/pve
      awk '/config_version/ { sub(/[0-9]+/, $2 + 1) } /knet_link_priority/ { sub(/[0-9]+/, $2 + 2) } { print }' corosync.conf > corosync.conf.new
      mv corosync.conf.new corosync.conf
  - {press: KeepEdit, within: "main:has(#waiting) #drift", says: [Done, Ready]}
  - {on: [n1], sh: *edit}
  - {press: RevertEdit, within: "main:has(#waiting) #drift", says: [Done, Ready]}
  - {on: [n3], sh: corosync-cmapctl -g totem.interface.1.knet_link_priority | grep '= 13$'}

- name: restore-a-running-guest
  members: *three
  do:
  - {on: [n2], sh: pvecmctl files log 201; rm /etc/pve/local/qemu-server/201.conf}
  - {press: RestoreGuest, tab: guests, within: "#guests tr:has(.deleted):first-child", says: [Done, is restored]}
  - {on: [n2], sh: grep mail /etc/pve/local/qemu-server/201.conf}

- name: repair-a-database
  members: *three
  do:
  - on: [n2]
    sh: |
      systemctl stop pve-cluster
      head -c 8192 /dev/zero | tr '\0' '\377' > /var/lib/pve-cluster/config.db
      systemctl start pve-cluster || true
  - {press: Repair, within: "#faults", says: [Done, Healthy]}

# The database of n2 gets more writes, so it replaces the cluster's.
- name: restore-a-lost-write
  members: *three
  interrupts: [n2]
  do:
  - on: [n2]
    sh: |
      systemctl disable --now pve-ha-lrm pve-ha-crm
      systemctl stop pve-cluster
      systemd-run --unit=local-mode --service-type=forking pmxcfs -l
      for n in $(seq 2000); do echo "$n" > /etc/pve/local/lrm_status.tmp.1; done
      rm /etc/pve/local/lrm_status.tmp.1
  - {on: [n1], sh: "echo 'name: lost' > /etc/pve/local/qemu-server/777.conf; pvecmctl files log 777"}
  - {on: [n2], sh: systemctl stop local-mode; systemctl start pve-cluster}
  - {press: Restore, within: "#faults", says: [Done, guest 777]}
  - {on: [n2], sh: "systemctl enable --now pve-ha-crm pve-ha-lrm; grep lost /etc/pve/nodes/n1/qemu-server/777.conf"}
  - {on: [n1], sh: rm /etc/pve/local/qemu-server/777.conf}

- name: begin-and-end-a-maintenance
  members: *three
  do:
  - {press: BeginMaintenance, within: "[id='node/n2']", choose: ["[name=allow-shutdown]"], says: [Done, n2 may go down]}
  - {press: EndMaintenance, says: [Done, The maintenance of n2 has ended]}

- name: upgrade-and-reboot
  members: *three
  do:
  - {on: [n1, n2, n3], sh: "mv /etc/apt/sources.list /root/sources.list"}
  - {press: Upgrade, says: [Done, "n3: up to date"]}
  - {on: [n1, n2, n3], sh: "mv /root/sources.list /etc/apt/sources.list"}
  - {on: [n3], sh: touch /etc/network/interfaces.new}
  - {press: Reboot, says: [was refused, interfaces.new]}
  - {on: [n3], sh: rm /etc/network/interfaces.new}
  - on: [desk]
    sh: >-
      kubectl patch pvecluster three-nodes --type merge --patch
      '{"spec": {"maintenanceRun": {"generation": 1, "kind": "Reboot", "nodes": ["n3"], "options": {"allowShutdown": true}}}}'
  - {on: [desk], until: pvecmctl status | grep 'waits for approval'}
  - {on: [n3], sh: touch /etc/network/interfaces.new}
  - {press: ResumeRun, within: "#rolling", says: [has stopped, interfaces.new]}
  - {on: [n3], sh: rm /etc/network/interfaces.new}
  - {press: AbortRun, within: "#faults", says: [Done, was aborted]}

- name: declare-a-node-away
  members: [n1, n3]
  do:
  - unplug: n2
  - kubectl: wait pvehost/n2 --for=condition=Connected=False --timeout=3m
  - {press: Away, within: "#faults", fill: {because: new board}, says: [Done, n2 is declared away]}

- name: declare-it-back
  members: *three
  interrupts: [n2]
  do:
  - plugIn: n2
  - {press: Back, says: [Done, no longer declared]}
  - {press: Dismiss, says: [Done, is dismissed]}
  - approveUntil: AsWanted
