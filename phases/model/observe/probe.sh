# Reports facts of this host and changes nothing; on one that is no cluster's it writes 20 KiB for a moment to see how fast
# etcd could. Standard input has requests, one
# "kind<TAB>name" a line. The answer is sections: a line "@<TAB>name", then lines as the programs
# and files have them. Starting a process is what costs time here: every list is answered by one,
# and nothing is filtered or rewritten that can be read elsewhere. $1: services that make swap.
LC_ALL=C; export LC_ALL
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; export PATH
tab='	' nl='
'
identity=/var/lib/clusterctl/identity.json
swappers=$1
# A file that was cut off does not end this way.
named=
[ -r $identity ] && while IFS= read -r l; do [ "$l" = '}' ] && named=1; done <$identity
section() { printf '@\t%s\n' "$1"; }
section clock; date +%s.%N
programs= paths= trees= files= units= sysctls= modules= images= tables= report= owner= domains= reads= settings=
while IFS=$tab read -r kind name; do
  case $kind in
    path) paths=$paths$name$nl ;;
    tree) trees=$trees$name$nl ;;
    file) paths=$paths$name$nl; files=$files$name$nl ;;
    unit) units=$units$name$nl ;;
    sysctl) sysctls=$sysctls$name$nl ;;
    module) modules=$modules$name$nl ;;
    images) images=1 ;;
    tables) tables=1 ;;
    program) programs=$programs$name$nl ;;
    report) report=1 owner=1 ;;
    owner) owner=1 ;;
    package | owner-id | other-unit) settings=$settings$kind$tab$name$nl ;;
  esac
done

search_domains() {
  [ -r /etc/resolv.conf ] || return 0
  while IFS=" $tab" read -r word rest || [ -n "$word" ]; do
    case $word in search | domain) domains="$domains $rest" ;; esac
  done </etc/resolv.conf
}

# lookups prints the search domains under which a made-up name resolves.
lookups() {
  IFS=" $tab"
  for d in $domains; do
    [ "${d%.}" ] && { timeout 1 getent ahosts "clusterctl-no-such-host-$$.${d%.}." >/dev/null 2>&1 && printf '%s\n' "$d"; } &
  done
  wait
}

# module_facts: a module that is built in shows only where it has parameters, or by what it makes.
module_facts() {
  unsure=
  section module
  for m in $modules; do
    made=/none
    case $m in
      br_netfilter) made=/proc/sys/net/bridge ;;
      nf_conntrack) made=/proc/sys/net/netfilter/nf_conntrack_max ;;
      ip_vs) made=/proc/net/ip_vs ;;
    esac
    if [ -d "/sys/module/$m" ] || [ -e $made ]; then printf '%s loaded\n' "$m"
    else printf '%s absent\n' "$m"; unsure=$unsure$m$nl; fi
  done
  [ "$unsure" ] || return 0
  section modprobe; loads=$(modprobe --show-depends -a $unsure 2>/dev/null); printf '%s\n' "$loads"
  case $nl$loads in *"${nl}install "*) # a command in place of a module, whose name is not said
    section install; grep -RnsE --include='*.conf' '^[[:space:]]*install[[:space:]]' /etc/modprobe.d /run/modprobe.d /usr/lib/modprobe.d /lib/modprobe.d ;;
  esac
  if [ -r /proc/config.gz ]; then section kconfig; gzip -dc /proc/config.gz 2>/dev/null | grep -E '^CONFIG_(OVERLAY_FS|BRIDGE_NETFILTER|NF_CONNTRACK|NF_TABLES|VXLAN|IP_VS|IP_VS_RR)=y'
  else case $unsure in *nf_tables*) nft list tables >/dev/null 2>&1 && { section module; echo nf_tables loaded; } ;; esac fi
}

# boot_swap prints what the next boot starts that makes swap: units from fstab, by partition type, of
# compressed memory, and services that do it themselves.
boot_swap() {
  seen=' '
  section bootswap
  for f in /run/systemd/generator*/*.wants/*.swap /run/systemd/generator*/*.requires/*.swap \
    /etc/systemd/system/*.wants/*.swap /etc/systemd/system/*.requires/*.swap /usr/lib/systemd/system/*.wants/*.swap \
    /etc/systemd/system/*.wants/*swap*.service /etc/systemd/system/*.wants/zram*.service; do
    u=${f##*/}
    case $u in *.service) case " $swappers " in *" $u "*) ;; *) continue ;; esac ;; esac
    [ -h "$f" ] && [ ! -c "/etc/systemd/system/$u" ] || continue
    case $seen in *" $u "*) continue ;; esac
    seen="$seen$u "
    printf '%s\n' "$u"
  done
}

