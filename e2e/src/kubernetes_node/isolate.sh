#!/usr/bin/env bash
# Confines a Kubernetes node and then runs boot.sh. It starts in the node's state directory, in a
# network namespace of its own. A kubelet assumes that it owns the machine, so everything that it
# writes must be private.
#
# CGROUPS     the node's cgroup in each hierarchy, separated by colons
# KUBERNETES  the conda environment with Kubernetes and etcd
# RUNTIME     the unpacked Debian packages of the container runtime
set -euo pipefail

IFS=: read -ra cgroups <<< "${CGROUPS:?}"

has_cgroup_v2() { [ -e /sys/fs/cgroup/cgroup.controllers ]; }

delegate_controllers() {
  sed 's/[^ ]\+/+&/g' "$1/cgroup.controllers" > "$1/cgroup.subtree_control"
}

enter_cgroups() {
  local cgroup setting
  for cgroup in "${cgroups[@]}"; do
    mkdir -p "$cgroup"
    if has_cgroup_v2; then
      delegate_controllers "$cgroup/../.."
      delegate_controllers "$cgroup/.."
    elif [ -e "$cgroup/cpuset.cpus" ]; then
      # A new cpuset is empty and accepts no process.
      for setting in cpuset.cpus cpuset.mems; do cat "$cgroup/../$setting" > "$cgroup/$setting"; done
    fi
    echo 0 > "$cgroup/cgroup.procs"
  done
}

# Mounts a read-only /sys with the node's cgroups as the roots of their hierarchies.
mount_sys() {
  local cgroup name controller
  if has_cgroup_v2; then
    mount -t sysfs -o ro sysfs /sys
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    # Only a cgroup without processes can pass controllers on.
    mkdir /sys/fs/cgroup/init
    echo 0 > /sys/fs/cgroup/init/cgroup.procs
    delegate_controllers /sys/fs/cgroup
    return
  fi
  mount -t sysfs -o ro sysfs /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  for cgroup in "${cgroups[@]}"; do
    name=$(cut -d/ -f5 <<< "$cgroup")
    mkdir "/sys/fs/cgroup/$name"
    mount -t cgroup -o "${name/#systemd/none,name=systemd}" cgroup "/sys/fs/cgroup/$name"
    for controller in ${name//,/ }; do
      [ "$controller" = "$name" ] || ln -s "$name" "/sys/fs/cgroup/$controller"
    done
  done
}

# The kubelet insists on these machine-wide settings, so it sees private files that already have
# them. Of the real settings, only those of the network namespace stay writable.
protect_sysctls() {
  local setting file
  mount --bind /proc/sys/net /proc/sys/net
  mount --rbind /proc/sys /proc/sys
  mount -o remount,bind,ro /proc/sys
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=$(mktemp -p /run)
    echo "${setting#*=}" > "$file"
    mount --bind "$file" "/proc/sys/${setting%=*}"
  done
}

case ${1:-} in
  '')
    enter_cgroups
    exec unshare --cgroup --mount --uts --ipc -- bash "$0" unshared
    ;;
  unshared)
    mount_sys
    exec unshare --pid --fork --kill-child --mount-proc -- bash "$0" init
    ;;
esac

hostname node
mount -t tmpfs tmpfs /run
protect_sysctls
# The tmpfs on /var/lib hides the state directory, and possibly the cache.
mkdir -p /run/lab/{node,kubernetes,runtime}
mount --bind . /run/lab/node
mount --bind "$KUBERNETES" /run/lab/kubernetes
mount --bind "$RUNTIME" /run/lab/runtime
cd /run/lab/node
for directory in /var/lib /var/log; do mount -t tmpfs tmpfs $directory; done
# The kubelet needs shared mounts. They are shared only within this namespace.
mount --make-rshared /
PATH=/run/lab/kubernetes/bin:/run/lab/runtime/usr/bin:/run/lab/runtime/usr/sbin:$PATH exec bash boot.sh
