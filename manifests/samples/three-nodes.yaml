# Three hosts and one cluster network. Each node uses its host's address in that network.
apiVersion: pvecm.io/v1alpha1
kind: PveCluster
metadata:
  name: three-nodes
  namespace: pve
spec:
  nodes:
  - name: n1
  - name: n2
  - name: n3
  links:
  - number: 0
    network: 10.50.0.0/24
