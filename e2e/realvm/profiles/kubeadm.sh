# shellcheck shell=bash disable=SC2034,SC2154,SC2016 # vm.sh and run.sh share the variables. The guest expands its commands.
# A kubeadm node with the systemd cgroup driver, which clusterctl adopts.

suite=trixie more_packages=conntrack,containerd,runc
# The adopted kubelet keeps kubeadm's default of no graceful shutdown, so a reboot runs no preStop hook.
steps=(kubeadm workload adopt finalize plan reboot)

# kubeadm advertises the address that has the default route. Nothing answers at this gateway.
finish() {
  sed -i '/^Gateway=/d' "$tree/etc/systemd/network/50-vm.network"
  echo Gateway=10.89.20.254 >>"$tree/etc/systemd/network/50-tap.network"
  echo '10.89.20.50 vm-1' >>"$tree/etc/hosts"
  sed -i '/^127.0.1.1/d' "$tree/etc/hosts"
  printf 'overlay\nbr_netfilter\n' | put /etc/modules-load.d/k8s.conf
  put /root/.ssh/authorized_keys <"$dir/key.pub"
  sed -i 'p; s/^[^ ]*/10.89.20.50/' "$dir/known_hosts"
}

kubectl() { "$work/kubeadm/kubectl" --kubeconfig "$work/kubeadm/admin.conf" --cache-dir= "$@"; }

# This cluster has no host settings.
host_settings_hold() { :; }

step_kubeadm() {
  ip address add 10.89.20.1/24 dev "vm$VM_PORT"
  ip link set "vm$VM_PORT" up
  guest 'swapoff --all && sed -i /swap/d /etc/fstab'
  mkdir -p "$work/kubeadm"
  go run ../kubeadm/cluster create "$work/kubeadm" -kubernetes "$KUBERNETES" -workers 0 -timeout-scale 10 -machine \
    '{"name": "vm-1", "role": "control-plane", "address": "10.89.20.50",
      "ssh": {"address": "10.89.20.50", "port": 22, "user": "root", "keyPath": "'"$VM_DIR"'/key", "knownHostsPath": "'"$VM_DIR"'/known_hosts"}}'
  guest 'grep -x "cgroupDriver: systemd" /var/lib/kubelet/config.yaml && systemctl is-active kubepods.slice'
}

# containers prints the process and the cgroup of each running container that an adoption does not replace with a unit.
containers() {
  guest 'for id in $(crictl ps --quiet --name "^(web|hook|coredns|kube-flannel)$" | sort); do
    pid=$(crictl inspect --output go-template --template "{{.info.pid}}" "$id")
    echo "$id $pid $(cat "/proc/$pid/cgroup")"
  done' | grep kubepods
}

step_adopt() {
  guest 'ctr --namespace k8s.io tasks list' >"$work/tasks"
  "$cli" spec import "$spec" --host admin@10.89.20.50 --key "$VM_DIR/key" --known-hosts "$VM_DIR/known_hosts"
  sed -i 's/^  host:$/&\n    timeoutScale: 10\n    ignorePreflight: [clock]/' "$spec"
  grep -q timeoutScale "$spec" || printf '  host:\n    timeoutScale: 10\n    ignorePreflight: [clock]\n' >>"$spec"
  "$cli" adopt "$spec" --yes
  nothing_restarted
}

step_finalize() {
  "$cli" adopt "$spec" --finalize --yes
  nothing_restarted
}

# nothing_restarted verifies that the five containers of the workload, cluster DNS and flannel ran before the adoption.
nothing_restarted() {
  local id pid count=0
  containers >"$work/containers"
  while read -r id pid _; do
    grep -E "^$id +$pid +RUNNING" "$work/tasks"
    count=$((count + 1))
  done <"$work/containers"
  [ $count = 5 ]
  expect $((64 << 20)) in_pod read /sys/fs/cgroup/memory.max
  service_answers
}
