# shellcheck shell=bash
# Shared by the stand-ins that handle guests. A guest is named as HA names it, such as vm:100 or ct:200.

# shellcheck source-path=SCRIPTDIR source=../daemons/daemon.sh
. /usr/share/pve-standin/daemon.sh

readonly HA_RESOURCES=/etc/pve/ha/resources.cfg
# It has the files ID.hardware, ID.request and ID.state of each guest's process.
readonly PROCESSES=/run/pve-standin

# Sets variable $1 to the path that the configuration of guest $2 has on node $3.
config_path() {
    local directory=qemu-server
    [[ $2 == ct:* ]] && directory=lxc
    printf -v "$1" %s "/etc/pve/nodes/$3/$directory/${2#*:}.conf"
}

# Sets variable $1 to the path of the file with the process ID of guest $2.
pid_path() {
    local directory=qemu-server
    [[ $2 == ct:* ]] && directory=lxc
    printf -v "$1" %s "/run/$directory/${2#*:}.pid"
}

# Whether guest $1 has a process on this host. As on Proxmox VE, no other host is asked.
guest_runs() {
    local pid pid_file
    pid_path pid_file "$1"
    read -r pid 2>/dev/null <"$pid_file" && [[ -d /proc/$pid ]]
}

# Whether guest $1 is a resource of HA that is not ignored.
ha_manages() {
    local key value resource='' managed=''
    [[ -e $HA_RESOURCES ]] || return
    while read -r key value; do
        [[ $key == vm: || $key == ct: ]] && resource=$key$value
        [[ $resource == "$1" ]] || continue
        [[ "$key $value" == 'state ignored' ]] && return 1
        managed=1
    done <<<"$(<"$HA_RESOURCES")"
    [[ -n $managed ]]
}

# Runs qm or pct with the command $1 for guest $2, and with the further arguments. It acts at once,
# also on a guest under HA.
guest_command() {
    local program=qm
    [[ $2 == ct:* ]] && program=pct
    STANDIN_BYPASS_HA=1 "$program" "$1" "${2#*:}" "${@:3}"
}

# Starts guest $1 as an administrator would. For a guest under HA, that only changes HA's request.
request_start() {
    local program=qm
    [[ $1 == ct:* ]] && program=pct
    "$program" start "${1#*:}"
}

# Ends the process of guest $1, which needs no configuration. While the host goes down, `systemctl stop`
# would wait for the unit that calls this.
end_guest() {
    local unit=guest-${1#*:}.service
    systemctl kill "$unit" 2>/dev/null || true
    until [[ $(systemctl show --value --property=ActiveState "$unit") =~ ^(inactive|failed|)$ ]]; do pause 0.02; done
}
