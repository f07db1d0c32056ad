package world

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/applyconfigurations"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"

	"clusterctl/e2e/history"
)

// request is a request for API objects.
type request struct {
	endpoint
	*http.Request
	objectName
	kind schema.GroupVersionKind // empty if the world stores no such objects
	part string                  // the subresource
	body []byte
}

func (q request) group() schema.GroupResource {
	return schema.GroupResource{Group: q.kind.Group, Resource: q.resource}
}

func (q request) stored() (object, error) {
	if e, found := q.storage.in(q.resource, q.namespace)[q.name]; found {
		return e.object, nil
	}
	return nil, apierrors.NewNotFound(q.group(), q.name)
}

func (q request) serve() (out runtime.Object, err error) {
	switch {
	case q.kind.Empty() && q.Method == http.MethodGet && q.name == "":
		return literal(`{"apiVersion": "v1", "kind": "List", "items": []}`), nil
	case q.kind.Empty() && q.Method != http.MethodGet:
		return nil, q.unknown(q.URL.Path)
	case q.resource == "secrets" && q.Method == http.MethodGet && !q.decrypts():
		return nil, errors.New("unable to transform key: no matching prefix found")
	case q.Method == http.MethodGet && q.name == "":
		return q.list()
	case q.Method == http.MethodGet:
		return q.stored()
	case q.URL.Query().Has("dryRun") || bytes.Contains(q.body, []byte("All")) && (q.part == "eviction" || q.Method == http.MethodDelete):
		return q.write(q.storage.scratch(q.resource, q.namespace))
	}
	err = q.session.change(q.machine, time.Now(), q.Method+" "+q.URL.Path, func() (err error) {
		if q.storage == nil {
			return errNoStorage
		}
		old, _ := q.stored()
		switch out, err = q.write(q.storage); {
		case err != nil || q.session.console:
		case q.part == "eviction" && old.GetLabels()["pod-template-hash"] != "clusterctl-detached": // An earlier drain may have replaced a detached pod.
			q.disrupt(history.Drain, old.(*corev1.Pod).Spec.NodeName, "")
			q.recordOutage(old.(*corev1.Pod))
		case q.resource == "nodes" && q.Method == http.MethodDelete:
			q.disrupt(history.Deletion, q.name, "")
		}
		return err
	})
	return out, err
}

// fieldsOf gives a field selector its values.
type fieldsOf struct{ object }

func (fieldsOf) Has(string) bool { return true }

func (f fieldsOf) Get(name string) string {
	switch pod, _ := f.object.(*corev1.Pod); name {
	case "metadata.name":
		return f.GetName()
	case "metadata.namespace":
		return f.GetNamespace()
	case "spec.hostNetwork":
		return strconv.FormatBool(pod.Spec.HostNetwork)
	case "spec.nodeName":
		return pod.Spec.NodeName
	case "status.phase":
		return string(pod.Status.Phase)
	case "reason":
		return f.object.(*corev1.Event).Reason
	case "type", "source":
		if e, ok := f.object.(*corev1.Event); ok {
			return map[string]string{"type": e.Type, "source": e.Source.Component}[name]
		}
	}
	return ""
}

func (q request) list() (runtime.Object, error) {
	query := q.URL.Query()
	byLabel, byField := must(labels.Parse(query.Get("labelSelector"))), must(fields.ParseSelector(query.Get("fieldSelector")))
	current := &fieldsOf{}
	found := list(q.storage, q.resource, q.namespace, func(o object) bool {
		current.object = o
		return byField.Matches(current) && byLabel.Matches(labels.Set(o.GetLabels()))
	})
	out := must(scheme.Scheme.New(q.kind.GroupVersion().WithKind(q.kind.Kind + "List")))
	first, _ := strconv.Atoi(query.Get("continue"))
	found = found[min(first, len(found)):]
	if limit, _ := strconv.Atoi(query.Get("limit")); limit > 0 && len(found) > limit {
		found = found[:limit]
		must(meta.ListAccessor(out)).SetContinue(strconv.Itoa(first + limit))
	}
	var items []runtime.Object
	for _, o := range found {
		items = append(items, o)
	}
	return out, meta.SetList(out, items)
}

func (q request) write(db *database) (runtime.Object, error) {
	old, missing := q.stored()
	applies := strings.Contains(q.Header.Get("Content-Type"), "apply-patch")
	switch {
	case missing != nil && q.name != "" && !applies:
		return nil, missing
	case q.part == "eviction":
		return &metav1.Status{Status: metav1.StatusSuccess}, db.evict(old.(*corev1.Pod))
	case q.Method == http.MethodDelete:
		db.remove(q.resource, old)
		return old, nil
	case missing != nil:
		old = must(scheme.Scheme.New(q.kind)).(object)
	}
	next, err := q.merge(old.DeepCopyObject(), applies)
	if err != nil {
		return nil, err
	}
	o := next.(object)
	o.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{})
	o.SetNamespace(q.namespace)
	o.SetName(cmp.Or(o.GetName(), fmt.Sprint(o.GetGenerateName(), q.next())))
	if _, exists := db.in(q.resource, q.namespace)[o.GetName()]; exists && missing != nil {
		return nil, apierrors.NewAlreadyExists(q.group(), o.GetName())
	}
	if version := o.GetResourceVersion(); version != "" && version != old.GetResourceVersion() {
		return nil, apierrors.NewConflict(q.group(), q.name, errors.New("the object has been modified"))
	}
	if q.resource == "secrets" {
		db.store(q.resource, o, q.keys[0])
	} else if !equality.Semantic.DeepEqual(o, old) {
		db.put(q.resource, o)
	}
	return o, nil
}

// merge uses the API server's own field manager.
func (q request) merge(live runtime.Object, applies bool) (runtime.Object, error) {
	if q.managers[q.resource] == nil {
		q.managers[q.resource] = must(managedfields.NewDefaultFieldManager(applyconfigurations.NewTypeConverter(scheme.Scheme), scheme.Scheme, scheme.Scheme, scheme.Scheme, q.kind, q.kind.GroupVersion(), "", nil))
	}
	owners, who, body := q.managers[q.resource], cmp.Or(q.URL.Query().Get("fieldManager"), "client"), q.body
	if live.GetObjectKind().SetGroupVersionKind(q.kind); applies {
		patch := &unstructured.Unstructured{}
		check(yaml.Unmarshal(body, patch))
		return owners.Apply(live, patch, who, q.URL.Query().Get("force") == "true")
	}
	if q.Method == http.MethodPatch {
		body = must(strategicpatch.StrategicMergePatch(encode(live, runtime.ContentTypeJSON), body, live))
	}
	sent, _, err := scheme.Codecs.UniversalDeserializer().Decode(body, &q.kind, nil)
	if err != nil || len(live.(object).GetManagedFields()) == 0 {
		return sent, err
	}
	return owners.Update(live, sent, who)
}
