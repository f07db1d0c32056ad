# Prints the vitals of a host, one fact per line; see ParseVitals. The arguments are the units that should run.
# Reading the journal ends after $journal_limit seconds.
for d in /opt/clusterctl/*/*/; do [ -d "$d" ] && printf 'disk %s\n' "$d"; done
case " $* " in *" kube-apiserver.service "*) # Only the installed unit says whether the API server uses the etcd balancer.
  ! systemctl show --property=Wants,Requires -- kube-apiserver.service 2>/dev/null | grep -q clusterctl-etcd-balancer ||
    set -- "$@" clusterctl-etcd-balancer.service ;;
esac
id='' pid=0 state='' since='' restarts=0 many=''
tell() {
  [ "$id" ] || return 0
  [ "$restarts" -lt 4 ] || many="$many UNIT=$id"
  if [ "$state" != active ]; then printf 'down %s %s%s\n' "$id" "$state" "$since"
  elif [ "$pid" -gt 0 ]; then
    printf 'running %s %s\n' "${id%.service}" "$(tr '\0' '\n' </proc/"$pid"/cmdline | sed -n '1p; /^--emulated-version=/p' | tr '\n' ' ')"
  fi
  id='' pid=0 state='' since='' restarts=0
}
# restarted searches the journal for SD_MESSAGE_UNIT_RESTART_SCHEDULED (sd-messages.h).
restarted() {
  { timeout "${journal_limit:-2}" journalctl --quiet --since=-1h --output=short-unix MESSAGE_ID=5eb03494b6584870a536b337290809b3 "$@" 2>/dev/null ||
    [ $? -ne 124 ] || printf '\nunchecked restarts\n'; } |
    sed -n -e '/^unchecked restarts$/p' -e 's/^\([0-9]*\)\..* \([^ ]*\.service\): .*/restarted \2 \1/p'
}
{ [ $# -eq 0 ] || systemctl show --property=Id,ActiveState,MainPID,ActiveExitTimestamp,NRestarts -- "$@" 2>/dev/null; echo; } | {
while IFS= read -r line; do
  case $line in
    Id=*) id=${line#*=} ;;
    MainPID=*) pid=${line#*=} ;;
    NRestarts=*) restarts=${line#*=} ;;
    ActiveState=*) state=${line#*=} ;;
    ActiveExitTimestamp=*' '*) since=" since ${line#* }" ;; # without the day of the week
    '') tell ;;
  esac
done
# shellcheck disable=SC2086 # Each word is a match for journalctl.
[ -z "$many" ] || restarted $many
}
# Free blocks, block size, free inodes and all inodes of etcd's file system.
[ ! -d /var/lib/etcd/member ] || stat -f -c 'etcd-disk %a %S %d %c' /var/lib/etcd/member
date '+now %s'
[ ! -f /etc/machine-id ] || echo "machine-id $(cat /etc/machine-id)"
[ ! -f /var/lib/clusterctl/identity.json ] || echo "identity $(tr -d '\n' </var/lib/clusterctl/identity.json)"
[ ! -f /etc/kubernetes/pki/ca.crt ] || echo "cluster-ca $(sha256sum </etc/kubernetes/pki/ca.crt)"
ip -o addr show scope global 2>/dev/null
grep -s '' /sys/class/net/*/mtu | sed 's,^/sys/class/net/,mtu ,; s,/mtu:, ,'
# An element of the set expires, unless clusterctl-policies renews it.
lease=$(nft list set inet clusterctl-tunnel lease 2>/dev/null) && case $lease in *elements*) ;; *) echo 'tunnel-lease expired' ;; esac
! grep -qsx ENABLED=yes /etc/ufw/ufw.conf || sed -n 's/^allow from \(.*\) to any app clusterctl$/admits ufw \1/p' /etc/ufw/clusterctl.rules 2>/dev/null
[ ! -f /etc/firewalld/ipsets/clusterctl.xml ] || ! systemctl is-active --quiet firewalld ||
  sed -n 's,^ *<entry>\(.*\)</entry>$,admits firewalld \1,p' /etc/firewalld/ipsets/clusterctl.xml
for f in /etc/cni/net.d/*.conf /etc/cni/net.d/*.conflist /etc/cni/net.d/*.json; do [ ! -f "$f" ] || printf 'cni %s\n' "$f"; done
sed -n 's/^clusterctl_proven_restore_\([a-z]*\)[a-z_]* \([0-9]*\)$/proven \1 \2/p' /var/lib/clusterctl/etcd-drill.prom 2>/dev/null || :
sed -n -e 's/^clusterctl_unattended_until_timestamp_seconds \([0-9]*\)$/unattended \1/p' \
  -e 's/^clusterctl_certificate_renewal_failed{name="\(.*\)"} 1$/unrenewed \1/p' /var/lib/clusterctl/renewal.prom 2>/dev/null || :
systemctl list-units --state=failed --plain --no-legend clusterctl-renewal.service etcd-backup.service etcd-drill.service 2>/dev/null |
  sed -n 's/^\([^ ]*\) .*/failed \1/p'
