#!/bin/sh
# Reports everything that would keep this machine from running a local cluster. "make up" runs it before the build.
# It changes nothing. The limits are those of the preflight checks.
PATH=$PATH:/usr/sbin:/sbin
failed=0
refuse() { echo "error: $*" >&2; failed=1; }
# existing prints the nearest directory of a path that exists.
existing() { if [ -d "$1" ]; then echo "$1"; else existing "$(dirname "$1")"; fi; }

[ "$(uname -s)" = Linux ] || { refuse "local clusters require Linux; use a Linux VM"; exit 1; }
[ "$(id -u)" = 0 ] || refuse 'local clusters require root; run: sudo env "PATH=$PATH" make up'
case $(uname -m) in x86_64 | aarch64) ;; *) refuse "architecture $(uname -m) is not supported; use amd64 or arm64" ;; esac
printf '5.13\n%s\n' "$(uname -r)" | sort -VC || refuse "kernel $(uname -r) is too old; upgrade to 5.13 or newer"
[ "$(awk '/^MemTotal/ { print $2 }' /proc/meminfo)" -ge $((1700 * 1024)) ] || refuse "a control plane requires 1700 MiB of memory"

if [ ! -e /sys/fs/cgroup/cgroup.controllers ] && ! grep -q name=systemd /proc/mounts; then
  refuse "systemd's cgroup hierarchy is not mounted; run: mkdir -p /sys/fs/cgroup/systemd && mount -t cgroup -o none,name=systemd cgroup /sys/fs/cgroup/systemd"
fi
for c in cpu cpuset memory pids; do
  grep -qsw $c /sys/fs/cgroup/cgroup.controllers || [ -d /sys/fs/cgroup/$c ] || refuse "the cgroup controller $c is disabled; boot with cgroup_enable=$c"
done

config=$(gzip -dc /proc/config.gz 2>/dev/null || cat "/boot/config-$(uname -r)" 2>/dev/null)
if [ "$config" ] || [ -d "/lib/modules/$(uname -r)" ]; then # otherwise a built-in module cannot be told from a missing one
  for m in overlay:OVERLAY_FS veth:VETH br_netfilter:BRIDGE_NETFILTER nf_conntrack:NF_CONNTRACK nf_tables:NF_TABLES vxlan:VXLAN; do
    case $config in *"CONFIG_${m#*:}=y"*) continue ;; esac
    [ -d "/sys/module/${m%:*}" ] || modprobe --dry-run --quiet "${m%:*}" 2>/dev/null ||
      refuse "the kernel module ${m%:*} is missing; install the modules of kernel $(uname -r)"
  done
fi

data=$(existing /var/lib/clusterctl/local)
case $(stat -fc %T "$data") in
  overlayfs | nfs | ecryptfs) refuse "$data cannot hold the upper layer of an overlay; mount ext4 or XFS at /var/lib/clusterctl" ;;
esac
for dir in "$data" "$(existing "${CLUSTERCTL_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/clusterctl}")"; do
  [ "$(df -Pk "$dir" | awk 'NR == 2 { print $4 }')" -ge $((2 << 20)) ] || refuse "$dir has less than 2 GiB free; free some space"
done
exit $failed
