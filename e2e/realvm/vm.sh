#!/usr/bin/env bash
# Manages a Debian VM under QEMU's software emulation. The VM has its own kernel, cgroup v2, AppArmor, swap in fstab,
# systemd-resolved and a sudo user. It has no route to the outside. Its second interface, 10.89.20.50, is the tap device vm$VM_PORT.
#
#   vm.sh create    create a new disk and SSH keys (the packages are downloaded once)
#   vm.sh start     power on and wait for sshd
#   vm.sh kill      cut the power
#   vm.sh ssh CMD   run a shell command as root
#
#   VM_DIR    directory of the VM
#   PROFILE   name of a file in profiles, which adds packages and settings (default debian)
#   VM_PORT   SSH port on 127.0.0.1 (default 2222)
#   VM_SLOW   factor by which the guest's clock runs slow (default 5), so that periodic work leaves the emulated CPU some time
set -euo pipefail
dir=$(realpath -m "${VM_DIR:?}") port=${VM_PORT:-2222}
tree=$dir/tree

# A subset of Debian's cloud image, which has iptables but no nft. dnsmasq stands in for the network's name server.
packages=apparmor,ca-certificates,dbus,dnsmasq-base,e2fsprogs,iproute2,iptables,libpam-systemd,netbase
packages+=,openssh-server,procps,sudo,systemd-resolved,systemd-sysv,udev
# Not installed: apt finds these and their dependencies in a repository on the VM's disk.
available=open-iscsi
profile=$(dirname "$0")/profiles/${PROFILE:-debian}.sh
source "${profile%/*}/debian.sh"
source "$profile"
packages+=,linux-image-cloud-$arch${more_packages:+,$more_packages}

put() { mkdir -p "$tree${1%/*}" && cat >"$tree$1"; }
running() { [ -s "$dir/pid" ] && grep -qsF "$dir/disk" "/proc/$(cat "$dir/pid")/cmdline"; }
login() {
  ssh -F /dev/null -p "$port" -i "$dir/key" -o IdentitiesOnly=yes -o BatchMode=yes -o ConnectTimeout=45 \
    -o ServerAliveInterval=60 -o UserKnownHostsFile="$dir/known_hosts" admin@127.0.0.1 "sudo sh -ec $(printf %q "$1")"
}

index_packages() (
  cd "$tree/srv/debs"
  for downloaded in *.deb; do
    deb=${downloaded%%_*}.deb # apt would decode the escaped epoch in the name
    mv "$downloaded" "$deb"
    dpkg-deb --field "$deb"
    printf 'Filename: ./%s\nSize: %s\nSHA256: %.64s\n\n' "$deb" "$(stat -c %s "$deb")" "$(sha256sum <"$deb")"
  done >Packages
  echo 'deb [trusted=yes] file:/srv/debs ./' | put /etc/apt/sources.list
  echo update_initramfs=no | put /etc/initramfs-tools/update-initramfs.conf # QEMU boots the initrd of the tree, not of the disk
)

bootstrap() {
  rm -rf --one-file-system "$tree" "$dir/packages"
  before_bootstrap
  unshare --mount mmdebstrap --quiet --variant=minbase --architectures="$arch" --include="$packages" --dpkgopt=force-unsafe-io \
    --essential-hook='mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/usr/share/initramfs-tools/modules.d"' \
    --essential-hook='printf "MODULES=list\nRESUME=none\nFSTYPE=ext4\n" >"$1/etc/initramfs-tools/conf.d/vm"' \
    --essential-hook='printf "virtio_pci\nvirtio_blk\next4\n" >"$1/usr/share/initramfs-tools/modules.d/vm"' \
    --skip=essential/unlink --dpkgopt=path-exclude='/usr/share/doc/*' --aptopt='APT::Keep-Downloaded-Packages "true"' \
    --customize-hook='cp -al "$1/var/cache/apt/archives" "$1/var/cache/vm" && mkdir -p "$1/srv/debs/partial"' \
    --customize-hook="APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG apt-get -qq install --download-only -o Dir::Cache::Archives=\"\$1/srv/debs\" $available" \
    "$suite" "$tree"
  chroot "$tree" useradd --create-home --shell /bin/bash admin
  customize
  rm -r "$tree/var/cache/vm" # the installed packages, which only customize reads
  index_packages
  echo "$suite $packages $available" >"$dir/packages"
}

