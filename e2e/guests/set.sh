# shellcheck shell=bash
# The commands `set` and `unlock`. Every edit becomes a pending change first.

# The options that are no keys of the configuration.
readonly CONTROL_OPTIONS='^(delete|digest|force|revert|skiplock)$'

# The keys that this command names. Only these are hot-plugged.
edited=()

# Prints the text $1, with each byte that matches the pattern $2 as %XX.
percent_encode() {
    local LC_ALL=C index character
    for ((index = 0; index < ${#1}; index++)); do
        character=${1:index:1}
        if [[ $character =~ $2 ]]; then printf %%%02X "'$character"; else printf %s "$character"; fi
    done
}

# Prints the interface $1, with a new MAC address if it has none.
with_mac_address() {
    local mac model=${1%%,*}
    printf -v mac BC:24:11:%02X:%02X:%02X $((SRANDOM % 256)) $((SRANDOM % 256)) $((SRANDOM % 256))
    if [[ $1 =~ =([[:xdigit:]]{2}:){5} ]]; then
        echo "$1"
    elif is_vm; then
        echo "${model#model=}=$mac${1#"$model"}"
    else
        echo "$1,hwaddr=$mac"
    fi
}

# Makes the argument $2 the pending value of key $1.
stage_value() {
    local value=$2 line
    [[ ! $1 =~ ^(lxc.*|meta|parent|running.*|snaptime|vmstate)$ ]] || fail "Unknown option: $1"
    edited+=("$1")
    [[ ! -v pending[$1] || ${pending[$1]} != "$2" ]] || return 0
    case $1 in
    description)
        value=''
        while IFS= read -r line; do value+="#$(percent_encode "$line" '[^ -$&-9;-~]')"$'\n'; done <<<"${2%$'\n'}"
        ;;
    sshkeys)
        [[ -f $2 ]] || fail "can't open '$2' - No such file or directory"
        value=$(percent_encode "$(<"$2")"$'\n' '[^A-Za-z0-9._~-]')
        ;;
    vmgenid) [[ $2 != 1 ]] || value=$(new_uuid) ;;
    net[0-9]*) value=$(with_mac_address "$2") ;;
    esac
    if [[ $1 =~ $SLOT ]]; then
        resolve_drive value "$1" "$2"
        keep_as_unused "$1" "${pending[$1]:-}"
    fi
    pending[$1]=$value
    unset 'deletions[$1]'
}

stage_options() {
    local key
    for key in $(printf '%s\n' "${!options[@]}" | LC_ALL=C sort); do
        [[ $key =~ $CONTROL_OPTIONS ]] || stage_value "$key" "${options[$key]}"
    done
}

# Deleting an unusedN key or the saved memory destroys the volume at once.
destroy_listed_volume() {
    if [[ ${snapshots[*]} != *"${main[$1]}"* ]]; then
        destroy_volume "${main[$1]}"
    elif is_vm; then
        fail "unable to delete '${main[$1]}' - volume is still in use (snapshot?)"
    fi
    unset 'main[$1]'
}

remove_from_boot_order() {
    local order=${pending[boot]:-${main[boot]:-}}
    order=";${order#order=};"
    [[ $order == *";$1;"* ]] || return 0
    order=${order/;$1;/;}
    order=${order#;}
    stage_value boot "${order:+order=${order%;}}"
}

stage_deletion() {
    [[ ! -v options[$1] ]] || fail "you can't use '-$1' and '-delete $1' at the same time"
    if [[ ! -v main[$1] && ! -v pending[$1] ]]; then
        echo "cannot delete '$1' - not set in current configuration!" >&2
        return
    fi
    is_vm || [[ ! $1 =~ ^(memory|ostype|rootfs|unprivileged)$ ]] || fail "unable to delete required option '$1'"
    if [[ ${main[protection]:-0} == 1 && ($1 =~ $SLOT || $1 == unused*) ]]; then
        fail "can't remove drive '$1' - protection mode enabled"
    fi
    if [[ $1 == unused* || $1 == vmstate ]]; then
        destroy_listed_volume "$1"
        return
    fi
    edited+=("$1")
    revert_key "$1"
    remove_from_boot_order "$1"
    if has_flag force; then deletions[$1]='!'; else deletions[$1]=''; fi
}

revert_key() {
    keep_as_unused "$1" "${pending[$1]:-}"
    unset 'pending[$1]' 'deletions[$1]'
}

check_digest() {
    [[ ! -v options[digest] || $(sha1sum <"$conf") == "${options[digest]} "* ]] ||
        fail 'checksum mismatch (file change by other user?)'
}

run_set() {
    local key reverted=${options[revert]:-} deleted=${options[delete]:-}
    ((${#options[@]})) || fail 'no options specified'
    is_vm || [[ ! -v options[unprivileged] ]] || fail "unable to modify read-only option: 'unprivileged'"
    load_unlocked_config
    check_digest
    for key in ${reverted//[,;]/ }; do revert_key "$key"; done
    for key in ${deleted//[,;]/ }; do stage_deletion "$key"; done
    stage_options
    drop_needless_pending
    # qm writes the pending section before it applies it, also for a stopped guest. pct writes once.
    if is_vm && has_pending; then save_config; fi
    if is_vm; then
        for key in "${!pending[@]}"; do is_hardware "$key" || edited+=("$key"); done
    fi
    if guest_runs "$guest"; then
        hotplug_keys "${edited[@]}"
    elif is_vm; then
        apply_keys "${!deletions[@]}" "${!pending[@]}"
    else
        apply_keys "${edited[@]}"
    fi
    save_config
    ((${#busy[@]} == 0)) || fail "${busy[*]}: hotplug problem - the guest has not released the controller"
}

run_unlock() {
    load_config
    remove_lock
}
