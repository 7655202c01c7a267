# `flux bootstrap --path clusters/prod` writes the two resources, and keeps this file.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- gotk-components.yaml
- gotk-sync.yaml
components:
# Flux takes each directory below clusters/prod for a resource, so the components are outside of it.
- ../../../components/flux-controller
