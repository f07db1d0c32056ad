# shellcheck shell=sh
# Prints the ID of this boot. With an argument, it instead ends the boot with that ID, which has no effect if it is repeated.
LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; export LC_ALL PATH
set -eu
# Containers share the kernel's boot ID, so the start time of process 1 is appended.
boot=$(cat /proc/sys/kernel/random/boot_id)/$(sed 's/.*) //' /proc/1/stat | cut -d' ' -f20)
[ $# -gt 0 ] || printf '%s\n' "$boot"
[ "$boot" = "${1-}" ] && [ ! -e /run/clusterctl-rebooting ] || exit 0
systemctl reboot || [ "$(systemctl is-system-running)" = stopping ] || exit 75
: >/run/clusterctl-rebooting
