# pvecmctl prints the candidates, and then a line that begins with a colon.
function __pvecmctl_candidates
    set -l before (commandline -opc)[2..]
    set -l partial (commandline -ct)
    set -l lines (pvecmctl __complete $before "$partial" 2>/dev/null)
    if contains -- :pvecm-agent $lines
        complete -C "pvecm-agent $before $partial"
    else
        string match -v -- ':*' $lines
    end
end
complete -c pvecmctl -f -a '(__pvecmctl_candidates)'
