# shellcheck shell=bash
# The commands that take a snapshot, and roll back to one.

# These keys belong to the guest, and not to a state of it.
readonly UNVERSIONED_KEYS='^(description|lock|snaptime|unused[0-9]+|vmstate)$'

run_snapshot() {
    local name=${1:?the snapshot needs a name} key
    local -A saved=([snaptime]=$EPOCHSECONDS [snapstate]=prepare)
    load_unlocked_config
    [[ ! -v snapshots[$name] ]] || fail "snapshot name '$name' already used"
    begin_task qmsnapshot vzsnapshot
    for key in "${!main[@]}"; do
        [[ $key =~ $UNVERSIONED_KEYS ]] || saved[$key]=${main[$key]}
    done
    snapshots[$name]=$(print_section saved)$'\n'
    set_lock snapshot
    pause "$TASK_SECONDS"
    unset 'saved[snapstate]'
    snapshots[$name]=$(print_section saved)$'\n'
    main[parent]=$name
    remove_lock
}

# It stops the guest, and drops its pending changes. A disk that the snapshot lacks becomes unused.
run_rollback() {
    local name=${1:?the rollback needs a snapshot} key
    local -A saved=()
    load_unlocked_config
    [[ -v snapshots[$name] ]] || fail "snapshot '$name' does not exist"
    begin_task qmrollback vzrollback
    if guest_runs "$guest"; then end_guest "$guest"; fi
    set_lock rollback
    pause "$TASK_SECONDS"
    parse_section saved "${snapshots[$name]}"
    for key in "${!main[@]}"; do
        [[ ! $key =~ $UNVERSIONED_KEYS ]] || continue
        [[ ${main[$key]} == *media=cdrom* ]] || keep_as_unused "$key" "${main[$key]}"
        unset 'main[$key]'
    done
    for key in "${!saved[@]}"; do
        [[ $key =~ $UNVERSIONED_KEYS ]] || main[$key]=${saved[$key]}
    done
    pending=() deletions=() cloudinit=()
    main[parent]=$name
    [[ ! -v main[vmgenid] ]] || main[vmgenid]=$(new_uuid)
    remove_lock
}
