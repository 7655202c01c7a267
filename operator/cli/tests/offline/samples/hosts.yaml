apiVersion: v1
kind: List
items:
- apiVersion: pvecm.io/v1alpha1
  kind: PveHost
  metadata:
    name: n1
  spec: {}
  status:
    addresses:
    - cidr: 10.0.0.1/24
      interface: eth0
- apiVersion: pvecm.io/v1alpha1
  kind: PveHost
  metadata:
    name: n2
  spec: {}
  status:
    addresses:
    - cidr: 10.0.0.2/24
      interface: eth0
- apiVersion: pvecm.io/v1alpha1
  kind: PveHost
  metadata:
    name: n3
  spec: {}
  status:
    addresses:
    - cidr: 10.0.0.3/24
      interface: eth0
