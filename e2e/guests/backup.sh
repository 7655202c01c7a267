# shellcheck shell=bash
# The commands that write a backup, and restore one. A backup is the main section, with a key `saved` that lists the saved slots.

# Whether a backup includes the volume in slot $1. The process is not asked what it uses.
is_backed_up() {
    holds_volume "$1" "${main[$1]}" || return
    if [[ $1 == mp* ]]; then [[ ${main[$1]} == *backup=1* ]]; else [[ ${main[$1]} != *backup=0* ]]; fi
}

run_backup() {
    local archive name key slots
    local -A backup=()
    printf -v name '%s-%(%Y_%m_%d-%H_%M_%S)T' "$id"
    if is_vm; then name=qemu-$name.vma; else name=lxc-$name.tar; fi
    archive=${options[dumpdir]:-/var/lib/vz/dump}/vzdump-$name
    load_unlocked_config
    begin_task vzdump vzdump
    for key in "${!main[@]}"; do
        [[ $key =~ ^(parent|unused[0-9]+)$ ]] || backup[$key]=${main[$key]}
    done
    slots=$(for key in "${!main[@]}"; do if is_backed_up "$key"; then echo "$key"; fi; done | LC_ALL=C sort)
    backup[saved]=${slots//$'\n'/ }
    mkdir -p "${archive%/*}"
    print_section backup >"$archive"
    set_lock backup
    # Only the line in the configuration protects a guest while its data is copied.
    flock --unlock 8
    pause "$TASK_SECONDS"
    lock_file
    run_unlock
    echo "$archive"
}

# Destroys the volumes in the slots $1, which a restore fills anew. Sets `kept` to the guest's other volumes.
clear_for_restore() {
    local slot
    load_unlocked_config
    has_flag force || fail "unable to restore guest $id - it already exists"
    ! guest_runs "$guest" || fail "unable to restore guest $id - it is running"
    [[ ${main[protection]:-0} != 1 ]] || fail "unable to restore guest $id - protection mode enabled"
    set_lock create
    # While qmrestore unpacks, the file has this one line and no lock.
    if is_vm; then write_config 'memory: 128'; fi
    for slot in $1; do
        if holds_volume "$slot" "${main[$slot]:-}"; then destroy_volume "${main[$slot]%%,*}"; fi
        unset 'main[$slot]'
    done
    kept=$(list_volumes)
}

run_restore() {
    local key volume kept=''
    local -A backup=()
    [[ -f ${1:-} ]] || fail "can't find archive file '${1:-}'"
    parse_section backup "$(<"$1")"
    if [[ -e $conf ]]; then clear_for_restore "${backup[saved]:-}"; else reserve_id create; fi
    begin_task qmrestore vzrestore
    main=() pending=() deletions=() cloudinit=() snapshots=()
    for key in "${!backup[@]}"; do
        [[ $key == saved ]] || holds_volume "$key" "${backup[$key]}" || main[$key]=${backup[$key]}
    done
    for key in ${backup[saved]:-}; do
        main[$key]=${backup[$key]}
        copy_drive "$key" "${options[storage]:-}"
    done
    for volume in $kept; do keep_as_unused scsi0 "$volume"; done
    [[ ! -v main[vmgenid] ]] || main[vmgenid]=$(new_uuid)
    pause "$TASK_SECONDS"
    save_config
}
