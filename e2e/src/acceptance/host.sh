#!/bin/sh
# Prepares a host for an acceptance run (`prepare KEY`), or takes that back (`restore`).
set -eu

home=/var/lib/pvecm-acceptance
unit=pvecm-acceptance-recorder.service
# The files that the run or its steps write, apart from the product's own.
files='/root/.ssh/authorized_keys2 /root/.ssh/known_hosts /root/spec.yaml /usr/local/bin/editor
    /etc/pve/firewall/cluster.fw /etc/pve/datacenter.cfg'

prepare() {
    # An interrupted run has already saved the originals.
    if [ ! -d $home/saved ]; then
        mkdir -p $home/saved
        chmod 700 $home
        for file in $files /root/.ssh/authorized_keys; do
            [ ! -e "$file" ] || cp --dereference --parents --preserve=mode "$file" $home/saved
        done
    fi
    # On a node, authorized_keys is in /etc/pve. A join replaces it, and one step stops pmxcfs.
    umask 077
    { echo; cat /root/.ssh/authorized_keys || true; printf '\n%s\n' "$1"; } >>/root/.ssh/authorized_keys2
}

restore() {
    if [ -e /etc/systemd/system/$unit ]; then
        systemctl disable --now $unit
        rm /etc/systemd/system/$unit
        systemctl daemon-reload
    fi
    keys=/root/.ssh/authorized_keys
    if [ -e $home/saved$keys ]; then
        merged=$(awk 'NF && !seen[$0]++' $keys $home/saved$keys)
        printf '%s\n' "$merged" >$keys
    fi
    for file in $files; do
        if [ -e "$home/saved$file" ]; then cat "$home/saved$file" >"$file"; else rm -f "$file"; fi
    done
    rm -r $home
}

case $1 in
prepare) prepare "$2" ;;
restore) restore ;;
esac
