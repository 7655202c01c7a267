#!/bin/sh
# The host's side of a session. The plugin sends this script to `sh` on standard input, and then
# one request per line. A reply consists of lines `pvecm: KEY VALUE`, and ends with `pvecm: done`.
# A failure ends the session, with the reason on standard error.
#
# The connection may break at any moment. The output of each command is therefore captured, so that
# no SIGPIPE interrupts it. The shell runs a trap only after the current command has ended.
set -eu
export LC_ALL=C PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive
# needrestart, if it is installed, could restart corosync after apt has run.
export NEEDRESTART_SUSPEND=1

# The agent's messages name this file.
SPARE=/var/lib/pvecm-agent/pvecm-server.deb

directory=''
trap 'rm -rf "$directory"' EXIT
trap 'exit 1' HUP INT PIPE TERM

reply() {
    printf '\npvecm: %s\n' "$*"
}

fail() {
    printf '%s\n' "$*" >&2
    exit 1
}

# Reading /etc/pve can block while pmxcfs synchronises.
encoded() {
    timeout --signal=KILL 10 base64 --wrap=0 "$1" 2>/dev/null || true
}

# Prints the version of a package if it is completely installed.
installed_version() {
    dpkg-query --show --showformat="\${db:Status-Status} \${Version}" "$1" 2>/dev/null |
        sed -n 's/^installed //p'
}

# A PID file outlives a killed QEMU, so the process must name that file.
running_guests() {
    for file in /run/qemu-server/*.pid; do
        if [ -s "$file" ] && grep -qsF "$file" "/proc/$(cat "$file")/cmdline"; then basename "$file" .pid; fi
    done
    sed -n 's|.* @/var/lib/lxc/\([0-9]*\)/command$|\1|p' /proc/net/unix | sort -u
}

facts() {
    reply uid "$(id -u)"
    reply hostname "$(uname -n)"
    reply machine-id "$(cat /etc/machine-id 2>/dev/null)"
    reply architecture "$(dpkg --print-architecture 2>/dev/null)"
    reply agent "$(installed_version pvecm-agent)"
    reply agent-state "$(systemctl is-active pvecm-agent 2>/dev/null)"
    reply spare "$(dpkg-deb --field $SPARE Version 2>/dev/null)"
    reply corosync "$(installed_version corosync)"
    reply qdevice "$(installed_version corosync-qdevice)"
    reply qnetd "$(if command -v dpkg >/dev/null; then installed_version corosync-qnetd; else command -v corosync-qnetd; fi)"
    reply conf "$(encoded /etc/pve/corosync.conf)"
    reply guests "$(encoded /etc/pve/.vmlist)"
    reply running "$(running_guests 2>/dev/null | xargs)"
    reply addresses "$(ip -oneline address show scope global 2>/dev/null | tr -s ' ' | cut -d' ' -f4 | xargs)"
    reply interfaces "$(ip -oneline link show 2>/dev/null | grep -v ' master ' | cut -d' ' -f2 | sed 's/[@:].*//' | xargs)"
    members=$(encoded /etc/pve/.members)
    reply members "$members"
    [ -n "$members" ] || reply own-conf "$(encoded /etc/corosync/corosync.conf)"
    [ ! -e /var/lib/pvecm-agent/cluster.json ] || reply has-last-spec yes
    reply last-spec "$(encoded /var/lib/pvecm-agent/cluster.json)"
    # The token stays on the host.
    reply enrolment "$(grep -sE '^(server|tlsServerName|namespace|host):' /etc/pvecm-agent/bootstrap.yaml |
        base64 --wrap=0)"
}

# Sends the files that the restore of an outside copy has left for a rebuild.
restored_files() {
    restored=/var/lib/pvecm-agent/restored
    for file in "$restored"/* "$restored"/host-files/*; do
        [ ! -f "$file" ] || reply "${file#"$restored"/}" "$(encoded "$file")"
    done
}

# Tests a TCP connection to host $1, port $2. If it fails, names the address that it came from.
reach() {
    if timeout 5 bash -c "exec 3<>/dev/tcp/\$1/\$2" bash "$1" "$2" 2>/dev/null; then
        reply reached yes
    else
        reply source "$(ip -oneline route get "$1" 2>/dev/null | sed -n 's/.* src \([^ ]*\).*/\1/p')"
    fi
}

# Stores a package of $1 bytes from standard input, and compares it with the installed agent.
upload() {
    rm -rf "$directory"
    directory=$(mktemp -d -t pvecm-package.XXXXXX)
    package=$directory/pvecm-agent.deb
    head --bytes="$1" >"$package"
    [ "$(wc -c <"$package")" -eq "$1" ] || fail 'the package arrived incomplete'
    name=$(dpkg-deb --field "$package" Package)
    version=$(dpkg-deb --field "$package" Version)
    reply name "$name"
    reply version "$version"
    reply architecture "$(dpkg-deb --field "$package" Architecture)"
    installed=$(installed_version pvecm-agent)
    if [ -z "$installed" ]; then
        reply installed missing
    elif dpkg --compare-versions "$installed" gt "$version"; then
        reply installed newer
    elif [ "$installed" = "$version" ] && has_same_binary; then
        reply installed same
    else
        reply installed outdated
    fi
}