configure() {
  echo vm-1 | put /etc/hostname
  printf '127.0.0.1 localhost\n127.0.1.1 vm-1\n' | put /etc/hosts
  tr -d - </proc/sys/kernel/random/uuid | put /etc/machine-id
  printf '/dev/vda / ext4 defaults 0 1\nLABEL=swap none swap sw 0 0\n' | put /etc/fstab
  echo 'admin ALL=(ALL) NOPASSWD: ALL' | put /etc/sudoers.d/admin
  ln -sf ../run/systemd/resolve/stub-resolv.conf "$tree/etc/resolv.conf"
  printf '[Resolve]\nFallbackDNS=\nLLMNR=no\nMulticastDNS=no\n' | put /etc/systemd/resolved.conf.d/vm.conf
  put /etc/systemd/network/50-vm.network <<END
[Match]
MACAddress=52:54:00:00:00:01
[Network]
Address=10.0.2.15/24
Address=10.0.2.53/24
Gateway=10.0.2.2
DNS=10.0.2.53
IPv6AcceptRA=no
END
  printf '[Match]\nMACAddress=52:54:00:00:00:02\n[Network]\nAddress=10.89.20.50/24\nIPv6AcceptRA=no\n' | put /etc/systemd/network/50-tap.network
  put /etc/systemd/system/names.service <<END
[Unit]
Description=Name server that knows only outside.test
StartLimitIntervalSec=0
[Service]
Restart=always
ExecStart=/usr/sbin/dnsmasq -k --no-resolv --no-hosts --bind-interfaces --listen-address=10.0.2.53 --host-record=outside.test,10.0.2.53 --address=/#/
[Install]
WantedBy=multi-user.target
END
  chroot "$tree" systemctl --quiet enable systemd-networkd systemd-resolved ssh names
  chroot "$tree" systemctl --quiet mask apt-daily.timer apt-daily-upgrade.timer
  rm -f "$dir"/key{,.pub} "$tree"/etc/ssh/ssh_host_*
  ssh-keygen -q -t ed25519 -N '' -C vm -f "$dir/key"
  ssh-keygen -q -t ed25519 -N '' -C vm -f "$tree/etc/ssh/ssh_host_ed25519_key"
  put /home/admin/.ssh/authorized_keys <"$dir/key.pub"
  echo "[127.0.0.1]:$port $(cat "$tree/etc/ssh/ssh_host_ed25519_key.pub")" >"$dir/known_hosts"
}

create() {
  ! running || { echo "the VM in $dir is running" >&2; exit 1; }
  umask 022
  mkdir -p "$dir"
  grep -qsxF "$suite $packages $available" "$dir/packages" || bootstrap
  configure
  finish
  rm -f "$dir/disk" "$dir/swap"
  (umask 077 && truncate -s 12G "$dir/disk" && truncate -s 512M "$dir/swap")
  mkfs.ext4 -q -d "$tree" "$dir/disk"
  mkswap -q -L swap "$dir/swap"
}

start() {
  local machine boot_args fast='mitigations=off init_on_alloc=0 nowatchdog norandmaps highres=off preempt=none'
  ! running || return 0
  select_machine "${VM_SLOW:-5}"
  "${machine[@]}" -accel tcg -smp 1 -m 4096 \
    -nodefaults -display none -serial "file:$dir/console.log" -pidfile "$dir/pid" \
    -kernel "$tree"/boot/vmlinuz-* -initrd "$tree"/boot/initrd.img-* \
    -append "root=/dev/vda ro quiet $boot_args $fast $kernel_args" \
    -drive "file=$dir/disk,format=raw,if=virtio,cache=unsafe" -drive "file=$dir/swap,format=raw,if=virtio,cache=unsafe" \
    -device virtio-rng-pci -device virtio-net-pci,netdev=net,mac=52:54:00:00:00:01,romfile= \
    -device virtio-net-pci,netdev=tap,mac=52:54:00:00:00:02,romfile= -netdev "tap,id=tap,ifname=vm$port,script=no,downscript=no" \
    -netdev "user,id=net,restrict=on,ipv6=off,hostfwd=tcp:127.0.0.1:$port-10.0.2.15:22" </dev/null >"$dir/qemu.log" 2>&1 &
  until login true 2>/dev/null; do
    [ -d /proc/$! ] && [ $SECONDS -lt 900 ] || { echo "sshd did not start: see $dir/console.log and qemu.log" >&2; exit 1; }
    sleep 1
  done
}

cut_power() {
  running || return 0
  local pid
  pid=$(cat "$dir/pid")
  kill -KILL "$pid"
  while grep -qsE '^State:\s+[^Z[:space:]]' /proc/"$pid"/task/*/status; do sleep 0.1; done # until it has released the disk and the port
  rm -f "$dir/pid"
}

case ${1:-} in
  create | start) "$1" ;;
  kill) cut_power ;;
  ssh) login "$2" ;;
  *) echo "usage: $0 create | start | kill | ssh COMMAND" >&2 && exit 2 ;;
esac
