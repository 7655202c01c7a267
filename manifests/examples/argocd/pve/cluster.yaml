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
  # Each node uses its host's address in this network.
  - number: 0
    network: 10.50.0.0/24
  rollout:
    # Changes that interrupt nothing start by themselves. With Manual, every change needs approval.
    approval: Automatic
