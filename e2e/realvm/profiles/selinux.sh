# shellcheck shell=bash disable=SC2034,SC2154,SC2016 # vm.sh and run.sh share the variables. The guest expands its commands.
# An enforcing kernel with Debian's policy.

suite=trixie more_packages=auditd,policycoreutils,selinux-policy-default kernel_args='security=selinux'

finish() {
  sed -i 's/^SELINUX=.*/SELINUX=enforcing/' "$tree/etc/selinux/config"
  chroot "$tree" setfiles -F /etc/selinux/default/contexts/files/file_contexts /
}

steps=("${first_steps[@]}" volumes upgrade restore reboot power_cut relabel two_kernels down pre_stop denials)
storage=local-path first_version=${FORMER:-}

prepare() {
  for version in "$first_version" "$KUBERNETES"; do "$cli" bundle build --kubernetes "$version" --with storage; done
}

check_boot() { expect Enforcing guest getenforce; }

profile_state() { guest 'semodule -l'; }

level_of() { kubectl exec "$@" -- /testpod read /proc/self/attr/current | tr -d '\0' | sed -n 's/^system_u:system_r:container_t://p'; }

check_pod() {
  expect 's0:c*,c*' level_of deployment/web
  labels_hold
}

# labels_hold verifies that a relabel would change none of the cluster's files, and the domains of its processes.
labels_hold() {
  expect '' guest 'restorecon -Rnv /opt/clusterctl /opt/cni /etc/kubernetes /etc/cni /etc/containerd /etc/systemd/system /var/lib/cni /var/lib/etcd
    restorecon -nv /run/containerd /run/containerd/*.sock /var/lib/kubelet /var/lib/kubelet/* /var/lib/containerd /var/lib/containerd/*/snapshots /var/log/pods'
  expect 'dockerd_t initrc_t initrc_t' guest 'echo $(for unit in containerd kubelet etcd; do
    cut -d : -f 3 "/proc/$(systemctl show --property=MainPID --value $unit)/attr/current"; done)'
}

# step_volumes mounts the volume of the pod "owner" into the pod "other" by its path on the host.
step_volumes() {
  local owner
  kubectl apply --validate=false --filename - <volumes.yaml
  kubectl rollout status deployment/owner --namespace kube-system --timeout=20m
  kubectl wait --for=condition=Ready pod/other --namespace kube-system --timeout=20m
  echo secret | in_system exec --stdin deployment/owner -- /testpod write /data/file
  [ "$(level_of --namespace kube-system deployment/owner)" != "$(level_of --namespace kube-system other)" ]
  owner=$(guest 'ls /opt/local-path-provisioner')
  expect '*permission denied*' failing in_system exec other -- /testpod read "/volumes/$owner/file"
  guest 'setenforce 0' # Nothing else keeps the pod out.
  expect secret in_system exec other -- /testpod read "/volumes/$owner/file"
  guest 'setenforce 1'
  in_system delete pod --selector app=owner
  eventually expect secret in_system exec deployment/owner -- /testpod read /data/file
  in_system delete --filename - <volumes.yaml
  eventually expect '' guest 'ls /opt/local-path-provisioner'
  guest 'rmdir /opt/local-path-provisioner'
}

in_system() { kubectl --namespace kube-system "$@"; }
failing() { ! "$@" 2>&1; }

step_upgrade() {
  sed -i "s/version: $first_version/version: $KUBERNETES/" "$spec"
  "$cli" up "$spec" --yes
  labels_hold
  service_answers
}

step_restore() {
  "$cli" etcd backup "$spec"
  "$cli" etcd restore "$spec" --from latest --yes
  labels_hold
  service_answers
}

# step_relabel damages a label, which up repairs. It then relabels the file system.
step_relabel() {
  guest 'chcon -t usr_t /opt/clusterctl/containerd/*/containerd'
  expect '*selinux*' "$cli" plan "$spec"
  "$cli" up "$spec" --yes
  labels_hold
  guest 'restorecon -RFx /'
  labels_hold
}

# step_denials accepts no denial for a component or a pod, except the one that step_volumes causes.
# The denials before auditd starts are only in the kernel's log.
step_denials() {
  guest 'cat /var/log/audit/audit.log*; journalctl --no-pager _TRANSPORT=kernel' >"$work/audit.log"
  grep -aq op=load_policy "$work/audit.log"
  expect '' cluster_denials
}

# cluster_denials omits the programs of the VM and semodule, which Debian's policy denies harmless calls.
cluster_denials() {
  grep -aE 'SELINUX_ERR|avc: *denied.*(scontext=[^ ]*:(init|initrc|dockerd|container|spc|iptables|mount|ifconfig|kmod)_t:|tcontext=[^ ]*:(container|var_lib_t)|/opt/clusterctl)' "$work/audit.log" |
    grep -av -e '{ search } .*comm="semodule"' -e 'comm="testpod".*tcontext=[^ ]*:container_file_t:s0:c' || true
}
