package source

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"

	"clusterctl/components/resource"
)

// global are the built-in kinds whose objects are in no namespace. A test compares them with the clients of client-go.
var global = strings.Fields(`
	ComponentStatus Namespace Node PersistentVolume
	APIService.apiregistration.k8s.io
	CSIDriver.storage.k8s.io
	CSINode.storage.k8s.io
	CertificateSigningRequest.certificates.k8s.io
	ClusterRole.rbac.authorization.k8s.io
	ClusterRoleBinding.rbac.authorization.k8s.io
	ClusterTrustBundle.certificates.k8s.io
	CustomResourceDefinition.apiextensions.k8s.io
	DeviceClass.resource.k8s.io
	DeviceTaintRule.resource.k8s.io
	FlowSchema.flowcontrol.apiserver.k8s.io
	IPAddress.networking.k8s.io
	IngressClass.networking.k8s.io
	MutatingAdmissionPolicy.admissionregistration.k8s.io
	MutatingAdmissionPolicyBinding.admissionregistration.k8s.io
	MutatingWebhookConfiguration.admissionregistration.k8s.io
	PriorityClass.scheduling.k8s.io
	PriorityLevelConfiguration.flowcontrol.apiserver.k8s.io
	ResourcePoolStatusRequest.resource.k8s.io
	ResourceSlice.resource.k8s.io
	RuntimeClass.node.k8s.io
	ServiceCIDR.networking.k8s.io
	StorageClass.storage.k8s.io
	StorageVersion.internal.apiserver.k8s.io
	StorageVersionMigration.storagemigration.k8s.io
	ValidatingAdmissionPolicy.admissionregistration.k8s.io
	ValidatingAdmissionPolicyBinding.admissionregistration.k8s.io
	ValidatingWebhookConfiguration.admissionregistration.k8s.io
	VolumeAttachment.storage.k8s.io
	VolumeAttributesClass.storage.k8s.io`)

// definition is as much of a CustomResourceDefinition as matters here.
type definition struct {
	Spec struct {
		Group string `json:"group"`
		Names struct {
			Kind string `json:"kind"`
		} `json:"names"`
		Scope    string `json:"scope"`
		Versions []struct {
			Name   string `json:"name"`
			Served bool   `json:"served"`
		} `json:"versions"`
	} `json:"spec"`
}

// definitions returns those among objects, and among what the cluster gets before.
func (r Reader) definitions(objects []object) ([]definition, error) {
	var before []object
	for _, b := range r.Before {
		if m, ok := b.(resource.Manifest); ok {
			before = append(before, object{Unstructured: m.Object, at: m.Title()})
		}
	}
	var out []definition
	for _, o := range slices.Concat(before, objects) {
		if o.GetKind() != "CustomResourceDefinition" {
			continue
		}
		var d definition
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &d); err != nil {
			return nil, fmt.Errorf("%s: %w", o.at, err)
		}
		out = append(out, d)
	}
	return out, nil
}

// inNamespaces reports whether objects of a kind are in namespaces. Of one that nobody defines it is assumed: an API
// server ignores a namespace where there is none (kubernetes, apiserver/pkg/registry/rest/meta.go).
func inNamespaces(kind schema.GroupKind, definitions []definition) bool {
	return !slices.Contains(global, kind.String()) && !slices.ContainsFunc(definitions, func(d definition) bool {
		return d.Spec.Scope == "Cluster" && kind == schema.GroupKind{Group: d.Spec.Group, Kind: d.Spec.Names.Kind}
	})
}

// Capabilities are what charts are told of the cluster: its version, the stable kinds of that, which API servers serve
// unless they are told otherwise, and those that earlier add-ons define. If the cluster runs, live replaces the stable kinds.
func (r Reader) Capabilities(live []string) (*common.Capabilities, error) {
	definitions, err := r.definitions(nil)
	if err != nil {
		return nil, err
	}
	version, err := common.ParseKubeVersion(r.Kubernetes)
	if err != nil {
		return nil, fmt.Errorf("version of Kubernetes: %w", err)
	}
	out := common.DefaultCapabilities.Copy()
	out.KubeVersion = *version
	served := map[string]bool{}
	add := func(group, version, kind string) {
		name := schema.GroupVersion{Group: group, Version: version}.String()
		served[name], served[name+"/"+kind] = true, true
	}
	add("apiextensions.k8s.io", "v1", "CustomResourceDefinition") // client-go has no client for these two
	add("apiregistration.k8s.io", "v1", "APIService")
	for kind, in := range scheme.Scheme.AllKnownTypes() {
		o, ok := reflect.New(in).Interface().(interface{ APILifecycleIntroduced() (major, minor int) })
		if live != nil || !ok || strings.Contains(kind.Version, "alpha") || strings.Contains(kind.Version, "beta") {
			continue
		}
		major, minor := o.APILifecycleIntroduced()
		if chartutil.IsCompatibleRange(fmt.Sprintf(">=%d.%d", major, minor), version.String()) {
			add(kind.Group, kind.Version, kind.Kind)
		}
	}
	for _, name := range live {
		served[name] = true
	}
	for _, b := range r.Before {
		if name, ok := strings.CutPrefix(b.Key().Name, "APIService.apiregistration.k8s.io//"); ok {
			version, group, _ := strings.Cut(name, ".")
			served[group+"/"+version] = true
		}
	}
	for _, d := range definitions {
		for _, v := range d.Spec.Versions {
			if v.Served {
				add(d.Spec.Group, v.Name, d.Spec.Names.Kind)
			}
		}
	}
	out.APIVersions = slices.Sorted(maps.Keys(served)) // a template may show them
	return out, nil
}
