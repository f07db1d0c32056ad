#!/bin/sh
set -eu

empty() {
	[ "$(lsblk -nl -o NAME "$1" | wc -l)" = 1 ] || return 1
	status=0
	blkid -p "$1" >/dev/null || status=$?
	[ "$status" = 2 ]
}

# Arguments: size in GiB, and the cloud's names for the disk. Without the udev rules for these, the size identifies it.
candidates() {
	bytes=$(($1 * 1073741824))
	shift
	for disk; do
		if [ -e "$disk" ] && [ "$(lsblk -dnb -o SIZE "$disk")" -eq "$bytes" ] && empty "$disk"; then
			echo "$disk"
			return
		fi
	done
	lsblk -dnblp -o NAME,TYPE,SIZE,MODEL | while read -r disk type size model; do
		case "$disk $model" in /dev/zram* | *"Instance Storage" | *EphemeralDisk | *nvme_card | *nvme_card[0-9]*) continue ;; esac
		if [ "$type $size" = "disk $bytes" ] && empty "$disk"; then echo "$disk"; fi
	done
}

# Arguments: label, mount path, and those of candidates.
data_disk() {
	label=$1 path=$2
	shift 2
	udevadm settle
	if ! blkid -c /dev/null -t "LABEL=$label" >/dev/null; then
		disk=$(candidates "$@")
		if [ "$(echo "$disk" | wc -w)" != 1 ]; then
			echo "$label: need one empty disk of $1 GiB, found: ${disk:-none}" >&2
			exit 1
		fi
		mkfs.ext4 -q -L "$label" "$disk"
		udevadm settle
	fi
	mkdir -p "$path"
	grep -q "^LABEL=$label " /etc/fstab || printf '\nLABEL=%s %s ext4 noatime 0 2\n' "$label" "$path" >>/etc/fstab
	mountpoint -q "$path" || mount "$path"
	sync /etc/fstab
}
