# The three-node cluster with a second, dedicated network. Link 1 is preferred, and link 0 takes
# over if it fails.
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
    priority: 10
  - number: 1
    network: 10.51.0.0/24
    priority: 20
