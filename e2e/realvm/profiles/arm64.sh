# shellcheck shell=bash disable=SC2034,SC2154 # vm.sh and run.sh share the variables.
# An arm64 machine with the cross-built bundle.

arch=arm64
steps=("${first_steps[@]}" "${last_steps[@]}" worker)

prepare() { "$cli" bundle build --kubernetes "$KUBERNETES" --arch arm64; }

# The packages' scripts are arm64 programs. A machine without systemd has not registered the emulator for them.
before_bootstrap() {
  local handlers=/proc/sys/fs/binfmt_misc
  [ -e $handlers/register ] || mount -t binfmt_misc binfmt_misc $handlers
  [ -e $handlers/qemu-aarch64 ] || cat /usr/lib/binfmt.d/qemu-aarch64.conf >$handlers/register
}

# The device tree overstates the frequency of the timer, which counts at 62.5 MHz.
select_machine() {
  machine=(qemu-system-aarch64 -machine virt -cpu cortex-a57) boot_args=console=ttyAMA0
  "${machine[@]}" -smp 1 -m 4096 -nodefaults -display none -machine "dumpdtb=$dir/dtb" 2>/dev/null
  fdtput --type u "$dir/dtb" /timer clock-frequency $((62500000 * $1))
  machine+=(-dtb "$dir/dtb")
}

# step_worker joins the VM to a new cluster whose control plane is the amd64 container host.
step_worker() {
  local peer
  peer=$(create_peer)
  cat >"$spec" <<END
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: mixed}
spec:
  kubernetes:
    version: $KUBERNETES
    # The VM renews its lease by its slow clock.
    controllerManagerArgs: {node-monitor-grace-period: 5m}
  addons: {metrics: none}
  host: {swap: allow, timeoutScale: 10, ignorePreflight: [clock]}
  provider:
    ssh: {user: admin, port: $VM_PORT, keyPath: ../key, knownHostsPath: ../known_hosts}
  controlPlane: {hosts: [$peer]}
  workers: [{name: arm, hosts: [{name: vm-1, address: 127.0.0.1, privateAddress: 10.89.20.50}]}]
END
  "$cli" up "$spec" --yes
  expect 'amd64 arm64' kubectl get nodes peer-1 vm-1 --output 'jsonpath={.items[*].status.nodeInfo.architecture}'
  run_workload
  pods_exchange_full_packets
  "$cli" down "$spec" --yes
}
