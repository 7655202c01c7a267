# shellcheck shell=bash
# A guest's volumes. The volume STORAGE:NAME is the file images/NAME in the storage's directory, and holds its size.

readonly SLOT='^((ide|sata|scsi|virtio|efidisk|tpmstate|mp)[0-9]+|rootfs)$'
# It has a file for each volume that was destroyed on this node.
readonly DESTROYED=/var/lib/pve-standin/destroyed

# What read_storage has found.
storage_type='' storage_directory='' storage_is_shared=''

read_storage() {
    local key value section=''
    storage_type=dir storage_directory=/mnt/pve/$1 storage_is_shared=''
    [[ $1 != local ]] || storage_directory=/var/lib/vz
    [[ -e /etc/pve/storage.cfg ]] || return 0
    while read -r key value; do
        [[ $key != *: ]] || section=$value
        [[ $section == "$1" ]] || continue
        [[ $key != *: ]] || storage_type=${key%:}
        [[ $key != path ]] || storage_directory=$value
        [[ ! "$key $value" =~ ^(shared\ 1|(nfs|cifs|rbd|cephfs):.*)$ ]] || storage_is_shared=1
    done <<<"$(</etc/pve/storage.cfg)"
}

# Sets variable $1 to the path of volume $2.
volume_path() {
    read_storage "${2%%:*}"
    printf -v "$1" %s "$storage_directory/images/${2#*:}"
}

# Whether key $1 with the value $2 puts a volume into a slot. An ISO image and a host's path are none.
holds_volume() {
    [[ $1 =~ $SLOT && ${2%%,*} =~ ^[a-zA-Z][^/:]*: && $2 != *:iso/* ]]
}

owns_volume() {
    [[ $1 =~ [:/](vm|base|subvol)-$id-[^/]*$ ]]
}

# Creates volume $1 with the size $2.
create_volume() {
    local file
    volume_path file "$1"
    [[ -d ${file%/*} ]] || mkdir -p "${file%/*}"
    echo "$2" >"$file"
    [[ ! -e $DESTROYED/${1//\//_} ]] || rm "$DESTROYED/${1//\//_}"
}

# Sets variable $1 to a new volume of the size $3 on storage $2. Its name ends with $4, or with the lowest free number.
allocate_volume() {
    local number name candidate
    read_storage "$2"
    for number in {0..99}; do
        name=vm-$id-${4:-disk-$number}
        [[ $storage_type =~ ^(lvm|lvmthin|zfspool|rbd)$ ]] || name=$id/$name.raw
        volume_path candidate "$2:$name"
        # A file that was written by hand may name a volume that does not exist yet.
        [[ -e $candidate || "${main[*]} ${pending[*]}" == *"$2:$name"* ]] || break
    done
    create_volume "$2:$name" "$3"
    printf -v "$1" %s "$2:$name"
}

is_destroyed() {
    local file
    volume_path file "$1"
    [[ ! -e $file && -e $DESTROYED/${1//\//_} ]]
}

# Scenarios write guests' files by hand, and nodes share no storage. So only a destroyed volume counts as missing.
require_volume() {
    local file
    volume_path file "$1"
    [[ ! -e $file ]] || return 0
    ! is_destroyed "$1" || fail "volume '$1' does not exist"
    create_volume "$1" 1G
}

destroy_volume() {
    local file
    owns_volume "$1" || return 0
    volume_path file "$1"
    rm -f "$file"
    [[ -d $DESTROYED ]] || mkdir -p "$DESTROYED"
    : >"$DESTROYED/${1//\//_}"
}

# Prints every volume that the configuration names outside its snapshots.
list_volumes() {
    local key
    for key in "${!main[@]}"; do
        if holds_volume "$key" "${main[$key]}" || [[ $key =~ ^(unused[0-9]+|vmstate)$ ]]; then echo "${main[$key]%%,*}"; fi
    done
    for key in "${!pending[@]}"; do
        if holds_volume "$key" "${pending[$key]}"; then echo "${pending[$key]%%,*}"; fi
    done
}

# Sets variable $1 to what slot $2 stores for the argument $3. STORAGE:SIZE and STORAGE:cloudinit allocate a volume.
resolve_drive() {
    local volume=${3%%,*} file
    local properties=${3#"$volume"}
    if [[ $volume =~ ^([^:]+):([0-9.]+)$ ]]; then
        allocate_volume volume "${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}G"
    elif [[ $volume == *:cloudinit ]]; then
        allocate_volume volume "${volume%:*}" 4M cloudinit
        [[ $properties == *media=* ]] || properties+=,media=cdrom
    fi
    if holds_volume "$2" "$volume"; then
        require_volume "$volume"
        volume_path file "$volume"
        [[ $properties == *size=* || $properties == *media=cdrom* ]] || properties+=,size=$(<"$file")
    fi
    printf -v "$1" %s "$volume$properties"
}

# Gives slot $1 a new volume like its present one, on storage $2 or on the same.
copy_drive() {
    local old=${main[$1]%%,*} size copy suffix=''
    local properties=${main[$1]#"$old"}
    size=$(property size "$properties")
    [[ $old != *-cloudinit* ]] || suffix=cloudinit
    unset 'main[$1]'
    allocate_volume copy "${2:-${old%%:*}}" "${size:-1G}" "$suffix"
    main[$1]=$copy$properties
}

# Lists the volume that leaves slot $1 with the value $2 as unused. Cloud-init's drive is destroyed instead.
keep_as_unused() {
    local volume=${2%%,*} key number=0
    holds_volume "$1" "$2" && owns_volume "$volume" || return 0
    if [[ $volume == *-cloudinit* ]]; then
        destroy_volume "$volume"
        return
    fi
    for key in "${!main[@]}"; do
        [[ $key != unused* || ${main[$key]} != "$volume" ]] || return 0
    done
    while [[ -v main[unused$number] ]]; do number=$((number + 1)); done
    main[unused$number]=$volume
}

# Drops each unusedN key whose volume is in a slot again, or waits for one.
forget_attached_unused() {
    local key attached=' '
    for key in "${!main[@]}"; do [[ ! $key =~ $SLOT ]] || attached+="${main[$key]%%,*} "; done
    for key in "${!pending[@]}"; do [[ ! $key =~ $SLOT ]] || attached+="${pending[$key]%%,*} "; done
    for key in "${!main[@]}"; do
        [[ $key != unused* || $attached != *" ${main[$key]} "* ]] || unset 'main[$key]'
    done
}