# Stores the server's package of $1 bytes from standard input. A full disk would make /etc/pve read-only.
store_spare() {
    rm -f $SPARE.new
    if [ "$(df --output=avail --block-size=1 ${SPARE%/*} | tail -n1)" -lt $(($1 + (1 << 30))) ]; then
        head --bytes="$1" >/dev/null
        reply failed "it would leave less than 1 GiB free in ${SPARE%/*}"
        return
    fi
    if ! head --bytes="$1" >$SPARE.new || [ "$(wc -c <$SPARE.new)" -ne "$1" ]; then
        rm -f $SPARE.new
        fail 'the package arrived incomplete'
    fi
    sync $SPARE.new
    mv $SPARE.new $SPARE
}

# Two builds can have the same version number.
has_same_binary() {
    dpkg-deb --fsys-tarfile "$package" | tar -xO ./usr/bin/pvecm-agent |
        cmp -s - /usr/bin/pvecm-agent
}

# Recommended packages are left out, because apt fails if it knows one and cannot download it.
apt_install() {
    apt-get install --yes --quiet --no-remove --no-install-recommends -o DPkg::Lock::Timeout=300 \
        -o Dpkg::Options::=--force-confold "$@" </dev/null 2>&1
}

# This bounds the wait behind a firewall that drops packets.
APT_TIMEOUT=-oAcquire::http::Timeout=10

download() {
    apt_install --download-only "$APT_TIMEOUT" "$@"
}

# Prints the packages that apt's simulation would install, or those that it does not know.
needed_packages() {
    apt_install --simulate "$@" | sed -n -e '/^Inst pvecm-agent /d' \
        -e 's/^Inst \([^ ]*\).*/\1/p' \
        -e 's/.*Depends: \([^ ]*\) .*not installable$/\1/p' \
        -e 's/^E: Unable to locate package //p' \
        -e "s/^E: Package '\(.*\)' has no installation candidate/\1/p" | sort -u | xargs
}

install_package() {
    # The package lists may be missing or old. Without a subscription, the update fails for
    # Proxmox's enterprise repository, and Debian's is enough.
    if ! download "$@" >/dev/null; then
        apt-get update "$APT_TIMEOUT" </dev/null >/dev/null 2>&1 || true
        if ! output=$(download "$@"); then
            needed=$(needed_packages "$@")
            [ -n "$needed" ] || fail "$output"
            fail "apt cannot download $needed ($(printf '%s\n' "$output" | grep -m1 '^E: '));" \
                "give the host a package mirror, and run \`apt install $needed\` there"
        fi
    fi
    output=$(apt_install --simulate "$@") || fail "$output"
    if printf '%s\n' "$output" | grep -qE '^Inst (corosync|pve-cluster) \['; then
        fail 'apt would also upgrade and restart corosync or pve-cluster; upgrade the host first'
    fi
    output=$(apt_install "$@") || fail "$output"
}

# apt needs --reinstall for another build of the installed version, but fails with that option if
# an earlier installation was not completed.
install_agent() {
    if [ -n "$(installed_version pvecm-agent)" ]; then
        install_package --reinstall "$package"
    else
        install_package "$package"
    fi
}

# Only a QDevice needs this package, so a failure is a reply and does not end the session.
install_qdevice() {
    if ! reason=$(install_package corosync-qdevice 2>&1); then
        reply failed "$(printf '%s\n' "$reason" | tail -n1)"
    fi
}

# Passes a bootstrap file of $1 bytes from standard input to the agent. The plugin has already
# matched the PveHost to this machine. If $2 is set, the file's server replaces the present one.
enrol() {
    output=$(head --bytes="$1" | pvecm-agent enrol --other-name ${2:+--replace-server} - 2>&1) || fail "$output"
}

# An agent before 0.3.0 lacks the flag, and exits with 2.
check_enrolment() {
    status=0
    timeout 60 pvecm-agent enrol --check >/dev/null 2>&1 </dev/null || status=$?
    reply status "$status"
}

# Offers the saved files of $1 bytes from standard input. If $2 is set, the user has agreed. The agent
# writes replies of its own, and reads the answers to its questions.
offer_files() {
    [ -n "$directory" ] || directory=$(mktemp -d -t pvecm-files.XXXXXX)
    head --bytes="$1" >"$directory/saved.json"
    { output=$(pvecm-agent host-files restore --relay --from "$directory/saved.json" ${2:+--yes} 2>&1 >&3); } 3>&1 ||
        fail "${output#[Ee]rror: }"
}

# apt must not remove corosync-qdevice later, as a package that only the agent has needed.
purge_agent() {
    [ -z "$(installed_version corosync-qdevice)" ] || apt-mark manual corosync-qdevice >/dev/null
    output=$(apt-get purge --yes --quiet pvecm-agent </dev/null 2>&1) || fail "$output"
}

quietly() {
    output=$("$@" </dev/null 2>&1) || fail "$1: $output"
}

