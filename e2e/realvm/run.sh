#!/usr/bin/env bash
# Runs the lifecycle of a cluster on a full VM, with a container host as its worker: "make real-vm".
# PROFILE names a file in profiles, which describes the VM and adds steps. Logs stay in $VM_DIR/run.
# To continue a failed run on its disk, pass the remaining steps as arguments.
set -euo pipefail
cd "$(dirname "$0")"
export PROFILE=${PROFILE:-debian}
[ -f "profiles/$PROFILE.sh" ] || { echo "PROFILE must be one of:" $(basename -s .sh profiles/*.sh) >&2 && exit 2; }
export VM_DIR=${VM_DIR:-${CLUSTERCTL_CACHE:-$HOME/.cache/clusterctl}/real-vm-$PROFILE} VM_PORT=${VM_PORT:-2222}
cli=${CLUSTERCTL_BIN:-../../bin/clusterctl} work=$VM_DIR/run
spec=$work/cluster.yaml peer_spec=$VM_DIR/peer/cluster.yaml

guest() { ./vm.sh ssh "$1"; }
kubectl() { "$cli" kubectl "$spec" -- "$@"; }
in_pod() { kubectl exec deployment/web -- /testpod "$@"; }

echo_pod() { kubectl get pods --selector app=echo --field-selector "spec.nodeName=$1" --output "jsonpath={.items[0].$2}"; }

# image ARCH prints an archive of the test image.
image() (
  mkdir -p "$work/$1"
  GOARCH=$1 go build -ldflags '-s -w' -o "$work/$1" ../testpod ./fullpacket
  cd "$work/$1"
  tar -cf layer.tar testpod fullpacket
  printf '{"os":"linux","architecture":"%s","config":{"Entrypoint":["/testpod"]},"rootfs":{"type":"layers","diff_ids":["sha256:%.64s"]}}' \
    "$1" "$(sha256sum <layer.tar)" >config.json
  echo '[{"Config":"config.json","RepoTags":["localhost/clusterctl-testpod:1"],"Layers":["layer.tar"]}]' >manifest.json
  tar -c manifest.json config.json layer.tar
)

# stop ends the VM and deletes the container host.
stop() {
  ./vm.sh kill
  [ ! -e "$peer_spec" ] || { go run ./peer destroy "$peer_spec" && rm -r "${peer_spec%/*}"; }
}

# expect PATTERN COMMAND... fails unless the command succeeds with output that matches the shell pattern.
expect() {
  local got
  got=$("${@:2}") && [[ $got == $1 ]] || { echo "${*:2}: got '$got', want '$1'" && return 1; }
}

eventually() {
  local deadline=$((SECONDS + 900))
  until "$@"; do
    [ $SECONDS -lt $deadline ] || return 1
    sleep 20 # each attempt costs the emulated CPU a login
  done
}

# host_state prints what down must restore.
host_state() {
  guest 'sysctl net.ipv4.ip_forward kernel.panic kernel.panic_on_oops vm.overcommit_memory vm.max_map_count
    cat /etc/fstab; swapon --show=NAME --noheadings; ls /sys/class/net; find /opt /usr/local/bin /etc/sysctl.d /etc/modules-load.d | sort
    find /etc/systemd/system | grep -vE "iscsi|\.wants$" | sort # packages stay, and keep their units enabled
    find /var/lib /sys/fs/cgroup -maxdepth 1 -name "kube*" -o -name clusterctl'
  profile_state
}

service_answers() {
  eventually expect 'web-*' guest '/srv/testpod get http://10.96.0.80/hostname'
  eventually expect 'web-*' in_pod get http://web.default.svc.cluster.local/hostname
}

host_settings_hold() {
  expect '262144 active enabled' guest 'test -d /sys/module/iscsi_tcp -a -d /sys/module/nfs
    echo $(sysctl -n vm.max_map_count; systemctl is-active iscsid; systemctl is-enabled iscsid)'
}

step_prepare() { prepare; }

step_boot() {
  ./vm.sh create
  ./vm.sh start
  expect cgroup2 guest 'findmnt --noheadings --output FSTYPE /sys/fs/cgroup'
  expect '' guest 'command -v nft || true'
  expect '*/dev/vdb*' guest 'cat /proc/swaps'
  guest 'test ! -e /sbin/iscsid -a ! -d /sys/module/iscsi_tcp -a ! -d /sys/module/nfs'
  check_boot
  host_state >"$work/before"
}

step_up() {
  cat >"$spec" <<END
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: vm}
spec:
  kubernetes:
    version: ${first_version:?}
    # The guest's slow clock already lengthens the leases.
    controllerManagerArgs: {leader-elect-renew-deadline: 10s}
    schedulerArgs: {leader-elect-renew-deadline: 10s}
  addons: {metrics: none, storage: $storage}
  host:
    timeoutScale: 10
    ignorePreflight: [clock] # The guest's clock runs slow.
  provider:
    ssh: {user: admin, port: $VM_PORT, keyPath: ../key, knownHostsPath: ../known_hosts}
  controlPlane:
    schedulable: true
    host:
      packages: [open-iscsi]
      modules: [iscsi_tcp, nfs]
      sysctls: {vm.max_map_count: 262144}
      units: [{name: iscsid}]
    hosts:
      - {name: vm-1, address: 127.0.0.1, privateAddress: 10.89.20.50}
END
  "$cli" up "$spec" --yes
  host_settings_hold
}

