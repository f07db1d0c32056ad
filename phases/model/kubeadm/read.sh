# shellcheck shell=sh
# Prints one line "NAME<TAB>BASE64" for each item, and changes nothing. With arguments, the items are those files, the
# inodes of those directories, and the *.conf files below each argument that ends in a slash.
# Without, they are kubeadm's files and some facts, whose names do not start with a slash.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
emit() { printf '%s\t' "$1"; base64 | tr -d '\n'; echo; }
# shellcheck disable=SC2094 # emit only prints the name.
files() { for f; do [ ! -f "$f" ] || emit "$f" <"$f"; done; }
listed_files() { while IFS= read -r listed; do files "$listed"; done; }
property() { systemctl show --property "$2" --value "$1.service" 2>/dev/null; }
main_pid() { pid=$(property "$1" MainPID) && [ "${pid:-0}" != 0 ]; }
# modified_since_start prints the name of a file that a running unit has not read in its present form.
modified_since_start() { # unit file
  started=$(TZ=UTC property "$1" ExecMainStartTimestamp) && [ "$started" ] && started=$(date -d "$started" +%s) &&
    [ -f "$2" ] && [ "$(stat -L -c %Y -- "$2")" -gt "$started" ] && printf %s "$2"
} 2>/dev/null
config_flag() { tr '\0' '\n' <"/proc/$pid/cmdline" | sed -n '/^\(--config\|-c\)$/{n;p;}; s/^--config=//p' | tail -n 1; }

if [ $# -gt 0 ]; then
  find -L "$@" -maxdepth 0 -type f -size -4096k 2>/dev/null | listed_files # A setting can also name a program.
  for d; do
    [ -d "$d" ] || continue
    case $d in
      */) find "$d" ! -type d -name '*.conf' | listed_files ;;
      *) stat -L -c %d:%i -- "$d" | emit "inode $d" ;;
    esac
  done
  exit 0
fi
k=/etc/kubernetes
files $k/manifests/* $k/admin.conf $k/kubelet.conf $k/controller-manager.conf $k/scheduler.conf $k/pki/*.crt $k/pki/etcd/*.crt \
  $k/pki/ca.key $k/pki/front-proxy-ca.key $k/pki/etcd/ca.key $k/pki/sa.key $k/pki/sa.pub \
  /var/lib/kubelet/config.yaml /var/lib/kubelet/instance-config.yaml /var/lib/kubelet/kubeadm-flags.env /etc/hosts /etc/containerd/conf.d/*.toml
[ ! -f /var/lib/kubelet/pki/kubelet-client-current.pem ] ||
  sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' /var/lib/kubelet/pki/kubelet-client-current.pem | emit kubelet-certificate
emit hostname </proc/sys/kernel/hostname
for f in /sys/fs/cgroup/cgroup.controllers /opt/clusterctl /var/lib/clusterctl $k/ssl/ca.crt $k/kubelet.env /etc/etcd.env; do
  [ ! -e "$f" ] || echo "$f"
done | emit present
for unit in docker etcd firewalld; do ! systemctl is-active --quiet $unit 2>/dev/null || echo $unit; done | emit active
stat -L -c '%n %a %u:%g' $k/pki /var/lib/etcd /var/lib/etcd/member /var/lib/etcd/backups /var/log/kubernetes 2>/dev/null | emit directories
for f in /var/lib/etcd/backups/etcd-????????T??????Z.db /var/lib/etcd/backups/ahead-etcd-*Z.db /var/log/kubernetes/audit-????-??-??T*.log*; do
  [ ! -e "$f" ] || echo "$f"
done | emit prunable
# Finalizing deletes these two directories. The names are those that kubeadm and the kubelet create.
{
  find /var/lib/kubelet/pki/ -mindepth 1 -maxdepth 1 ! -name kubelet.crt ! -name kubelet.key ! -name 'kubelet-client-*.pem' ! -name 'kubelet-server-*.pem'
  find $k/tmp/ -mindepth 1 -maxdepth 1 ! -name 'kubeadm-*'
} 2>/dev/null | grep -v '/\.[^/]*\.retired$' | emit unknown-files
cat /proc/[0-9]*/cgroup 2>/dev/null | sed -nE 's#^[0-9]+:(|memory):/kubepods\.slice/.*#systemd#p; s#^[0-9]+:(|memory):/kubepods/.*#cgroupfs#p' | sort -u | emit pod-cgroups
# On an overloaded host, a pod's container can start a second shim, which takes over the socket of the sandbox's shim.
grep -las 'containerd-shim-runc-v[2]' /proc/[0-9]*/cmdline | while IFS= read -r f; do
  id=$(tr '\0' '\n' <"$f" | sed -n '/^-id$/{n;p;}')
  grep -s '"io.kubernetes.cri.container-type":"container"' "/run/containerd/io.containerd.runtime.v2.task/k8s.io/$id/config.json" |
    sed -n 's/.*"io.kubernetes.cri.sandbox-name":"\([^"]*\)".*/\1/p'
done 2>/dev/null | sort -u | emit split-pods

for unit in containerd kubelet; do
  unit_files=$({ property $unit FragmentPath; property $unit DropInPaths; } | tr ' ' '\n')
  printf '%s\n' "$unit_files" | emit "$unit-unit"
  printf '%s\n' "$unit_files" | listed_files
  ! main_pid $unit || emit "$unit-environment" <"/proc/$pid/environ"
done
for unit in etcd kube-apiserver kube-controller-manager kube-scheduler containerd; do
  ! main_pid $unit || emit "$unit-command" <"/proc/$pid/cmdline"
done
if main_pid kubelet; then
  emit kubelet <"/proc/$pid/cmdline"
  modified_since_start kubelet "$(config_flag)" | emit kubelet-modified
fi
if main_pid containerd; then
  config=$(config_flag)
  [ -n "$config" ] || [ ! -f /etc/containerd/config.toml ] || config=/etc/containerd/config.toml
  modified_since_start containerd "$config" | emit containerd-modified
  dump() { "/proc/$pid/exe" ${config:+--config "$config"} config dump; }
  if settings=$(dump 2>/dev/null); then printf '%s\n' "$settings" | emit containerd; else dump 2>&1 | tail -n 1 | emit containerd-error; fi
  "/proc/$pid/exe" config default 2>/dev/null | emit containerd-defaults
  { printf '%s\n' /etc/containerd/certs.d /etc/docker/certs.d; printf '%s\n' "$settings" | sed -n "s/^ *config_path = [\"']\(.*\)[\"']\$/\1/p" | tr : '\n'; } | sort -u |
    while IFS= read -r d; do [ ! -d "$d" ] || find -L "${d%/}" -mindepth 2 -maxdepth 2 -type f -exec sha256sum {} +; done 2>/dev/null | emit registries
fi
exit 0
