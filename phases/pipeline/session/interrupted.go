package session

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/prose"
)

// leftoversTimeout is short, because the operator has asked the command to stop.
const leftoversTimeout = 5 * time.Second

// warnOfLeftovers says what an interrupted run leaves half changed, cordoned or down.
func (l *Locked) warnOfLeftovers(ctx context.Context) {
	warn := func(code, host, format string, args ...any) {
		f := finding.Finding{Host: host, Check: finding.Interrupted, Code: code, Severity: finding.SeverityWarning, Message: fmt.Sprintf(format, args...)}
		l.Report.Found(f)
		l.Warnf("", "%s", f.Message)
	}
	if hosts := l.Report.progress().Current; len(hosts) > 0 {
		warn("host-in-progress", "", "the run has stopped in the middle of these hosts, whose components may be down: %s", prose.AtMost(20, hosts))
	}
	if l.env == nil || !l.env.Cluster.APIResponded() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leftoversTimeout)
	defer cancel()
	cordoned, pending := false, sets.New[string]()
	err := kube.Each(ctx, l.env.Kube.CoreV1().Nodes().List, metav1.ListOptions{}, func(n *corev1.Node) {
		if n.Spec.Unschedulable && kube.CordonedByUs(n) && !l.env.Cluster.OnStandby(n.Name) {
			cordoned = true
			warn("left-cordoned", n.Name, "node %s stays cordoned until the command is resumed", n.Name)
		}
	})
	if cordoned && err == nil {
		err = kube.EachPod(ctx, l.env.Kube, "", metav1.ListOptions{FieldSelector: "spec.nodeName="}, func(p *corev1.Pod) {
			if p.Spec.NodeName == "" && !kube.PodEnded(p) {
				pending.Insert(disruption.OwnerOf(p).String())
			}
		})
	}
	if len(pending) > 0 {
		warn("left-pending", "", "these workloads have pods without a node: %s", prose.AtMost(20, sets.List(pending)))
	}
	if err != nil {
		warn("left-unknown", "", "cannot check which nodes stay cordoned: %v", err)
	}
}