# proxy_files keeps what a drop-in names as EnvironmentFile= (systemd.exec(5)), where that sets a web proxy: such a file wins
# over what our units say.
proxy_files() {
  while IFS="=$tab " read -r name value || [ "$name" ]; do
    [ "$name" = EnvironmentFile ] || continue
    grep -qsiE "^[[:space:]]*(https?|all)_proxy=[\"']?[^\"'[:space:]]" /dev/null ${value#-} && proxied=$proxied$value$nl
  done <"$1"
}

# configured lists the files that settings of ours are merged with, those that hide their namesakes first: fragments
# of our units and of all services, kernel settings, pod networks. They are read with everything else.
configured() {
  lib=/lib packaged= proxied=
  [ -h /lib ] && lib=/none
  section ours; printf %s "$units"
  section config
  for f in /etc/systemd/system.control/*service.d/*.conf /run/systemd/system.control/*service.d/*.conf \
    /run/systemd/transient/*service.d/*.conf /run/systemd/generator.early/*service.d/*.conf /etc/systemd/system/*service.d/*.conf \
    /run/systemd/system/*service.d/*.conf /run/systemd/generator/*service.d/*.conf /usr/local/lib/systemd/system/*service.d/*.conf \
    /usr/lib/systemd/system/*service.d/*.conf $lib/systemd/system/*service.d/*.conf /run/systemd/generator.late/*service.d/*.conf \
    /etc/sysctl.d/*.conf /run/sysctl.d/*.conf /usr/local/lib/sysctl.d/*.conf /usr/lib/sysctl.d/*.conf $lib/sysctl.d/*.conf /etc/sysctl.conf \
    /etc/cni/net.d/*.conf /etc/cni/net.d/*.conflist /etc/cni/net.d/*.json /etc/containerd/conf.d/*.toml; do
    [ -e "$f" ] && [ ! -d "$f" ] || continue
    case $f in
      *service.d/*)
        u=${f%service.d/*} u=${u##*/} # kubelet. or, for all units that begin so, kube-.
        case $u in *-.) u=${u%.} ;; esac
        case $nl$units in *"$nl$u"*) ;; *) continue ;; esac
        case $u$f in [!/]*/lib/systemd/*) packaged=$packaged$f$nl ;; *) proxy_files "$f" ;; esac ;;
      /etc/sysctl.d/*) [ "$f" -ef /etc/sysctl.conf ] && f=$f$tab/etc/sysctl.conf ;;
    esac
    printf '%s\n' "$f"
    reads=$reads${f%$tab*}$nl
  done
  [ -z "$proxied" ] || { section proxy; printf %s "$proxied"; }
  [ "$packaged" ] || return 0
  section package
  printf %s "$packaged" | while IFS= read -r f; do
    dpkg -S "*${f#/usr}" 2>/dev/null || rpm -qf --queryformat "%{NAME}: $f\n" "$f" 2>/dev/null
  done
}

# forward prints the chains of nftables and iptables that drop what the host passes on, each behind the rules of its table
# that accept, or lead to such: ufw and others keep theirs in chains of their own.
forward() {
  nft list chains 2>/dev/null | while IFS="$tab " read -r kind a b rest; do
    case $kind-$rest in
      table-*) table="$a $b" ;;
      chain-*) chain=$a ;;
      type-forward*"policy drop"*)
        nft list table $table | grep -E 'chain|accept|jump|goto'
        printf 'chain %s %s\n' "$table" "$chain" ;;
    esac
  done
}

# filled_tables lists the nftables tables, without those of ours that were emptied: nft flush table keeps the chains.
filled_tables() {
  listed=$(nft list tables 2>/dev/null) || return 0
  printf '%s\n' "$listed" | while IFS=' ' read -r _ family name; do
    case $name in kube-proxy) chain=nat-prerouting ;; flannel-ipv?) chain=postrtg ;; clusterctl-tunnel) chain=input ;; *) chain= ;; esac
    [ -z "$chain" ] || case $(nft list chain "$family" "$name" $chain 2>/dev/null) in *jump* | *masquerade* | *drop*) ;; *) continue ;; esac
    printf 'table %s %s\n' "$family" "$name"
  done
  echo all
}

# advertised prints the devices whose default route the kernel has from router advertisements and drops once the host forwards.
advertised() {
  ip -6 route show default proto ra 2>/dev/null | while read -r route; do
    route=${route#*dev } device=${route%% *} accept=
    { read -r accept <"/proc/sys/net/ipv6/conf/$device/accept_ra"; } 2>/dev/null # fails: read byte by byte it has no end of line
    [ "$accept" = 1 ] && printf '%s\n' "$device"
  done
}

# own_tool sets $tool to the host's own copy of a command, skipping the link to the bundle's.
own_tool() {
  rest=$PATH:
  while [ "$rest" ]; do
    tool=${rest%%:*}/$1 rest=${rest#*:}
    for f in /opt/clusterctl/netfilter/*/clusterctl-netfilter; do [ "$tool" -ef "$f" ] && continue 2; done
    [ -x "$tool" ] && return
  done
  return 1
}

