package disruption

import (
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/drain"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/clients/placement"
)

// surge knows which workloads an extra replica keeps available. It is nil if the run does not surge.
type surge struct {
	settings    *drain.Surge
	budgets     []policyv1.PodDisruptionBudget
	budgeted    map[types.NamespacedName]budgeted // the evicted pods whose budgets need or forbid an extra replica
	overlap     drain.Overlap
	deployments map[Workload]*appsv1.Deployment // only the fields that the overlap reads
}

// budgeted is a pod with the verdict of its PodDisruptionBudget.
type budgeted struct {
	pod     *corev1.Pod
	owner   Workload
	verdict drain.Verdict
	budget  string
}

func newSurge(ctx context.Context, api kubernetes.Interface, settings *drain.Surge) (*surge, error) {
	if settings == nil {
		return nil, nil
	}
	budgets, err := drain.Budgets(ctx, api)
	if err != nil {
		return nil, err
	}
	return &surge{settings: settings, budgets: budgets, budgeted: map[types.NamespacedName]budgeted{}, deployments: map[Workload]*appsv1.Deployment{}}, nil
}

// judge records what the budget of an evicted pod says about an extra replica.
func (s *surge) judge(p *corev1.Pod) {
	if s == nil || kube.DeploymentOf(p) == "" {
		return
	}
	if verdict, budget := s.settings.Judge(p, s.budgets); verdict != drain.ExtraOptional {
		s.budgeted[nameOf(p)] = budgeted{overlapFields(p), OwnerOf(p), verdict, budget}
	}
}

// overlapFields reduces a pod to its identity and the fields that drain.Overlap reads.
func overlapFields(p *corev1.Pod) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name, Labels: p.Labels, Annotations: p.Annotations, OwnerReferences: p.OwnerReferences},
		Spec:       corev1.PodSpec{NodeName: p.Spec.NodeName, Volumes: p.Spec.Volumes, Tolerations: p.Spec.Tolerations},
	}
}

// readOwners reads the Deployments, if a budget depends on them or a workload is confined to one node.
func (s *surge) readOwners(ctx context.Context, api kubernetes.Interface, confined bool) (err error) {
	if s == nil || !confined && len(s.budgeted) == 0 {
		return nil
	}
	if s.overlap, err = drain.ReadOverlap(ctx, api, metav1.NamespaceAll); err != nil {
		return err
	}
	err = kube.Each(ctx, api.AppsV1().Deployments(metav1.NamespaceAll).List, metav1.ListOptions{}, func(d *appsv1.Deployment) {
		kept := &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Strategy: d.Spec.Strategy}}
		kept.Spec.Template.Spec.NodeName = d.Spec.Template.Spec.NodeName
		s.deployments[Workload{"apps/v1", "Deployment", d.Namespace, d.Name}] = kept
	})
	if err != nil {
		return fmt.Errorf("cannot list Deployments: %w", err)
	}
	return nil
}

// addSatisfied adds the budgets that an extra replica satisfies to a forecast.
func (s *surge) addSatisfied(to Forecast, room *placement.Room, short map[types.NamespacedName]placement.Shortage) {
	if s == nil {
		return
	}
	for name, b := range s.budgeted {
		if b.verdict == drain.ExtraNeeded && short[name] == placement.Placed && room.Beside(b.pod) == placement.Placed &&
			s.overlap.Restriction(s.deployments[b.owner], b.pod) == drain.Unrestricted {
			to.add(b.pod.Spec.NodeName, Satisfied, Workload{"policy/v1", "PodDisruptionBudget", name.Namespace, b.budget})
		}
	}
}

// downtime returns why a workload is down when a drain evicts all of its ready replicas. p is one of them.
func (s *surge) downtime(w Workload, p *corev1.Pod, room *placement.Room, short placement.Shortage) (harm Harm, down bool) {
	restriction, verdict := drain.ByOwner, drain.ExtraOptional
	if s != nil {
		restriction, verdict = s.overlap.Restriction(s.deployments[w], p), s.budgeted[nameOf(p)].verdict
	}
	switch {
	case short == placement.NoNode || short == placement.NoNeighbors || short == placement.NoCapacity:
		return NoRoom, true
	case short == placement.VolumeIsLocal || restriction == drain.ByVolume:
		return Volume, true
	case restriction == drain.ByStrategy:
		return Strategy, true
	case verdict.Forbids():
		return Budget, true
	case restriction != drain.Unrestricted:
		return Down, true
	}
	beside := room.Beside(p)
	if beside == placement.OverQuota {
		return Quota, true
	}
	return Affinity, beside == placement.NoNeighbors
}
