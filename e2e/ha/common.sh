# shellcheck shell=bash
# shellcheck disable=SC2034 # The programs that source this file use its variables.
# Shared by the programs of the HA stand-in: times, files, locks and the watchdog.

# shellcheck source-path=SCRIPTDIR source=../guests/common.sh
. /usr/share/pve-standin/guests/common.sh

# Times in seconds. README.md compares them with those of pve-ha-manager.
readonly ROUND=2 WAITING_ROUND=5 FENCE_DELAY=15 LOCK_LIFETIME=30 FORGET_DELAY=30 ERROR_DELAY=30 \
    LRM_IDLE_DELAY=20 CRM_IDLE_DELAY=30 WATCHDOG_TIMEOUT=60 DEVICE_TIMEOUT=10

readonly LOCKS=/etc/pve/priv/lock
readonly MANAGER_STATUS=/etc/pve/ha/manager_status
readonly HA_RULES=/etc/pve/ha/rules.cfg
readonly COMMANDS=/etc/pve/ha/crm_commands
readonly WATCHDOGS=/run/watchdog-mux.clients

# The content of manager_status, as read_manager_status leaves it.
declare -A node_state=() service_node=() service_state=()
# The nodes for which maintenance is requested. By service: where it migrates to, and where it returns to.
declare -A maintenance=() service_target=() service_home=()
master_node='' disarm_mode='' disarm_state=''

# The time at which this process last took or renewed each lock.
declare -A renewed=()

# Replaces file $1 by text $2 in one step. Proxmox VE's temporary name ends with the process ID,
# which is too often the same on two hosts of a lab.
replace() {
    local temporary=$1.tmp.$SRANDOM
    printf '%s' "$2" >"$temporary" && mv "$temporary" "$1"
}

set_state() {
    [[ $state == "$1" ]] || echo "status change $state => $1"
    state=$1
}

# Takes or renews lock $1. pmxcfs refuses the renewal without quorum, and to any host but the holder.
hold_lock() {
    local lock=$LOCKS/$1 modified
    if ((EPOCHSECONDS - ${renewed[$1]:-0} < LOCK_LIFETIME)); then
        touch --no-dereference "$lock" 2>/dev/null || return
    else
        # pmxcfs expires a lock only after 120 s, so the shorter lifetime is applied here.
        if modified=$(stat -c %Y "$lock" 2>/dev/null); then
            ((EPOCHSECONDS - modified >= LOCK_LIFETIME)) && rmdir "$lock" 2>/dev/null
        fi
        [[ -d $LOCKS ]] || mkdir "$LOCKS" 2>/dev/null
        mkdir "$lock" 2>/dev/null || return
    fi
    renewed[$1]=$EPOCHSECONDS
}

release_lock() {
    unset "renewed[$1]"
    rmdir "$LOCKS/$1" 2>/dev/null
}

# Runs a command under the lock that protects crm_commands and resources.cfg.
with_command_lock() {
    local attempt result
    for attempt in {1..50}; do
        if hold_lock domain-ha; then
            "$@"
            result=$?
            release_lock domain-ha
            return $result
        fi
        quorate || break
        sleep 0.2
    done
    echo "cannot take $LOCKS/domain-ha (attempt $attempt): no quorum, or another program holds it" >&2
    return 1
}

# Opens or feeds watchdog $1, which protects the guests in the further arguments. The file holds what
# watchdog-mux checks: the process, the time and those guests.
feed_watchdog() {
    if [[ ! -e $WATCHDOGS/$1 ]]; then
        echo "watchdog active"
        mkdir -p "$WATCHDOGS" /run/watchdog-mux.active
    fi
    echo "$$ $EPOCHSECONDS ${*:2}" >"$WATCHDOGS/$1"
}

close_watchdog() {
    [[ -e $WATCHDOGS/$1 ]] || return 0
    rm "$WATCHDOGS/$1"
    echo "watchdog closed (disabled)"
    compgen -G "$WATCHDOGS/*" >/dev/null || rmdir /run/watchdog-mux.active
}

# Parses the JSON that pve-ha-crm writes. Fails, and keeps the last values, while /etc/pve is not mounted.
read_manager_status() {
    local text=''
    mounted || return
    if [[ -e $MANAGER_STATUS ]]; then text=$(<"$MANAGER_STATUS") || return; fi
    node_state=() service_node=() service_state=() maintenance=() service_target=() service_home=()
    master_node='' disarm_mode='' disarm_state=''
    [[ $text =~ \"master_node\":\"([^\"]+)\" ]] && master_node=${BASH_REMATCH[1]}
    if [[ $text =~ \"disarm\":\{\"mode\":\"([a-z]+)\",\"state\":\"([a-z]+)\" ]]; then
        disarm_mode=${BASH_REMATCH[1]} disarm_state=${BASH_REMATCH[2]}
    fi
    local nodes=''
    [[ $text =~ \"node_status\":\{([^\}]*) ]] && nodes=${BASH_REMATCH[1]}
    while [[ $nodes =~ \"([^\"]+)\":\"([a-z]+)\"(.*) ]]; do
        node_state[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}
        nodes=${BASH_REMATCH[3]}
    done
    nodes=$text
    while [[ $nodes =~ \"([^\"]+)\":\{\"maintenance\":1(.*) ]]; do
        maintenance[${BASH_REMATCH[1]}]=1
        nodes=${BASH_REMATCH[2]}
    done
    while [[ $text =~ \"([a-z]+:[0-9]+)\":\{([^\}]*)(.*) ]]; do
        text=${BASH_REMATCH[3]}
        parse_service "${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}"
    done
}

# Stores the JSON fields $2 of service $1.
parse_service() {
    [[ $2 =~ \"node\":\"([^\"]+) ]] && service_node[$1]=${BASH_REMATCH[1]}
    [[ $2 =~ \"state\":\"([^\"]+) ]] && service_state[$1]=${BASH_REMATCH[1]}
    [[ $2 =~ \"target\":\"([^\"]+) ]] && service_target[$1]=${BASH_REMATCH[1]}
    [[ $2 =~ \"maintenance_node\":\"([^\"]+) ]] && service_home[$1]=${BASH_REMATCH[1]}
    return 0
}

# Whether a service whose state matches the pattern $1 is on this host, or migrates to it.
has_service() {
    local service
    for service in "${!service_node[@]}"; do
        [[ ${service_node[$service]} == "$HOST" || ${service_target[$service]:-} == "$HOST" ]] || continue
        [[ ${service_state[$service]} =~ ^($1)$ ]] && return
    done
    return 1
}
