# Keep other workloads out of this namespace, because its tokens give root access to the hosts.
apiVersion: v1
kind: Namespace
metadata:
  name: pve
  # The deletion of the namespace would revoke the access of every agent.
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
