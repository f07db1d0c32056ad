package rotate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/event"
	"clusterctl/provision/prose"
)

// replacePods implements rekey.Rotator.ReplacePods.
func (w *Workflow) replacePods(ctx context.Context, pods map[string][]types.UID, to event.Sink) error {
	return run.Connect(ctx, w.Session, w.intent, func(r *run.Run) error {
		return disrupt(ctx, r, to, func(ctx context.Context, _ *session.Locked) error { return r.Env.ReplacePods(ctx, "pods", pods, to) })
	})
}

// width implements rekey.Rotator.Width.
func width(c *cluster.Model) (int, error) {
	limits, err := engine.Limits(c)
	return engine.Width(c, limits), err
}

// replaceDaemonPods implements rekey.Rotator.ReplaceDaemonPods.
func (w *Workflow) replaceDaemonPods(ctx context.Context, pods map[string][]*corev1.Pod, to event.Sink) error {
	return run.Connect(ctx, w.Session, w.intent, func(r *run.Run) error {
		return disrupt(ctx, r, to, func(ctx context.Context, l *session.Locked) error {
			return engine.Rollout{Env: r.Env, Phase: "pods", Events: to, Record: l.Record}.ReplaceDaemonPods(ctx, pods)
		})
	})
}

// renewAgentTokens implements rekey.Rotator.RenewAgentTokens. An agent on a node that is down copies a new token when it starts.
func (w *Workflow) renewAgentTokens(ctx context.Context, since time.Time, confirmed bool) error {
	if w.leaked != "" { // A revocation has restarted the pods, or names them.
		return nil
	}
	agent := w.Spec.Spec.Network.Agent()
	return run.Connect(ctx, w.Session, w.intent, func(r *run.Run) error {
		var nodes []string
		namespace, _, _ := strings.Cut(agent, "/")
		err := kube.EachPod(ctx, r.Env.Kube, namespace, metav1.ListOptions{}, func(p *corev1.Pod) {
			if _, ours := r.Env.Cluster.Inventory.Get(p.Spec.NodeName); ours && kube.OfDaemonSet(p, agent) && kube.PodReady(p) && kube.BeganBefore(p, since) {
				nodes = append(nodes, p.Spec.NodeName)
			}
		})
		if err != nil || len(nodes) == 0 {
			return err
		}
		slices.Sort(nodes)
		question := fmt.Sprintf("The CNI plugin may still use a token of the previous key. Restart DaemonSet %s on %s first?", agent, prose.Few(nodes))
		if err := w.Approve(ctx, &session.Impact{Restarts: []session.Interruption{{Component: "pod network", Hosts: nodes}}}, question, confirmed); err != nil {
			return err
		}
		screen := w.OpenScreen()
		defer screen.Close()
		return disrupt(ctx, r, screen, func(ctx context.Context, l *session.Locked) error {
			return engine.Rollout{Env: r.Env, Phase: "pods", Parallel: w.Parallel, Events: screen, Record: l.Record}.ReplaceAgents(ctx, nodes, gate.AgentReplaced)
		})
	})
}

// disrupt calls do under the lock, after a survey, with an engine that may evict pods.
func disrupt(ctx context.Context, r *run.Run, to event.Sink, do func(context.Context, *session.Locked) error) error {
	return r.Exclusively(ctx, session.LockRequest{Hosts: r.Env.Cluster.Inventory}, func(ctx context.Context, l *session.Locked) error {
		if _, err := r.SurveyLocked(ctx, nil, "pods", to); err != nil {
			return err
		}
		l.Equip(r.Env, to)
		return do(ctx, l)
	})
}
