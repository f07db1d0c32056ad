#!/bin/sh
# Reports everything that would keep this machine from doing some work, before the compiler starts. It changes nothing.
# Arguments: "cluster" (the default) to run a local cluster, and one of "cli", "bundle" and "tests" to build up to that point.
# The argument "memory" prints the usable MiB.
PATH=$PATH:/usr/sbin:/sbin
failed=0
refuse() { echo "error: $*" >&2; failed=1; }
# existing prints the nearest directory of a path that exists.
existing() { if [ -d "$1" ]; then echo "$1"; else existing "$(dirname "$1")"; fi; }

# memory prints the MiB that this process can use, or nothing if that is unknown.
memory() {
  { awk '/^MemTotal/ { print int($2 / 1024) }' /proc/meminfo
    awk '/^[0-9]/ { printf "%.0f\n", $1 / 1048576 }' /sys/fs/cgroup/memory.max
    awk '/^[0-9]/ { printf "%.0f\n", $1 / 1048576 }' /sys/fs/cgroup/memory/memory.limit_in_bytes
  } 2>/dev/null | sort -n | head -n 1
}
# capable reports whether this process has the capability with the number $1.
capable() { [ $((0x$(sed -n 's/^CapEff:[[:space:]]*//p' /proc/self/status) >> $1 & 1)) = 1 ]; }

# Each line of needs has the MiB that a directory will hold, the MiB that must be free in any case, and the directory.
needs=
need() { needs="$needs$*
"; }
cache=${CLUSTERCTL_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/clusterctl}

# check_build takes the final sizes of Go's module cache, Go's build cache and clusterctl's cache, and the linker's memory.
check_build() {
  have=$(memory) swap=$(awk '/^SwapTotal/ { print int($2 / 1024) }' /proc/meminfo 2>/dev/null)
  [ $((${have:-$4} + ${swap:-0})) -ge "$4" ] || refuse "linking requires $4 MiB of memory, but there are $have MiB; add memory or swap, or build on another machine"
  need "$1" 0 "$(GOTOOLCHAIN=local go env GOMODCACHE 2>/dev/null || echo "$HOME/go/pkg/mod")"
  need "$2" 0 "$(GOTOOLCHAIN=local go env GOCACHE 2>/dev/null || echo "$HOME/.cache/go-build")"
  need "$3" 0 "$cache"
}

check_cluster() {
  [ "$(uname -s)" = Linux ] || { refuse "local clusters require Linux; use a Linux VM"; exit 1; }
  if [ "$(id -u)" != 0 ]; then
    refuse "local clusters require root; run: sudo env \"PATH=\$PATH\" make ${GOALS:-up}"
  elif ! capable 21 || ! capable 12; then
    refuse "local clusters require CAP_SYS_ADMIN and CAP_NET_ADMIN; use a VM, or a container that is started with --privileged"
    exit 1
  fi
  case $(uname -m) in x86_64 | aarch64) ;; *) refuse "architecture $(uname -m) is not supported; use amd64 or arm64" ;; esac
  printf '5.13\n%s\n' "$(uname -r)" | sort -VC || refuse "kernel $(uname -r) is too old; upgrade to 5.13 or newer"
  [ "$(memory)" -ge 1700 ] || refuse "a control plane requires 1700 MiB of memory"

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
  need 0 2048 "$data"
}

# shortages prints each file system that is too small for the needs on it. The command $1 prints the MiB in a directory.
shortages() {
  printf %s "$needs" | while read -r size free dir; do
    [ "$size" = 0 ] || size=$((size - $($1 "$dir")))
    echo "$((free + (size > 0 ? size : 0))) $(df -Pk "$(existing "$dir")" | awk 'NR == 2 { print $4, $6 }')"
  done | awk '{ need[$3] += $1; free[$3] = $2 / 1024 }
    END { for (m in need) if (free[m] < need[m]) printf "the file system at %s has %.1f GiB free, but %.1f GiB are required; free some space\n", m, free[m] / 1024, need[m] / 1024 }'
}
empty() { echo 0; }
used() { du -sk "$1" 2>/dev/null | awk '{ n = $1 } END { print int(n / 1024) }'; }

[ $# -gt 0 ] || set -- cluster
for work; do
  case $work in
    cli) check_build 1000 2000 0 1800 ;;
    bundle) check_build 1700 4500 550 2800 ;;
    tests) check_build 2500 6000 550 2800 ;;
    memory) memory ;;
    cluster) check_cluster ;;
    *) refuse "unknown argument $work" ;;
  esac
done
# Measuring the caches is slow, so it is done only if empty ones would not fit.
if [ "$(shortages empty)" ] && short=$(shortages used) && [ "$short" ]; then refuse "$short"; fi
exit $failed
