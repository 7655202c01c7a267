# Print an optspec for argparse to handle cmd's options that are independent of any subcommand.
function __fish_pvecm_agent_global_optspecs
    string join \n json h/help V/version
end

function __fish_pvecm_agent_needs_command
    # Figure out if the current invocation already has a command.
    set -l cmd (commandline -opc)
    set -e cmd[1]
    argparse -s (__fish_pvecm_agent_global_optspecs) -- $cmd 2>/dev/null
    or return
    if set -q argv[1]
        # Also print the command, so this can be used to figure out what it is.
        echo $argv[1]
        return 1
    end
    return 0
end

function __fish_pvecm_agent_using_subcommand
    set -l cmd (__fish_pvecm_agent_needs_command)
    test -z "$cmd"
    and return 1
    contains -- $cmd[1] $argv
end

complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -s V -l version -d 'Print version'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "run" -d 'Run the agent until it is stopped (the default)'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "gate" -d 'Check at boot whether the cluster changed while this host was off. Installs a newer corosync.conf, or blocks corosync if the host was removed'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "enrol" -d 'Use this host\'s bootstrap file: test it, install it and start the agent with it'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "host-edits" -d 'Allow or refuse edits of this host\'s addresses, gateway and name'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "host-files" -d 'Show the nodes\' saved network and other files, or restore them after a reinstallation'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "files" -d 'Read the history of /etc/pve, and restore files from it'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "copy" -d 'Keep an encrypted copy outside the cluster, and restore a new installation from it'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "doctor" -d 'Check this host for problems; exits with 1 if a check fails'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "notify" -d 'Test the notifications'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "try" -d 'Try port 8006 and root\'s login at another node, as the agent\'s trials do'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "order" -d 'Carry out an order of a maintenance. The agent runs this'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "take-over" -d 'Take over guests of a node that is off. `repair` runs this'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "observe" -d 'Print what the agent sees of this host, as YAML'
complete -c pvecm-agent -n "__fish_pvecm_agent_needs_command" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand run" -l bootstrap -d 'The bootstrap file from enrolment' -r -F
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand run" -l metrics-file -d 'Write quorum, link and stage metrics to FILE, for the textfile collector of `node_exporter`, which takes names that end in `.prom`' -r -F
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand run" -l otlp-endpoint -d 'Send this host\'s part of the trace of each change to this OpenTelemetry collector, by OTLP over HTTP' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand run" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand run" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand gate" -l bootstrap -d 'The bootstrap file from enrolment' -r -F
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand gate" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand gate" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand enrol" -l check -d 'Change nothing. Exit with 0 if this host is enrolled and its server accepts it, and with 1 if not'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand enrol" -l other-name -d 'Accept a file for a `PveHost` that has another name than this machine. A `PveCluster` then names it with `hostRef`'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand enrol" -l replace-server -d 'The file\'s server replaces the present one for the whole cluster. For `kubectl pvecm adopt`'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand enrol" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand enrol" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and not __fish_seen_subcommand_from allow deny step finish-rename help" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and not __fish_seen_subcommand_from allow deny step finish-rename help" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and not __fish_seen_subcommand_from allow deny step finish-rename help" -f -a "allow" -d 'Let approved changes edit this host\'s addresses, gateway and name'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and not __fish_seen_subcommand_from allow deny step finish-rename help" -f -a "deny" -d 'Refuse such changes, as a new host does'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and not __fish_seen_subcommand_from allow deny step finish-rename help" -f -a "step" -d 'Make, keep or take back the requested edit'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and not __fish_seen_subcommand_from allow deny step finish-rename help" -f -a "finish-rename" -d 'Move the guests of an interrupted rename'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and not __fish_seen_subcommand_from allow deny step finish-rename help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from allow" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from allow" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from deny" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from deny" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from step" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from step" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from finish-rename" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from finish-rename" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from help" -f -a "allow" -d 'Let approved changes edit this host\'s addresses, gateway and name'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from help" -f -a "deny" -d 'Refuse such changes, as a new host does'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from help" -f -a "step" -d 'Make, keep or take back the requested edit'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from help" -f -a "finish-rename" -d 'Move the guests of an interrupted rename'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-edits; and __fish_seen_subcommand_from help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and not __fish_seen_subcommand_from show restore help" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and not __fish_seen_subcommand_from show restore help" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and not __fish_seen_subcommand_from show restore help" -f -a "show" -d 'Print a node\'s saved files, network interfaces and packages'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and not __fish_seen_subcommand_from show restore help" -f -a "restore" -d 'Give this reinstalled host its network and other files back, after showing the difference'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and not __fish_seen_subcommand_from show restore help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from show" -l former -d 'Print those that this node had before its reinstallation'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from show" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from show" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from restore" -l from -d 'A copy of /var/lib/pvecm-agent/host-files/NODE.json from another node [default: this host\'s copy]' -r -F
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from restore" -l card -d 'The interface NEW replaces OLD. NEW may be `none` [default: by MAC address, or ask]' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from restore" -l first -d 'Do not expect the other nodes on their links, because they were reinstalled too'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from restore" -l decline -d 'Keep this host\'s files, and let the cluster save them from now on'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from restore" -s y -l yes -d 'Ask only about interfaces that have no match'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from restore" -l relay -d 'Send the output and the questions to the plugin\'s SSH session'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from restore" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from restore" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from help" -f -a "show" -d 'Print a node\'s saved files, network interfaces and packages'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from help" -f -a "restore" -d 'Give this reinstalled host its network and other files back, after showing the difference'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand host-files; and __fish_seen_subcommand_from help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and not __fish_seen_subcommand_from log show diff restore dismiss status help" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and not __fish_seen_subcommand_from log show diff restore dismiss status help" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and not __fish_seen_subcommand_from log show diff restore dismiss status help" -f -a "log" -d 'List when files changed, on which node, and in which keys or entries'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and not __fish_seen_subcommand_from log show diff restore dismiss status help" -f -a "show" -d 'Print an earlier version of a file. Works while /etc/pve is down'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and not __fish_seen_subcommand_from log show diff restore dismiss status help" -f -a "diff" -d 'Show what has changed since an earlier version [default: before the last change]'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and not __fish_seen_subcommand_from log show diff restore dismiss status help" -f -a "restore" -d 'Bring back an earlier version of a file, or a guest\'s earlier settings [default: undo the last edit]'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and not __fish_seen_subcommand_from log show diff restore dismiss status help" -f -a "dismiss" -d 'Give up lost writes on all nodes. Their versions stay in the history'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and not __fish_seen_subcommand_from log show diff restore dismiss status help" -f -a "status" -d 'Show whether the history records, how far back it goes, and its size'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and not __fish_seen_subcommand_from log show diff restore dismiss status help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from log" -s n -l limit -d 'The number of changes to list' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from log" -s o -l output -d 'The output format' -r -f -a "text\t''
json\t''"
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from log" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from log" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from show" -l at -d 'The state at this time, such as 14:05, "2026-03-01 14:05" or "2 hours ago"' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from show" -l version -d 'The state right after this version, by its number in `files log`' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from show" -l lost -d 'The versions that a merge of databases has dropped'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from show" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from show" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from diff" -l at -d 'The state at this time, such as 14:05, "2026-03-01 14:05" or "2 hours ago"' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from diff" -l version -d 'The state right after this version, by its number in `files log`' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from diff" -l lost -d 'The versions that a merge of databases has dropped'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from diff" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from diff" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from restore" -l at -d 'The state at this time, such as 14:05, "2026-03-01 14:05" or "2 hours ago"' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from restore" -l version -d 'The state right after this version, by its number in `files log`' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from restore" -l entry -d 'Only this storage, job or user of the file' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from restore" -l as-id -d 'Create a new guest with this ID from a guest\'s configuration, without its disks' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from restore" -l lost -d 'The versions that a merge of databases has dropped'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from restore" -l delete -d 'Also delete the files that did not exist then'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from restore" -l whole-file -d 'Write a guest\'s earlier file as a whole, also its disks and snapshots. The guest must be off'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from restore" -s y -l yes -d 'Do not ask'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from restore" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from restore" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from dismiss" -s y -l yes -d 'Do not ask'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from dismiss" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from dismiss" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from status" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from status" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from help" -f -a "log" -d 'List when files changed, on which node, and in which keys or entries'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from help" -f -a "show" -d 'Print an earlier version of a file. Works while /etc/pve is down'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from help" -f -a "diff" -d 'Show what has changed since an earlier version [default: before the last change]'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from help" -f -a "restore" -d 'Bring back an earlier version of a file, or a guest\'s earlier settings [default: undo the last edit]'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from help" -f -a "dismiss" -d 'Give up lost writes on all nodes. Their versions stay in the history'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from help" -f -a "status" -d 'Show whether the history records, how far back it goes, and its size'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand files; and __fish_seen_subcommand_from help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and not __fish_seen_subcommand_from enable disable write verify restore release-guests start-released report-held rehearse help" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and not __fish_seen_subcommand_from enable disable write verify restore release-guests start-released report-held rehearse help" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and not __fish_seen_subcommand_from enable disable write verify restore release-guests start-released report-held rehearse help" -f -a "enable" -d 'Write copies to a storage from now on, and write the recovery sheet'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and not __fish_seen_subcommand_from enable disable write verify restore release-guests start-released report-held rehearse help" -f -a "disable" -d 'Stop writing copies. The existing ones and the key stay'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and not __fish_seen_subcommand_from enable disable write verify restore release-guests start-released report-held rehearse help" -f -a "write" -d 'Write a copy now, unless the newest one is current, and rehearse its restore'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and not __fish_seen_subcommand_from enable disable write verify restore release-guests start-released report-held rehearse help" -f -a "verify" -d 'Check that the sheet opens a copy, and rehearse its restore. Changes nothing'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and not __fish_seen_subcommand_from enable disable write verify restore release-guests start-released report-held rehearse help" -f -a "restore" -d 'Put a copy on this host, which must be a new installation with an old node\'s name'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and not __fish_seen_subcommand_from enable disable write verify restore release-guests start-released report-held rehearse help" -f -a "release-guests" -d 'After a restore: list what would start and what is missing, and then let guests and jobs start'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and not __fish_seen_subcommand_from enable disable write verify restore release-guests start-released report-held rehearse help" -f -a "start-released" -d 'Start this node\'s guests as they are released. For the unit pvecm-agent-held-guests'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and not __fish_seen_subcommand_from enable disable write verify restore release-guests start-released report-held rehearse help" -f -a "report-held" -d 'Print what this node\'s status says about the held guests. For the agent'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and not __fish_seen_subcommand_from enable disable write verify restore release-guests start-released report-held rehearse help" -f -a "rehearse" -d 'Restore the archive from the input on a second pmxcfs. For `write` and `verify`'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and not __fish_seen_subcommand_from enable disable write verify restore release-guests start-released report-held rehearse help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from enable" -l keep-daily -d 'Keep the last copy of this many days [default: 30]' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from enable" -l sheet -d 'Write a new sheet to this new file, or print it with `-` [default: ~/pvecm-sheet-KEY.txt]' -r -F
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from enable" -l new-key -d 'Replace a sheet that was lost or has leaked. The earlier copies need the earlier sheet'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from enable" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from enable" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from disable" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from disable" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from write" -l quiet -d 'Report the result only to the agent, rehearse only if that is due, and exit with 0'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from write" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from write" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from verify" -l sheet -d 'The recovery sheet' -r -F
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from verify" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from verify" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from restore" -l sheet -d 'The recovery sheet' -r -F
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from restore" -s y -l yes -d 'Do not ask'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from restore" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from restore" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from release-guests" -l anyway -d 'Release these guests too, although the list says that they stay held' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from release-guests" -l dry-run -d 'Only print the list'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from release-guests" -s y -l yes -d 'Do not ask'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from release-guests" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from release-guests" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from start-released" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from start-released" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from report-held" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from report-held" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from rehearse" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from rehearse" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from help" -f -a "enable" -d 'Write copies to a storage from now on, and write the recovery sheet'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from help" -f -a "disable" -d 'Stop writing copies. The existing ones and the key stay'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from help" -f -a "write" -d 'Write a copy now, unless the newest one is current, and rehearse its restore'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from help" -f -a "verify" -d 'Check that the sheet opens a copy, and rehearse its restore. Changes nothing'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from help" -f -a "restore" -d 'Put a copy on this host, which must be a new installation with an old node\'s name'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from help" -f -a "release-guests" -d 'After a restore: list what would start and what is missing, and then let guests and jobs start'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from help" -f -a "start-released" -d 'Start this node\'s guests as they are released. For the unit pvecm-agent-held-guests'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from help" -f -a "report-held" -d 'Print what this node\'s status says about the held guests. For the agent'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from help" -f -a "rehearse" -d 'Restore the archive from the input on a second pmxcfs. For `write` and `verify`'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand copy; and __fish_seen_subcommand_from help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand doctor" -l bootstrap -d 'The bootstrap file from enrolment' -r -F
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand doctor" -l verbose -d 'Also list the checks that have passed'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand doctor" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand doctor" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand notify; and not __fish_seen_subcommand_from test help" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand notify; and not __fish_seen_subcommand_from test help" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand notify; and not __fish_seen_subcommand_from test help" -f -a "test" -d 'Send a test notification from this host'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand notify; and not __fish_seen_subcommand_from test help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand notify; and __fish_seen_subcommand_from test" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand notify; and __fish_seen_subcommand_from test" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand notify; and __fish_seen_subcommand_from help" -f -a "test" -d 'Send a test notification from this host'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand notify; and __fish_seen_subcommand_from help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand try" -l login -d 'Try only the login. pveproxy need not listen in the network for migration'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand try" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand try" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand order" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand order" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand take-over" -l guests -d 'Move the configurations of these guests here' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand take-over" -l start -d 'Start those of them. HA starts its own' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand take-over" -l archive -d 'Move the configurations of these guests to the archive of removed nodes' -r
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand take-over" -l is-gone -d 'The node never returns. Take its templates, and take it out of rules, storages and jobs'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand take-over" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand take-over" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand observe" -l once -d 'Observe once and exit'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand observe" -l json -d 'Write the log, and the list of `files log`, as JSON'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand observe" -s h -l help -d 'Print help'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "run" -d 'Run the agent until it is stopped (the default)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "gate" -d 'Check at boot whether the cluster changed while this host was off. Installs a newer corosync.conf, or blocks corosync if the host was removed'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "enrol" -d 'Use this host\'s bootstrap file: test it, install it and start the agent with it'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "host-edits" -d 'Allow or refuse edits of this host\'s addresses, gateway and name'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "host-files" -d 'Show the nodes\' saved network and other files, or restore them after a reinstallation'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "files" -d 'Read the history of /etc/pve, and restore files from it'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "copy" -d 'Keep an encrypted copy outside the cluster, and restore a new installation from it'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "doctor" -d 'Check this host for problems; exits with 1 if a check fails'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "notify" -d 'Test the notifications'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "try" -d 'Try port 8006 and root\'s login at another node, as the agent\'s trials do'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "order" -d 'Carry out an order of a maintenance. The agent runs this'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "take-over" -d 'Take over guests of a node that is off. `repair` runs this'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "observe" -d 'Print what the agent sees of this host, as YAML'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and not __fish_seen_subcommand_from run gate enrol host-edits host-files files copy doctor notify try order take-over observe help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from host-edits" -f -a "allow" -d 'Let approved changes edit this host\'s addresses, gateway and name'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from host-edits" -f -a "deny" -d 'Refuse such changes, as a new host does'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from host-edits" -f -a "step" -d 'Make, keep or take back the requested edit'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from host-edits" -f -a "finish-rename" -d 'Move the guests of an interrupted rename'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from host-files" -f -a "show" -d 'Print a node\'s saved files, network interfaces and packages'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from host-files" -f -a "restore" -d 'Give this reinstalled host its network and other files back, after showing the difference'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from files" -f -a "log" -d 'List when files changed, on which node, and in which keys or entries'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from files" -f -a "show" -d 'Print an earlier version of a file. Works while /etc/pve is down'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from files" -f -a "diff" -d 'Show what has changed since an earlier version [default: before the last change]'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from files" -f -a "restore" -d 'Bring back an earlier version of a file, or a guest\'s earlier settings [default: undo the last edit]'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from files" -f -a "dismiss" -d 'Give up lost writes on all nodes. Their versions stay in the history'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from files" -f -a "status" -d 'Show whether the history records, how far back it goes, and its size'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from copy" -f -a "enable" -d 'Write copies to a storage from now on, and write the recovery sheet'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from copy" -f -a "disable" -d 'Stop writing copies. The existing ones and the key stay'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from copy" -f -a "write" -d 'Write a copy now, unless the newest one is current, and rehearse its restore'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from copy" -f -a "verify" -d 'Check that the sheet opens a copy, and rehearse its restore. Changes nothing'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from copy" -f -a "restore" -d 'Put a copy on this host, which must be a new installation with an old node\'s name'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from copy" -f -a "release-guests" -d 'After a restore: list what would start and what is missing, and then let guests and jobs start'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from copy" -f -a "start-released" -d 'Start this node\'s guests as they are released. For the unit pvecm-agent-held-guests'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from copy" -f -a "report-held" -d 'Print what this node\'s status says about the held guests. For the agent'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from copy" -f -a "rehearse" -d 'Restore the archive from the input on a second pmxcfs. For `write` and `verify`'
complete -c pvecm-agent -n "__fish_pvecm_agent_using_subcommand help; and __fish_seen_subcommand_from notify" -f -a "test" -d 'Send a test notification from this host'
