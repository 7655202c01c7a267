# shellcheck shell=bash
# Shared by the stand-ins that handle guests. A guest is named as HA names it, such as vm:100 or ct:200.

# shellcheck source-path=SCRIPTDIR source=../daemons/daemon.sh
. /usr/share/pve-standin/daemon.sh

# Sets variable $1 to the path that the configuration of guest $2 has on node $3.
config_path() {
    local directory=qemu-server
    [[ $2 == ct:* ]] && directory=lxc
    printf -v "$1" %s "/etc/pve/nodes/$3/$directory/${2#*:}.conf"
}

# Whether guest $1 has a process on this host. As on Proxmox VE, no other host is asked.
guest_runs() {
    local pid directory=qemu-server
    [[ $1 == ct:* ]] && directory=lxc
    read -r pid 2>/dev/null <"/run/$directory/${1#*:}.pid" && [[ -d /proc/$pid ]]
}

# Runs qm or pct with the command $1 for guest $2, and with the further arguments.
guest_command() {
    local program=qm
    [[ $2 == ct:* ]] && program=pct
    "$program" "$1" "${2#*:}" "${@:3}"
}

# Ends the process of guest $1, which needs no configuration.
end_guest() {
    systemctl stop "guest-${1#*:}.service"
}
