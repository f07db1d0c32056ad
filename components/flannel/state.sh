# pod_links prints "SANDBOX DEVICE" for the host end of each pod's veth pair, from the CNI result cache.
pod_links() {
  grep -soH '"veth[0-9a-f]*"' /var/lib/cni/results/cbr0-* | while IFS='"' read -r file veth _; do
    file=${file##*/cbr0-}
    [ ! -e "/sys/class/net/$veth" ] || printf '%s %s\n' "${file%%-*}" "$veth"
  done
}

# host_port_rules prints the rules of both backends of the portmap plugin. It fails if a query fails.
host_port_rules() {
  for tool in iptables ip6tables; do
    ! command -v $tool >/dev/null || $tool -w 5 -t nat -S || [ ! -e /proc/net/if_inet6 -a $tool = ip6tables ] || return 1
  done
  command -v nft >/dev/null || return 0
  listed=$(nft list tables) || return 1
  for family in ip ip6; do
    case $listed in *"table $family cni_hostport"*) nft list table $family cni_hostport || return 1 ;; esac
  done
}

# unmapped_pods prints each sandbox that has host ports but no rules for them. portmap puts the sandbox ID in its comments.
unmapped_pods() (
  files=$(grep -sil '"hostPort":[1-9]' /var/lib/cni/results/cbr0-*)
  [ "$files" ] && rules=$(host_port_rules) || exit 0
  pod_links | while IFS=' ' read -r sandbox _; do
    case $rules in *"$sandbox"*) continue ;; esac
    case $files in *"$sandbox"*) echo "$sandbox" ;; esac
  done
)

# flannel_state prints what flanneld and the bridge plugin have configured, for ParseState. A line "[NAME]" starts a
# section, and "unknown" marks a section whose command failed.
flannel_state() {
  echo '[subnet]'
  [ ! -r /run/flannel/subnet.env ] || while IFS= read -r l; do printf '%s\n' "$l"; done </run/flannel/subnet.env
  for dev in flannel.1 flannel-v6.1; do
    [ -e /sys/class/net/$dev ] || continue
    family=-6 heading=mac6
    [ $dev != flannel.1 ] || family=-4 heading=mac
    read -r mac </sys/class/net/$dev/address
    printf '[%s]\n%s\n' $heading "$mac"
    echo '[address]'; ip $family -o addr show dev $dev scope global up || echo unknown
    echo '[route]'; ip $family route show dev $dev || echo unknown
    echo '[neighbor]'; ip $family neigh show dev $dev nud permanent || echo unknown
    echo '[fdb]'; bridge fdb show dev $dev || echo unknown
  done
  if [ -e /sys/class/net/cni0 ]; then
    read -r flags </sys/class/net/cni0/flags
    [ $((flags & 1)) = 1 ] || printf '[down]\ncni0\n'
    echo '[bridge]'; ip -o addr show dev cni0 scope global || echo unknown
  fi
  echo '[pod]'
  [ ! -d /var/lib/cni/results ] || pod_links | while IFS=' ' read -r _ veth; do
    if [ -e "/sys/class/net/$veth/master" ]; then echo attached; elif [ -e "/sys/class/net/$veth" ]; then echo detached; fi
  done
  [ ! -d /var/lib/cni/results ] || [ -z "$(unmapped_pods)" ] || printf '[unmapped]\nyes\n'
} 2>/dev/null

# repair_bridge makes cni0 match the subnets that flanneld holds, then stops each pod that is not attached to cni0 or has
# lost its host ports. The kubelet recreates those pods with new addresses. An interrupted repair can be repeated.
repair_bridge() (
  gateways=$(sed -n 's/^FLANNEL_\(IPV6_\)\{0,1\}SUBNET=//p' /run/flannel/subnet.env) && [ "$gateways" ] || exit 1
  printf '%s\n' "$gateways" | while read -r gateway; do
    case $gateway in *:*) family=-6 dev=flannel-v6.1 ;; *) family=-4 dev=flannel.1 ;; esac
    # A route that remains from the node that had this subnet before.
    ip $family route flush root "$gateway" dev $dev proto boot || exit 1
    [ -e /sys/class/net/cni0 ] || continue
    addresses=$(ip $family -o addr show dev cni0 scope global) || exit 1
    case $addresses in
      '' | *" $gateway "*) ip link set cni0 up && ip addr replace "$gateway" dev cni0 ;;
      *) ip link delete cni0 ;;
    esac || exit 1
  done || exit 1
  unmapped=$(unmapped_pods)
  pod_links | while IFS=' ' read -r sandbox veth; do
    case $unmapped in *"$sandbox"*) ;; *) [ ! -e "/sys/class/net/$veth/master" ] || continue ;; esac
    containers=$(crictl ps --quiet --pod "$sandbox")
    [ -z "$containers" ] || crictl stop --timeout 30 $containers
    crictl --timeout 1m stopp "$sandbox" || [ ! -e "/sys/class/net/$veth" ] || exit 1
  done >&2
)
