# shellcheck shell=bash
# The commands that start, stop and hibernate a guest.

is_left_to_ha() {
    [[ -z ${STANDIN_BYPASS_HA:-} ]] && ha_manages "$guest"
}

# Asks HA for the state $1. The task has the type $2.
request_from_ha() {
    begin_task "$2" "$2"
    ha-manager set "$guest" --state "$1" || fail "HA has not taken the request for $guest"
}

resume_from_disk() {
    start_process
    destroy_volume "${main[vmstate]}"
    unset 'main[vmstate]' 'main[runningcpu]' 'main[runningmachine]'
    remove_lock
}

# A start writes cloud-init's drive anew.
regenerate_cloudinit() {
    ((${#cloudinit[@]})) || return 0
    cloudinit=()
    save_config
}

run_start() {
    if [[ ! -v options[migratedfrom] ]] && is_left_to_ha; then
        request_from_ha started hastart
        return
    fi
    begin_task qmstart vzstart
    ! guest_runs "$guest" || fail "guest $id is already running"
    # The target of a live migration starts the guest while another node has its configuration.
    if [[ -v options[migratedfrom] ]]; then
        config_path conf "$guest" "${options[migratedfrom]}"
        load_config
        start_process
        return
    fi
    quorate || fail "$HOST has no quorum"
    load_config
    [[ ${main[lock]:-} == suspended ]] || load_unlocked_config
    if [[ -v main[vmstate] ]]; then
        resume_from_disk
        return
    fi
    apply_all_pending
    regenerate_cloudinit
    start_process
}

run_stop() {
    if is_left_to_ha; then
        request_from_ha stopped hastop
        return
    fi
    begin_task qmstop vzstop
    load_unlocked_config
    guest_runs "$guest" || return 0
    end_guest "$guest"
    # pct leaves them to the next start, as qm does if the guest has shut itself down.
    if is_vm; then apply_all_pending; fi
}

run_shutdown() {
    run_stop
}

run_status() {
    load_config
    if guest_runs "$guest"; then echo 'status: running'; else echo 'status: stopped'; fi
}

run_suspend() {
    local state date
    [[ $guest == vm:* && ${options[todisk]:-} == 1 ]] || fail "the lab's stand-in suspends only a VM, with --todisk 1"
    guest_runs "$guest" || fail "VM $id not running"
    ! ha_manages "$guest" || fail 'Cannot suspend HA managed VM to disk'
    begin_task qmsuspend
    load_unlocked_config
    printf -v date '%(%F)T'
    allocate_volume state "${options[statestorage]:-${main[vmstatestorage]:-local}}" 1G "state-suspend-$date"
    main+=([vmstate]=$state [runningcpu]=kvm64 [runningmachine]=pc-i440fx-10.0+pve0)
    set_lock suspending
    pause "$TASK_SECONDS"
    end_guest "$guest"
    set_lock suspended
}