# dns_pods prints where the kubelet reads name servers, and each running pod of cluster DNS with the servers that it got.
dns_pods() {
  set -- /var/log/pods/kube-system_coredns-*
  [ -d "$1" ] || return 0
  section kubelet-resolver; grep -hs -e '^resolvConf:' -e --resolv-conf /etc/kubernetes/kubelet-config.yaml /etc/systemd/system/kubelet.service
  section dns-pod
  for f in $(grep -lsx coredns /proc/[0-9]*/comm); do
    f=${f%/comm}/root/etc servers=
    read -r pod <"$f/hostname" || continue
    set -- /var/log/pods/kube-system_"$pod"_*
    [ -d "$1" ] || continue
    while IFS=' ' read -r word server; do [ "$word" != nameserver ] || servers="$servers $server"; done <"$f/resolv.conf"
    printf '%s\n' "$pod$servers"
  done 2>/dev/null
}

# selinux_parts asks the kernel whether its policy knows a runtime's type. The file "context" only validates.
selinux_parts() {
  [ -e /sys/fs/selinux/context ] || return 0
  section selinux
  command -v semodule >/dev/null && command -v restorecon >/dev/null && echo tools
  for type in container_runtime_exec_t dockerd_exec_t; do
    printf 'system_u:object_r:%s:s0' $type 2>/dev/null >/sys/fs/selinux/context && echo containers
  done
}

