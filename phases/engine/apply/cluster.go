package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

// goneTimeout is how long controllers may take to let go of an object that is being deleted, and of all in it.
const goneTimeout = 2 * time.Minute

// servedTimeout is how long API servers may take to serve the objects of a definition. They need a second, or
// five more where there are several.
const servedTimeout = 30 * time.Second

// recordedAhead limits the objects that an interrupted run has recorded without creating them.
const recordedAhead = 512

// Cluster does steps on the Kubernetes API in order: server-side apply, with our field manager,
// so that what others set in other fields stays (Kubernetes, "Server-Side Apply").
func Cluster(
	ctx context.Context, api *kube.Client, phase string, steps []plan.Step, to event.Sink, done func(plan.Step),
) error {
	if err := revalidate(ctx, api, steps); err != nil {
		return err
	}
	for left := range slices.Chunk(steps, recordedAhead) {
		if err := api.Record(ctx, made(left)); err != nil {
			return fmt.Errorf("cannot save the list of objects that are about to be applied: %w", err)
		}
		for len(left) > 0 {
			group := left[:independent(left)]
			errs := make([]error, len(group))
			var applying sync.WaitGroup
			for i, s := range group {
				applying.Go(func() { errs[i] = applyObject(ctx, api, phase, s, to) })
			}
			applying.Wait()
			for i, s := range group {
				if errs[i] != nil {
					return errs[i]
				}
				done(s)
			}
			left = left[len(group):]
		}
	}
	return nil
}

func applyObject(ctx context.Context, api *kube.Client, phase string, s plan.Step, to event.Sink) (err error) {
	switch r := s.Want.(type) {
	case resource.Manifest:
		if err = served(ctx, api, r.Object, phase, to); err == nil {
			err = manifest(ctx, api, r)
		}
		if err != nil && r.Source != "" {
			err = fmt.Errorf("%s: %w", r.Source, err)
		}
		if o := r.Object; err == nil && s.Verb == plan.Create && o.GroupVersionKind() == corev1.SchemeGroupVersion.WithKind("ServiceAccount") {
			if err := api.RenewTokens(ctx, o.GetNamespace(), o.GetName()); err != nil {
				return fmt.Errorf("cannot restart the workloads that need a new token for ServiceAccount %s/%s: %w", o.GetNamespace(), o.GetName(), err)
			}
		}
	case resource.NoObject:
		if err = released(ctx, api, r, phase, to); err != nil {
			break
		}
		err = health.Wait(ctx, []health.Condition{{
			Name: "deletion of " + r.Title(), Timeout: goneTimeout, Every: 250 * time.Millisecond,
			Check: func(ctx context.Context) error { return api.RemoveObject(ctx, r) },
		}}, phase, to)
	case resource.DNSPods:
		err = replaceDNSPods(ctx, api, r, phase, to)
	case resource.Leftover:
		err = api.RemoveLeftover(ctx, r)
	case resource.Node:
		err = api.SetNode(ctx, r)
	default:
		err = unsupported(s.Key.Kind)
	}
	if err != nil {
		return fmt.Errorf("cannot %s: %w", s.Describe(), err)
	}
	return nil
}

// revalidate repeats the dry run of an add-on whose rejection was only a warning in the plan, so that it is not half applied.
func revalidate(ctx context.Context, api *kube.Client, steps []plan.Step) error {
	var objects []resource.Manifest
	rejected := false
	for _, s := range steps {
		if m, ok := s.Want.(resource.Manifest); ok && (m.Source != "" || m.Helm) {
			objects, rejected = append(objects, m), rejected || s.Have.Rejected
		}
	}
	if !rejected {
		return nil
	}
	return api.Validate(ctx, objects)
}

// volumesTimeout is how long a provisioner may take for the volumes whose claims are gone.
const volumesTimeout = time.Minute

// released waits until a provisioner that is about to go has deleted what it was told to. What it cannot delete, as on a host that
// is dead, keeps nobody from removing it: the data stays. While claims of others have volumes, it stays itself.
func released(ctx context.Context, api *kube.Client, o resource.NoObject, phase string, to event.Sink) error {
	if kind, _, _ := o.Object(); o.Class == "" || kind.Kind != "Deployment" {
		return nil
	}
	err := health.Wait(ctx, []health.Condition{{
		Name: "volumes deleted", Timeout: volumesTimeout, Every: 250 * time.Millisecond,
		Check: func(ctx context.Context) error {
			left, err := api.Volumes(ctx, o.Class, corev1.VolumeReleased)
			if err == nil && len(left) > 0 {
				err = fmt.Errorf("the storage provisioner did not delete the volumes of these former PVCs: %s", strings.Join(left, ", "))
			}
			return err
		},
	}}, phase, to)
	if ctx.Err() != nil {
		return err
	}
	if late, ok := errors.AsType[*health.Error](err); ok {
		err = late.Err
	}
	if err != nil {
		to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: phase, Text: "volume data was left behind and will not be deleted automatically; " + err.Error()})
	}
	used, err := api.Volumes(ctx, o.Class, corev1.VolumeBound)
	if err == nil && len(used) > 0 {
		err = remedy.With(fmt.Errorf("the storage provisioner is still needed by these PVCs: %s", strings.Join(used, ", ")), remedy.Do("delete the PVCs first, or restore spec.addons.storage to its previous value"))
	}
	return err
}

// made are the objects that may not be there yet.
func made(steps []plan.Step) []resource.Manifest {
	var out []resource.Manifest
	for _, s := range steps {
		if m, ok := s.Want.(resource.Manifest); ok && s.Verb != plan.Update {
			out = append(out, m)
		}
	}
	return out
}

// served waits until the API serves the kind of an object whose definition it has: a definition takes a moment
// to be established, also one that an earlier run applied.
func served(ctx context.Context, api *kube.Client, o *unstructured.Unstructured, phase string, to event.Sink) error {
	if api.Serves(o) == nil {
		return nil
	}
	defined, err := api.Defines(ctx, o)
	if err != nil || !defined {
		return err // applying it says which kind is unknown
	}
	return health.Wait(ctx, []health.Condition{{
		Name: o.GetKind() + " served", Timeout: servedTimeout, Every: 250 * time.Millisecond,
		Check: func(context.Context) error { return api.Serves(o) },
	}}, phase, to)
}

// manifest applies an object.
func manifest(ctx context.Context, api *kube.Client, m resource.Manifest) error {
	err := applied(ctx, api, m)
	m.Source = "" // the caller adds it
	return cmp.Or(api.Explain(ctx, []resource.Manifest{m}, err), kube.Discreet(m, err))
}

// applied applies an object; a Service also when an earlier try to create it was cut off half-way.
func applied(ctx context.Context, api *kube.Client, m resource.Manifest) error {
	err := api.Apply(ctx, m)
	if !apierrors.IsInvalid(err) {
		return err
	}
	freed, why := api.FreeAddress(ctx, m.Object)
	if !freed {
		return errors.Join(err, why)
	}
	return api.Apply(ctx, m)
}
