# shellcheck shell=sh
# Starts, inspects and removes pod sandboxes through the container runtime. The first argument is the command.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; export PATH

container=cni-clusterctl-test
# "ip netns add" would mount over /run/netns, and could hide the namespaces of running pods.
namespace=/run/clusterctl-test.netns

plugin() { # CNI command, directory of the plugins, configuration
  printf '%s' "$3" | CNI_COMMAND=$1 CNI_PATH=$2 CNI_CONTAINERID=$container CNI_NETNS=$namespace CNI_IFNAME=eth0 "$2/flannel"
}

disconnect() { plugin DEL "$@"; umount $namespace; rm -f $namespace; } >/dev/null 2>&1

command=$1; shift
case $command in
  find) # UID of a pod. Prints the process ID, the IP address and the resolver settings of its sandbox.
    id=$(crictl --timeout 10s pods --quiet --latest --state ready --label "io.kubernetes.pod.uid=$1") || exit 1
    found=$(crictl --timeout 10s inspectp --output go-template --template '{{.info.pid}} {{or .status.network.ip "-"}}' "$id") || exit 1
    printf '%s\n' "$found"
    grep -sE '^(nameserver|search)' "/proc/${found%% *}/root/etc/resolv.conf" || : ;;
  try) # name, CRI's NamespaceMode for the network. If this script does not remove the sandbox, the kubelet does.
    parent=
    [ ! -e /sys/fs/cgroup/cgroup.controllers ] || parent=system.slice
    config=$(mktemp /run/clusterctl-sandbox.XXXXXX) || exit 1
    trap 'rm -f "$config"' EXIT
    trap 'exit 1' HUP TERM PIPE
    printf '{"metadata": {"name": "%s", "namespace": "kube-system", "uid": "%s"}, "linux": {"cgroup_parent": "%s", "security_context": {"namespace_options": {"network": %s}}}}' \
      "$1" "$1" "$parent" "$2" >"$config"
    id=$(crictl --timeout 20s runp "$config") || exit 1
    crictl --timeout 10s rmp --force "$id" >/dev/null 2>&1 || : ;;
  connect) # Gives a new network namespace the interface of a pod, and prints the plugin's result.
    disconnect "$@"
    : >$namespace && unshare --net=$namespace true || exit 1
    result=$(plugin ADD "$@") || { printf '%s' "$result" | tr -s '\n ' ' ' >&2; exit 1; }
    printf '%s\n' "$result" ;;
  disconnect) disconnect "$@" ;;
esac
