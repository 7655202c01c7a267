#!/bin/sh
# Copies the node root $2 of the Debian release $1 to the new directory $3, and adds User Mode Linux.
# The result is both what a host with its own kernel is installed from, and where that kernel runs.
set -eu
suite=$1 node=$2 root=$3

packages='btrfs-progs e2fsprogs ipset kmod nfs-kernel-server openvswitch-switch'
# A process is expensive to start in User Mode Linux, and these do nothing for a lab.
masked='getty.target ldconfig.service modprobe@.service kmod-static-nodes.service e2scrub_reap.service
    systemd-binfmt.service systemd-firstboot.service systemd-journal-catalog-update.service
    systemd-logind.service systemd-pstore.service systemd-sysusers.service
    systemd-tmpfiles-setup-dev-early.service systemd-tmpfiles-setup-dev.service
    sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount'

inside() {
    DEBIAN_FRONTEND=noninteractive LC_ALL=C unshare --pid --fork --mount-proc --root="$root" "$@"
}

cp --archive "$node" "$root"
mkdir -p "$root/downloads/partial" "$root/downloads/kernel"
# mmdebstrap only provides an apt for the release. It downloads what the node root lacks.
apt="APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG apt-get -qq"
mmdebstrap --quiet --variant=extract --include=base-files \
    --extract-hook="$apt install --download-only -o Dir::Cache::Archives='$root/downloads' \
        -o Dir::State::status='$root/var/lib/dpkg/status' $packages" \
    --extract-hook="cd '$root/downloads/kernel' && $apt download user-mode-linux" \
    "$suite" /dev/null

cd "$root"
inside sh -c 'apt-get install -qq --no-install-recommends -o Dpkg::Options::=--force-unsafe-io /downloads/*.deb'
# The kernel's package depends on helpers that the lab does not use.
dpkg-deb --extract downloads/kernel/*.deb downloads/kernel
mv downloads/kernel/usr/bin/linux.uml usr/bin
mkdir -p usr/lib/modules
mv downloads/kernel/usr/lib/uml/modules/* usr/lib/modules
inside depmod "$(ls usr/lib/modules)"
rm -r downloads

# This kernel has no nftables for IP.
inside update-alternatives --quiet --set iptables /usr/sbin/iptables-legacy
inside update-alternatives --quiet --set ip6tables /usr/sbin/ip6tables-legacy
inside systemctl --quiet disable openvswitch-switch nfs-server nfs-client.target nfs-blkmap fsidd rpcbind.service
for unit in $masked; do
    ln -sf /dev/null "etc/systemd/system/$unit"
done
rm usr/lib/systemd/system-generators/*
