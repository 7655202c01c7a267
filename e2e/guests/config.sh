# shellcheck shell=bash
# Reads and writes a guest's configuration.

# The sections, by key. The key `description` holds the comment lines, and `lxc` a container's raw lines.
declare -A main=() pending=() cloudinit=()
# The keys that wait for their deletion. The value is `!` if the volume is to be destroyed too.
declare -A deletions=()
# The text of each snapshot, by its name.
declare -A snapshots=()

# Replaces the array named $1 by the keys in the text $2.
parse_section() {
    local -n parsed=$1
    local line
    parsed=()
    while IFS= read -r line; do
        case $line in
        \#*) parsed[description]+=$line$'\n' ;;
        lxc.*) parsed[lxc]+=$line$'\n' ;;
        ?*:*) [[ $line =~ ^([^:]+):\ *(.*)$ ]] && parsed[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]} ;;
        esac
    done <<<"$2"
}

# Prints the array named $1 as a section's text.
print_section() {
    local -n printed=$1
    local key
    printf %s "${printed[description]:-}"
    for key in "${!printed[@]}"; do
        [[ $key == description || $key == lxc ]] || printf '%s: %s\n' "$key" "${printed[$key]}"
    done | LC_ALL=C sort --field-separator=: --key=1,1
    printf %s "${printed[lxc]:-}"
}

load_config() {
    local line key section=' main'
    [[ -e $conf ]] || fail "Configuration file '${conf#/etc/pve/}' does not exist"
    snapshots=() deletions=()
    while IFS= read -r line; do
        if [[ $line =~ ^\[(.+)\]$ ]]; then
            section=${BASH_REMATCH[1]}
        elif [[ -n $line ]]; then
            snapshots[$section]+=$line$'\n'
        fi
    done <<<"$(<"$conf")"
    parse_section main "${snapshots[' main']:-}"
    parse_section pending "${snapshots[PENDING]:-}${snapshots[pve:pending]:-}"
    parse_section cloudinit "${snapshots[special:cloudinit]:-}"
    for section in ' main' PENDING pve:pending special:cloudinit; do unset 'snapshots[$section]'; done
    line=${pending[delete]:-}
    for key in ${line//[,;]/ }; do deletions[${key#!}]=${key%%[!!]*}; done
    unset 'pending[delete]'
}

load_unlocked_config() {
    load_config
    [[ -z ${main[lock]:-} ]] || has_flag skiplock || fail "${guest^^} is locked (${main[lock]})"
}

print_pending() {
    local key list=''
    ((${#pending[@]} + ${#deletions[@]})) || return 0
    if is_vm; then printf '\n[PENDING]\n'; else printf '\n[pve:pending]\n'; fi
    for key in $(printf '%s\n' "${!deletions[@]}" | LC_ALL=C sort); do list+=,${deletions[$key]}$key; done
    [[ -z $list ]] || pending[delete]=${list#,}
    print_section pending
}

print_config() {
    local name
    print_section main
    print_pending
    if ((${#cloudinit[@]})) && has_cloudinit_drive; then
        printf '\n[special:cloudinit]\n'
        print_section cloudinit
    fi
    ((${#snapshots[@]})) || return 0
    for name in $(printf '%s\n' "${!snapshots[@]}" | LC_ALL=C sort); do
        printf '\n[%s]\n%s' "$name" "${snapshots[$name]}"
    done
}

save_config() {
    forget_attached_unused
    write_config "$(print_config)"
}

# Replaces the configuration by the text $1, through a temporary file.
write_config() {
    printf '%s' "${1:+$1$'\n'}" >"$conf.tmp.$$" || fail "unable to write $conf"
    mv "$conf.tmp.$$" "$conf"
}

set_lock() {
    main[lock]=$1
    save_config
}

remove_lock() {
    unset 'main[lock]'
    save_config
}

has_cloudinit_drive() {
    [[ ${main[*]} == *vm-$id-cloudinit* ]]
}

# Prints the property $1 of a value $2 such as `local:100/vm-100-disk-0.raw,size=1G`.
property() {
    if [[ ,$2 =~ ,$1=([^,]*) ]]; then echo "${BASH_REMATCH[1]}"; fi
}

new_uuid() {
    echo "$(</proc/sys/kernel/random/uuid)"
}
