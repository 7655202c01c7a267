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

# Prints the address that the pmxcfs of node $1 published when it started.
member_address() {
    local members
    members=$(</etc/pve/.members)
    [[ ${members//[[:space:]]/} =~ \"$1\":\{[^\}]*\"ip\":\"([^\"]+) ]] && echo "${BASH_REMATCH[1]}"
}

# Prints this node's address. Outside a cluster, the name is resolved.
node_address() {
    local address
    member_address "$HOST" && return
    read -r address _ < <(getent ahosts "$HOST") && echo "$address"
}
