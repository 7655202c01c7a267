apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: pve
resources:
- namespace.yaml
- hosts.yaml
- cluster.yaml
