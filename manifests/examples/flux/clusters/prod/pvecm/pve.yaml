apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: pve
  namespace: flux-system
spec:
  interval: 10m
  # The first attempt fails until the chart has installed the CRDs. After a revert, a retry also creates
  # a PveHost again that was still being deleted.
  retryInterval: 20s
  # No newer commit is applied for this long, unless Flux has the component flux-controller.
  timeout: 5m
  sourceRef:
    kind: GitRepository
    name: flux-system
  path: pve
  prune: true
  # Renaming or deleting this Kustomization leaves the cluster's objects.
  deletionPolicy: Orphan
  wait: true
