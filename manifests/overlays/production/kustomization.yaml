# Two replicas, the network policy and monitoring. Requires the Prometheus operator's CRDs.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../../base
components:
- ../../components/high-availability
- ../../components/network-policy
- ../../components/monitoring
