# A Flux health check for PveCluster, which needs Flux 2.5. Add this component to the kustomization
# that lists your Flux Kustomizations. It replaces their `healthCheckExprs`. If they have their own,
# copy the entry from health-checks.yaml instead.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- path: health-checks.yaml
  target: {group: kustomize.toolkit.fluxcd.io, kind: Kustomization}
