# Two operator replicas, on different nodes if possible. One is the leader, the other a standby.
# `pdb.yaml` is generated from the chart: cargo xtask crds.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- pdb.yaml
patches:
- path: two.yaml
