#!/bin/sh
# Builds the hosts' roots for the Debian release $1 in the new directory $2:
#
#   debian  a small Debian installation, as on a witness or the server
#   node    the same with the packages that Proxmox VE has for its cluster
#
# The hosts have no network, so their only apt source is a mirror on their own disk.
set -eu
suite=$1 roots=$2

base=systemd,systemd-sysv,dbus,iproute2,iputils-ping,openssh-server,openssh-client,procps,ca-certificates
# The last four are the libraries of a real pmxcfs.
node='corosync chrony ifupdown2 iptables iputils-arping fuse libfuse2 libglib2.0-0 libsqlite3-0 librrd8'
optional='corosync-qdevice corosync-qnetd postfix libfaketime fail2ban ansible-core python3-apt'
mirror=/srv/mirror

# Runs a command in a root. Its mounts and processes end with it.
inside() {
    root=$1
    shift
    DEBIAN_FRONTEND=noninteractive LC_ALL=C unshare --pid --fork --mount-proc --root="$root" "$@"
}

mkdir "$roots"
mmdebstrap --quiet --variant=apt --format=directory --include="$base" \
    --customize-hook="mkdir -p \"\$1$mirror/partial\"" \
    --customize-hook="APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG apt-get install --yes --download-only \
        -o Dir::Cache::Archives=\"\$1$mirror\" $node $optional" \
    "$suite" "$roots/debian"

cd "$roots/debian$mirror"
rm -r partial lock
for download in *.deb; do
    # The name of a download may contain `%`, which apt would decode.
    file=$(dpkg-deb --field "$download" Package).deb
    mv "$download" "$file"
    dpkg-deb --field "$file"
    printf 'Filename: %s\nSize: %s\nSHA256: %s\n\n' "$file" "$(wc -c <"$file")" \
        "$(sha256sum "$file" | cut -d' ' -f1)"
done >Packages

cd "$roots"
rm -f debian/etc/apt/sources.list.d/*
# Unlike `file:`, `copy:` makes apt download a package before it installs it.
echo "deb [trusted=yes] copy:$mirror ./" >debian/etc/apt/sources.list
inside debian apt-get update -qq

cp --archive debian node
# shellcheck disable=SC2086 # One argument per package.
inside node apt-get install -qq --no-install-recommends -o Dpkg::Options::=--force-unsafe-io $node
inside node apt-get clean
# Proxmox's corosync package has no example configuration.
rm node/etc/corosync/corosync.conf

for root in debian node; do
    rm -f $root/etc/hostname $root/var/lib/dbus/machine-id
    # systemd generates a new ID for each host if the file exists and is empty.
    : >$root/etc/machine-id
done
