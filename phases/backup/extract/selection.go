package extract

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/phases/backup"
	"clusterctl/provision/remedy"
)

// Selection chooses objects. Namespaces alone selects those namespaces with their contents. Otherwise, it limits where the
// namespaced Kinds and Objects are searched.
type Selection struct {
	Namespaces []string
	Kinds      []string // as kubectl accepts them
	Objects    []string // KIND/NAME
}

// Validate checks the syntax of a selection.
func (s Selection) Validate() error {
	all := slices.Concat(s.Namespaces, s.Kinds, s.Objects)
	if len(all) == 0 || slices.Contains(all, "") {
		return errors.New("at least one of --namespace, --kind and --object is required, and none can be empty")
	}
	for _, o := range s.Objects {
		if parts := strings.Split(o, "/"); len(parts) != 2 || slices.Contains(parts, "") {
			return fmt.Errorf("invalid --object %q: expected KIND/NAME, such as secret/login", o)
		}
	}
	return nil
}

// identity names an object in any API version.
type identity struct{ kind, namespace, name string }

// resolve returns the selected objects, and those of them that were selected by name. Every term must match something.
func (s Selection) resolve(stored []backup.Object, mapper meta.RESTMapper) ([]backup.Object, sets.Set[identity], error) {
	selected, named, terms := sets.New[backup.Object](), sets.New[identity](), slices.Concat(s.Kinds, s.Objects)
	for _, namespace := range s.Namespaces {
		found := filter(stored, func(o backup.Object) bool {
			return o.Namespace == namespace || o.Name == namespace && o.Type.GroupKind().String() == "Namespace"
		})
		if len(found) == 0 {
			return nil, nil, notFound(fmt.Sprintf("namespace %q", namespace))
		}
		if len(terms) == 0 {
			selected.Insert(found...)
		}
	}
	for _, term := range terms {
		resource, name, _ := strings.Cut(term, "/")
		kind, err := kindFor(mapper, resource)
		if err != nil {
			return nil, nil, remedy.Refuse("the backup has no resource type %q", resource)
		}
		found := filter(stored, func(o backup.Object) bool {
			return o.Type.GroupKind() == kind && (name == "" || o.Name == name) && (o.Namespace == "" || len(s.Namespaces) == 0 || slices.Contains(s.Namespaces, o.Namespace))
		})
		switch {
		case len(found) == 0:
			return nil, nil, notFound(fmt.Sprintf("object that matches %q", term))
		case name != "" && len(found) > 1 && len(s.Namespaces) == 0:
			return nil, nil, remedy.With(remedy.Refuse("%s exists in several namespaces, such as %s and %s", term, found[0].Namespace, found[1].Namespace), remedy.Do("choose one with --namespace"))
		}
		for _, o := range found {
			if selected.Insert(o); name != "" {
				named.Insert(identity{kind.String(), o.Namespace, name})
			}
		}
	}
	return selected.UnsortedList(), named, nil
}

func filter(objects []backup.Object, keep func(backup.Object) bool) []backup.Object {
	return slices.DeleteFunc(slices.Clone(objects), func(o backup.Object) bool { return !keep(o) })
}

func notFound(what string) error {
	return remedy.With(remedy.Refuse("the backup has no %s", what), remedy.Do("check the name, or choose a backup from before the deletion"))
}

// kindFor resolves RESOURCE, RESOURCE.GROUP or RESOURCE.VERSION.GROUP.
func kindFor(mapper meta.RESTMapper, resource string) (schema.GroupKind, error) {
	versioned, plain := schema.ParseResourceArg(strings.ToLower(resource))
	if versioned != nil {
		if kind, err := mapper.KindFor(*versioned); err == nil {
			return kind.GroupKind(), nil
		}
	}
	kind, err := mapper.KindFor(plain.WithVersion(""))
	return kind.GroupKind(), err
}
