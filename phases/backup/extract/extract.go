// Package extract turns the objects of a backup into manifests that can be applied to a running cluster.
package extract

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/phases/backup"
	"clusterctl/phases/backup/replica"
	"clusterctl/provision/remedy"
)

type object = unstructured.Unstructured

// Entry names an object in a report.
type Entry struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace,omitempty"`
	Name       string `json:"name"`
	Reason     string `json:"reason,omitempty"` // why it was not written
}

func (e Entry) String() string { return e.Kind + " " + path.Join(e.Namespace, e.Name) }

func entry(u *object, reason string) Entry {
	return Entry{u.GetAPIVersion(), u.GetKind(), u.GetNamespace(), u.GetName(), reason}
}

// Result describes an extraction.
type Result struct {
	Objects    []Entry  `json:"objects"`
	Omitted    []Entry  `json:"omitted"`
	Unreadable []Entry  `json:"unreadable"`
	Volumes    []Volume `json:"volumes"`
	Notes      []string `json:"notes"`
}

// Verdict returns an error if a selected object could not be read.
func (r Result) Verdict() error {
	if len(r.Unreadable) == 0 {
		return nil
	}
	return fmt.Errorf("the manifests are incomplete: cannot read %d of the selected objects", len(r.Unreadable))
}

// Manifests writes the selected objects as a YAML stream, in an order in which they can be created. It can contain Secrets.
func Manifests(ctx context.Context, from *replica.Replica, s Selection, to io.Writer) (Result, error) {
	var r Result
	selected, named, err := s.resolve(from.Objects, from.Mapper)
	if err != nil {
		return r, err
	}
	var objects []*object
	partial := map[*object]bool{}
	unreadable, err := from.Read(ctx, selected, func(u *object) { objects, partial[u] = append(objects, u), dropLargeData(u) })
	if err != nil {
		return r, err
	}
	for _, u := range unreadable {
		r.Unreadable = append(r.Unreadable, Entry{u.Type.GroupVersion().String(), u.Type.Kind, u.Namespace, u.Name, u.Err.Error()})
	}
	slices.SortFunc(objects, creationOrder)
	if objects, r.Omitted = omit(objects, named); len(objects) == 0 {
		first := slices.Concat(r.Unreadable, r.Omitted)[0]
		return r, remedy.Refuse("nothing to extract: all selected objects are left out, such as %s (%s)", first, first.Reason)
	}
	volumes := map[string]*object{}
	stored := slices.DeleteFunc(slices.Clone(from.Objects), func(o backup.Object) bool { return o.Type.GroupKind().String() != "PersistentVolume" })
	if _, err := from.Read(ctx, stored, func(u *object) { volumes[u.GetName()] = u }); err != nil {
		return r, err
	}
	r.Notes, r.Volumes = notes(objects), rebind(objects, volumes)
	for _, u := range objects {
		if partial[u] {
			stored := backup.Object{Type: u.GroupVersionKind(), Namespace: u.GetNamespace(), Name: u.GetName()}
			if lost, err := from.Read(ctx, []backup.Object{stored}, func(whole *object) { u = whole }); err != nil {
				return r, err
			} else if len(lost) > 0 {
				return r, fmt.Errorf("cannot read %s from the copy: %w", stored, lost[0].Err)
			}
		}
		managers := u.GetManagedFields()
		clean(u)
		document, err := encode(u, managers)
		if err != nil {
			return r, fmt.Errorf("cannot encode %s: %w", entry(u, ""), err)
		}
		if _, err := fmt.Fprintf(to, "---\n%s", document); err != nil {
			return r, err
		}
		r.Objects = append(r.Objects, entry(u, ""))
	}
	return r, nil
}

// dropLargeData removes the data of a large Secret or ConfigMap, and reports whether it did. Such objects are most of a
// backup, so Manifests reads each one again when it writes it.
func dropLargeData(u *object) bool {
	data, _ := json.Marshal([]any{u.Object["data"], u.Object["binaryData"]})
	if kind := kindOf(u); kind != "Secret" && kind != "ConfigMap" || len(data) < 4<<10 {
		return false
	}
	u.Object["data"], u.Object["binaryData"] = nil, nil
	return true
}

// creationOrder puts first what admission and pods depend on, and last what could reject or delay other objects.
func creationOrder(a, b *object) int {
	const others = "*"
	order := []string{"CustomResourceDefinition", "Namespace", "PriorityClass", "RuntimeClass", "StorageClass", "NetworkPolicy", "LimitRange",
		"ServiceAccount", "Secret", "ConfigMap", "PersistentVolume", "PersistentVolumeClaim", "ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding", "Service",
		others, "Pod", "ResourceQuota", "APIService", "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"}
	rank := func(u *object) int {
		if i := slices.Index(order, u.GetKind()); i >= 0 {
			return i
		}
		return slices.Index(order, others)
	}
	return cmp.Or(rank(a)-rank(b), cmp.Compare(kindOf(a), kindOf(b)), cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
}

// notes returns what the user should know before applying the objects.
func notes(objects []*object) (out []string) {
	var detached []string
	for _, u := range objects {
		switch kind := kindOf(u); {
		case u.GetDeletionTimestamp() != nil:
			out = append(out, fmt.Sprintf("%s was already being deleted, so an earlier backup might be more complete", entry(u, "")))
		case kind == "Job.batch":
			out = append(out, fmt.Sprintf("%s starts again from the beginning when it is created", entry(u, "")))
		case kind == "Service":
			if ports := cleanService(u.DeepCopy()); len(ports) > 0 {
				out = append(out, fmt.Sprintf("%s gets new node ports in place of %s", entry(u, ""), strings.Join(ports, ", ")))
			}
		case kind == "PersistentVolume" && !retained(u):
			out = append(out, fmt.Sprintf("%s is written with the reclaim policy Retain, so that applying it cannot delete data", entry(u, "")))
		}
		if len(u.GetOwnerReferences()) > 0 {
			detached = append(detached, entry(u, "").String())
		}
	}
	if len(detached) > 0 {
		out = append(out, "owner references were removed from "+replica.Abridge(detached))
	}
	return out
}

// kindOf returns a kind with its group, such as Job.batch.
func kindOf(u *object) string { return u.GroupVersionKind().GroupKind().String() }

// text returns a string field, or "" if there is none.
func text(u *object, field ...string) string {
	value, _, _ := unstructured.NestedString(u.Object, field...)
	return value
}

func has(u *object, field ...string) bool {
	_, found, _ := unstructured.NestedFieldNoCopy(u.Object, field...)
	return found
}
