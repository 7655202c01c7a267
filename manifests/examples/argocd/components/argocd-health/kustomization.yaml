# Argo CD health checks for PveCluster, PveHost and PveChange. Add this component to the
# kustomization that installs Argo CD itself. For Argo CD's Helm chart, use values.yaml instead.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
# It has no namespace here, because a component is applied before its parent sets one.
- name: argocd-cm
  behavior: merge
  options: {disableNameSuffixHash: true}
  files:
  - resource.customizations.health.pvecm.io_PveCluster=PveCluster.lua
  - resource.customizations.health.pvecm.io_PveHost=PveHost.lua
  - resource.customizations.health.pvecm.io_PveChange=PveChange.lua
