package addon

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// addressPool is the part of MetalLB's IPAddressPool that the spec sets.
type addressPool struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Addresses     []string `json:"addresses"`
		AvoidBuggyIPs bool     `json:"avoidBuggyIPs"`
	} `json:"spec"`
}

// metalLB returns the load balancer add-on, if the spec enables it.
func metalLB(a spec.Addons) ([]Addon, error) {
	if a.LoadBalancer == nil {
		return nil, nil
	}
	objects, err := embedded("metallb-crds.yaml.gz", "metallb.yaml")
	if err != nil {
		return nil, err
	}
	pool := addressPool{
		TypeMeta:   metav1.TypeMeta{APIVersion: "metallb.io/v1beta1", Kind: "IPAddressPool"},
		ObjectMeta: metav1.ObjectMeta{Name: "clusterctl", Namespace: "metallb-system"},
	}
	pool.Spec.AvoidBuggyIPs = true // see spec.AddressPool.Assigns
	for _, p := range a.LoadBalancerPools() {
		pool.Spec.Addresses = append(pool.Spec.Addresses, p.String())
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&pool)
	if err != nil {
		return nil, err
	}
	manifest, err := resource.ManifestOf(fields)
	return []Addon{{Title: "MetalLB", Images: []string{"metallb-controller-image", "metallb-speaker-image"}, Objects: append(objects, manifest)}}, err
}
