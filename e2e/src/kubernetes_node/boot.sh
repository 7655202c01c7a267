#!/usr/bin/env bash
# Runs a Kubernetes cluster of one node, and exits when one of its components does. isolate.sh
# starts it. The node has image.tar, and no registry or cluster DNS.
#
# ARCHITECTURE  the architecture of images
# ADDRESS       the node's address
# SERVER        the API server's URL
# PODS          the pod network
# SERVICES      the service network
set -euo pipefail

export KUBECONFIG=$PWD/kubeconfig CONTAINERD_NAMESPACE=k8s.io
certificate=$PWD/serving/apiserver.crt

start() { "$@" > "logs/$1.log" 2>&1 & }

# The caller has a deadline, and ends the node when it expires.
wait_for() { until "$@" > /dev/null 2>&1; do sleep 0.5; done; }

# Every pod has a sandbox container that only sleeps. The usual image comes from a registry.
pack_sandbox_image() {
  mkdir sandbox
  tar --create --file sandbox/layer.tar --directory /run/lab/runtime bin/busybox
  cat > sandbox/config.json << END
{"architecture": "$ARCHITECTURE", "os": "linux",
 "config": {"Entrypoint": ["/bin/busybox", "sleep", "inf"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum < sandbox/layer.tar | cut -d' ' -f1)"]}}
END
  echo '[{"Config": "config.json", "RepoTags": ["sandbox:lab"], "Layers": ["layer.tar"]}]' > sandbox/manifest.json
  tar --create --file sandbox.tar --directory sandbox config.json layer.tar manifest.json
}

ip link set lo up
ip link add node type bridge
ip link set node up
case $ADDRESS in
  *:*) ip address add "$ADDRESS" dev node nodad ;;
  *) ip address add "$ADDRESS" dev node ;;
esac
ip route add "$SERVICES" dev node
mkdir cni
cat > cni/pods.conflist << END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods",
 "isDefaultGateway": true, "ipam": {"type": "host-local", "ranges": [[{"subnet": "$PODS"}]]}}]}
END

openssl genrsa -out service-accounts.key 2048
echo admin,admin,admin,system:masters > tokens.csv
start etcd --data-dir=/var/lib/etcd --listen-client-urls=http://127.0.0.1:2379 \
  --advertise-client-urls=http://127.0.0.1:2379 --listen-peer-urls=http://127.0.0.1:2380
start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address="$ADDRESS" \
  --cert-dir=serving --authorization-mode=RBAC --token-auth-file=tokens.csv \
  --service-cluster-ip-range="$SERVICES" --kubelet-preferred-address-types=InternalIP \
  --service-account-issuer=https://kubernetes.default.svc \
  --service-account-signing-key-file=service-accounts.key --service-account-key-file=service-accounts.key
start containerd --config containerd.toml

pack_sandbox_image
wait_for ctr version
ctr images import sandbox.tar
ctr images import image.tar

wait_for test -s serving/apiserver.key
cat > kubeconfig << END
{"apiVersion": "v1", "kind": "Config", "current-context": "node",
 "clusters": [{"name": "node", "cluster": {"server": "$SERVER",
   "certificate-authority-data": "$(base64 --wrap=0 "$certificate")"}}],
 "users": [{"name": "admin", "user": {"token": "admin"}}],
 "contexts": [{"name": "node", "context": {"cluster": "node", "user": "admin"}}]}
END
wait_for kubectl --cache-dir=/run/kubectl get --raw=/readyz

start kube-controller-manager --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0 \
  --root-ca-file="$certificate" --service-account-private-key-file=service-accounts.key \
  --flex-volume-plugin-dir=/var/lib/kubelet/volume-plugins
start kube-scheduler --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0
start kubelet --kubeconfig="$KUBECONFIG" --config=kubelet.yaml --node-ip="$ADDRESS"
# With these zeros, kube-proxy leaves the machine's connection tracking alone.
start kube-proxy --kubeconfig="$KUBECONFIG" --bind-address="$ADDRESS" --cluster-cidr="$PODS" \
  --oom-score-adj=0 --conntrack-max-per-core=0 --conntrack-min=0 \
  --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0
wait -n
