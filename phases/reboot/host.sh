# Steps of a rolling reboot on one host. $1 selects the step.
LC_ALL=C; export LC_ALL
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; export PATH
set -eu
umask 077

# boot identifies this boot. Containers share the kernel's boot ID, so the start time of process 1 is appended.
boot() { printf '%s/%s\n' "$(cat /proc/sys/kernel/random/boot_id)" "$(sed 's/.*) //' /proc/1/stat | cut -d' ' -f20)"; }

exits_with() {
  want=$1 code=0; shift
  "$@" >/dev/null 2>&1 || code=$?
  [ $code -eq "$want" ]
}

# needed prints why the host needs a reboot, or nothing.
needed() {
  for f in /run/reboot-required /run/reboot-needed; do
    [ ! -e $f ] || { echo "$f exists"; return; }
  done
  if exits_with 1 needs-restarting -r; then echo "needs-restarting reports updates"; return; fi
  booted=$(sed -n 's/^btime //p' /proc/stat)
  for f in /boot/vmlinuz-*; do
    if [ -e "$f" ] && [ "$(stat -c %Z "$f")" -gt "$booted" ]; then echo "$f was installed after the last boot"; return; fi
  done
}

# run executes standard input in a transient unit, which survives a lost connection. The lock makes a resumed run wait for it.
run() {
  script=$(mktemp /run/clusterctl-run.XXXXXX) since=$(date +%s) code=0
  cat >"$script"
  [ "$(wc -c <"$script")" -eq "$1" ] || { rm -f "$script"; echo "the command was truncated in transit" >&2; exit 1; }
  systemd-run --quiet --collect --service-type=oneshot --setenv=HOME=/root --property=SyslogIdentifier=clusterctl-run \
    flock --close /run/clusterctl-run.lock /bin/sh "$script" 2>/dev/null || code=$?
  rm -f "$script"
  [ $code -eq 0 ] || journalctl --quiet --identifier=clusterctl-run --since="@$since" --output=cat --no-pager | tail -n 20 >&2
  exit $code
}

# restart ends the boot $1. Repeating it has no effect.
restart() {
  [ "$(boot)" = "$1" ] && [ ! -e /run/clusterctl-rebooting ] || return 0
  systemctl reboot || [ "$(systemctl is-system-running)" = stopping ] || exit 75
  : >/run/clusterctl-rebooting
}

"$@"
