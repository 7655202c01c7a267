# pvecmctl prints the candidates, and then a line that begins with a colon.
_pvecmctl() {
    local line
    COMPREPLY=()
    while IFS= read -r line; do
        case $line in
        :pvecm-agent)
            COMP_WORDS[0]=pvecm-agent
            COMP_LINE=pvecm-agent${COMP_LINE#"$1"}
            ((COMP_POINT += 11 - ${#1}))
            _command_offset 0
            ;;
        :*) ;;
        *) COMPREPLY+=("${line%%$'\t'*}") ;;
        esac
    done < <(pvecmctl __complete "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -F _pvecmctl -o default pvecmctl
