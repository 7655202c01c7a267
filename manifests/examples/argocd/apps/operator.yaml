apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: pvecm-operator
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example.net/pvecm-operator.git
    targetRevision: v0.4.0
    path: charts/pvecm-operator
    helm:
      releaseName: pvecm-operator
      valuesObject:
        image:
          repository: registry.example.net/pvecm-operator
        monitoring:
          rules:
            # The alerts link to the runbooks below this URL.
            repositoryUrl: https://git.example.net/pvecm-operator/blob/v0.4.0/
  destination:
    server: https://kubernetes.default.svc
    namespace: pvecm-system
  syncPolicy:
    automated:
      prune: true
      selfHeal: true
    syncOptions:
    - CreateNamespace=true
    - ServerSideApply=true
