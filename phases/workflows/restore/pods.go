package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	cni "clusterctl/components/network"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// stopSandboxesScript reads lines with the UID of a pod and the sandbox to keep. It stops the pod's other sandboxes, and prints them.
const stopSandboxesScript = `PATH=$PATH:/usr/local/bin
while read -r pod keep; do
  running=$(crictl pods --quiet --no-trunc --state ready --label "io.kubernetes.pod.uid=$pod") || exit
  for id in $running; do [ "$id" = "$keep" ] || crictl --timeout 1m stopp "$id" || exit; done
done`

// reconnectPods follows a restore, which rewinds the address records of a CNI that stores them in the API. The kubelets
// recreate the sandboxes that are newer than these records, and those of the agents. A failed node only causes a warning.
func reconnectPods(ctx context.Context, e *engine.Env, to event.Sink) error {
	annotation := cni.ForeignOf(e.Cluster.Spec.Spec.Network).SandboxAnnotation
	if annotation == "" {
		return nil
	}
	pods, agents := map[string][]string{}, map[string][]string{}
	err := kube.EachPod(ctx, e.Kube, metav1.NamespaceAll, metav1.ListOptions{}, func(p *corev1.Pod) {
		sandbox, _, _ := strings.Cut(p.Annotations[annotation], "\n") // A tenant can edit the annotation.
		switch node := p.Spec.NodeName; {
		case kube.OfDaemonSet(p, e.Cluster.Spec.Spec.Network.Agent()):
			agents[node] = append(agents[node], string(p.UID)+"\n")
		case !p.Spec.HostNetwork && !kube.StaticPod(p):
			pods[node] = append(pods[node], string(p.UID)+" "+sandbox+"\n")
		}
	})
	if err != nil {
		return fmt.Errorf("cannot list the pods whose addresses the restore has rewound: %w", err)
	}
	const parallel = 16
	return fanout.Each(ctx, parallel, e.Cluster.Inventory.Nodes(), func(_ int, node inventory.Host) error {
		var out host.Result
		h, err := e.Hosts.Get(node.Name)
		if err == nil { // The agent goes last, because stopping a sandbox may need it.
			lines := strings.Join(slices.Concat(pods[node.Name], agents[node.Name]), "")
			out, err = h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", stopSandboxesScript, "stop-sandboxes"}, Stdin: strings.NewReader(lines), Root: true})
		}
		report := event.Event{Time: time.Now(), Kind: event.Note, Phase: "ready", Host: node.Name,
			Text: fmt.Sprintf("pods that restart to match the restored addresses, including the CNI's: %d", strings.Count(string(out.Stdout), "\n"))}
		if err != nil {
			report.Kind, report.Text = event.Warning, "pods on this node may have addresses that the restored data does not reserve"
			report.Err = remedy.With(err, remedy.Do("restart them by rebooting the node").Run("clusterctl", "reboot", e.Cluster.Spec.Path, node.Name))
		}
		if err != nil || len(out.Stdout) > 0 {
			to.Emit(report)
		}
		return context.Cause(ctx)
	})
}
