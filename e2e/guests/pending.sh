# shellcheck shell=bash
# Moves pending changes into the main section: all of them for a stopped guest, and some for one that runs.

# The properties of an attached disk that need a restart.
readonly COLD_PROPERTIES=(aio cache discard iothread product queues ro ssd vendor)

# The keys whose hot-unplug has failed.
busy=()

has_pending() {
    ((${#pending[@]} + ${#deletions[@]}))
}

# A change to what the main section already has is dropped, whatever the process uses.
drop_needless_pending() {
    local key
    for key in "${!pending[@]}"; do
        [[ ! -v main[$key] || ${main[$key]} != "${pending[$key]}" ]] || unset 'pending[$key]'
    done
    for key in "${!deletions[@]}"; do [[ -v main[$key] ]] || unset 'deletions[$key]'; done
}

is_pending() {
    [[ -v pending[$1] || -v deletions[$1] ]]
}

apply_key() {
    local old=${main[$1]:-} new=${pending[$1]:-}
    if [[ ${deletions[$1]:-} == '!' ]] && holds_volume "$1" "$old"; then
        destroy_volume "${old%%,*}"
    elif [[ ${old%%,*} != "${new%%,*}" ]]; then
        keep_as_unused "$1" "$old"
    fi
    if [[ -v pending[$1] ]]; then main[$1]=$new; else unset 'main[$1]'; fi
    unset 'pending[$1]' 'deletions[$1]'
}

# Applies the changes of the keys in the arguments to a stopped guest.
apply_keys() {
    local key
    for key; do
        if is_pending "$key"; then apply_key "$key"; fi
    done
}

apply_all_pending() {
    has_pending || return 0
    apply_keys "${!deletions[@]}" "${!pending[@]}"
    save_config
}

# Whether the key `hotplug` allows the kind of device $1.
allows_hotplug() {
    local kinds=${main[hotplug]:-1}
    [[ $kinds != 1 ]] || kinds=network,disk,usb
    [[ $kinds == *$1* ]]
}

can_hotplug_drive() {
    local old=${main[$1]:-} new=${pending[$1]:-} name
    [[ ! $1 =~ ^(efidisk|tpmstate) ]] || return
    [[ $old != *media=cdrom* || $new != *media=cdrom* ]] || return 0
    if [[ ${old%%,*} != "${new%%,*}" ]]; then
        [[ $1 =~ ^(scsi|virtio) ]] && allows_hotplug disk
        return
    fi
    for name in "${COLD_PROPERTIES[@]}"; do
        [[ $(property "$name" "$old") == "$(property "$name" "$new")" ]] || return
    done
}

# Another bridge or VLAN needs no new device.
can_hotplug_interface() {
    local old=${main[$1]:-} new=${pending[$1]:-}
    [[ ${old%%,*} == "${new%%,*}" ]] || allows_hotplug network
}

can_hotplug() {
    case $guest/$1 in
    vm:*/net[0-9]*) can_hotplug_interface "$1" ;;
    vm:*/memory) allows_hotplug memory ;;
    vm:*/vcpus) allows_hotplug cpu ;;
    vm:*/balloon) [[ ${main[balloon]:-} != 0 && ${pending[balloon]:-} != 0 ]] ;;
    vm:*/tablet) allows_hotplug usb ;;
    */cpulimit | */cpuunits) ;;
    vm:*) if [[ $1 =~ $SLOT ]]; then can_hotplug_drive "$1"; else ! is_hardware "$1"; fi ;;
    ct:*/mp[0-9]*) [[ ! -v main[$1] ]] ;;
    ct:*) [[ $1 =~ ^($PLAIN_KEYS|cores|hostname|memory|net[0-9]+|swap)$ ]] ;;
    esac
}

# Before key $1 changes, notes the value that cloud-init's drive still has. The key `added` lists those that it lacks.
note_for_cloudinit() {
    is_vm && [[ $1 =~ ^($CLOUDINIT_KEYS|name|net[0-9]+)$ ]] || return 0
    local added=,${cloudinit[added]:-},
    if [[ -v cloudinit[$1] ]]; then
        [[ ${cloudinit[$1]} != "${pending[$1]:-}" ]] || unset 'cloudinit[$1]'
    elif [[ $added == *,$1,* ]]; then
        [[ -v pending[$1] ]] || added=${added/,$1,/,}
    elif [[ -v main[$1] ]]; then
        cloudinit[$1]=${main[$1]}
    else
        added+=$1
    fi
    added=${added//,,/,}
    added=${added#,}
    if [[ -n $added ]]; then cloudinit[added]=${added%,}; else unset 'cloudinit[added]'; fi
}

# Whether the deletion of key $1 fails halfway. QEMU drops a SCSI disk at once. After the last one, the guest
# must release the controller.
fails_to_unplug() {
    local key
    [[ $1 == scsi[0-9]* && -v deletions[$1] && ${main[name]:-} == *noacpi* ]] || return
    for key in "${!main[@]}"; do
        [[ $key == "$1" || $key != scsi[0-9]* ]] || return
    done
}

# For a container's interface $1 that its host manages, pct leaves a DHCP client behind. A sleeping process stands in for it.
start_dhcp_client() {
    local new=${pending[$1]:-} hook=/var/lib/lxc/$id/hook
    ! is_vm && [[ $(property host-managed "$new") == 1 && $(property ip "$new") == dhcp ]] || return 0
    [[ $(property ip "${main[$1]:-}") != dhcp ]] || return 0
    mkdir -p "$hook"
    setsid sleep 600 <&- &>/dev/null &
    echo $! >"$hook/dhclient4-$(property name "$new").pid"
}

# Applies those changes of the keys in the arguments that the running guest can take.
hotplug_keys() {
    local key plugged=()
    for key; do
        is_pending "$key" || continue
        can_hotplug "$key" || continue
        if fails_to_unplug "$key"; then
            unplug "$key"
            busy+=("$key")
            continue
        fi
        note_for_cloudinit "$key"
        start_dhcp_client "$key"
        apply_key "$key"
        if is_hardware "$key"; then plugged+=("$key"); fi
    done
    if ((${#plugged[@]})); then plug "${plugged[@]}"; fi
}
