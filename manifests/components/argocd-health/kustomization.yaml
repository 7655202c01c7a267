# Argo CD health checks for PveCluster, PveHost and PveChange. Add this component to the
# kustomization that installs Argo CD itself.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
- name: argocd-cm
  namespace: argocd
  behavior: merge
  options: {disableNameSuffixHash: true}
  files:
  - resource.customizations.health.pvecm.io_PveCluster=PveCluster.lua
  - resource.customizations.health.pvecm.io_PveHost=PveHost.lua
  - resource.customizations.health.pvecm.io_PveChange=PveChange.lua
