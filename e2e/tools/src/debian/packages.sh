#!/bin/sh
# Copies the root $2 of the Debian release $1 to the new directory $3, and installs the packages $4.
set -eu
suite=$1 base=$2 root=$3 packages=$4

cp --archive "$base" "$root"
mkdir -p "$root/downloads/partial"
# mmdebstrap only provides an apt for the release. It downloads what the root lacks.
mmdebstrap --quiet --variant=extract --include=base-files \
    --extract-hook="APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG apt-get -qq install --download-only \
        -o Dir::Cache::Archives='$root/downloads' \
        -o Dir::State::status='$root/var/lib/dpkg/status' $packages" \
    "$suite" /dev/null
DEBIAN_FRONTEND=noninteractive LC_ALL=C unshare --pid --fork --mount-proc --root="$root" \
    sh -c 'apt-get install -qq --no-install-recommends -o Dpkg::Options::=--force-unsafe-io /downloads/*.deb'
rm -r "$root/downloads"
# systemd generates a new ID for each host if the file exists and is empty.
: >"$root/etc/machine-id"
