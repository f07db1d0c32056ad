# The kernel settings that clusterctl and the kubelet change, with the values that they set.
kernel_settings='net/ipv4/ip_forward=1
net/ipv6/conf/all/forwarding=1
kernel/panic=10
kernel/panic_on_oops=1
vm/overcommit_memory=1
vm/panic_on_oom=0'
# save_settings records them before the first change to a host.
save_settings() {
  [ ! -e "$state/installed" ] && [ ! -d "$state/units" ] || return 0
  for s in $kernel_settings; do
    was=$(cat "/proc/sys/${s%=*}" 2>/dev/null) && [ "$was" != "${s#*=}" ] || continue
    printf '%s %s %s\n' "${s%=*}" "${s#*=}" "$was"
  done >"$state/sysctl"
}
# reload_daemon makes firewalld or NetworkManager read its configuration, and waits until it has.
reload_daemon() {
  case $1 in
    firewalld) firewall-cmd --reload >&2 ;;
    *) systemctl reload "$1" ;;
  esac
}
# restore_settings runs after the cluster's files and devices are removed. It prints what it could not restore.
# A value that was changed again stays. So does forwarding if a bridge, such as podman's, may depend on it.
restore_settings() {
  for daemon in firewalld NetworkManager; do
    [ -e "$state/reloads/$daemon" ] || continue
    if ! systemctl is-active --quiet $daemon || reload_daemon $daemon; then rm -f "$state/reloads/$daemon"
    else printf 'the configuration that %s has loaded, because its reload failed\n' $daemon; fi
  done
  rmdir "$state/reloads" 2>/dev/null
  [ -f "$state/sysctl" ] || return 0
  while IFS=' ' read -r name ours was; do
    case $name in net/*) ! ls -d /sys/class/net/*/bridge >/dev/null 2>&1 || continue ;; esac
    [ "$(cat "/proc/sys/$name")" != "$ours" ] || echo "$was" >"/proc/sys/$name"
  done <"$state/sysctl"
  rm -f "$state/sysctl"
}