machine() {
  selinux_parts
  dns_pods
  if [ -e /etc/systemd/system/kube-apiserver.service ] && [ -s /etc/kubernetes/kubelet-config.yaml ]; then
    section control-plane-taints; grep -cs 'key: node-role.kubernetes.io/control-plane$' /etc/kubernetes/kubelet-config.yaml
  fi
  section systemd; systemctl show --property=Version --property=Environment 2>/dev/null
  section arch; { read -r arch </proc/sys/kernel/arch; } 2>/dev/null && printf '%s\n' "$arch" || uname -m
  section container; [ -r /run/systemd/container ] || systemd-detect-virt --container 2>/dev/null
  section nft; own_tool nft && "$tool" --version 2>/dev/null
  section forward; forward
  section off
  for f in /sys/class/net/cni0 /sys/class/net/flannel*; do
    { read -r flags <$f/flags; } 2>/dev/null && [ $((flags & 1)) = 0 ] && printf '%s\n' "${f##*/}"
  done
  section address; ip -o addr show scope global 2>/dev/null
  section mtu
  for f in /sys/class/net/*; do
    case ${f##*/} in veth????????* | cali* | lxc*) continue ;; esac # of pods
    { read -r mtu <"$f/mtu"; } 2>/dev/null && printf '%s %s\n' "${f##*/}" "$mtu"
  done
  section flannel; flannel_state
  section advertised; advertised
  set --
  for d in / /var/lib /opt /etc /usr/local/bin /var/lib/etcd /var/lib/containerd /var/lib/kubelet /var/log /var/log/pods /opt/cni/bin /opt/clusterctl; do [ -d $d ] && set -- "$@" $d; done
  section dirs; printf '%s\n' "$@"
  section registry; grep -ls '^# Written by clusterctl' /etc/containerd/certs.d/*/hosts.toml | while IFS= read -r f; do f=${f%/*}; printf '%s\n' "${f##*/}"; done
  section disk; df -Pk "$@" 2>/dev/null
  section inodes; df -Pi "$@" 2>/dev/null
  missing_mounts
  hung_mounts
  covered_etcd_data
  [ -e /etc/resolv.conf ] || { section resolver; echo missing; }
  [ ! -d /usr/lib/firewalld/policies ] || { section firewalld; echo policies; }
  if [ -d /usr/lib/firewalld/policies ] && systemctl is-active --quiet firewalld; then
    section firewalld-zones; firewall-cmd --get-default-zone 2>/dev/null && firewall-cmd --list-all-zones 2>/dev/null
  fi
  section program
  for p in ipset iptables nft; do own_tool $p && printf '%s\n' $p; done
  for p in apparmor_parser awk chmod chown cp date dd df find grep ip journalctl ln mkdir modprobe mount mv rm sed \
    sha256sum stat swapoff sync systemctl tr umount useradd $programs; do
    command -v $p >/dev/null && printf '%s\n' $p
  done
  section file
  grep -asE ' 0A 00000000:|^(MemTotal|Uid|CapBnd|Cpus_allowed_list):|^[0-9]+ [0-9]+ [0-9:]+ [^ ]+ (/|/var|/var/lib|/opt|/etc|/usr|/usr/local|/usr/local/bin|/var/opt|/var/lib/etcd|/var/lib/containerd|/var/lib/kubelet) |^[[:space:]]*flush ruleset' \
    /dev/null /proc/meminfo /proc/self/status /proc/net/tcp /proc/net/tcp6 /proc/self/mountinfo /etc/nftables.conf /etc/sysconfig/nftables.conf
  if [ ! -e /sys/fs/cgroup/cgroup.controllers ]; then
    section cgroup1
    for d in /sys/fs/cgroup/*; do [ -d "$d" ] && printf '%s\n' "${d##*/}"; done
  fi
  section kept-etcd
  for f in /var/lib/etcd/member.* /var/lib/etcd/backups.*; do [ -d "$f" ] && printf '%s\n' "$f"; done
  section foreign
  for f in /var/lib/etcd/member /etc/kubernetes/manifests/*.yaml /etc/kubernetes/manifests/*.json /etc/kubernetes/kubelet.conf \
    /etc/kubernetes/admin.conf /var/lib/rancher/k3s /var/lib/rancher/rke2 /etc/rancher/k3s /etc/rancher/rke2 /var/lib/k0s /var/snap/microk8s/current \
    /usr/lib/systemd/system/containerd.service /usr/lib/systemd/system/docker.service /run/containerd/containerd.sock; do
    [ -e "$f" ] && printf '%s\n' "$f"
  done
  [ "$named" ] || { section listener; ss -Hltnp 2>/dev/null; syncs; }
  # An installed host can get the etcd balancer later. Its ports are 1D15 and 1D16.
  [ ! "$named" ] || [ -h /run/systemd/units/invocation:clusterctl-etcd-balancer.service ] ||
    ! grep -qs ':1D1[56] 0*:0000 0A' /proc/net/tcp /proc/net/tcp6 || { section listener; ss -Hltnp 2>/dev/null; }
}

# syncs tells how long ten small writes take that reach the disk, where etcd's data will be.
syncs() {
  section sync
  d=/var/lib/etcd
  [ -d $d ] || d=/var/lib
  f=$(mktemp $d/.clusterctl-sync.XXXXXX 2>/dev/null) || return 0
  dd if=/dev/zero of="$f" bs=2048 count=10 oflag=dsync 2>&1
  rm -f "$f"
}

# stranger looks for what else tells whose a host is that does not say it.
stranger() {
  section device; for f in /sys/class/net/*; do printf '%s\n' "${f##*/}"; done
  section route; { ip -o route show | sed 1000q; ip -6 -o route show | sed 1000q; } 2>/dev/null # a router has far more
  section trace; traces
}

