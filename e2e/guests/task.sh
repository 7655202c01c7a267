# shellcheck shell=bash
# One run of a command: its guest, its options, its lock file, and its line in the node's list of tasks.

# For how long a task keeps a guest locked. The history polls /etc/pve more often.
readonly TASK_SECONDS=${STANDIN_TASK_SECONDS:-2}
readonly TASK_INDEX=/var/log/pve/tasks/index ACTIVE_TASKS=/var/log/pve/tasks/active

# The guest of this command, its ID, and its configuration on this node.
guest='' id='' conf=''
declare -A options=()
upid=''

fail() {
    echo "${0##*/}: $*" >&2
    end_task "$*"
    exit 255
}

select_guest() {
    guest=$1 id=${1#*:}
    [[ $id =~ ^[1-9][0-9]{2,8}$ ]] || fail "'$id' is no guest ID"
    config_path conf "$guest" "$HOST"
}

is_vm() {
    [[ $guest == vm:* ]]
}

has_flag() {
    [[ ${options[$1]:-0} != 0 ]]
}

# Takes the host's lock on the guest's configuration, until this process ends.
lock_file() {
    local path=/run/lock/qemu-server/lock-$id.conf
    is_vm || path=/run/lock/lxc/pve-config-$id.lock
    [[ -d ${path%/*} ]] || mkdir -p "${path%/*}"
    exec 8>>"$path"
    flock --wait 10 8 || fail "can't lock file '$path' - got timeout"
}

# Begins a task of the type $1 for a virtual machine, or $2 for a container.
begin_task() {
    local type=$1 status
    is_vm || type=$2
    read -r -a status </proc/$$/stat
    printf -v upid 'UPID:%s:%08X:%08X:%08X:%s:%s:root@pam:' "$HOST" $$ "${status[21]}" "$EPOCHSECONDS" "$type" "$id"
    [[ -d ${TASK_INDEX%/*} ]] || mkdir -p "${TASK_INDEX%/*}"
    { flock 7 && printf '%s 0\n' "$upid" >>"$ACTIVE_TASKS"; } 7>>"$TASK_INDEX"
}

# Records the result $1, if a task has begun.
end_task() {
    [[ -n $upid ]] || return 0
    {
        flock 7
        printf '%s %08X %s\n' "$upid" "$EPOCHSECONDS" "$1" >&7
        sed --in-place "/^$upid /d" "$ACTIVE_TASKS"
    } 7>>"$TASK_INDEX"
}
