package spec

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// AddonPods has the settings of the bundled add-ons' pods.
type AddonPods struct {
	// Pods of CoreDNS.
	DNS *PodSettings `json:"dns,omitempty"`
	// Pods of the DNS cache. They must run on every node, so only resources can be set.
	DNSCache *PodSettings `json:"dnsCache,omitempty"`
	// Pod of metrics-server.
	Metrics *PodSettings `json:"metrics,omitempty"`
	// Pod of the local-path provisioner, or pods of the controller of the cloud's CSI driver.
	Storage *PodSettings `json:"storage,omitempty"`
	// Pods of Traefik.
	Ingress *PodSettings `json:"ingress,omitempty"`
	// Pod of MetalLB's controller.
	LoadBalancer *PodSettings `json:"loadBalancer,omitempty"`
	// Pods of MetalLB's speaker. Only their nodes announce addresses.
	LoadBalancerSpeaker *PodSettings `json:"loadBalancerSpeaker,omitempty"`
}

// PodSettings sets the resources and the placement of an add-on's pods.
type PodSettings struct {
	// Requests and limits of the main container. Each entry replaces the default for that resource.
	Resources PodResources `json:"resources,omitempty"`
	// Labels of the nodes that may run the pods. It replaces the default selector. Must not be empty if set.
	NodeSelector map[string]string `json:"nodeSelector,omitempty" omitted:"keep the add-on's default placement"`
	// Tolerations, in addition to the default ones.
	Tolerations []Toleration `json:"tolerations,omitempty"`
}

// PodResources has quantities by resource name: cpu, memory or ephemeral-storage.
type PodResources struct {
	// Requests, such as memory: 256Mi. A default limit below a request is raised to it.
	Requests map[string]string `json:"requests,omitempty"`
	// Limits, such as memory: 512Mi. A default request above a limit is lowered to it.
	Limits map[string]string `json:"limits,omitempty"`
}

// Toleration lets pods run on nodes with a taint.
type Toleration struct {
	// Key of the taint.
	Key string `json:"key"`
	// Value of the taint. Default: any value.
	Value string `json:"value,omitempty"`
	// Effect of the taint. Default: any effect.
	Effect string `json:"effect,omitempty" jsonschema:"enum=NoSchedule,enum=PreferNoSchedule,enum=NoExecute"`
}

// PodSettingsOf returns the settings of the add-ons that the spec enables, by their field in spec.addons.pods. A value may be nil.
func (a Addons) PodSettingsOf() map[string]*PodSettings {
	out := map[string]*PodSettings{}
	for _, row := range a.podRows() {
		if row.enabled {
			out[row.field] = row.settings
		}
	}
	return out
}

type podRow struct {
	field    string
	settings *PodSettings
	enabled  bool
}

func (a Addons) podRows() []podRow {
	p := a.Pods
	return []podRow{
		{"dns", p.DNS, a.DNS.Server != "none"}, {"dnsCache", p.DNSCache, a.DNS.Cache == "node"}, {"metrics", p.Metrics, a.Metrics != "none"},
		{"storage", p.Storage, a.Storage != "none"}, {"ingress", p.Ingress, a.Ingress != "none"},
		{"loadBalancer", p.LoadBalancer, a.LoadBalancer != nil}, {"loadBalancerSpeaker", p.LoadBalancerSpeaker, a.LoadBalancer != nil},
	}
}

func (v *validator) checkAddonPods() {
	for _, row := range v.c.Spec.Addons.podRows() {
		path, s := at("addons", "pods", row.field), row.settings
		if s == nil {
			continue
		}
		if !row.enabled { // A base can have settings for an add-on that only some clusters enable.
			v.warn(path, "has no effect, because the add-on is not enabled", nil)
		}
		if row.field == "dnsCache" && len(s.NodeSelector)+len(s.Tolerations) > 0 {
			v.add(path, "accepts only resources, because the cache must run on every node", nil)
		}
		v.checkPodResources(path.Child("resources"), s.Resources)
		for _, key := range slices.Sorted(maps.Keys(s.NodeSelector)) {
			v.checkKeyAndValue(path.Child("nodeSelector").Key(key), key, s.NodeSelector[key])
		}
		for i, t := range s.Tolerations {
			v.checkKeyAndValue(path.Child("tolerations").Index(i), t.Key, t.Value)
		}
	}
}

func (v *validator) checkKeyAndValue(path *field.Path, key, value string) {
	if problems := append(content.IsLabelKey(key), content.IsLabelValue(value)...); len(problems) > 0 {
		v.add(path, "is not a valid key and value: "+problems[0], nil)
	}
}

func (v *validator) checkPodResources(path *field.Path, r PodResources) {
	parse := func(list string, texts map[string]string) map[string]resource.Quantity {
		out := map[string]resource.Quantity{}
		for _, name := range slices.Sorted(maps.Keys(texts)) {
			switch q, err := resource.ParseQuantity(texts[name]); {
			case !slices.Contains([]string{"cpu", "memory", "ephemeral-storage"}, name):
				v.add(path.Child(list).Key(name), "is not cpu, memory or ephemeral-storage", nil)
			case err != nil || q.Sign() < 0:
				v.add(path.Child(list).Key(name), "is not a quantity, such as 100m or 512Mi", nil)
			case name != "cpu" && !q.IsZero() && q.Value() < 1<<20:
				v.add(path.Child(list).Key(name), "is less than 1Mi; the suffix m means thousandths of a byte", nil)
			case name == "cpu" && list == "requests" && q.Value() > 256:
				v.add(path.Child(list).Key(name), "is more than 256 cores; the suffix m means thousandths of a core", nil)
			default:
				out[name] = q
			}
		}
		return out
	}
	requests, limits := parse("requests", r.Requests), parse("limits", r.Limits)
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		if request := requests[name]; request.Cmp(limits[name]) > 0 {
			v.add(path.Child("requests").Key(name), "exceeds the limit of "+r.Limits[name], nil)
		}
	}
}
