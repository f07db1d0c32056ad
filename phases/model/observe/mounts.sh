# shellcheck shell=sh

data_dirs='/var/lib/etcd/member /var/lib/containerd /var/lib/kubelet /opt/local-path-provisioner'
undeclared=/var/lib/clusterctl/mounts

# unmounted prints the mount points that the files in its arguments declare, and at which nothing is mounted.
# It touches no path that the kernel lists as mounted, because a dead network file system would block the probe.
unmounted() {
  for declared do
    shift
    [ ! -r "$declared" ] || set -- "$@" "$declared"
  done
  [ $# -gt 0 ] || return 0
  awk 'FILENAME == "/proc/self/mountinfo" { mounted[$5] = 1; next }
    FILENAME ~ /\.mount$/ { point = sub(/^Where=/, "") ? $0 : "" }
    FILENAME !~ /\.mount$/ { point = ($1 ~ /^#/ || $3 == "swap") ? "" : $2 }
    { sub(/\r$/, "", point) }
    point ~ /^\// && !(point in mounted) { print point }' /proc/self/mountinfo "$@" |
    while IFS= read -r point; do
      point=$(readlink -m "$(printf '%b' "$point")") && ! mountpoint -q "$point" && printf '%s\n' "$point"
    done
}

# undeclared_mounts prints, as lines of an fstab, the mounts that hold the directories in its arguments although neither
# /etc/fstab nor an enabled mount unit names them. An example is a disk that was mounted by hand.
undeclared_mounts() {
  for data do findmnt --noheadings --raw --output TARGET --target "$data"; done | sort -u | grep -vx -e / -e '.*\\.*' | while read -r point; do
    cat /etc/fstab /etc/systemd/system/*.wants/*.mount /etc/systemd/system/*.requires/*.mount 2>/dev/null |
      awk -v point="$point" '$1 == "Where=" point || $1 !~ /^#/ && ($2 == point || $2 == point "/") { found = 1 } END { if (!found) print "none", point }'
  done
}

# missing_mounts prints the mount points that lack their file system, and then where the cluster's data directories lead.
missing_mounts() {
  points=$(unmounted /etc/fstab /etc/systemd/system/*.wants/*.mount /etc/systemd/system/*.requires/*.mount $undeclared)
  [ "$points" ] || return 0
  section unmounted
  printf '%s\n' "$points"
  section undeclared
  unmounted $undeclared
  section resolved
  for data in $data_dirs; do
    printf '%s\t%s\n' "$data" "$(readlink -m "$data")"
  done
}

# uncover unmounts the file systems on the way to the directory $1, until it finds a file that matches $2 and is newer than
# any visible one. It prints that file's time and the last mount point. It must run in a private mount namespace.
# shellcheck disable=SC2016
uncover='written() { stat -c %Y "$1"/$2 2>/dev/null | sort -n | tail -n 1; }
visible=$(written "$@") point=$(readlink -m "$1")
while [ "$point" ]; do
  umount -cinl "$point" 2>/dev/null || { point=${point%/*}; continue; }
  hidden=$(written "$@")
  [ "${hidden:-0}" -le "${visible:-0}" ] || { echo "$hidden $point"; break; }
done'

# covering_mounts prints the mounts under which the etcd member directory $1 has newer data than is visible.
covering_mounts() {
  section covered
  unshare --mount --propagation private sh -c "$uncover" uncover "$1/snap" db 2>/dev/null
  unshare --mount --propagation private sh -c "$uncover" uncover "$1/wal" '*.wal' 2>/dev/null
}

# covered_etcd_data skips a member that runs and whose data is visible.
covered_etcd_data() {
  [ -e /etc/systemd/system/etcd.service ] || return 0
  set -- /var/lib/etcd/member/wal/*.wal
  [ -e "$1" ] && [ -e /var/lib/etcd/member/snap/db ] && [ -h /run/systemd/units/invocation:etcd.service ] && return 0
  covering_mounts /var/lib/etcd/member
}

# hung_mounts prints the network and FUSE mounts that do not answer within three seconds, as mountinfo encodes them.
hung_mounts() {
  section hung
  awk '{ for (i = 7; $i != "-"; i++); }
    $(i + 1) ~ /^(nfs4?|cifs|smb3|ceph|9p|lustre|fuse(\..*)?)$/ && !seen[$3]++ && ++n <= 100 { print $5, $(i + 1) }' /proc/self/mountinfo | {
    while IFS=' ' read -r point type; do
      { timeout -s KILL 3 stat -f "$(printf '%b' "$point")" 3>&-; [ $? != 137 ] || printf '%s %s\n' "$point" "$type" >&3; } 3>&1 >/dev/null 2>&1 &
    done
    wait
  }
}
