// Package source turns what people bring for their cluster into objects of its API: files of manifests, kustomizations
// and Helm charts. No cluster is asked, so the same input gives the same objects.
package source

import (
	"cmp"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"

	releaseutil "helm.sh/helm/v4/pkg/release/v1/util"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	podsecurity "k8s.io/pod-security-admission/api"

	"clusterctl/components/resource"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Reader reads what a spec brings for its cluster.
type Reader struct {
	Dir        string              // that of the spec's file: paths are relative to it
	Kubernetes string              // the cluster's version, such as v1.37.3
	Cache      string              // directory that keeps charts of registries
	Getenv     func(string) string // returns secret values of charts
	// Keep has a chart whose secret values are missing ask for its objects as they are, whatever they are.
	Keep bool
	// Before is what the cluster gets before. Kinds that it defines are known, and no object of it is returned again.
	Before []resource.Resource
	// PodSecurity has the levels that the spec sets, by namespace.
	PodSecurity map[string]string
	// Unavailable is told why a remote chart is replaced by one without objects. If it is set, no credentials are read.
	Unavailable func(spec.Chart, error)
	// Private lists the files that are never part of a local chart.
	Private []string
}

// ReaderOf returns a Reader for the files that a spec names.
func ReaderOf(c *spec.Cluster) Reader {
	return Reader{Dir: filepath.Dir(c.File), Kubernetes: c.Spec.Kubernetes.Version, Private: privateFiles(c)}
}

// object is an object of the API on its way to a resource.
type object struct {
	*unstructured.Unstructured
	at     string // file or template with its line, for people
	origin origin
	turn   int  // orders objects before their kinds do
	spare  bool // where another object has its name, that counts
}

// foundation is the turn of what all other objects may need; theirs is 0.
const foundation = -1

// finish returns objects as the cluster gets them: each once, in its namespace, which comes with it, and in the order in
// which they need each other.
func (r Reader) finish(objects []object, namespace string) ([]resource.Resource, error) {
	spaces, err := r.place(objects, namespace)
	if err != nil {
		return nil, err
	}
	objects = append(objects, r.withSpaces(spaces)...)
	for _, o := range objects {
		if o.GetKind() == "Job" { // one that deletes itself would be made again by each run
			unstructured.RemoveNestedField(o.Object, "spec", "ttlSecondsAfterFinished")
		}
		SetPodSecurity(o.Unstructured, r.PodSecurity)
	}
	if objects, err = distinct(objects); err != nil {
		return nil, err
	}
	slices.SortStableFunc(objects, func(a, b object) int {
		return cmp.Or(a.turn-b.turn, rank(a.GetKind())-rank(b.GetKind()))
	})
	return r.resources(objects)
}

// withSpaces returns the namespaces with these names, but for those that every cluster has.
func (r Reader) withSpaces(names []string) []object {
	slices.Sort(names)
	var out []object
	for _, name := range slices.Compact(names) {
		if r.PodSecurity[name] == "" && slices.Contains([]string{metav1.NamespaceNone, metav1.NamespaceDefault, metav1.NamespaceSystem, metav1.NamespacePublic, corev1.NamespaceNodeLease}, name) {
			continue
		}
		out = append(out, object{Unstructured: r.impliedNamespace(name), turn: foundation, spare: true})
	}
	return out
}

// IsImplied reports whether a namespace is there only because the spec or an object names it. A Namespace object with
// more content takes its place.
func (r Reader) IsImplied(o resource.Resource) bool {
	m, ok := o.(resource.Manifest)
	return ok && reflect.DeepEqual(m.Object, r.impliedNamespace(m.Object.GetName()))
}

func (r Reader) impliedNamespace(name string) *unstructured.Unstructured {
	o := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Namespace"}}
	o.SetName(name)
	SetPodSecurity(o, r.PodSecurity)
	return o
}

// SetPodSecurity labels o if it is a namespace with an entry in levels.
func SetPodSecurity(o *unstructured.Unstructured, levels map[string]string) {
	if level := levels[o.GetName()]; level != "" && o.GetKind() == "Namespace" && o.GetAPIVersion() == "v1" {
		o.SetLabels(labels.Merge(o.GetLabels(), labels.Set{podsecurity.EnforceLevelLabel: level}))
	}
}

// place sets the namespace of each object according to its scope, and returns all namespaces in use.
func (r Reader) place(objects []object, namespace string) ([]string, error) {
	definitions, err := r.definitions(objects)
	if err != nil {
		return nil, err
	}
	spaces := []string{namespace}
	for _, o := range objects {
		switch {
		case !inNamespaces(o.GroupVersionKind().GroupKind(), definitions):
			o.SetNamespace("")
		case o.GetNamespace() == "":
			o.SetNamespace(namespace)
		default:
			spaces = append(spaces, o.GetNamespace())
		}
	}
	return spaces, nil
}

// rank orders kinds by need. Helm puts those that it does not know last, where a webhook that does not run yet would
// refuse them.
func rank(kind string) int {
	if i := slices.Index(releaseutil.InstallOrder, kind); i >= 0 {
		return i
	}
	return slices.Index(releaseutil.InstallOrder, "IngressClass")
}

// distinct returns one object of each name, at the earliest turn. Two that are no spares are an error.
func distinct(objects []object) ([]object, error) {
	var out []object
	places := map[resource.Key]int{}
	for _, o := range objects {
		m := resource.Manifest{Object: o.Unstructured}
		i, again := places[m.Key()]
		if !again {
			places[m.Key()] = len(out)
			out = append(out, o)
			continue
		}
		other := out[i]
		if !o.spare && !other.spare {
			return nil, remedy.With(fmt.Errorf("%s: %s is already defined in %s", o.at, m.Title(), other.at), remedy.Do("remove one of the two definitions"))
		}
		if other.spare {
			out[i] = o
		}
		out[i].turn = min(o.turn, other.turn)
	}
	return out, nil
}

// resources returns objects without those that the cluster gets before.
func (r Reader) resources(objects []object) ([]resource.Resource, error) {
	before := map[resource.Key]resource.Resource{}
	for _, b := range r.Before {
		before[b.Key()] = b
	}
	var out []resource.Resource
	for _, o := range objects {
		m, err := resource.ManifestOf(o.Object)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", o.at, err)
		}
		m.Source = o.at
		had, there := before[m.Key()]
		switch {
		case !there, !o.spare && r.IsImplied(had):
			out = append(out, m)
		case !o.spare && had.Digest() != m.Digest():
			return nil, remedy.With(fmt.Errorf("%s: an earlier add-on also defines %s", o.at, m.Title()),
				remedy.Do("remove one of the two definitions"))
		}
	}
	return out, nil
}
