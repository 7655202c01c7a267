apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: pvecm-operator
  namespace: flux-system
spec:
  interval: 1h
  url: https://git.example.net/pvecm-operator.git
  ref:
    tag: v0.4.0
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: pvecm-operator
  namespace: flux-system
spec:
  interval: 1h
  releaseName: pvecm-operator
  targetNamespace: pvecm-system
  storageNamespace: pvecm-system
  install:
    createNamespace: true
  chart:
    spec:
      chart: charts/pvecm-operator
      sourceRef:
        kind: GitRepository
        name: pvecm-operator
  values:
    image:
      repository: registry.example.net/pvecm-operator
    monitoring:
      rules:
        # The alerts link to the runbooks below this URL.
        repositoryUrl: https://git.example.net/pvecm-operator/blob/v0.4.0/
