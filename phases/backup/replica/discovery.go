package replica

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/restmapper"

	"clusterctl/provision/prose"
	"clusterctl/provision/spec"
)

// definition has the fields of a CustomResourceDefinition that decide what the copy serves.
type definition struct {
	Spec struct {
		Group string `json:"group"`
		Names struct {
			Kind string `json:"kind"`
		} `json:"names"`
		Conversion struct {
			Strategy string `json:"strategy"`
		} `json:"conversion"`
		Versions []struct {
			Name    string `json:"name"`
			Served  bool   `json:"served"`
			Storage bool   `json:"storage"`
		} `json:"versions"`
	} `json:"spec"`
	Status struct {
		Conditions []metav1.Condition `json:"conditions"`
	} `json:"status"`
}

// discover sets Mapper. The API server publishes custom resources asynchronously, so it waits for all of them.
func (r *Replica) discover(ctx context.Context) error {
	custom, err := r.customKinds(ctx)
	if err != nil {
		return err
	}
	services := schema.GroupVersionResource{Group: "apiregistration.k8s.io", Version: "v1", Resource: "apiservices"}
	if err := Each(ctx, r.Client.Resource(services), func(u *unstructured.Unstructured) error {
		if service, _, _ := unstructured.NestedString(u.Object, "spec", "service", "name"); service != "" {
			r.unavailable = append(r.unavailable, u.GetName()+" (aggregated API)")
			custom = slices.DeleteFunc(custom, func(k schema.GroupVersionKind) bool { return k.Version+"."+k.Group == u.GetName() })
		}
		return nil
	}); err != nil {
		return fmt.Errorf("cannot list the APIServices of the copy: %w", err)
	}
	return r.await(ctx, spec.APIServer, readyTimeout, func(context.Context) error {
		cached := memory.NewMemCacheClient(r.discovery)
		groups, err := restmapper.GetAPIGroupResources(cached)
		if err != nil {
			return err
		}
		r.Mapper = restmapper.NewShortcutExpander(restmapper.NewDiscoveryRESTMapper(groups), cached, nil)
		for _, kind := range custom {
			if _, err := r.Mapper.RESTMapping(kind.GroupKind(), kind.Version); err != nil {
				return err
			}
		}
		return nil
	})
}

// customKinds returns the served versions of custom resources, and records those that need a conversion webhook.
func (r *Replica) customKinds(ctx context.Context) (out []schema.GroupVersionKind, err error) {
	definitions := schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}
	err = Each(ctx, r.Client.Resource(definitions), func(u *unstructured.Unstructured) error {
		var d definition
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, &d); err != nil {
			return err
		}
		if u.GetDeletionTimestamp() != nil || !meta.IsStatusConditionTrue(d.Status.Conditions, "Established") {
			return nil
		}
		for _, v := range d.Spec.Versions {
			if v.Served {
				out = append(out, schema.GroupVersionKind{Group: d.Spec.Group, Version: v.Name, Kind: d.Spec.Names.Kind})
			}
			if v.Storage && d.Spec.Conversion.Strategy == "Webhook" && len(d.Spec.Versions) > 1 {
				r.unavailable = append(r.unavailable, fmt.Sprintf("%s in versions other than %s (conversion webhook)", u.GetName(), v.Name))
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list the CustomResourceDefinitions of the copy: %w", err)
	}
	return out, nil
}

// Unavailable names the objects and APIs that need a service outside the copy.
func (r *Replica) Unavailable() []string {
	var secrets []string
	for _, o := range r.Objects {
		if o.KMS {
			secrets = append(secrets, o.Namespace+"/"+o.Name)
		}
	}
	if len(secrets) == 0 {
		return slices.Clone(r.unavailable)
	}
	return append([]string{"KMS-encrypted Secrets (" + Abridge(secrets) + ")"}, r.unavailable...)
}

// Unserved names the kinds that have stored objects but no API.
func (r *Replica) Unserved() []string {
	var out []string
	for kind := range byType(r.Objects) {
		if _, err := r.mapping(kind); err != nil {
			out = append(out, fmt.Sprintf("%s of %s (API not served)", kind.Kind, kind.GroupVersion()))
		}
	}
	slices.Sort(out)
	return out
}

// Abridge joins the first names of a list, and counts the others.
func Abridge(names []string) string { return prose.AtMost(10, names) }
