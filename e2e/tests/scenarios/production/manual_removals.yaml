# The ways to take n4 out of the cluster by hand, beside a QDevice. Each step gets a lab of its own.

- name: delnode-of-a-dead-node
  members: [n1, n2, n3]
  do:
  - crash: [n4]
  - {on: [n1], until: "corosync-quorumtool -s | grep 'Nodes: *3'"}
  - {on: [n1], sh: cd /etc/pve/nodes; mv n4/qemu-server/401.conf n1/qemu-server/; qm start 401}
  - {on: [n1], sh: pvecm delnode n4}
  - {on: [desk], until: kubectl-pvecm status | tr -s ' \n' ' ' | grep 'deleted from the nodelist'}
  - run: node remove n4 --yes
  - approveUntil: AsWanted

- name: delnode-of-a-running-node
  members: [n1, n2, n3]
  standalone: [n4]
  do:
  - {on: [n1], sh: pvecm delnode n4}
  - {on: [n1], until: "corosync-quorumtool -s | grep 'Nodes: *3'"}
  - run: node remove n4 --standalone --share-storage backup --yes
  - approveUntil: AsWanted

- name: separation
  members: [n1, n2, n3]
  standalone: [n4]
  do:
  - on: [n4]
    sh: |
      systemctl stop pve-cluster corosync
      systemd-run --quiet --unit=local-mode --service-type=forking pmxcfs -l
      rm -r /etc/pve/corosync.conf /etc/corosync/* /etc/pve/nodes/n[123] /etc/pve/ha/*
      systemctl stop local-mode
      systemctl start pve-cluster
  - {on: [n1], sh: pvecm delnode n4}
  - {on: [desk], until: kubectl-pvecm status | tr -s ' \n' ' ' | grep 'made standalone manually'}
  - run: node remove n4 --yes
  - approveUntil: AsWanted
