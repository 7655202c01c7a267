# shellcheck shell=bash
# The commands that move a guest to another node, or a disk to another storage.

# Runs a command on node $1, with Proxmox's options for ssh.
on_node() {
    local address
    address=$(member_address "$1") || fail "node $1 has no known address"
    ssh -n -e none -o BatchMode=yes -o ConnectTimeout=10 -o "HostKeyAlias=$1" -o GlobalKnownHostsFile=none \
        -o "UserKnownHostsFile=/etc/pve/nodes/$1/ssh_known_hosts" "root@$address" "${@:2}"
}

# The target of a migration creates the volumes in the arguments.
run_receive() {
    local volume
    for volume; do create_volume "$volume" 1G; done
}

remove_local_volumes() {
    local volume path
    for volume; do
        volume_path path "$volume"
        [[ -n $storage_is_shared ]] || rm -f "$path"
    done
}

# The target's process is started from the file, so it cannot take the state of a process with other hardware.
start_on_target() {
    local differing
    differing=$(differing_hardware)
    if [[ -n $differing ]]; then
        remove_lock
        fail "online migrate failure - the configuration and the process differ in ${differing//$'\n'/, }"
    fi
    on_node "$1" qm start "$id" --migratedfrom "$HOST" || { remove_lock && fail 'online migrate failure - the target has not started'; }
    # The source pauses for the end of the transfer, and stays so if the migration is killed.
    echo postmigrate >"$PROCESSES/$id.state"
}

# A running virtual machine moves live, and a running container is restarted on the target.
run_migrate() {
    local target=${1:-} moved volumes was_running=''
    load_unlocked_config
    guest_runs "$guest" && was_running=1
    [[ -z $was_running ]] || has_flag online || has_flag restart || fail "guest $id runs, so it needs --online or --restart"
    if is_left_to_ha; then
        begin_task hamigrate hamigrate
        ha-manager migrate "$guest" "$target" || fail "HA has not taken the request for $guest"
        return
    fi
    begin_task qmigrate vzmigrate
    mapfile -t volumes < <(list_volumes)
    for moved in "${volumes[@]}"; do
        if is_destroyed "$moved"; then fail "Problem found while scanning volumes - can't migrate VM - check log"; fi
    done
    on_node "$target" "${0##*/}" receive "$id" "${volumes[@]}"
    set_lock migrate
    if [[ -n $was_running ]]; then
        if is_vm; then start_on_target "$target"; else end_guest "$guest"; fi
    fi
    pause "$TASK_SECONDS"
    config_path moved "$guest" "$target"
    mv "$conf" "$moved"
    if guest_runs "$guest"; then end_guest "$guest"; fi
    remove_local_volumes "${volumes[@]}"
    on_node "$target" "${0##*/}" unlock "$id"
    if [[ -n $was_running ]] && ! is_vm; then on_node "$target" STANDIN_BYPASS_HA=1 pct start "$id"; fi
}

# Only the lock file protects the guest meanwhile. The configuration gets no lock.
run_move_disk() {
    local slot=${1:-none} storage=${2:-${options[storage]:-}}
    load_unlocked_config
    local source=${main[$slot]:-}
    holds_volume "$slot" "$source" || fail "disk '$slot' does not exist"
    [[ -n $storage && $storage != "${source%%:*}" ]] || fail "you can't move to the same storage with same format"
    begin_task qmmove
    require_volume "${source%%,*}"
    copy_drive "$slot" "$storage"
    pause "$TASK_SECONDS"
    if guest_runs "$guest"; then plug "$slot"; fi
    if has_flag delete; then destroy_volume "${source%%,*}"; else keep_as_unused "$slot" "$source"; fi
    save_config
}
