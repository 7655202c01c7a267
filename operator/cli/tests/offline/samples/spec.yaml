apiVersion: pvecm.io/v1alpha1
kind: PveCluster
metadata:
  name: prod
spec:
  nodes: [{name: n1}, {name: n2}, {name: n3}]
  links: [{number: 0, network: 10.0.0.0/24}]
  totem: {tokenMillis: 5000}