# Lists the nodes of the cluster $1 that are connected to corosync-qnetd.
qnetd_clients() {
    if ! output=$(corosync-qnetd-tool -l -c "$1" 2>&1); then
        # A daemon that is missing or stopped has no clients.
        if systemctl --quiet is-active corosync-qnetd; then fail "$output"; fi
    fi
    reply clients "$(printf '%s\n' "$output" | grep 'Node ID' | xargs)"
}

# Names the clusters for which the CA of corosync-qnetd has signed a certificate.
qnetd_signed() {
    store=/etc/corosync/qnetd/nssdb
    names=
    if [ -e "$store" ]; then
        names=$(find "$store/" -name 'cluster-*.crt' -printf '%f\n' 2>&1) || fail "$names"
    fi
    reply clusters "$(printf '%s\n' "$names" | sed 's/^cluster-//; s/\.crt$//' | xargs)"
}

# Sets that CA aside. The agent or `qnetd_certificates` creates a new one, and starts the daemon again.
qnetd_retire() {
    quietly mv --backup=numbered -T /etc/corosync/qnetd/nssdb /etc/corosync/qnetd/nssdb.old
    quietly systemctl stop corosync-qnetd
}

# Starts corosync-qnetd, and creates a key and a certificate for the cluster $1. The key does not stay here.
qnetd_certificates() {
    store=/etc/corosync/qnetd/nssdb
    if [ ! -e "$store/qnetd-cacert.crt" ]; then
        quietly corosync-qnetd-certutil -i -G
        quietly chgrp -R coroqnetd "$store"
    fi
    # A container runs the daemon without systemd.
    if [ -d /run/systemd/system ] || ! corosync-qnetd-tool -s >/dev/null 2>&1; then
        quietly systemctl enable --now corosync-qnetd
    fi
    directory=$(mktemp -d -t pvecm-qdevice.XXXXXX)
    head --bytes=64 /dev/urandom >"$directory/noise"
    quietly certutil -N -d "$directory" --empty-password
    quietly certutil -A -d "$directory" -n 'QNet CA' -t CT,c,c -i "$store/qnetd-cacert.crt"
    quietly certutil -R -d "$directory" -s "CN=$1" -z "$directory/noise" -o "$directory/request"
    quietly corosync-qnetd-certutil -s -c "$directory/request" -n "$1"
    quietly certutil -A -d "$directory" -n 'Cluster Cert' -t u,u,u -i "$store/cluster-$1.crt"
    quietly pk12util -d "$directory" -n 'Cluster Cert' -W '' -o "$directory/bundle"
    reply authority "$(encoded "$store/qnetd-cacert.crt")"
    reply bundle "$(encoded "$directory/bundle")"
}

# Exports the key and the certificates that all nodes share if their witness has no agent.
qdevice_certificates() {
    store=/etc/corosync/qdevice/net/nssdb
    rm -rf "$directory"
    directory=$(mktemp -d -t pvecm-qdevice.XXXXXX)
    quietly certutil -L -d "$store" -n 'QNet CA' -a -o "$directory/authority"
    quietly pk12util -d "$store" -k "$store/pwdfile.txt" -n 'Cluster Cert' -W '' -o "$directory/bundle"
    reply authority "$(encoded "$directory/authority")"
    reply bundle "$(encoded "$directory/bundle")"
}

# Passes the words in $2 to the agent, which takes over guests of the node $1.
take_over() {
    output=$(printf '%s\n' "$2" | xargs pvecm-agent take-over "$1" 2>&1) || fail "$output"
    reply said "$(printf '%s' "$output" | base64 --wrap=0)"
}

serve() {
    facts
    reply 'done'
    while read -r request first second; do
        case $request in
        reach) reach "$first" "$second" ;;
        restored-files) restored_files ;;
        upload) upload "$first" ;;
        store-spare) store_spare "$first" ;;
        install-agent) install_agent ;;
        install-qdevice) install_qdevice ;;
        install-qnetd) install_package corosync-qnetd ;;
        purge-agent) purge_agent ;;
        enrol) enrol "$first" "$second" ;;
        check-enrolment) check_enrolment ;;
        saved-files) reply saved "$(encoded "/var/lib/pvecm-agent/host-files/$first.json")" ;;
        offer-files) offer_files "$first" "$second" ;;
        qnetd-signed) qnetd_signed ;;
        qnetd-retire) qnetd_retire ;;
        qnetd-clients) qnetd_clients "$first" ;;
        qnetd-certificates) qnetd_certificates "$first" ;;
        qdevice-certificates) qdevice_certificates ;;
        take-over) take_over "$first" "$second" ;;
        start-guests) quietly pvenode startall --force 1 --vms "$first" ;;
        stop-agent) quietly systemctl stop pvecm-agent ;;
        allow-host-edits) output=$(pvecm-agent host-edits allow 2>&1) || fail "$output" ;;
        *) fail 'unknown request' ;;
        esac
        reply 'done'
    done
    exit 0
}

# This must be the last line, because the requests follow it on standard input.
serve
