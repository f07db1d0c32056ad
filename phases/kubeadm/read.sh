# shellcheck shell=sh
# Prints one line "NAME<TAB>BASE64" for each item, and changes nothing. With arguments, the items are those files.
# Without, they are kubeadm's files and some facts, whose names do not start with a slash.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
emit() { printf '%s\t' "$1"; base64 | tr -d '\n'; echo; }
# shellcheck disable=SC2094 # emit only prints the name.
files() { for f; do [ ! -f "$f" ] || emit "$f" <"$f"; done; }
main_pid() { pid=$(systemctl show --property MainPID --value "$1" 2>/dev/null) && [ "${pid:-0}" != 0 ]; }

if [ $# -gt 0 ]; then
  files "$@"
  for d; do [ ! -d "$d" ] || stat -L -c %d:%i -- "$d" | emit "inode $d"; done
  exit 0
fi
k=/etc/kubernetes
files $k/manifests/* $k/admin.conf $k/kubelet.conf $k/controller-manager.conf $k/scheduler.conf $k/pki/*.crt $k/pki/etcd/*.crt \
  $k/pki/ca.key $k/pki/front-proxy-ca.key $k/pki/etcd/ca.key $k/pki/sa.key $k/pki/sa.pub \
  /var/lib/kubelet/config.yaml /var/lib/kubelet/instance-config.yaml /var/lib/kubelet/kubeadm-flags.env
[ ! -f /var/lib/kubelet/pki/kubelet-client-current.pem ] ||
  sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' /var/lib/kubelet/pki/kubelet-client-current.pem | emit kubelet-certificate
emit hostname </proc/sys/kernel/hostname
for f in /sys/fs/cgroup/cgroup.controllers /opt/clusterctl /var/lib/clusterctl $k/ssl/ca.crt $k/kubelet.env /etc/etcd.env; do
  [ ! -e "$f" ] || echo "$f"
done | emit present
for unit in docker etcd firewalld; do ! systemctl is-active --quiet $unit 2>/dev/null || echo $unit; done | emit active
for f in /var/lib/etcd/backups/etcd-????????T??????Z.db /var/lib/etcd/backups/ahead-etcd-*Z.db /var/log/kubernetes/audit-????-??-??T*.log*; do
  [ ! -e "$f" ] || echo "$f"
done | emit prunable
cat /proc/[0-9]*/cgroup 2>/dev/null | sed -nE 's#^[0-9]+:(|memory):/kubepods\.slice/.*#systemd#p; s#^[0-9]+:(|memory):/kubepods/.*#cgroupfs#p' | sort -u | emit pod-cgroups
! main_pid kubelet.service || emit kubelet <"/proc/$pid/cmdline"
if main_pid containerd.service; then
  config=$(tr '\0' '\n' <"/proc/$pid/cmdline" | sed -n '/^\(--config\|-c\)$/{n;p;}; s/^--config=//p')
  [ -n "$config" ] || [ ! -f /etc/containerd/config.toml ] || config=/etc/containerd/config.toml
  "/proc/$pid/exe" ${config:+--config "$config"} config dump 2>/dev/null | emit containerd
  "/proc/$pid/exe" config default 2>/dev/null | emit containerd-defaults
fi
exit 0