facts() {
  IFS=$nl; set -f
  if [ "$paths" ]; then section path; find $paths -maxdepth 0 -printf '%p\t%y\t%m\t%u:%g\t%s\t%T@\t%C@\t%l\t%n\n' 2>/dev/null; fi
  if [ "$trees" ]; then section tree; find $trees -mindepth 1 -maxdepth 1 -printf '%H\n' 2>/dev/null; fi
  set -- # The sha256sum of the Rust coreutils stops at the first file that it cannot open.
  for f in $files; do [ ! -f "$f" ] || set -- "$@" "$f"; done
  if [ $# -gt 0 ]; then
    section sum
    sha256sum -- "$@" 2>/dev/null || for f; do sha256sum -- "$f" 2>/dev/null; done
  fi
  if [ "$units" ]; then
    section unit
    shown=$(systemctl show --property=Id,ActiveState,SubState,UnitFileState,NRestarts,MainPID,NeedDaemonReload,ExecReload -- $units 2>/dev/null)
    printf '%s\n' "$shown"
    for line in $shown; do case $line in MainPID=0) ;; MainPID=*) reads=$reads/proc/${line#*=}/cmdline$nl ;; esac; done
  fi
  [ -z "$modules" ] || module_facts
  for s in $sysctls; do
    case $s in
      */*) s=$(printf %s "$s" | tr ./ /.) ;;
      *) while :; do case $s in *.*) s=${s%%.*}/${s#*.} ;; *) break ;; esac; done ;;
    esac
    reads=$reads/proc/sys/$s$nl
  done
  set +f
  section file
  grep -as '' /dev/null /proc/sys/kernel/random/boot_id /proc/swaps /etc/fstab /proc/filesystems /var/lib/clusterctl/units/* /var/lib/clusterctl/reloads/* /var/lib/clusterctl/artifacts/* /var/lib/clusterctl/installed $reads
  section unloaded # services that have lost the cluster's configuration
  [ -z "$(missing_ufw_rules)" ] || echo ufw
  [ ! -e /etc/selinux/clusterctl.cil ] || [ -z "$(restorecon -Rinv /opt/clusterctl /etc/kubernetes/pki 2>/dev/null)" ] || echo selinux
  setting_facts "$settings"
  boot_swap
  if [ "$images" ] && [ -S /run/containerd/containerd.sock ]; then section image; ctr --namespace k8s.io images list 2>/dev/null; fi
  if [ "$tables" ]; then section table; filled_tables; fi
  if [ "$owner" ]; then
    for f in /var/lib/etcd/member/wal/*.wal; do
      [ -f "$f" ] && { section wal; od -A n -v -t x1 -N 256 "$f"; break; }
    done
    [ "$named" ] || stranger
  fi
  [ -z "$report" ] || machine
}

[ -z "$owner" ] || reads=$identity$nl/etc/kubernetes/pki/ca.crt$nl/etc/kubernetes/pki/etcd/ca.crt$nl/etc/kubernetes/pki/front-proxy-ca.crt$nl
if [ "$report" ]; then
  search_domains
  configured
  for u in systemd-timesyncd chrony chronyd ntp ntpd ntpsec openntpd firewalld ufw nftables NetworkManager systemd-networkd; do
    # systemd is slow to report a missing unit. A unit that runs has an invocation link, and an enabled one has a file.
    for f in /run/systemd/units/invocation: /etc/systemd/system/ /run/systemd/system/ /usr/local/lib/systemd/system/ /usr/lib/systemd/system/ /lib/systemd/system/; do
      [ -h "$f$u.service" ] || [ -e "$f$u.service" ] || continue
      units=$units$u.service$nl
      break
    done
  done
  found=
  [ "$named" ] || found=nf_tables # where the cluster runs it is there; a built-in one takes time to find
  for m in overlay br_netfilter nf_conntrack vxlan $found; do
    case $nl$modules in *"$nl$m$nl"*) ;; *) modules=$modules$m$nl ;; esac
  done
  for f in /proc/1/comm /proc/cgroups /sys/fs/cgroup/cgroup.controllers \
    /proc/sys/kernel/ostype /proc/sys/kernel/osrelease /proc/sys/kernel/hostname /etc/machine-id /run/systemd/container \
    /proc/sys/fs/inotify/max_user_instances /proc/sys/fs/inotify/max_user_watches \
    /etc/resolv.conf /run/systemd/resolve/resolv.conf /etc/os-release /etc/ufw/ufw.conf /sys/fs/selinux/enforce /sys/module/apparmor/parameters/enabled \
    /var/lib/kubelet/cpu_manager_state /var/lib/kubelet/memory_manager_state \
    /etc/systemd/system/kube-apiserver.service /etc/systemd/system/kube-controller-manager.service /etc/systemd/system/clusterctl-policies.service; do
    reads=$reads$f$nl
  done
fi
if [ "$domains" ] && command -v getent >/dev/null && command -v timeout >/dev/null; then
  lookups </dev/null | { facts </dev/null; section wildcard; while IFS= read -r d; do printf '%s\n' "$d"; done; }
else
  facts </dev/null
fi
section clock; date +%s.%N
