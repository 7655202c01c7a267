apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: pve
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example.net/infrastructure.git
    targetRevision: main
    path: pve
  destination:
    server: https://kubernetes.default.svc
    namespace: pve
  syncPolicy:
    automated:
      prune: true
      selfHeal: true
    # The first attempt fails until the chart has installed the CRDs.
    retry:
      limit: 30
      # A retry takes the newest commit, so that the revert of a refused one arrives. It needs Argo CD 3.2.
      refresh: true
      # The default pause grows to three minutes, and would delay that revert too.
      backoff: {duration: 5s, factor: 2, maxDuration: 20s}
    syncOptions:
    - ServerSideApply=true
    # Argo CD's default, foreground, would delete a pruned host's heartbeat while its node leaves.
    - PrunePropagationPolicy=background
