# Takes our things off this host, which was judged to be the cluster's: reads "unit<TAB>name" and
# "path<TAB>path" lines, stops and removes what they name, then pods, rules and data; and what networks leave:
# "device", "table" of nftables, "chain" as the begin of iptables chains' names, "tree" as a path with all in it,
# "mount" as a mount point in such a tree, "routes" as an address range and the protocol of the routes in it. May be
# run again. Arguments: the text of the identity file; "keep" where etcd's data is renamed instead of deleted,
# or "reinstall" to keep that data, the identity and the host settings.
# Then looks at the host: prints "left<TAB>what" for all that is still there and "foreign<TAB>path" for files of
# others beside ours, which stay; "clean" where nothing of ours is. If a volume cannot be unmounted, it prints
# "mounted<TAB>path" and stops before it deletes any file.
LC_ALL=C; export LC_ALL
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; export PATH
umask 077
state=/var/lib/clusterctl
# Whatever else says whose the host is continues the way: this file is removed last, so that a next run continues.
mkdir -p $state && printf '%s' "$1" >$state/identity.new && sync $state/identity.new && mv $state/identity.new $state/identity.json || exit 1
tab=$(printf '\t'); nl='
'
units= paths= devices= tables= chains= trees= points= routes= kubelet_dir=
while IFS=$tab read -r kind name; do
  case $kind in
    unit) units="$units $name" ;; path) paths=$paths$name$nl ;;
    device) devices="$devices $name" ;; table) tables=$tables$name$nl ;; chain) chains=$chains${chains:+|}$name ;; tree) trees=$trees$name$nl ;;
    mount) points=$points$name$nl ;; routes) routes=$routes$name$nl ;; kubelet) kubelet_dir=$name ;;
  esac
