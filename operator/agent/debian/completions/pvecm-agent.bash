_pvecm__agent() {
    local i cur prev opts cmd
    COMPREPLY=()
    if [[ "${BASH_VERSINFO[0]}" -ge 4 ]]; then
        cur="$2"
    else
        cur="${COMP_WORDS[COMP_CWORD]}"
    fi
    prev="$3"
    cmd=""
    opts=""

    for i in "${COMP_WORDS[@]:0:COMP_CWORD}"
    do
        case "${cmd},${i}" in
            ",$1")
                cmd="pvecm__agent"
                ;;
            pvecm__agent,copy)
                cmd="pvecm__agent__subcmd__copy"
                ;;
            pvecm__agent,doctor)
                cmd="pvecm__agent__subcmd__doctor"
                ;;
            pvecm__agent,enrol)
                cmd="pvecm__agent__subcmd__enrol"
                ;;
            pvecm__agent,files)
                cmd="pvecm__agent__subcmd__files"
                ;;
            pvecm__agent,gate)
                cmd="pvecm__agent__subcmd__gate"
                ;;
            pvecm__agent,help)
                cmd="pvecm__agent__subcmd__help"
                ;;
            pvecm__agent,host-edits)
                cmd="pvecm__agent__subcmd__host__subcmd__edits"
                ;;
            pvecm__agent,host-files)
                cmd="pvecm__agent__subcmd__host__subcmd__files"
                ;;
            pvecm__agent,notify)
                cmd="pvecm__agent__subcmd__notify"
                ;;
            pvecm__agent,observe)
                cmd="pvecm__agent__subcmd__observe"
                ;;
            pvecm__agent,order)
                cmd="pvecm__agent__subcmd__order"
                ;;
            pvecm__agent,run)
                cmd="pvecm__agent__subcmd__run"
                ;;
            pvecm__agent,take-over)
                cmd="pvecm__agent__subcmd__take__subcmd__over"
                ;;
            pvecm__agent,try)
                cmd="pvecm__agent__subcmd__try"
                ;;
            pvecm__agent__subcmd__copy,disable)
                cmd="pvecm__agent__subcmd__copy__subcmd__disable"
                ;;
            pvecm__agent__subcmd__copy,enable)
                cmd="pvecm__agent__subcmd__copy__subcmd__enable"
                ;;
            pvecm__agent__subcmd__copy,help)
                cmd="pvecm__agent__subcmd__copy__subcmd__help"
                ;;
            pvecm__agent__subcmd__copy,rehearse)
                cmd="pvecm__agent__subcmd__copy__subcmd__rehearse"
                ;;
            pvecm__agent__subcmd__copy,release-guests)
                cmd="pvecm__agent__subcmd__copy__subcmd__release__subcmd__guests"
                ;;
            pvecm__agent__subcmd__copy,report-held)
                cmd="pvecm__agent__subcmd__copy__subcmd__report__subcmd__held"
                ;;
            pvecm__agent__subcmd__copy,restore)
                cmd="pvecm__agent__subcmd__copy__subcmd__restore"
                ;;
            pvecm__agent__subcmd__copy,start-released)
                cmd="pvecm__agent__subcmd__copy__subcmd__start__subcmd__released"
                ;;
            pvecm__agent__subcmd__copy,verify)
                cmd="pvecm__agent__subcmd__copy__subcmd__verify"
                ;;
            pvecm__agent__subcmd__copy,write)
                cmd="pvecm__agent__subcmd__copy__subcmd__write"
                ;;
            pvecm__agent__subcmd__copy__subcmd__help,disable)
                cmd="pvecm__agent__subcmd__copy__subcmd__help__subcmd__disable"
                ;;
            pvecm__agent__subcmd__copy__subcmd__help,enable)
                cmd="pvecm__agent__subcmd__copy__subcmd__help__subcmd__enable"
                ;;
            pvecm__agent__subcmd__copy__subcmd__help,help)
                cmd="pvecm__agent__subcmd__copy__subcmd__help__subcmd__help"
                ;;
            pvecm__agent__subcmd__copy__subcmd__help,rehearse)
                cmd="pvecm__agent__subcmd__copy__subcmd__help__subcmd__rehearse"
                ;;
            pvecm__agent__subcmd__copy__subcmd__help,release-guests)
                cmd="pvecm__agent__subcmd__copy__subcmd__help__subcmd__release__subcmd__guests"
                ;;
            pvecm__agent__subcmd__copy__subcmd__help,report-held)
                cmd="pvecm__agent__subcmd__copy__subcmd__help__subcmd__report__subcmd__held"
                ;;
            pvecm__agent__subcmd__copy__subcmd__help,restore)
                cmd="pvecm__agent__subcmd__copy__subcmd__help__subcmd__restore"
                ;;
            pvecm__agent__subcmd__copy__subcmd__help,start-released)
                cmd="pvecm__agent__subcmd__copy__subcmd__help__subcmd__start__subcmd__released"
                ;;
            pvecm__agent__subcmd__copy__subcmd__help,verify)
                cmd="pvecm__agent__subcmd__copy__subcmd__help__subcmd__verify"
                ;;
            pvecm__agent__subcmd__copy__subcmd__help,write)
                cmd="pvecm__agent__subcmd__copy__subcmd__help__subcmd__write"
                ;;
            pvecm__agent__subcmd__files,diff)
                cmd="pvecm__agent__subcmd__files__subcmd__diff"
                ;;
            pvecm__agent__subcmd__files,dismiss)
                cmd="pvecm__agent__subcmd__files__subcmd__dismiss"
                ;;
            pvecm__agent__subcmd__files,help)
                cmd="pvecm__agent__subcmd__files__subcmd__help"
                ;;
            pvecm__agent__subcmd__files,log)
                cmd="pvecm__agent__subcmd__files__subcmd__log"
                ;;
            pvecm__agent__subcmd__files,restore)
                cmd="pvecm__agent__subcmd__files__subcmd__restore"
                ;;
            pvecm__agent__subcmd__files,show)
                cmd="pvecm__agent__subcmd__files__subcmd__show"
                ;;
            pvecm__agent__subcmd__files,status)
                cmd="pvecm__agent__subcmd__files__subcmd__status"
                ;;
            pvecm__agent__subcmd__files__subcmd__help,diff)
                cmd="pvecm__agent__subcmd__files__subcmd__help__subcmd__diff"
                ;;
            pvecm__agent__subcmd__files__subcmd__help,dismiss)
                cmd="pvecm__agent__subcmd__files__subcmd__help__subcmd__dismiss"
                ;;
            pvecm__agent__subcmd__files__subcmd__help,help)
                cmd="pvecm__agent__subcmd__files__subcmd__help__subcmd__help"
                ;;
            pvecm__agent__subcmd__files__subcmd__help,log)
                cmd="pvecm__agent__subcmd__files__subcmd__help__subcmd__log"
                ;;
            pvecm__agent__subcmd__files__subcmd__help,restore)
                cmd="pvecm__agent__subcmd__files__subcmd__help__subcmd__restore"
                ;;
            pvecm__agent__subcmd__files__subcmd__help,show)
                cmd="pvecm__agent__subcmd__files__subcmd__help__subcmd__show"
                ;;
            pvecm__agent__subcmd__files__subcmd__help,status)
                cmd="pvecm__agent__subcmd__files__subcmd__help__subcmd__status"
                ;;
            pvecm__agent__subcmd__help,copy)
                cmd="pvecm__agent__subcmd__help__subcmd__copy"
                ;;
            pvecm__agent__subcmd__help,doctor)
                cmd="pvecm__agent__subcmd__help__subcmd__doctor"
                ;;
            pvecm__agent__subcmd__help,enrol)
                cmd="pvecm__agent__subcmd__help__subcmd__enrol"
                ;;
            pvecm__agent__subcmd__help,files)
                cmd="pvecm__agent__subcmd__help__subcmd__files"
                ;;
            pvecm__agent__subcmd__help,gate)
                cmd="pvecm__agent__subcmd__help__subcmd__gate"
                ;;
            pvecm__agent__subcmd__help,help)
                cmd="pvecm__agent__subcmd__help__subcmd__help"
                ;;
            pvecm__agent__subcmd__help,host-edits)
                cmd="pvecm__agent__subcmd__help__subcmd__host__subcmd__edits"
                ;;
            pvecm__agent__subcmd__help,host-files)
                cmd="pvecm__agent__subcmd__help__subcmd__host__subcmd__files"
                ;;
            pvecm__agent__subcmd__help,notify)
                cmd="pvecm__agent__subcmd__help__subcmd__notify"
                ;;
            pvecm__agent__subcmd__help,observe)
                cmd="pvecm__agent__subcmd__help__subcmd__observe"
                ;;
            pvecm__agent__subcmd__help,order)
                cmd="pvecm__agent__subcmd__help__subcmd__order"
                ;;
            pvecm__agent__subcmd__help,run)
                cmd="pvecm__agent__subcmd__help__subcmd__run"
                ;;
            pvecm__agent__subcmd__help,take-over)
                cmd="pvecm__agent__subcmd__help__subcmd__take__subcmd__over"
                ;;
            pvecm__agent__subcmd__help,try)
                cmd="pvecm__agent__subcmd__help__subcmd__try"
                ;;
            pvecm__agent__subcmd__help__subcmd__copy,disable)
                cmd="pvecm__agent__subcmd__help__subcmd__copy__subcmd__disable"
                ;;
            pvecm__agent__subcmd__help__subcmd__copy,enable)
                cmd="pvecm__agent__subcmd__help__subcmd__copy__subcmd__enable"
                ;;
            pvecm__agent__subcmd__help__subcmd__copy,rehearse)
                cmd="pvecm__agent__subcmd__help__subcmd__copy__subcmd__rehearse"
                ;;
            pvecm__agent__subcmd__help__subcmd__copy,release-guests)
                cmd="pvecm__agent__subcmd__help__subcmd__copy__subcmd__release__subcmd__guests"
                ;;
            pvecm__agent__subcmd__help__subcmd__copy,report-held)
                cmd="pvecm__agent__subcmd__help__subcmd__copy__subcmd__report__subcmd__held"
                ;;
            pvecm__agent__subcmd__help__subcmd__copy,restore)
                cmd="pvecm__agent__subcmd__help__subcmd__copy__subcmd__restore"
                ;;
            pvecm__agent__subcmd__help__subcmd__copy,start-released)
                cmd="pvecm__agent__subcmd__help__subcmd__copy__subcmd__start__subcmd__released"
                ;;
            pvecm__agent__subcmd__help__subcmd__copy,verify)
                cmd="pvecm__agent__subcmd__help__subcmd__copy__subcmd__verify"
                ;;
            pvecm__agent__subcmd__help__subcmd__copy,write)
                cmd="pvecm__agent__subcmd__help__subcmd__copy__subcmd__write"
                ;;
            pvecm__agent__subcmd__help__subcmd__files,diff)
                cmd="pvecm__agent__subcmd__help__subcmd__files__subcmd__diff"
                ;;
            pvecm__agent__subcmd__help__subcmd__files,dismiss)
                cmd="pvecm__agent__subcmd__help__subcmd__files__subcmd__dismiss"
                ;;
            pvecm__agent__subcmd__help__subcmd__files,log)
                cmd="pvecm__agent__subcmd__help__subcmd__files__subcmd__log"
                ;;
            pvecm__agent__subcmd__help__subcmd__files,restore)
                cmd="pvecm__agent__subcmd__help__subcmd__files__subcmd__restore"
                ;;
            pvecm__agent__subcmd__help__subcmd__files,show)
                cmd="pvecm__agent__subcmd__help__subcmd__files__subcmd__show"
                ;;
            pvecm__agent__subcmd__help__subcmd__files,status)
                cmd="pvecm__agent__subcmd__help__subcmd__files__subcmd__status"
                ;;
            pvecm__agent__subcmd__help__subcmd__host__subcmd__edits,allow)
                cmd="pvecm__agent__subcmd__help__subcmd__host__subcmd__edits__subcmd__allow"
                ;;
            pvecm__agent__subcmd__help__subcmd__host__subcmd__edits,deny)
                cmd="pvecm__agent__subcmd__help__subcmd__host__subcmd__edits__subcmd__deny"
                ;;
            pvecm__agent__subcmd__help__subcmd__host__subcmd__edits,finish-rename)
                cmd="pvecm__agent__subcmd__help__subcmd__host__subcmd__edits__subcmd__finish__subcmd__rename"
                ;;
            pvecm__agent__subcmd__help__subcmd__host__subcmd__edits,step)
                cmd="pvecm__agent__subcmd__help__subcmd__host__subcmd__edits__subcmd__step"
                ;;
            pvecm__agent__subcmd__help__subcmd__host__subcmd__files,restore)
                cmd="pvecm__agent__subcmd__help__subcmd__host__subcmd__files__subcmd__restore"
                ;;
            pvecm__agent__subcmd__help__subcmd__host__subcmd__files,show)
                cmd="pvecm__agent__subcmd__help__subcmd__host__subcmd__files__subcmd__show"
                ;;
            pvecm__agent__subcmd__help__subcmd__notify,test)
                cmd="pvecm__agent__subcmd__help__subcmd__notify__subcmd__test"
                ;;
            pvecm__agent__subcmd__host__subcmd__edits,allow)
                cmd="pvecm__agent__subcmd__host__subcmd__edits__subcmd__allow"
                ;;
            pvecm__agent__subcmd__host__subcmd__edits,deny)
                cmd="pvecm__agent__subcmd__host__subcmd__edits__subcmd__deny"
                ;;
            pvecm__agent__subcmd__host__subcmd__edits,finish-rename)
                cmd="pvecm__agent__subcmd__host__subcmd__edits__subcmd__finish__subcmd__rename"
                ;;
            pvecm__agent__subcmd__host__subcmd__edits,help)
                cmd="pvecm__agent__subcmd__host__subcmd__edits__subcmd__help"
                ;;
            pvecm__agent__subcmd__host__subcmd__edits,step)
                cmd="pvecm__agent__subcmd__host__subcmd__edits__subcmd__step"
                ;;
            pvecm__agent__subcmd__host__subcmd__edits__subcmd__help,allow)
                cmd="pvecm__agent__subcmd__host__subcmd__edits__subcmd__help__subcmd__allow"
                ;;
            pvecm__agent__subcmd__host__subcmd__edits__subcmd__help,deny)
                cmd="pvecm__agent__subcmd__host__subcmd__edits__subcmd__help__subcmd__deny"
                ;;
            pvecm__agent__subcmd__host__subcmd__edits__subcmd__help,finish-rename)
                cmd="pvecm__agent__subcmd__host__subcmd__edits__subcmd__help__subcmd__finish__subcmd__rename"
                ;;
            pvecm__agent__subcmd__host__subcmd__edits__subcmd__help,help)
                cmd="pvecm__agent__subcmd__host__subcmd__edits__subcmd__help__subcmd__help"
                ;;
            pvecm__agent__subcmd__host__subcmd__edits__subcmd__help,step)
                cmd="pvecm__agent__subcmd__host__subcmd__edits__subcmd__help__subcmd__step"
                ;;
            pvecm__agent__subcmd__host__subcmd__files,help)
                cmd="pvecm__agent__subcmd__host__subcmd__files__subcmd__help"
                ;;
            pvecm__agent__subcmd__host__subcmd__files,restore)
                cmd="pvecm__agent__subcmd__host__subcmd__files__subcmd__restore"
                ;;
            pvecm__agent__subcmd__host__subcmd__files,show)
                cmd="pvecm__agent__subcmd__host__subcmd__files__subcmd__show"
                ;;
            pvecm__agent__subcmd__host__subcmd__files__subcmd__help,help)
                cmd="pvecm__agent__subcmd__host__subcmd__files__subcmd__help__subcmd__help"
                ;;
            pvecm__agent__subcmd__host__subcmd__files__subcmd__help,restore)
                cmd="pvecm__agent__subcmd__host__subcmd__files__subcmd__help__subcmd__restore"
                ;;
            pvecm__agent__subcmd__host__subcmd__files__subcmd__help,show)
                cmd="pvecm__agent__subcmd__host__subcmd__files__subcmd__help__subcmd__show"
                ;;
            pvecm__agent__subcmd__notify,help)
                cmd="pvecm__agent__subcmd__notify__subcmd__help"
                ;;
            pvecm__agent__subcmd__notify,test)
                cmd="pvecm__agent__subcmd__notify__subcmd__test"
                ;;
            pvecm__agent__subcmd__notify__subcmd__help,help)
                cmd="pvecm__agent__subcmd__notify__subcmd__help__subcmd__help"
                ;;
            pvecm__agent__subcmd__notify__subcmd__help,test)
                cmd="pvecm__agent__subcmd__notify__subcmd__help__subcmd__test"
                ;;
            *)
                ;;
        esac
    done

    case "${cmd}" in
        pvecm__agent)
            opts="-h -V --json --help --version run gate enrol host-edits host-files files copy doctor notify try order take-over observe help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 1 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy)
            opts="-h --json --help enable disable write verify restore release-guests start-released report-held rehearse help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__disable)
            opts="-h --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__enable)
            opts="-h --keep-daily --new-key --sheet --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --keep-daily)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                --sheet)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__help)
            opts="enable disable write verify restore release-guests start-released report-held rehearse help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__help__subcmd__disable)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__help__subcmd__enable)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__help__subcmd__help)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__help__subcmd__rehearse)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__help__subcmd__release__subcmd__guests)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__help__subcmd__report__subcmd__held)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__help__subcmd__restore)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__help__subcmd__start__subcmd__released)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__help__subcmd__verify)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__help__subcmd__write)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__rehearse)
            opts="-h --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__release__subcmd__guests)
            opts="-y -h --anyway --dry-run --yes --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --anyway)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__report__subcmd__held)
            opts="-h --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__restore)
            opts="-y -h --sheet --yes --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --sheet)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__start__subcmd__released)
            opts="-h --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__verify)
            opts="-h --sheet --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --sheet)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__copy__subcmd__write)
            opts="-h --quiet --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__doctor)
            opts="-h --bootstrap --verbose --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --bootstrap)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__enrol)
            opts="-h --check --other-name --replace-server --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files)
            opts="-h --json --help log show diff restore dismiss status help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__diff)
            opts="-h --at --version --lost --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --at)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                --version)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__dismiss)
            opts="-y -h --yes --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__help)
            opts="log show diff restore dismiss status help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__help__subcmd__diff)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__help__subcmd__dismiss)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__help__subcmd__help)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__help__subcmd__log)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__help__subcmd__restore)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__help__subcmd__show)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__help__subcmd__status)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__log)
            opts="-n -o -h --limit --output --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --limit)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                -n)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                --output)
                    COMPREPLY=($(compgen -W "text json" -- "${cur}"))
                    return 0
                    ;;
                -o)
                    COMPREPLY=($(compgen -W "text json" -- "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__restore)
            opts="-y -h --at --version --lost --entry --delete --whole-file --as-id --yes --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --at)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                --version)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                --entry)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                --as-id)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__show)
            opts="-h --at --version --lost --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --at)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                --version)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__files__subcmd__status)
            opts="-h --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__gate)
            opts="-h --bootstrap --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --bootstrap)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help)
            opts="run gate enrol host-edits host-files files copy doctor notify try order take-over observe help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__copy)
            opts="enable disable write verify restore release-guests start-released report-held rehearse"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__copy__subcmd__disable)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__copy__subcmd__enable)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__copy__subcmd__rehearse)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__copy__subcmd__release__subcmd__guests)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__copy__subcmd__report__subcmd__held)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__copy__subcmd__restore)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__copy__subcmd__start__subcmd__released)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__copy__subcmd__verify)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__copy__subcmd__write)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__doctor)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__enrol)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__files)
            opts="log show diff restore dismiss status"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__files__subcmd__diff)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__files__subcmd__dismiss)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__files__subcmd__log)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__files__subcmd__restore)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__files__subcmd__show)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__files__subcmd__status)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__gate)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__help)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__host__subcmd__edits)
            opts="allow deny step finish-rename"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__host__subcmd__edits__subcmd__allow)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__host__subcmd__edits__subcmd__deny)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__host__subcmd__edits__subcmd__finish__subcmd__rename)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__host__subcmd__edits__subcmd__step)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__host__subcmd__files)
            opts="show restore"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__host__subcmd__files__subcmd__restore)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__host__subcmd__files__subcmd__show)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__notify)
            opts="test"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__notify__subcmd__test)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__observe)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__order)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__run)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__take__subcmd__over)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__help__subcmd__try)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__edits)
            opts="-h --json --help allow deny step finish-rename help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__edits__subcmd__allow)
            opts="-h --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__edits__subcmd__deny)
            opts="-h --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__edits__subcmd__finish__subcmd__rename)
            opts="-h --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__edits__subcmd__help)
            opts="allow deny step finish-rename help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__edits__subcmd__help__subcmd__allow)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__edits__subcmd__help__subcmd__deny)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__edits__subcmd__help__subcmd__finish__subcmd__rename)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__edits__subcmd__help__subcmd__help)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__edits__subcmd__help__subcmd__step)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__edits__subcmd__step)
            opts="-h --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__files)
            opts="-h --json --help show restore help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__files__subcmd__help)
            opts="show restore help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__files__subcmd__help__subcmd__help)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__files__subcmd__help__subcmd__restore)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__files__subcmd__help__subcmd__show)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__files__subcmd__restore)
            opts="-y -h --from --card --first --decline --yes --relay --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --from)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                --card)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__host__subcmd__files__subcmd__show)
            opts="-h --former --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__notify)
            opts="-h --json --help test help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__notify__subcmd__help)
            opts="test help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__notify__subcmd__help__subcmd__help)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__notify__subcmd__help__subcmd__test)
            opts=""
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 4 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__notify__subcmd__test)
            opts="-h --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 3 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__observe)
            opts="-h --once --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__order)
            opts="-h --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__run)
            opts="-h --bootstrap --metrics-file --otlp-endpoint --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --bootstrap)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                --metrics-file)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                --otlp-endpoint)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__take__subcmd__over)
            opts="-h --guests --start --archive --is-gone --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                --guests)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                --start)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                --archive)
                    COMPREPLY=($(compgen -f "${cur}"))
                    return 0
                    ;;
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
        pvecm__agent__subcmd__try)
            opts="-h --login --json --help"
            if [[ ${cur} == -* || ${COMP_CWORD} -eq 2 ]] ; then
                COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
                return 0
            fi
            case "${prev}" in
                *)
                    COMPREPLY=()
                    ;;
            esac
            COMPREPLY=( $(compgen -W "${opts}" -- "${cur}") )
            return 0
            ;;
    esac
}

if [[ "${BASH_VERSINFO[0]}" -eq 4 && "${BASH_VERSINFO[1]}" -ge 4 || "${BASH_VERSINFO[0]}" -gt 4 ]]; then
    complete -F _pvecm__agent -o nosort -o bashdefault -o default pvecm-agent
else
    complete -F _pvecm__agent -o bashdefault -o default pvecm-agent
fi
