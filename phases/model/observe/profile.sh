# shellcheck shell=sh
# Prints the profile of a host, and the record of it, or with the argument "record" replaces that record.
# A line of a profile has a section, a key and a value, separated by tabs. A profile has no secrets, no counters, and
# nothing that pods, kube-proxy or a CNI change.
LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export LC_ALL PATH
record=/var/lib/clusterctl/profile
pod_devices='(veth|cni|flannel|cali|lxc|cilium|kube-|tunl|tun-|vxlan|nodelocaldns)'

mounts() {
  awk '$5 !~ /^\/(proc|dev|snap|sys\/(kernel|fs\/fuse)|run\/[^\/]*|var\/lib\/(containerd|docker))\/|\/(pods|plugins)\// {
    for (i = 7; $i != "-"; i++);
    print "mount\t" $5 "\t" $(i + 1) " " $6 ($(i + 3) ~ /^ro/ && $6 !~ /^ro/ ? ", read-only file system" : "")
  }' /proc/self/mountinfo
  awk 'NR > 1 { print "swap\t" $1 }' /proc/swaps
}

network() {
  ip -o link show | awk -v skip="^$pod_devices" '{ sub(/[@:].*/, "", $2) } $2 !~ skip {
    for (i = 4; i < NF; i++) if ($i ~ /^(mtu|qdisc|master|state)$/) print "link\t" $2 " " $i "\t" $(i + 1)
  }'
  ip -o address show scope global | awk -v skip="^$pod_devices" '$2 !~ skip && !/ temporary / { print "address\t" $4 " on " $2 }'
  { ip -o route show; ip -6 -o route show; } | grep -vE "dev $pod_devices|proto (bird|zebra|bgp)|^fe80" |
    sed -E 's/ (src|expires|pref|nhid|scope) [^ ]+//g; s/ +$//; s/^/route\t/; 200q'
  ip rule show | sed 's/\t/ /g; s/^/routing rule\t/; 50q'
  ip neighbour show nud permanent | grep -vE "dev $pod_devices" | sed 's/ *PERMANENT.*//; s/^/static neighbor\t/; 50q'
  for file in /etc/resolv.conf /run/systemd/resolve/resolv.conf /etc/nsswitch.conf; do
    [ ! -f $file ] || awk '$1 ~ /^(nameserver|search|options|hosts:)$/ { key = $1; $1 = ""; print "resolver\t" FILENAME " " key "\t" $0 }' $file
  done
  awk '{ sub(/#.*/, ""); $1 = $1 } NF > 1 && NR <= 100 { print "hosts entry\t" $0 }' /etc/hosts
}

firewall() {
  nft list tables | grep -vE ' (kube-proxy|flannel|cni|cilium|calico|clusterctl-policies|kube-network-policies)[^ ]*$' | while read -r _ family table; do
    nft --stateless --terse list table "$family" "$table"
  done | awk '{ $1 = $1 } $1 == "table" { table = $2 " " $3; next } $1 == "chain" { chain = $2; next } $1 == "}" { chain = "" }
    chain == "" || NF == 0 || /^type .*policy accept/ { next }
    { sub(/^type .*policy/, "policy"); print "firewall\t" table " " chain ": " $0 }'
  ! grep -qs . /proc/net/ip_tables_names || iptables-legacy-save | sed -nE 's/ \[[0-9:]+\]$//; s/^(-A|:.* DROP)/firewall\t&/p'
}

kernel() (
  printf 'identity\t%s\t%s\n' 'machine ID' "$(cat /etc/machine-id)" 'host name' "$(uname -n)"
  printf 'boot\tID\t%.8s\n' "$(cat /proc/sys/kernel/random/boot_id)"
  printf 'kernel\t%s\t%s\n' release "$(uname -r)" 'SELinux enforcement' "$(cat /sys/fs/selinux/enforce || echo 0)" \
    'cgroup controllers' "$(cat /sys/fs/cgroup/cgroup.controllers || echo v1)"
  tr ' ' '\n' </proc/cmdline | sed -nE 's/^(systemd\.unified|cgroup|ipv6\.|selinux|apparmor|lockdown|net\.ifnames|mem=|maxcpus)/kernel\tparameter &/p'
  cd /proc/sys && grep -s . fs/file-max fs/nr_open fs/inotify/* kernel/pid_max kernel/threads-max kernel/keys/*max* kernel/modules_disabled \
    user/max_*_namespaces vm/max_map_count vm/overcommit_memory vm/nr_hugepages net/bridge/bridge-nf-call-* net/core/somaxconn \
    net/netfilter/nf_conntrack_max net/ipv4/ip_forward net/ipv4/ip_local_*port* net/ipv4/ip_no_pmtu_disc net/ipv4/tcp_*mem net/ipv4/neigh/default/gc_thresh3 \
    net/ipv4/conf/*/rp_filter net/ipv4/conf/*/arp_ignore net/ipv[46]/conf/*/forwarding net/ipv6/conf/all/disable_ipv6 |
    grep -vE "/$pod_devices" | sed 's/\t/ /g; s/:/\t/; s,/,.,g; s/^/sysctl\t/'
)

units() {
  systemctl list-units --state=failed --plain --no-legend | awk '$1 !~ /\.scope$/ { print "failed unit\t" $1 }'
  find /etc/systemd/system -maxdepth 2 \( -lname /dev/null ! -name '*.conf' -printf 'masked unit\t%f\n' -o -type l -path '*.wants/*' -printf 'enabled unit\t%f\n' \)
  for unit in /run/systemd/units/invocation:*.service; do
    unit=${unit#*:}
    case $unit in *@* | etcd-* | systemd-hostnamed.* | systemd-timedated.* | packagekit.* | fwupd.*) continue ;; esac # These start on demand.
    [ -e "/usr/lib/systemd/system/${unit%.*}.timer" ] || [ -e "/etc/systemd/system/${unit%.*}.timer" ] || printf 'running unit\t%s\n' "$unit"
  done
}

packages() {
  # shellcheck disable=SC2016 # dpkg-query expands these.
  dpkg-query --show --showformat '${db:Status-Status}\t${Package}\t${Version}\n' | sed -n 's/^installed/package/p'
  command -v dpkg-query >/dev/null || rpm --query --all --nodigest --nosignature --queryformat 'package\t%{NAME}\t%{EVR}\n'
}

profile() {
  { mounts; network; firewall | grep -vE 'KUBE-|CNI-|FLANNEL|cali-|CILIUM|f2b-' | sed 500q; kernel; units; packages; } 2>/dev/null | sort -u
}

if [ "$1" = record ]; then
  umask 077
  # shellcheck disable=SC2086,SC2154 # mounts.sh sets these variables.
  undeclared_mounts $data_dirs >$undeclared.new 2>/dev/null && sync $undeclared.new && mv $undeclared.new $undeclared
  profile >$record.new && sync $record.new && mv $record.new $record
  exit
fi
profile | sed 's/^/now\t/'
since=-1h
if [ -s $record ]; then
  since=@$(stat -c %Y $record)
  printf 'recorded\t%s\n' "${since#@}"
  sed 's/^/then\t/' $record
  find /etc -xdev -path /etc/kubernetes/pki -prune -o ! -type d -cnewer $record -printf 'event\tmodified file\t%p\n' 2>/dev/null | sort | sed 20q
fi
timeout 3 journalctl --quiet --dmesg --priority=err --since="$since" --lines=20 --reverse --output=cat 2>/dev/null | sed 's/\t/ /g; s/^/event\tkernel error\t/'
