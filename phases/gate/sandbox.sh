# shellcheck shell=sh
# Starts, inspects and removes pod sandboxes through the container runtime. The first argument is the command.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; export PATH

# describe prints the process ID, the IP address and the name servers of a sandbox.
describe() {
  found=$(crictl --timeout 10s inspectp --output go-template --template '{{.info.pid}} {{or .status.network.ip "-"}}' "$1") || return 1
  printf '%s\n' "$found"
  grep -s '^nameserver' "/proc/${found%% *}/root/etc/resolv.conf" || :
}

case $1 in
  find) # UID of a pod
    id=$(crictl --timeout 10s pods --quiet --latest --state ready --label "io.kubernetes.pod.uid=$2") && describe "$id" ;;
  run) # name, CRI's NamespaceMode for the network. If the caller does not remove the sandbox, the kubelet does.
    parent=
    [ ! -e /sys/fs/cgroup/cgroup.controllers ] || parent=system.slice
    config=$(mktemp /run/clusterctl-sandbox.XXXXXX) || exit 1
    trap 'rm -f "$config"' EXIT
    trap 'exit 1' HUP TERM PIPE
    printf '{"metadata": {"name": "%s", "namespace": "kube-system", "uid": "%s"}, "linux": {"cgroup_parent": "%s", "security_context": {"namespace_options": {"network": %s}}}}' \
      "$2" "$2" "$parent" "$3" >"$config"
    crictl --timeout 20s runp "$config" ;;
  describe) describe "$2" ;;
  remove) # name
    for id in $(crictl --timeout 10s pods --quiet --name "$2"); do crictl --timeout 10s rmp --force "$id" >/dev/null; done ;;
esac
