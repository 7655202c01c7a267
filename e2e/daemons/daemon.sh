# shellcheck shell=bash
# Shared by the stand-ins for Proxmox VE's daemons. They run on every node of every lab, so their loops
# avoid starting processes.

# Like the real daemons, a stand-in reads the host's name only when it starts or reloads.
# shellcheck disable=SC2034 # The programs that source this file use it.
readonly HOST=${HOSTNAME%%.*}

# A pipe that only `wake` writes to.
exec 9<> <(:)

# Sleeps for $1 seconds, or until a signal handler calls `wake`.
pause() {
    read -r -t "$1" -u 9 _ || true
}

wake() {
    echo >&9
}

mounted() {
    [[ -L /etc/pve/local ]]
}

quorate() {
    [[ $(stat -c %A /etc/pve/local 2>/dev/null) == l?w* ]]
}

# Prints the address that pmxcfs published for this node when it started. Outside a cluster, the name is resolved.
node_address() {
    local members address
    members=$(</etc/pve/.members)
    if [[ ${members//[[:space:]]/} =~ \"$HOST\":\{[^\}]*\"ip\":\"([^\"]+) ]]; then
        address=${BASH_REMATCH[1]}
    else
        read -r address _ < <(getent ahosts "$HOST") || return
    fi
    echo "$address"
}
