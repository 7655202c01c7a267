# Allows ingress only to the metrics port, and egress only to DNS and to API servers (ports 443 and
# 6443).
# `networkpolicy.yaml` is generated from the chart: cargo xtask crds.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- networkpolicy.yaml
