package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"clusterctl/phases/backup"
)

// Reasons why an object is unreadable, besides the errors of the API server.
var (
	ErrNotServed = errors.New("the API server does not serve this kind")
	ErrKMS       = errors.New("it is encrypted with a KMS plugin, which the copy cannot reach")
)

// Unreadable is a stored object that the API server does not return.
type Unreadable struct {
	backup.Object
	Err error
}

// pageSize bounds memory use, because one object can have 1.5 MB.
const pageSize = 100

// Each visits all objects of a resource.
func Each(ctx context.Context, client dynamic.ResourceInterface, visit func(*unstructured.Unstructured) error) error {
	for options := (metav1.ListOptions{Limit: pageSize}); ; {
		page, err := client.List(ctx, options)
		if err != nil {
			return err
		}
		for _, item := range page.Items {
			if err := visit(&item); err != nil {
				return err
			}
		}
		if options.Continue = page.GetContinue(); options.Continue == "" {
			return nil
		}
	}
}

// Read gets stored objects through the API server, in no particular order. It returns those that it could not visit.
func (r *Replica) Read(ctx context.Context, objects []backup.Object, visit func(*unstructured.Unstructured)) ([]Unreadable, error) {
	var out []Unreadable
	for kind, stored := range byType(objects) {
		mapping, err := r.mapping(kind)
		if err != nil {
			for _, o := range stored {
				out = append(out, Unreadable{o, ErrNotServed})
			}
			continue
		}
		failed, err := readResource(ctx, r.Client.Resource(mapping.Resource), stored, visit)
		if err != nil {
			return nil, err
		}
		out = append(out, failed...)
	}
	slices.SortFunc(out, func(a, b Unreadable) int { return cmp.Compare(a.Key, b.Key) })
	return out, nil
}

// readResource lists a resource, and then gets each object that the list lacked.
func readResource(ctx context.Context, client dynamic.NamespaceableResourceInterface, stored []backup.Object, visit func(*unstructured.Unstructured)) (out []Unreadable, err error) {
	pending, namespace := map[[2]string]backup.Object{}, stored[0].Namespace
	for _, o := range stored {
		if pending[[2]string{o.Namespace, o.Name}] = o; o.Namespace != namespace {
			namespace = metav1.NamespaceAll
		}
	}
	if len(stored) > 1 {
		_ = Each(ctx, client.Namespace(namespace), func(u *unstructured.Unstructured) error { // One unreadable object fails the list.
			name := [2]string{u.GetNamespace(), u.GetName()}
			if _, wanted := pending[name]; wanted {
				delete(pending, name)
				visit(u)
			}
			return nil
		})
	}
	for _, o := range pending {
		if o.KMS {
			out = append(out, Unreadable{o, ErrKMS})
			continue
		}
		u, err := client.Namespace(o.Namespace).Get(ctx, o.Name, metav1.GetOptions{})
		switch _, answered := errors.AsType[*apierrors.StatusError](err); {
		case err == nil:
			visit(u)
		case answered:
			out = append(out, Unreadable{o, err})
		default:
			return nil, fmt.Errorf("cannot read %s from the copy: %w", o, err)
		}
	}
	return out, nil
}

// mapping prefers the stored version, which needs no conversion webhook.
func (r *Replica) mapping(stored schema.GroupVersionKind) (*meta.RESTMapping, error) {
	if m, err := r.Mapper.RESTMapping(stored.GroupKind(), stored.Version); err == nil {
		return m, nil
	}
	return r.Mapper.RESTMapping(stored.GroupKind())
}

func byType(objects []backup.Object) map[schema.GroupVersionKind][]backup.Object {
	out := map[schema.GroupVersionKind][]backup.Object{}
	for _, o := range objects {
		out[o.Type] = append(out[o.Type], o)
	}
	return out
}
