# One node is enough: the lab's hosts are separate containers that reach its API server by a relay.
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
name: pvecm
nodes:
- role: control-plane
