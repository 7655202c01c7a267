apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- operator.yaml
- pve.yaml
components:
# Makes a problem of the cluster fail the sync.
- ../../../components/flux-health
