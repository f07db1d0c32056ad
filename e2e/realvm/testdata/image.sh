#!/usr/bin/env bash
# Builds a machine image with a partitioned disk: DIR/disk, DIR/kernel and DIR/initrd.
#
#   image.sh DIR ec2 METADATA_URL      like Debian 12 on EC2, with another address for the metadata service
#   image.sh DIR debian PACKAGE...     like Debian 12 from its installer, with more packages
#   image.sh DIR ubuntu PACKAGE...     Debian 13 with netplan and the files that Ubuntu's installer leaves
#
# The variable RESET holds a script for /root/reset.
set -euo pipefail
umask 022
dir=$1 system=$2 tree=$1/tree
shift 2

put() { mkdir -p "$tree${1%/*}" && cat >"$tree$1"; }

# bootstrap SUITE PACKAGE... installs a system whose initrd has only the drivers of the two clouds' disks.
bootstrap() {
  # shellcheck disable=SC2016 # mmdebstrap expands $1.
  unshare --mount mmdebstrap --quiet --variant=minbase --include="dbus e2fsprogs iproute2 libpam-systemd netbase systemd-sysv udev ${*:2}" \
    --dpkgopt=force-unsafe-io --dpkgopt=path-exclude='/usr/share/doc/*' \
    --essential-hook='mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/usr/share/initramfs-tools/modules.d"' \
    --essential-hook='printf "MODULES=list\nRESUME=none\nFSTYPE=ext4\n" >"$1/etc/initramfs-tools/conf.d/vm"' \
    --essential-hook='printf "nvme\nvmw_pvscsi\nsd_mod\next4\n" >"$1/usr/share/initramfs-tools/modules.d/vm"' \
    "$1" "$tree"
  chroot "$tree" systemctl --quiet mask apt-daily.timer apt-daily-upgrade.timer
  echo 'LABEL=root / ext4 defaults 0 1' | put /etc/fstab
  chroot "$tree" sh -c 'echo LANG=C.UTF-8 >/etc/default/locale' # cloud-init fails without a locale.
  echo 'ssh_genkeytypes: [ecdsa, ed25519]' | put /etc/cloud/cloud.cfg.d/10_keys.cfg # An emulated CPU is slow with RSA.
  echo template | put /etc/hostname
  printf '127.0.0.1 localhost\n127.0.1.1 template\n' | put /etc/hosts
  rm -f "$tree/etc/resolv.conf" # that of this machine
}

use_networkd() {
  chroot "$tree" systemctl --quiet enable systemd-networkd systemd-resolved
  ln -s ../run/systemd/resolve/stub-resolv.conf "$tree/etc/resolv.conf"
  printf '[Resolve]\nFallbackDNS=\nLLMNR=no\nMulticastDNS=no\n' | put /etc/systemd/resolved.conf.d/vm.conf
}

# as_installed_on_vsphere adds the identity of an installed system, which clones must not keep.
as_installed_on_vsphere() {
  echo 0123456789abcdef0123456789abcdef | put /etc/machine-id
  ln -sf /etc/machine-id "$tree/var/lib/dbus/machine-id"
  cp "$tree/etc/ssh/ssh_host_ed25519_key.pub" "$tree/etc/template-key.pub"
  install "$(dirname "$0")/vmware-rpctool" "$tree/usr/local/bin"
}

ec2() {
  bootstrap bookworm linux-image-cloud-amd64 cloud-init cloud-guest-utils netplan.io openssh-server sudo systemd-resolved
  use_networkd
  : | put /etc/machine-id
  cp "$tree/etc/ssh/ssh_host_ed25519_key.pub" "$tree/etc/template-key.pub"
  put /etc/cloud/cloud.cfg.d/99_ec2.cfg <<END
datasource_list: [Ec2]
datasource: {Ec2: {metadata_urls: ["$1"]}}
manage_etc_hosts: true
system_info: {default_user: {name: admin}}
END
}

debian() {
  bootstrap bookworm linux-image-amd64 ifupdown isc-dhcp-client "$@"
  as_installed_on_vsphere
  ln -s ../run/resolvconf/resolv.conf "$tree/etc/resolv.conf"
  find "$tree/etc/resolvconf/resolv.conf.d" -name original -delete
  printf 'source /etc/network/interfaces.d/*\nauto lo\niface lo inet loopback\nallow-hotplug ens3\niface ens3 inet dhcp\n' | put /etc/network/interfaces
}

ubuntu() {
  bootstrap trixie linux-image-amd64 netplan.io sudo systemd-resolved "$@"
  as_installed_on_vsphere
  use_networkd
  : | put /etc/cloud/cloud-init.disabled
  echo 'policy: enabled' | put /etc/cloud/ds-identify.cfg
  echo 'datasource_list: [None]' | put /etc/cloud/cloud.cfg.d/99-installer.cfg
  echo 'network: {config: disabled}' | put /etc/cloud/cloud.cfg.d/subiquity-disable-cloudinit-networking.cfg
  local dhcp='network: {version: 2, ethernets: {ens3: {dhcp4: true}}}'
  echo "$dhcp" | put /etc/cloud/cloud.cfg.d/90-installer-network.cfg
  echo "$dhcp" | (umask 077 && put /etc/netplan/00-installer-config.yaml)
}

rm -rf --one-file-system "$dir"
mkdir -p "$dir"
case $system in
ec2) ec2 "$@" ;;
debian) debian "$@" ;;
ubuntu) ubuntu "$@" ;;
*) echo "unknown system: $system" >&2 && exit 2 ;;
esac
[ -z "${RESET:-}" ] || printf '%s\n' "$RESET" | put /root/reset # The test runs it in the booted template.

cp "$tree"/boot/vmlinuz-* "$dir/kernel"
cp "$tree"/boot/initrd.img-* "$dir/initrd"
truncate -s 2G "$dir/disk"
echo start=2048 | sfdisk --quiet "$dir/disk"
mkfs.ext4 -q -L root -E offset=1048576 -d "$tree" "$dir/disk" 2047M
rm -rf --one-file-system "$tree"
