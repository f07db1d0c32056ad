#!/bin/sh
# Saves a snapshot of this host's etcd member in $1, prunes older ones and uploads the new one. The newest snapshot always
# sorts last by name. The oldest go where etcd, which writes to the same file system, would have room for less than five
# databases, and where backups have more than a tenth of it while less than a fifth is free.
# $2 gets metrics for Prometheus. A snapshot whose data may be stale is kept, but is neither reported nor uploaded.
set -eu
LC_ALL=C; export LC_ALL
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; export PATH
umask 077
mkdir -p "$1"
cd "$1"
rm -f etcd-*.db.new etcd-*.db.new.part
ours() { ls | grep -E '^etcd-[0-9]{8}T[0-9]{6}Z[.]db$' || :; }
now=$(date -u +%s)
kib() { echo $(($(stat -c %s "$1") / 1024)); }
size=$(kib ../member/snap/db)
whole=$(df -kP . | awk 'NR == 2 { print $2 }') free=$(df -kP . | awk 'NR == 2 { print $4 }')
old=$(ours | sed '$d') sum=0
for f in $old; do sum=$((sum + $(kib "$f"))); done
[ $((free + sum)) -ge $((size * 3)) ] || { echo "too little space for a backup: etcd needs it" >&2; exit 1; }
for f in $old; do
  [ "$free" -lt $((size * 5)) ] || { [ "$free" -lt $((whole / 5)) ] && [ $sum -gt $((whole / 10)) ]; } || break
  free=$((free + $(kib "$f"))) sum=$((sum - $(kib "$f")))
  rm -f -- "$f"
done
name=etcd-$(date -u -d "@$now" +%Y%m%dT%H%M%SZ).db
# etcd serves a snapshot without a quorum. After a linearizable read, the member has every committed write.
get() { ETCDCTL get health --command-timeout=10s --write-out=fields "$@"; }
current=true
header=$(get || get) || { current=false header=$(get --consistency=s); }
field() { printf '%s\n' "$header" | sed -n "s/^\"$1\" : //p"; }
ETCDCTL snapshot save "$name.new" >&2
etcdutl snapshot status "$name.new" >&2 # it opens, and its keys can be read
# Hashes are comparable only between members with the same compaction revision. A member that does not respond is not counted.
if $current && ETCDCTL endpoint hashkv --cluster --rev "$(field Revision)" --command-timeout=60s --write-out=json | sed 's/"Endpoint"/\n/g' |
  awk -v own="$(field MemberID)" '
    function value(key) { return match($0, "\"" key "\":-?[0-9]+") ? substr($0, RSTART + length(key) + 3, RLENGTH - length(key) - 3) : "" }
    /"member_id"/ { n++; compacted[n] = value("compact_revision"); hash[n] = value("hash"); votes[compacted[n], hash[n]]++; if (value("member_id") == own "") me = n }
    END { for (i = 1; me && i <= n; i++) if (compacted[i] == compacted[me] && hash[i] != hash[me] && 2 * votes[compacted[i], hash[i]] > n) exit 0; exit 1 }'; then
  rm -f -- "$name.new"
  echo "fatal: no backup was saved, because the data of this etcd member differs from the majority" >&2
  exit 1
fi
printf '%x %s\n' "$(field ClusterID)" "$(field Revision)" >"$name.revision"
sync "$name.new" "$name.revision"
mv "$name.new" "$name"
# Snapshots from a clock that was ahead are set aside until their time has come.
stamp() { t=${1#*etcd-} t=${t%Z.db}; echo "${t%T*}${t#*T}"; }
for f in $(ours | awk -v new="$name" '$0 > new'); do mv -- "$f" "ahead-$f"; done
for f in ahead-etcd-*Z.db; do [ ! -e "$f" ] || [ "$(stamp "$f")" -ge "$(stamp "$name")" ] || mv -- "$f" "${f#ahead-}"; done
prune() (
PRUNE
)
status=0
prune || status=$?
for f in etcd-*Z.db.revision; do [ -e "${f%.revision}" ] || [ -e "ahead-${f%.revision}" ] || rm -f -- "$f"; done
if ! $current; then
  echo "the etcd member cannot reach a quorum, so $name may have stale data; it is kept only on this host" >&2
  exit $status
fi
cat >"$2.new" <<EOF
# HELP clusterctl_backup_timestamp_seconds When this host last kept a backup of etcd.
# TYPE clusterctl_backup_timestamp_seconds gauge
clusterctl_backup_timestamp_seconds $now
# HELP clusterctl_backup_bytes How large it is.
# TYPE clusterctl_backup_bytes gauge
clusterctl_backup_bytes $(stat -c %s "$name")
# HELP clusterctl_offsite_backup_enabled Whether this host is to upload its backups.
# TYPE clusterctl_offsite_backup_enabled gauge
clusterctl_offsite_backup_enabled OFFSITE
EOF
chmod 644 "$2.new"
mv "$2.new" "$2"
UPLOAD || status=$?
exit $status
