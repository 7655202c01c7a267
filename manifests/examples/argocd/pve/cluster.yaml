apiVersion: pvecm.io/v1alpha1
kind: PveCluster
metadata:
  name: prod
  namespace: pve
spec:
  nodes:
  - name: n1
  - name: n2
  - name: n3
  links:
  # Each node uses its host's address in these networks. Link 1 carries corosync's traffic alone, and
  # link 0 takes over if it fails.
  - number: 0
    network: 10.50.0.0/24
    priority: 10
  - number: 1
    network: 10.51.0.0/24
    priority: 20
  outsideCopy:
    # A storage of Proxmox VE on another machine, such as an NFS share.
    storage: nas
    # The public key that `age-keygen -o key.txt` prints. Keep key.txt out of Git.
    recipient: age1replacethiswiththepublickeyfromagekeygen000000000000000000
  rollout:
    # Changes that interrupt nothing start by themselves. With Manual, every change needs approval.
    approval: Automatic
