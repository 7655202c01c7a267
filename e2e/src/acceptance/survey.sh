#!/bin/sh
# Prints what an acceptance run must know of a host, as lines of a key and a value. It writes nothing.
# A key `refuse` is a reason not to touch the host. $1 is `node` or `witness`.
set -eu

refuse() {
    echo "refuse $*"
}

# Refuses for the reason $1 if one of the further arguments exists.
refuse_if_exists() {
    reason=$1
    shift
    for path; do
        if [ -e "$path" ]; then
            refuse "$reason ($path)"
            return
        fi
    done
}

if [ "$(id -u)" != 0 ]; then
    refuse "the login is not root's"
    exit
fi

echo "name $(hostname --short)"
echo "boot $(cat /proc/sys/kernel/random/boot_id)"
echo "caller ${SSH_CLIENT%% *}"
echo "reached $(echo "$SSH_CONNECTION" | cut -d' ' -f3)"
echo "interfaces $(ip -json -details address)"
echo "version $(pveversion 2>/dev/null || echo 'no pveversion')"
echo "version $(sed -n 's/^PRETTY_NAME="\(.*\)"/\1/p' /etc/os-release), kernel $(uname -r)"

refuse_if_exists 'it has a guest' /etc/pve/nodes/*/qemu-server/*.conf /etc/pve/nodes/*/lxc/*.conf
# A guest keeps running when its configuration is deleted.
if pgrep --full '^/usr/bin/(kvm|lxc-start) ' >/dev/null; then refuse 'a guest runs on it'; fi
refuse_if_exists 'it belongs to a cluster' /etc/pve/corosync.conf /etc/corosync/authkey
refuse_if_exists 'it has Ceph' /etc/pve/ceph.conf /etc/ceph/*.conf /var/lib/ceph/*/*
refuse_if_exists 'pvecm-operator is installed on it' /usr/bin/pvecm-agent /usr/bin/pvecm-server
if corosync-qnetd-tool -l 2>/dev/null | grep -q '^Cluster'; then refuse 'it is the witness of a cluster'; fi
if ! sshd -T | grep -q '^authorizedkeysfile .*authorized_keys2'; then
    refuse 'its sshd does not read .ssh/authorized_keys2, which the run needs while /etc/pve is down'
fi

[ "$1" = node ] || exit 0
if [ ! -L /etc/pve/local ]; then
    refuse '/etc/pve is not mounted, so it is no working Proxmox VE host, and its guests are unknown'
    exit
fi
echo "resolved $(getent ahostsv4 "$(hostname)" | awk 'NR == 1 { print $1 }')"
echo "version $(corosync -v | head -1)"
[ ! -e /etc/pve/storage.cfg ] || sed 's/^/storage /' /etc/pve/storage.cfg
for template in /var/lib/vz/template/cache/*.tar.*; do
    [ ! -e "$template" ] || echo "template local:vztmpl/${template##*/}"
done
