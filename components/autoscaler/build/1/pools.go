package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/utils/resources"

	"clusterctl/components/autoscaler/build/1/scaling"
)

// hostAnnotation names the host of a NodePool's template, and thereby of its NodeClaims.
const hostAnnotation = classGroup + "/host"

// poolName fits a host's name into a label value.
func poolName(host string) string {
	if len(host) <= validation.DNS1123LabelMaxLength {
		return host
	}
	return fmt.Sprintf("host-%.8x", sha256.Sum256([]byte(host)))
}

// defaultLabels are those without which Karpenter does not consolidate a Node.
func defaultLabels() labels.Set {
	return labels.Set{corev1.LabelInstanceTypeStable: "host", corev1.LabelTopologyZone: "default", karpv1.CapacityTypeLabelKey: karpv1.CapacityTypeOnDemand}
}

// nodeLabels are the labels that a host's Node will have.
func nodeLabels(h scaling.Host) map[string]string {
	all := labels.Merge(labels.Merge(defaultLabels(), h.Node.Labels), h.Installed.Labels)
	delete(all, corev1.LabelHostname)
	return all
}

// nodePool returns the NodePool of one host. With a pool for each host, Karpenter plans with the exact size, zone and
// labels of every machine, and chooses the machine itself.
func nodePool(m scaling.Machine, h scaling.Host, mayStop bool) *karpv1.NodePool {
	budget := karpv1.Budget{Nodes: "0"}
	if mayStop { // clusterctl updates a host in place, so drift is never a reason to stop one.
		budget.Reasons = []karpv1.DisruptionReason{karpv1.DisruptionReasonDrifted}
	}
	return &karpv1.NodePool{
		ObjectMeta: metav1.ObjectMeta{Name: poolName(m.Name), Labels: map[string]string{classLabel: className}},
		Spec: karpv1.NodePoolSpec{
			Limits: karpv1.Limits{resources.Node: resource.MustParse("1")},
			Disruption: karpv1.Disruption{
				ConsolidationPolicy: karpv1.ConsolidationPolicyWhenEmptyOrUnderutilized,
				ConsolidateAfter:    karpv1.MustParseNillableDuration(m.ScaleDownAfter.Round(time.Second).String()),
				Budgets:             []karpv1.Budget{budget},
			},
			Template: karpv1.NodeClaimTemplate{
				ObjectMeta: karpv1.ObjectMeta{Labels: nodeLabels(h), Annotations: labels.Merge(h.Installed.Annotations, labels.Set{hostAnnotation: m.Name})},
				Spec: karpv1.NodeClaimTemplateSpec{
					Taints: h.Installed.Taints, StartupTaints: m.StartupTaints,
					Requirements: []karpv1.NodeSelectorRequirementWithMinValues{}, ExpireAfter: karpv1.MustParseNillableDuration(karpv1.Never),
					NodeClassRef: &karpv1.NodeClassReference{Group: classGroup, Kind: classKind, Name: className},
				},
			},
		},
	}
}

// claimsOf returns the NodeClaims that were created for a host.
func (o observation) claimsOf(host string) []karpv1.NodeClaim {
	return slices.DeleteFunc(slices.Clone(o.claims.Items), func(c karpv1.NodeClaim) bool { return c.Annotations[hostAnnotation] != host })
}

// syncPools keeps a NodePool for each host that Karpenter uses or may start.
func (f *fleet) syncPools(ctx context.Context, o observation) error {
	var existing karpv1.NodePoolList
	if err := f.cached.List(ctx, &existing, client.HasLabels{classLabel}); err != nil {
		return err
	}
	wanted := map[string]*karpv1.NodePool{}
	for _, m := range f.config.Machines {
		if h := o.record.Hosts[m.Name]; h.Claim != "" || h.Available(time.Now()) {
			wanted[poolName(m.Name)] = nodePool(m, h, o.unlocked > resumeAfter)
		}
	}
	var errs []error
	for _, pool := range existing.Items {
		want := wanted[pool.Name]
		delete(wanted, pool.Name)
		switch {
		case want == nil && len(o.claimsOf(pool.Spec.Template.Annotations[hostAnnotation])) == 0: // A pool takes its claims with it.
			errs = append(errs, client.IgnoreNotFound(f.live.Delete(ctx, &pool)))
		case want != nil && !equality.Semantic.DeepEqual(pool.Spec, want.Spec):
			before := client.MergeFrom(pool.DeepCopy())
			pool.Spec = want.Spec
			errs = append(errs, f.live.Patch(ctx, &pool, before))
		}
	}
	for _, pool := range wanted {
		errs = append(errs, f.live.Create(ctx, pool))
	}
	return errors.Join(errs...)
}
