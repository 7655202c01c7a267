# shellcheck shell=bash
# The commands that create, clone and destroy a guest.

readonly USED_IDS=/etc/pve/virtual-guest/used-guest-ids

# Fails if a guest has the ID. Otherwise notes it as used, and reserves it with a file that has only the lock $1.
reserve_id() {
    local path
    for path in /etc/pve/nodes/*/{qemu-server,lxc}/"$id".conf; do
        [[ ! -e $path ]] || fail "guest $id already exists in ${path%/*}"
    done
    mkdir -p "${USED_IDS%/*}"
    grep -qsx "$id" "$USED_IDS" || echo "$id" >>"$USED_IDS"
    write_config "lock: $1"
}

# Sets the keys that tell a new guest from an earlier one with its ID, and then those in the options.
finish_new_guest() {
    if is_vm; then
        main+=([meta]="creation-qemu=10.0.2,ctime=$EPOCHSECONDS" [smbios1]=uuid=$(new_uuid) [vmgenid]=$(new_uuid))
    fi
    stage_options
    apply_keys "${!pending[@]}"
    pause "$TASK_SECONDS"
    save_config
}

run_create() {
    if [[ -v options[archive] ]]; then
        run_restore "${options[archive]}"
        return
    fi
    reserve_id create
    begin_task qmcreate vzcreate
    if is_vm; then
        : "${options[net0]:=virtio,bridge=vmbr0}" "${options[scsi0]:=local:1}"
    else
        : "${options[net0]:=name=eth0,bridge=vmbr0}" "${options[rootfs]:=local:1}"
    fi
    finish_new_guest
}

run_clone() {
    local key
    load_unlocked_config
    begin_task qmclone vzclone
    select_guest "${guest%:*}:${1:-}"
    lock_file
    reserve_id clone
    pending=() deletions=() cloudinit=() snapshots=()
    for key in "${!main[@]}"; do
        if [[ $key =~ ^($BOOKKEEPING_KEYS)$ ]]; then
            unset 'main[$key]'
        elif [[ $key == net[0-9]* && ${main[$key]} =~ (,hwaddr)?=([[:xdigit:]]{2}:){5}.. ]]; then
            main[$key]=$(with_mac_address "${main[$key]/"${BASH_REMATCH[0]}"/}")
        elif holds_volume "$key" "${main[$key]}"; then
            copy_drive "$key"
        fi
    done
    finish_new_guest
}

run_destroy() {
    local volume
    load_config
    [[ ${main[protection]:-0} != 1 ]] || fail "can't remove guest $id - protection mode enabled"
    ! ha_manages "$guest" || fail "unable to remove guest $id - used in HA resources"
    ! guest_runs "$guest" || fail "guest $id is running"
    begin_task qmdestroy vzdestroy
    [[ ${main[lock]:-} == suspended ]] || load_unlocked_config
    for volume in $(list_volumes); do destroy_volume "$volume"; done
    write_config 'lock: destroyed'
    # The real lock lasts some milliseconds, unless the cluster is slow.
    [[ -z ${STANDIN_TASK_SECONDS:-} ]] || pause "$TASK_SECONDS"
    rm -f "/etc/pve/firewall/$id.fw" "$conf"
}
