# shellcheck shell=bash disable=SC2034,SC2154,SC2016 # vm.sh and run.sh share the variables. The guest expands its commands.
# The components of Ubuntu Server, as Debian packages them.

suite=trixie more_packages=needrestart,netplan.io,rust-coreutils,sudo-rs,ufw,unattended-upgrades
steps=("${first_steps[@]}" netplan_apply networkd_restart ufw_reload unattended_upgrade "${last_steps[@]}")

customize() {
  chroot "$tree" sh <"${profile%/*}/../../testdata/rust-userland.sh"
  unshare --net chroot "$tree" ufw allow 22/tcp >/dev/null # ufw probes the packet filter of its network namespace.
  sed -i 's/^ENABLED=.*/ENABLED=yes/' "$tree/etc/ufw/ufw.conf"
  echo '$nrconf{restart} = "a";' | put /etc/needrestart/conf.d/ubuntu.conf
  printf 'Unattended-Upgrade::Origins-Pattern { "o=*"; };\nUnattended-Upgrade::OnlyOnACPower "false";\nUnattended-Upgrade::Skip-Updates-On-Metered-Connections "false";\n' |
    put /etc/apt/apt.conf.d/90vm
  publish_updates glibc systemd
}

# publish_updates adds the installed packages of source packages to the VM's repository, with a higher version.
publish_updates() {
  local source name version unpacked=$dir/unpacked
  chroot "$tree" dpkg-query --show --showformat '${source:Package} ${Package} ${Version}\n' | while read -r source name version; do
    [[ " $* " == *" $source "* ]] || continue
    rm -rf "$unpacked"
    dpkg-deb --raw-extract "$tree/var/cache/vm/${name}_"*.deb "$unpacked"
    sed -i -E "/^(Version|Depends|Pre-Depends):/s/${version//+/[+]}/&+vm1/g" "$unpacked/DEBIAN/control"
    dpkg-deb -Znone --build "$unpacked" "$tree/srv/debs/${name}_updated.deb" >/dev/null
  done
  rm -rf "$unpacked"
}

finish() {
  rm -f "$tree"/etc/systemd/network/50-*.network
  (umask 077 && put /etc/netplan/50-vm.yaml) <<END
network:
  version: 2
  ethernets:
    eth0:
      match: {macaddress: "52:54:00:00:00:01"}
      addresses: [10.0.2.15/24, 10.0.2.53/24]
      routes: [{to: default, via: 10.0.2.2}]
      nameservers: {addresses: [10.0.2.53]}
      accept-ra: false
    eth1:
      match: {macaddress: "52:54:00:00:00:02"}
      addresses: [10.89.20.50/24]
      accept-ra: false
      optional: true
END
}

check_boot() {
  expect 'sudo-rs*' guest 'sudo --version 2>&1'
  expect /usr/bin/coreutils guest 'realpath /usr/bin/sha256sum'
  expect 'Status: active*deny (incoming)*' guest 'ufw status verbose'
}

profile_state() { guest 'ufw show added; find /etc/ufw /etc/needrestart /etc/systemd/network* | sort'; }

# undisturbed runs a command on the guest. Afterwards, the same processes and containers serve the Service.
undisturbed() {
  local running='crictl ps --quiet | sort; systemctl show --property=Id,MainPID etcd kube-apiserver kubelet containerd flanneld kube-proxy' before
  before=$(guest "$running")
  guest "$1"
  service_answers
  eventually expect 10.0.2.53 in_pod resolve outside.test
  diff <(echo "$before") <(guest "$running")
}

step_netplan_apply() { undisturbed 'netplan apply'; }
step_networkd_restart() { undisturbed 'systemctl restart systemd-networkd'; }
step_ufw_reload() { undisturbed 'ufw reload'; }

step_unattended_upgrade() {
  undisturbed 'apt-get -qq update && systemd-run --quiet --wait --pipe --collect unattended-upgrade --verbose'
  expect '*+vm1 *+vm1 ' guest "dpkg-query --show --showformat '\${Version} ' libc6 systemd"
  step_plan
}
