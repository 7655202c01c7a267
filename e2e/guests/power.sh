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

# Ends the process in a task of the type qm$1 or vz$1.
stop_guest() {
    # One end of a migration has a process, and no configuration.
    if [[ -v options[migratedfrom] ]]; then
        begin_task qmstop
        end_guest "$guest"
        return
    fi
    if is_left_to_ha; then
        request_from_ha stopped hastop
        return
    fi
    begin_task "qm$1" "vz$1"
    load_unlocked_config
    guest_runs "$guest" || return 0
    end_guest "$guest"
    # pct leaves them to the next start, as qm does if the guest has shut itself down.
    if is_vm; then apply_all_pending; fi
}

run_stop() {
    stop_guest stop
}

run_shutdown() {
    stop_guest shutdown
}

# Prints the drives and the interfaces of the process. Each has only the first two of its counters.
print_devices() {
    local key drives='' interfaces=''
    load_hardware
    for key in $(printf '%s\n' "${!hardware[@]}" | LC_ALL=C sort); do
        if [[ $key =~ $SLOT && $key != tpmstate* ]]; then
            drives+="\t$key:\n\t\taccount_failed: 1\n\t\taccount_invalid: 1\n"
        elif [[ $key == net[0-9]* ]]; then
            interfaces+="\ttap${id}i${key#net}:\n\t\tnetin: 0\n\t\tnetout: 0\n"
        fi
    done
    printf %b "${drives:+blockstat:\n$drives}${interfaces:+nics:\n$interfaces}"
}

run_status() {
    local status=stopped pid_file
    load_config
    if guest_runs "$guest"; then status=running; fi
    if has_flag verbose && is_vm && [[ $status == running ]]; then
        print_devices
        pid_path pid_file "$guest"
        printf 'pid: %s\nqmpstatus: %s\n' "$(<"$pid_file")" "$(<"$PROCESSES/$id.state")"
    fi
    echo "status: $status"
    if has_flag verbose; then echo "vmid: $id"; fi
}

run_resume() {
    load_unlocked_config
    guest_runs "$guest" || fail "VM $id not running"
    echo running >"$PROCESSES/$id.state"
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