done
# What an earlier spec had here and this one does not name: the record, units that start our
# programs, links to them.
if [ -r $state/installed ]; then paths=$paths$(grep '^/' $state/installed)$nl; fi
# The kubelet writes its own drop-in for graceful node shutdown.
case $paths in */logind.conf.d/*) paths=$paths/etc/systemd/logind.conf.d/99-kubelet.conf$nl ;; esac
for f in $(grep -ls '^ExecStart=/opt/clusterctl/' /etc/systemd/system/*.service); do units="$units ${f##*/}"; paths=$paths$f$nl; done
paths=$paths$(find /usr/local/bin /opt/cni/bin -maxdepth 1 -type l -lname '/opt/clusterctl/*' 2>/dev/null)$nl
stop() { systemctl disable --no-reload --quiet "$1"; systemctl stop "$1"; } 2>/dev/null
# A directory that is a link or a mount point may be shared with other data: only the entries that we know go.
shared() { [ -h "$1" ] || mounts_in "$(readlink -f "$1")" | grep -qxF -- "$(readlink -f "$1")"; }
entries() ( # directory, patterns of known entries; prints real paths
  cd -P "$1" 2>/dev/null || exit 0
  [ "$1" = "$kubelet_dir" ] || shared "$1" || set -- "$1" '*'
  unset IFS
  for e in $2; do [ ! -h "$e" ] && [ ! -e "$e" ] || printf '%s\n' "${PWD%/}/$e"; done
)
kubelet_data() { # A custom directory counts as shared. The default one still has the sockets of device plugins.
  for root in /var/lib/kubelet $kubelet_dir; do
    entries "$root" 'pods pods-api plugins plugins_registry pod-resources device-plugins checkpoints image_manager pinning *_manager_state* *_pods_state dra_health_state graceful_node_shutdown_state'
    # An interrupted checkpoint write leaves a file that is named with a dot and a number (kubelet, util/store/filestore.go).
    find "$(readlink -e "$root")" -maxdepth 1 -type f -perm 600 -name '.[0-9]*' ! -name '.*[!0-9]*' 2>/dev/null
  done
}
# The runtime of an adopted host had its data before clusterctl, and other programs may use it.
runtime_data() { [ -e $state/adopted ] || entries /var/lib/containerd 'io.containerd.* tmpmounts'; }
# An adopted host can have snapshots and audit logs from before clusterctl.
backups=/var/lib/etcd/backups audit_logs=/var/log/kubernetes
[ ! -e $state/adopted ] || backups= audit_logs=
installed=$({ printf %s "$paths"; cat $state/artifacts/* 2>/dev/null; } | sed -n 's|^/opt/clusterctl/\([a-z0-9][^/ ]*\)/.*|\1|p' | sort -u)
binaries() { entries /opt/clusterctl "$installed clusterctl-fetch"; }
# Mounts of pods and volumes, deepest first.
mounts() (
  set -- /run/netns/cni*
  IFS=$nl; set -f
  mounts_in "$@" $(set +f; kubelet_data) $(readlink -e /var/lib/kubelet/pods /var/lib/kubelet/plugins /var/lib/containerd/tmpmounts /run/containerd | sed 's|$|/|') | sort -r
)
# Any other mount belongs to the host's owner: it stays, and is reported.
discard() { remove_tree "$@" 2>/dev/null | sed "s/^/foreign$tab/"; }
# config_files runs find with an expression on /etc/kubernetes, outside of what is mounted there.
config_files() (
  root=$(readlink -e /etc/kubernetes) || exit 0
  IFS=$nl; set -f
  for m in $(mounts_in "$root/"); do set -- -samefile "$m" -prune -o "$@"; done
  find "$root" -mindepth 1 "$@" 2>/dev/null
)
# Processes of pods, also where no containerd tells of them any more; one of another process namespace is 0.
pods() { find /sys/fs/cgroup/kubepods* /sys/fs/cgroup/*/kubepods* -name cgroup.procs -exec cat {} + 2>/dev/null | grep -x '[1-9][0-9]*' | sort -u; }
programs() { traces | sed -n 's/^process \([0-9]*\) .*/\1/p'; }
# The rollback of an unconfirmed change would start the cluster's units again.
for u in clusterctl-trial.timer clusterctl-trial-countdown.service clusterctl-trial.service; do
  [ ! -e /etc/systemd/system/$u ] || { stop $u; rm -f /etc/systemd/system/$u; }
done
rm -f $state/unconfirmed-change /run/clusterctl-trial /run/clusterctl-trial-attended
stop kubelet.service
if [ -S /run/containerd/containerd.sock ] && command -v crictl >/dev/null; then
  timeout 60 crictl --timeout 30s rmp --force --all >/dev/null 2>&1
fi
for u in kube-scheduler.service kube-controller-manager.service kube-apiserver.service etcd.service clusterctl-balancer.service containerd.service $units; do stop $u; done
for _ in 1 2 3 4 5 6 7 8 9 10; do # what is killed takes a moment to end
  pids="$(pods) $(programs)"
  [ "$pids" != ' ' ] || break
  kill -9 $pids 2>/dev/null
  sleep 0.2
done
systemctl stop kubepods.slice 2>/dev/null
for _ in 1 2 3; do # one mount may hide another
  mounts | while IFS= read -r m; do umount "$m" || umount -l "$m"; done 2>/dev/null
  mounted=$(mounts)
  [ "$mounted" ] || break
done
[ -z "$mounted" ] || { printf '%s\n' "$mounted" | sed "s/^/mounted$tab/"; exit 0; }
for p in /opt/clusterctl/kubernetes/*/kube-proxy; do [ -x "$p" ] && timeout 30 "$p" --cleanup >/dev/null 2>&1; done
for d in $devices; do ip link show "$d" >/dev/null 2>&1 && ip link delete "$d"; done
printf %s "$points" | while IFS= read -r m; do umount "$m" || umount -l "$m"; done 2>/dev/null
printf %s "$routes" | while read -r range protocol; do
  case $range in *:*) family=-6 ;; *) family=-4 ;; esac
  ip "$family" route flush root "$range" proto "$protocol" 2>/dev/null
done
stuck=
for ipt in iptables ip6tables; do # all other chains stay as they are
  command -v $ipt-save >/dev/null || continue
  rules=$($ipt-save 2>/dev/null)
  printf '%s\n' "$rules" | grep -qE "$chains" || continue
  printf '%s\n' "$rules" | grep -vE "$chains" | $ipt-restore 2>/dev/null || stuck="$stuck$ipt chains $chains$nl"
done
if command -v nft >/dev/null; then
  printf %s "$tables" | while read -r t; do nft delete table $t 2>/dev/null; done
fi
IFS=$nl; set -f
[ -z "$paths" ] || rm -f -- $paths # files and links alone: a record that was cut off may name a directory
# A kubelet deletes the logs of pods that are not its own: where one ran, all are ours.
[ ! -d "${kubelet_dir:-/var/lib/kubelet}/pods" ] || discard /var/log/pods /var/log/containers
discard $(set +f; binaries; kubelet_data; runtime_data)
set +f
discard $trees
if [ "${2:-}" = reinstall ]; then
  discard /run/containerd $state/artifacts
  for u in $(unset IFS; printf '%s\n' $units); do discard "$state/units/$u" "$state/former/$u"; systemctl reset-failed "${u%.*}.service" 2>/dev/null; done
  if [ -e $state/adopted ]; then # Other programs may have data in the runtime, so it is renamed.
    old=/var/lib/containerd/replaced.$(date -u +%Y%m%dT%H%M%SZ)
    mkdir -p "$old" && mv /var/lib/containerd/io.containerd.* "$old" 2>/dev/null && printf 'foreign\t%s\n' "$old"
  fi
  systemctl daemon-reload
  sync -f /var/lib
  left=$(binaries; ls -d /var/lib/containerd/io.containerd.metadata.*/* 2>/dev/null; for p in $(pods) $(programs); do echo "process $p"; done)
  if [ "$left" ]; then printf '%s\n' "$left" | sed "s/^/left$tab/"; else echo clean; fi
  exit 0
