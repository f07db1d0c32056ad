package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/awslabs/operatorpkg/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"
	"sigs.k8s.io/karpenter/pkg/scheduling"
	"sigs.k8s.io/karpenter/pkg/utils/resources"

	"clusterctl/components/autoscaler/build/1/scaling"
)

// provider is Karpenter's view of the fleet. It changes only the record, and the supervisors act on it. An instance exists
// as long as the record gives its host to a NodeClaim, so a host that is merely unreachable never counts as deleted.
type provider struct{ *fleet }

var _ cloudprovider.CloudProvider = provider{}

func (provider) Name() string                                 { return "clusterctl" }
func (provider) GetSupportedNodeClasses() []status.Object     { return []status.Object{&HostClass{}} }
func (provider) RepairPolicies() []cloudprovider.RepairPolicy { return nil }

func (provider) GetDriftStatus(context.Context, *karpv1.NodeClaim) (cloudprovider.DriftStatus, error) {
	return cloudprovider.NotDrifted, nil
}

func (provider) Reboot(context.Context, *karpv1.NodeClaim, string, karpv1.DisruptionReason) error {
	return cloudprovider.NewNodeRebootNotImplementedError()
}

// GetInstanceTypes describes the pool's host. Its price is its number of CPUs. Only a host that Create would start is
// offered, because Karpenter would otherwise choose the same host again and again.
func (p provider) GetInstanceTypes(ctx context.Context, pool *karpv1.NodePool) ([]*cloudprovider.InstanceType, error) {
	if p.latest.Load() == nil {
		if _, err := p.read(ctx); err != nil {
			return nil, err
		}
	}
	name := pool.Spec.Template.Annotations[hostAnnotation]
	h := p.latest.Load().Hosts[name]
	all, capacity := nodeLabels(h), corev1.ResourceList{resources.Node: resource.MustParse("1")}
	maps.Copy(capacity, p.capacity(name, h))
	offering := maps.Clone(all)
	maps.DeleteFunc(offering, func(key, _ string) bool { return !karpv1.WellKnownLabelsForOfferings.Has(key) })
	return []*cloudprovider.InstanceType{{
		Name: all[corev1.LabelInstanceTypeStable], Requirements: scheduling.NewLabelRequirements(all), Capacity: capacity, Overhead: &cloudprovider.InstanceTypeOverhead{},
		Offerings: cloudprovider.Offerings{{
			Requirements: scheduling.NewLabelRequirements(offering), Price: float64(capacity.Cpu().Value()), Available: h.Available(time.Now()),
		}},
	}}, nil
}

func (p provider) capacity(name string, h scaling.Host) corev1.ResourceList {
	out := corev1.ResourceList{}
	m, _ := machineNamed(p.config, name) // A host that has left the spec has no devices.
	maps.Copy(out, m.Devices)
	maps.Copy(out, h.Node.Allocatable)
	return out
}

func (p provider) instance(name string, h scaling.Host) *karpv1.NodeClaim {
	capacity := p.capacity(name, h)
	return &karpv1.NodeClaim{Status: karpv1.NodeClaimStatus{ProviderID: h.Node.ProviderID, Capacity: capacity, Allocatable: capacity}}
}

func (p provider) Create(ctx context.Context, claim *karpv1.NodeClaim) (out *karpv1.NodeClaim, err error) {
	name := claim.Annotations[hostAnnotation]
	err = p.edit(ctx, name, func(h *scaling.Host) error {
		switch {
		case h.Claim == claim.Name:
		case h.Phase == scaling.Released:
			h.Phase, h.Failure = scaling.Running, ""
		case h.Available(time.Now()):
			h.Phase = scaling.Starting
		default:
			return errChanged
		}
		h.Claim, out = claim.Name, p.instance(name, *h)
		return nil
	})
	if errors.Is(err, errChanged) {
		return nil, cloudprovider.NewInsufficientCapacityError(fmt.Errorf("host %s is not available", name))
	}
	return out, err
}

// Delete follows the drain. Karpenter repeats it until the host is off. A run may be changing a drained host, so that host
// stays on until the run ends.
func (p provider) Delete(ctx context.Context, claim *karpv1.NodeClaim) error {
	err := p.edit(ctx, claim.Annotations[hostAnnotation], func(h *scaling.Host) error {
		if h.Claim != claim.Name || h.Phase == scaling.Maintenance {
			return errChanged
		}
		switch {
		case h.Phase == scaling.Stopping:
		case h.Awake() && p.unlocked() <= resumeAfter:
			h.Phase = scaling.Draining
		default:
			h.Phase, h.Failure = scaling.Stopping, ""
		}
		return nil
	})
	if errors.Is(err, errChanged) {
		return cloudprovider.NewNodeClaimNotFoundError(err)
	}
	return err
}

func (p provider) List(ctx context.Context) (out []*karpv1.NodeClaim, err error) {
	record, err := p.read(ctx)
	for name, h := range record.Hosts {
		if h.Claim != "" {
			out = append(out, p.instance(name, h))
		}
	}
	return out, err
}

func (p provider) Get(ctx context.Context, providerID string) (*karpv1.NodeClaim, error) {
	all, err := p.List(ctx)
	if err != nil {
		return nil, err
	}
	for _, claim := range all {
		if claim.Status.ProviderID == providerID {
			return claim, nil
		}
	}
	return nil, cloudprovider.NewNodeClaimNotFoundError(fmt.Errorf("no NodeClaim uses %s", providerID))
}
