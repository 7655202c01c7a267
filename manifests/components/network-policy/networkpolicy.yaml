---
# Source: pvecm-operator/templates/networkpolicy.yaml
# DNS is allowed because some clusters address their API server by host name.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pvecm-operator
  namespace: pvecm-system
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: pvecm-operator
      app.kubernetes.io/instance: pvecm-operator
  policyTypes: [Ingress, Egress]
  ingress:
  - ports:
    - {protocol: TCP, port: http}
  egress:
  - ports:
    - {protocol: TCP, port: 443}
    - {protocol: TCP, port: 6443}
  - ports:
    - {protocol: UDP, port: 53}
    - {protocol: TCP, port: 53}
