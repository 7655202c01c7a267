# shellcheck shell=bash
# shellcheck disable=SC2154 # The master's tables are in common.sh.
# The rules in ha/rules.cfg, and the nodes on which they let the master run a service.

# By service: the nodes of its node rule, as `NODE[:PRIORITY],...`, and that rule's options.
declare -A rule_nodes=() rule_is_strict=() rule_is_negative=()
# By service: the services that it must not share a node with.
declare -A rivals=()
# What find_candidates has found.
candidates=()

read_rules() {
    local text='' key value
    local -A rule=()
    [[ ! -e $HA_RULES ]] || text=$(<"$HA_RULES") || return
    rule_nodes=() rule_is_strict=() rule_is_negative=() rivals=()
    while read -r key value; do
        if [[ $key == *: ]]; then
            store_rule
            rule=([type]=${key%:})
        elif [[ -n $key ]]; then
            rule[$key]=${value:-1}
        fi
    done <<<"$text"
    store_rule
}

# Adds the caller's array `rule` to the tables.
store_rule() {
    local service services=${rule[resources]:-}
    [[ ${rule[disable]:-0} == 0 ]] || return 0
    for service in ${services//,/ }; do
        if [[ ${rule[type]} == node-affinity ]]; then
            rule_nodes[$service]=${rule[nodes]:-}
            rule_is_strict[$service]=${rule[strict]:-0}
            [[ ${rule[affinity]:-} != negative ]] || rule_is_negative[$service]=1
        elif [[ ${rule[affinity]:-} == negative ]]; then
            rivals[$service]+=" ${services//,/ }"
        fi
    done
}

# Sets the caller's `priority` to that of node $2 for service $1. Fails if a strict rule excludes the node.
find_priority() {
    local is_listed=''
    priority=0
    [[ -v rule_nodes[$1] ]] || return 0
    if [[ ,${rule_nodes[$1]}, =~ ,$2(:([0-9]+))?, ]]; then is_listed=1 priority=${BASH_REMATCH[2]:-0}; fi
    # A positive rule wants the nodes in its list, and a negative one all others.
    [[ $is_listed != "${rule_is_negative[$1]:-}" ]] && return
    priority=-1
    [[ ${rule_is_strict[$1]} == 0 ]]
}

# Whether a rival of service $1 is on node $2, or migrates to it.
has_rival() {
    local rival
    for rival in ${rivals[$1]:-}; do
        [[ $rival != "$1" && ${service_state[$rival]:-stopped} != stopped ]] || continue
        [[ ${service_node[$rival]} == "$2" || ${service_target[$rival]:-} == "$2" ]] && return
    done
    return 1
}

# Sets `candidates` to the online nodes with the highest priority for service $1 that have none of its
# rivals. Fails if there is none: a lower priority does not count then.
find_candidates() {
    local node priority highest=-2
    candidates=()
    for node in "${!node_state[@]}"; do
        [[ ${node_state[$node]} == online ]] || continue
        find_priority "$1" "$node" || continue
        if ((priority > highest)); then highest=$priority candidates=(); fi
        if ((priority == highest)) && ! has_rival "$1" "$node"; then candidates+=("$node"); fi
    done
    ((${#candidates[@]}))
}

is_candidate() {
    [[ " ${candidates[*]} " == *" $1 "* ]]
}

# Prints the candidate with the fewest services, or the first name among equals.
least_used_candidate() {
    local node service count target='' fewest=0
    for node in $(printf '%s\n' "${candidates[@]}" | sort); do
        count=0
        for service in "${!service_node[@]}"; do
            [[ ${service_target[$service]:-${service_node[$service]}} == "$node" ]] && count=$((count + 1))
        done
        if [[ -z $target ]] || ((count < fewest)); then target=$node fewest=$count; fi
    done
    echo "$target"
}