fi
unrestored=$(restore_settings)
stuck=$stuck${unrestored:+$unrestored$nl}
# Half of a file that was on its way here, or back.
config_files \( -name '.*.clusterctl-*' -o -name '*.former' \) -type f -exec rm -f -- {} +
rm -f /opt/clusterctl/.clusterctl-fetch.clusterctl-*
rmdir /var/lib/cni/networks /var/lib/cni/results /var/lib/cni 2>/dev/null # podman and others have theirs there
if [ "${2:-}" = keep ]; then # member and backups
  for d in /var/lib/etcd/member $backups; do [ ! -e $d ] || mv -T $d "$d.$(date -u +%Y%m%dT%H%M%SZ)"; done
else
  discard /var/lib/etcd/member $backups
  [ "$backups" ] || remove_own_snapshots
  for u in $state/users/*; do [ ! -e "$u" ] || userdel "${u##*/}" 2>/dev/null; done
fi
# The spec's mounts stop only now, because the data that was just deleted may have been on them.
unreverted=$(unset IFS; revert_all)
[ -z "$unreverted" ] || printf '%s\n' "$unreverted"
(unset IFS; swap_on)
discard $state/trial $state/trial.new $state/users $state/units $state/artifacts $state/former $state/swap /run/containerd /opt/containerd $audit_logs
# Directories that nobody else uses, deepest first; never a parent such as /opt.
config_files -type d -print | sort -r | while IFS= read -r d; do rmdir -- "$d"; done 2>/dev/null
rmdir /etc/systemd/logind.conf.d /etc/systemd/networkd.conf.d /etc/containerd/certs.d/* /etc/containerd/certs.d 2>/dev/null
rmdir /etc/systemd/system/etcd.service.d /etc/kubernetes /etc/cni/net.d /etc/cni /etc/containerd /opt/clusterctl /opt/cni/bin /opt/cni /var/lib/etcd /var/lib/kubelet /var/lib/containerd 2>/dev/null
(cd /usr/libexec 2>/dev/null && rmdir -p kubernetes/kubelet-plugins/volume/exec 2>/dev/null)
systemctl daemon-reload
# What is there now counts, not what was done.
left=$(
  printf %s "$stuck"
  traces
  for p in $(pods); do printf "process %s of a pod\n" "$p"; done
  mounts | sed 's/^/mount /'
  binaries
  for f in /var/lib/etcd/member $backups $paths; do { [ -e "$f" ] || [ -h "$f" ]; } && printf '%s\n' "$f"; done
)
[ -z "$left" ] || printf '%s\n' "$left" | sed "s/^/left$tab/"
find /etc/kubernetes/ /etc/cni/net.d/ ! -type d -printf 'foreign\t%p\n' 2>/dev/null
[ -z "$left" ] || exit 0
case $nl$unreverted in *"${nl}left$tab"*) exit 0 ;; esac
find /var/lib/kubelet/ /var/lib/containerd/ /opt/clusterctl/ -mindepth 1 -maxdepth 1 ! -name lost+found -printf 'foreign\t%p\n' 2>/dev/null
# The host's other files decide about kernel settings again.
PATH=$PATH:/usr/lib/systemd:/lib/systemd systemd-sysctl --prefix=net.bridge --prefix=net.ipv4.ip_forward \
  --prefix=net.ipv4.conf.all.forwarding --prefix=net.ipv6.conf.all.forwarding >/dev/null 2>&1
# Foreign files that the cluster's had replaced return: after the look, which would take them for the cluster's.
umask 022
[ ! -d $state/foreign ] || left=$(cd $state/foreign && find . ! -type d | while IFS= read -r f; do
  f=${f#.}
  mkdir -p "${f%/*}" && cp -a --remove-destination -- "$state/foreign$f" "$f" || printf 'left\t%s, which must be restored from %s\n' "$f" "$state/foreign$f"
done)
[ -z "$left" ] || { printf '%s\n' "$left"; exit 0; }
rm -f $state/foreign-units/kubelet.service $state/foreign-units/containerd.service # They stay disabled.
rmdir $state/foreign-units 2>/dev/null
[ ! -d $state/foreign-units ] || { systemctl daemon-reload && restore_unit_states; } ||
  { printf 'left\tthe state of the units that %s lists\n' $state/foreign-units; exit 0; }
discard $state/foreign-units
rm -f $state/installed $state/packages.log $state/profile $state/mounts $state/packed-keys* $state/*.new $state/*.prom
rm -rf $state/metrics
discard $state/identity.json $state/foreign $state/adopted # in this order: a removal that is cut off before needs both
rmdir $state 2>/dev/null
echo clean