step_workload() {
  run_workload
  eventually expect 10.0.2.53 in_pod resolve outside.test
}

run_workload() {
  image "$arch" | guest 'ctr --namespace k8s.io images import -'
  guest 'tar -C /srv -xm' <"$work/$arch/layer.tar"
  kubectl apply --validate=false --filename - <workload.yaml
  kubectl rollout status deployment/web --timeout=20m
  expect $((64 << 20)) in_pod read /sys/fs/cgroup/memory.max
  check_pod
  service_answers
}

step_plan() { expect '*No changes*' "$cli" plan "$spec"; }

step_reboot() {
  local boot
  boot=$(guest 'cat /proc/sys/kernel/random/boot_id')
  guest 'systemctl reboot' || true # the connection may close first
  eventually guest "! grep -q $boot /proc/sys/kernel/random/boot_id"
  service_answers
  expect '' guest 'swapon --show'
  host_settings_hold
  step_plan
}

step_power_cut() {
  # A power cut empties these files if a pod has just started. Do not leave that to timing.
  guest 'truncate --no-create --size 0 /var/lib/cni/flannel/* && sync /var/lib/cni/flannel/*'
  ./vm.sh kill
  ./vm.sh start
  service_answers
  expect '' guest 'find /var/lib/cni/networks -name "10.*" -empty'
}

# create_peer creates the container host, connects the VM to its network, and prints its entry for a spec.
create_peer() {
  local switch
  mkdir -p "${peer_spec%/*}"
  cat >"$peer_spec" <<END
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: vm-peer}
spec:
  kubernetes: {version: ${KUBERNETES:?}}
  provider: {local: {subnet: 10.89.20.0/24}}
  controlPlane: {replicas: 1}
END
  go run ./peer create "$peer_spec"
  # The namespace of the local network's bridge has the name of this machine's interface on that network.
  switch=$(ip -brief address show to 10.89.20.1 | grep -o '^[^@]*')
  [ ! -e "/sys/class/net/vm$VM_PORT" ] || ip link set "vm$VM_PORT" netns "$switch"
  ip -netns "$switch" link set "vm$VM_PORT" master br0 up
}

step_two_kernels() {
  local peer
  peer=$(create_peer)
  grep -q workers: "$spec" || echo "  workers: [{name: peer, hosts: [$peer]}]" >>"$spec"
  "$cli" up "$spec" --yes
  pods_exchange_full_packets
}

pods_exchange_full_packets() {
  local from to
  image amd64 | "$cli" ssh "$spec" peer-1 -- ctr --namespace k8s.io images import -
  kubectl apply --validate=false --filename - <echo.yaml
  kubectl rollout status daemonset/echo --timeout=20m
  for from in vm-1 peer-1; do
    [ $from = vm-1 ] && to=peer-1 || to=vm-1
    eventually expect 1450 kubectl exec "$(echo_pod $from metadata.name)" -- /fullpacket "$(echo_pod $to status.podIP)"
  done
}

step_down() {
  "$cli" down "$spec" --yes
  host_state | diff "$work/before" -
}

# Only the reboot can have run the hook: down stops the kubelet before the pods.
step_pre_stop() { guest 'ls /srv/pre-stop'; }

source profiles/debian.sh
source "profiles/$PROFILE.sh"

stop # what an interrupted run left
if [ $# = 0 ]; then
  rm -rf "$work"
  set -- prepare boot "${steps[@]}"
else
  ./vm.sh start
fi
mkdir -p "$work"
trap stop EXIT
set +e # up is expensive, so the steps after it all run, even if one fails
result=PASS
for step; do
  began=$SECONDS
  (set -e; "step_$step") >"$work/$step.log" 2>&1 </dev/null
  if [ $? = 0 ]; then
    printf 'ok   %-10s %4d s\n' "$step" $((SECONDS - began))
    continue
  fi
  result=FAIL
  echo "FAIL $step; logs are in $work"
  tail -n 40 "$work/$step.log"
  guest 'journalctl --no-pager' >"$work/$step.journal" 2>&1 </dev/null
  case $step in prepare | boot | "${steps[0]}") break ;; esac
done
echo "$result in $SECONDS s"
[ $result = PASS ]
