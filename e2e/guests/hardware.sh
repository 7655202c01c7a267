# shellcheck shell=bash
# The hardware of a guest's process. Only a start and hot-plugging change it, and no edit of the file does.

readonly CLOUDINIT_KEYS='ci(custom|password|type|upgrade|user)|ipconfig[0-9]+|nameserver|searchdomain|sshkeys'
readonly PLAIN_KEYS='description|hookscript|lock|migrate_downtime|migrate_speed|name|onboot|protection|shares|startup|tags|vmstatestorage'
readonly BOOKKEEPING_KEYS='meta|parent|runningcpu|runningmachine|template|unused[0-9]+|vmstate'

declare -A hardware=()

is_hardware() {
    [[ ! $1 =~ ^($CLOUDINIT_KEYS|$PLAIN_KEYS|$BOOKKEEPING_KEYS)$ ]]
}

load_hardware() {
    parse_section hardware "$(<"$PROCESSES/$id.hardware")"
}

# Records the hardware, and lists the volumes that the process is to have open.
request_hardware() {
    local key path paths=''
    for key in "${!hardware[@]}"; do
        holds_volume "$key" "${hardware[$key]}" || continue
        volume_path path "${hardware[$key]%%,*}"
        paths+=$path$'\n'
    done
    [[ -d $PROCESSES ]] || mkdir -p "$PROCESSES"
    print_section hardware >"$PROCESSES/$id.hardware"
    printf %s "$paths" >"$PROCESSES/$id.request"
}

await_process() {
    for _ in {1..500}; do
        [[ -e $PROCESSES/$id.request ]] || return 0
        pause 0.02
    done
    fail "the process of guest $id does not answer"
}

# Starts the process with the hardware of the main section.
start_process() {
    local key
    hardware=()
    for key in "${!main[@]}"; do
        if is_hardware "$key"; then hardware[$key]=${main[$key]}; fi
        if holds_volume "$key" "${main[$key]}"; then require_volume "${main[$key]%%,*}"; fi
    done
    request_hardware
    echo running >"$PROCESSES/$id.state"
    # At a shutdown, systemd then kills only what these two units have left running.
    systemd-run --quiet --collect --unit="guest-$id" --property='Before=pve-ha-lrm.service pve-guests.service' \
        /usr/share/pve-standin/guests/process "$guest"
    await_process
}

# Gives the running process what the main section has for the hardware keys in the arguments.
plug() {
    local key
    load_hardware
    for key; do
        unset 'hardware[$key]'
        [[ -v main[$key] ]] || continue
        hardware[$key]=${main[$key]}
        if holds_volume "$key" "${main[$key]}"; then require_volume "${main[$key]%%,*}"; fi
    done
    update_process
}

# Takes the device $1 from the running process, whatever the main section has.
unplug() {
    load_hardware
    unset 'hardware[$1]'
    update_process
}

update_process() {
    local pid_file
    request_hardware
    pid_path pid_file "$guest"
    kill -USR1 "$(<"$pid_file")"
    await_process
}

# Prints the keys in which the main section and the process differ.
differing_hardware() {
    local key
    load_hardware
    for key in "${!main[@]}"; do
        if is_hardware "$key" && [[ ${main[$key]} != "${hardware[$key]:-}" ]]; then echo "$key"; fi
    done
    for key in "${!hardware[@]}"; do [[ -v main[$key] ]] || echo "$key"; done
}
