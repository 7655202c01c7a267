# Lets a new commit end Flux's health check, which needs Flux 2.7. Otherwise the revert of a commit that
# waits for approval is applied only after the Kustomization's timeout. Add this component to
# flux-system/kustomization.yaml, which `flux bootstrap` has created.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: Deployment, name: kustomize-controller}
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --feature-gates=CancelHealthCheckOnNewRevision=true
