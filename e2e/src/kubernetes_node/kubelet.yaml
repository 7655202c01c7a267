apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
# Fail instead of changing a sysctl of the machine.
protectKernelDefaults: true
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
oomScoreAdj: 0
resolvConf: ""
volumePluginDir: /var/lib/kubelet/volume-plugins
# There is no registry from which a deleted image could be pulled again.
imageGCHighThresholdPercent: 100
# The API server has no client certificate for `kubectl logs`. The network is private.
authentication:
  anonymous: {enabled: true}
  webhook: {enabled: false}
authorization: {mode: AlwaysAllow}
