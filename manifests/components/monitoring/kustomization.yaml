# Scraping and alerts for the Prometheus operator, and a dashboard for Grafana's sidecar. Requires
# the Prometheus operator's CRDs.
# `monitoring.yaml` is generated from the chart: cargo xtask crds.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- monitoring.yaml
