#!/bin/bash
# The hardware of a host with its own kernel. It runs in mount and PID namespaces of its own.
#
#   machine.sh install                        copies the host's files to a new disk image
#   machine.sh run NUMBER CORE LAB_PROGRAM    runs the kernel until it halts or reboots
#
# The lab copies this script to the host's directory. Its programs run in the root that the link
# `tools` there names, because they may need a newer glibc than the machine has.
set -eu
action=$1 directory=${0%/*}
tools=$(readlink "$directory/tools")

# Without this, the whole host would get the CPU share of one service of a container. The share
# belongs to a session, and the kernel starts a new one unless it leads its session already.
RAISE_SHARE='[[ ! -e /proc/self/autogroup ]] || echo -6 >/proc/self/autogroup'

install_disk() {
    rm -rf "$directory/image" "$directory/shared"
    mkdir "$directory/shared"
    touch "$directory/shared/pvecm-lab"
    # The kernel calls itself the processor's vendor, and no guest migrates live between vendors.
    sed '/^$/q' /proc/cpuinfo >"$directory/shared/cpuinfo"
    # The image is sparse. Its holes read as zeros, so nothing needs to be initialised.
    chroot "$tools" mkfs.ext4 -q -E assume_storage_prezeroed=1 -d /mnt/root /mnt/image 8G
}

# Gives the kernel only the devices that it needs. The machine's watchdog is not among them.
mount_devices() {
    mount -t proc proc "$tools/proc"
    mount -t tmpfs tmpfs "$tools/dev"
    mkdir "$tools/dev/net" "$tools/dev/shm"
    cp --archive /dev/null /dev/urandom /dev/random "$tools/dev"
    cp --archive /dev/net/tun "$tools/dev/net"
}

run_kernel() {
    local number=$1 core=$2 program=$3 card=0 tap mac
    # Without the kernel's own watchdog driver, softdog becomes /dev/watchdog.
    local arguments=(mem=2G ubd0=/mnt/image root=/dev/ubda rw hostfs=/mnt/shared uml_dir=/dev/shm
        con=null ssl=null 'con0=null,fd:1' loglevel=5 initcall_blacklist=harddog_miscdev_init
        softdog.nowayout=0 bonding.max_bonds=0 dummy.numdummies=0)
    # Only these hosts lose unsynced data. Containers would wait for the machine's disk in vain.
    arguments+=(systemd.setenv=PMXCFS_STANDIN_FLUSH=true)
    for tap in control mgmt net0 net1 net2; do
        printf -v mac 52:54:01:00:%02x:%02x "$number" $card
        arguments+=("vec$card:transport=tap,ifname=tap-$tap,mac=$mac")
        card=$((card + 1))
    done
    mount_devices
    mount --bind -o ro "$program" "$tools/mnt/shared/pvecm-lab"
    # On one core, a process starts twice as fast. To reboot, the kernel executes its own argv[0].
    # That is `true` here, so the host stays off, as a container does. The console must be a pipe.
    setsid taskset --cpu-list "$core" chroot "$tools" \
        bash -c "$RAISE_SHARE"'; exec -a true linux.uml "$@"' bash "${arguments[@]}" 2>&1 | cat
}

mount --rbind "$directory" "$tools/mnt"
case $action in
    install) install_disk ;;
    run) run_kernel "${@:2}" ;;
esac
