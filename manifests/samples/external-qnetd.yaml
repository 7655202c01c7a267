# Two hosts and a vote from an externally managed QNetd. Its administrator provides two files for
# the cluster. Store them in a Secret before you apply this manifest:
#
#   kubectl create secret generic qnetd -n pve --from-file=qnetd-cacert.crt --from-file=qdevice-net-node.p12
#
# The operator can read only the Secrets that a Role in this namespace names.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pvecm-operator-qnetd
  namespace: pve
rules:
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [qnetd]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pvecm-operator-qnetd
  namespace: pve
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: pvecm-operator-qnetd
subjects:
- kind: ServiceAccount
  name: pvecm-operator
  namespace: pvecm-system
---
apiVersion: pvecm.io/v1alpha1
kind: PveCluster
metadata:
  name: two-nodes
  namespace: pve
spec:
  nodes:
  - name: n1
  - name: n2
  links:
  - number: 0
    network: 10.50.0.0/24
  quorum:
    device:
      type: External
      address: 10.9.0.9
      certificatesSecretRef: {name: qnetd}
