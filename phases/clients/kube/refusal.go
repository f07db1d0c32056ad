package kube

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/resource"
	"clusterctl/provision/fanout"
	"clusterctl/provision/remedy"
)

// Refuses begins the Detail of an object that the API rejected in a dry run.
const Refuses = "rejected by the API server: "

// refusal is the fact of an object that is not there: why the API would not take it; nil: it would, or nobody can tell yet.
// defined are the kinds of definitions that come before.
func (c *Client) refusal(ctx context.Context, m resource.Manifest, missing error, defined map[string]bool) *resource.Fact {
	if meta.IsNoMatchError(missing) {
		if kind := m.Object.GroupVersionKind().GroupKind().String(); !defined[kind] {
			return &resource.Fact{Rejected: true, Detail: "unknown kind " + kind + ", so this will fail unless its CRD is installed first",
				Advice: new(remedy.Do("if another add-on creates the kind, name that add-on in the after field of this one"))}
		}
		return nil
	}
	o := marked(m.Object, nil)
	_, err := c.apply(ctx, o, managerOf(m, nil), []string{metav1.DryRunAll})
	if apierrors.IsNotFound(err) && o.GetNamespace() != "" {
		// The run creates the namespace. Validation gives the same result in any other, but admission does not.
		o.SetNamespace(metav1.NamespacePublic)
		if _, err = c.apply(ctx, o, managerOf(m, nil), []string{metav1.DryRunAll}); !isRejection(err) || causeOf(o, err) != resource.Invalid {
			return nil
		}
	}
	if !isRejection(err) {
		return nil
	}
	fact := rejected(m, err, defined)
	fact.Detail = strings.ReplaceAll(fact.Detail, "("+metav1.NamespacePublic+"/", "("+m.Object.GetNamespace()+"/")
	return fact
}

// rejected returns the fact for a rejection that quotes only desired values.
func rejected(m resource.Manifest, err error, defined map[string]bool) *resource.Fact {
	fact := &resource.Fact{Rejected: true, Cause: causeOf(m.Object, err), Detail: Refuses + err.Error()}
	if isSensitive(m) {
		fact.Detail = Refuses + withoutValues(err, rejectedFields(err))
	}
	if defined[admitter(err)] {
		fact.Cause = resource.Dependent
	}
	switch {
	case fact.Cause == resource.Denied, fact.Cause == resource.Dependent:
		fact.Advice = new(remedy.Do("revert the change, or change the rule that denies it"))
	case m.Helm:
		fact.Advice = new(remedy.Do("correct the chart's values, or use another version of the chart"))
	case m.Source != "":
		fact.Advice = new(remedy.Do("correct the object in its manifest"))
	}
	return fact
}

// rejectedUpdate returns the fact for a rejected update, whose error may quote live values. A dry run that creates the
// same object quotes none, and tells an invalid object from an immutable field.
func (c *Client) rejectedUpdate(ctx context.Context, m resource.Manifest, live *unstructured.Unstructured, err error, defined map[string]bool) *resource.Fact {
	fields, asNew := rejectedFields(err), err
	if !schemaMismatch.MatchString(err.Error()) {
		asNew = c.dryRunCreate(ctx, marked(m.Object, live))
	}
	if isRejection(asNew) && (asNew.Error() == err.Error() || slices.ContainsFunc(rejectedFields(asNew), func(f string) bool { return slices.Contains(fields, f) })) {
		fact := rejected(m, asNew, defined)
		fact.Exists = true
		return fact
	}
	fact := rejected(m, err, defined)
	fact.Exists = true
	if len(fields) == 0 || slices.Equal(fields, []string{"spec"}) {
		fields = changedSpecFields(live, m.Object, fields)
	}
	immutable := strings.Contains(err.Error(), "immutable")
	switch {
	case fact.Cause != resource.Invalid || !apierrors.IsInvalid(err) || !immutable && isRejection(asNew) && causeOf(m.Object, asNew) == resource.Allocated:
		if hidesLive(m, live) {
			fact.Detail = Refuses + withoutValues(err, fields)
		}
		return fact
	case immutable:
		fact.Detail = Refuses + strings.Join(fields, ", ") + ": field is immutable"
	case m.Helm && updatedBy(live, HelmManager):
		// Helm first takes over the fields that it applied client-side. Until then, they can conflict with the new ones.
		return &resource.Fact{Exists: true, Detail: "fields managed by Helm differ from the chart"}
	default:
		fact.Detail = Refuses + strings.Join(fields, ", ") + ": the existing object cannot be changed in this way"
	}
	fact.Cause, fact.Advice = resource.Immutable, new(c.recreation(ctx, m, live))
	return fact
}

func (c *Client) dryRunCreate(ctx context.Context, o *unstructured.Unstructured) error {
	objects, err := c.resource(o)
	if err == nil {
		_, err = objects.Create(ctx, o, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}, FieldManager: FieldManager})
	}
	return err
}

// recreation returns the ways to change an immutable field. It never suggests a deletion that can destroy data.
func (c *Client) recreation(ctx context.Context, m resource.Manifest, live *unstructured.Unstructured) remedy.Steps {
	if IsBuiltIn(live) && live.GetKind() == "StatefulSet" {
		return remedy.Do("revert the change, or delete the StatefulSet without its pods and PVCs and run \"up\" again").Run("clusterctl", "kubectl", "SPEC", "--", "delete").Args(kubectlName(live)...).Args("--cascade=orphan")
	}
	if live.GetKind() == "CustomResourceDefinition" {
		return remedy.Do("revert the change").Then("to drop a stored version, first migrate its objects and remove it from the CRD's status.storedVersions")
	}
	replaceable := IsBuiltIn(live) && (!IsDataKind(live) || live.GetKind() == "StorageClass") && (!m.Helm || live.GetKind() != "Secret")
	if replaceable {
		if held, err := c.OwnedData(ctx, live); err == nil && held == "" {
			return remedy.Do("revert the change, or delete the object so that \"up\" recreates it").Run("clusterctl", "kubectl", "SPEC", "--", "delete").Args(kubectlName(live)...)
		}
	}
	return remedy.Do("revert the change, or give the object a new name and migrate its data")
}

// changedSpecFields returns the fields of spec that want changes, or fallback if it finds none.
func changedSpecFields(live, want *unstructured.Unstructured, fallback []string) []string {
	have, _ := live.Object["spec"].(map[string]any)
	wanted, _ := want.Object["spec"].(map[string]any)
	var out []string
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if !includes(have[name], wanted[name]) {
			out = append(out, "spec."+name)
		}
	}
	if len(out) == 0 {
		return fallback
	}
	return out
}

// includes reports whether a live value is the wanted one plus defaults.
func includes(have, want any) bool {
	switch want := want.(type) {
	case nil:
		return true
	case map[string]any:
		fields, _ := have.(map[string]any)
		return !slices.ContainsFunc(slices.Collect(maps.Keys(want)), func(name string) bool { return !includes(fields[name], want[name]) })
	case []any:
		items, _ := have.([]any)
		return slices.EqualFunc(items, want, includes)
	}
	return fmt.Sprint(have) == fmt.Sprint(want) || have == nil && reflect.ValueOf(want).IsZero() // The API server omits zero values.
}

// definedBy returns the kinds, admission webhooks and admission policies that resources define, by name.
func definedBy(want []resource.Resource) map[string]bool {
	out := map[string]bool{}
	for _, w := range want {
		m, ok := w.(resource.Manifest)
		if !ok {
			continue
		}
		for _, name := range WebhookNames(m.Object) {
			out[name] = true
		}
		switch m.Object.GetKind() {
		case "ValidatingAdmissionPolicy":
			out[m.Object.GetName()] = true
		case "CustomResourceDefinition":
			group, _, _ := unstructured.NestedString(m.Object.Object, "spec", "group")
			kind, _, _ := unstructured.NestedString(m.Object.Object, "spec", "names", "kind")
			out[kind+"."+group] = true
		}
	}
	return out
}

// WebhookNames returns the names of the admission webhooks that an object configures.
func WebhookNames(o *unstructured.Unstructured) []string {
	if o.GetKind() != validating && o.GetKind() != mutating {
		return nil
	}
	var out []string
	webhooks, _ := o.Object["webhooks"].([]any)
	for _, w := range webhooks {
		fields, _ := w.(map[string]any)
		if name, _ := fields["name"].(string); name != "" {
			out = append(out, name)
		}
	}
	return out
}

// UnreachableWebhook returns the API server's error if it could not call one of the named webhooks, or else nil.
func UnreachableWebhook(err error, names []string) error {
	for _, s := range statuses(err) {
		if slices.ContainsFunc(names, func(name string) bool {
			return strings.Contains(s.Error(), fmt.Sprintf("failed calling webhook %q: ", name))
		}) {
			return s
		}
	}
	return nil
}

// Validate returns an error if applying objects in order is certain to fail, because one of them is invalid or changes
// an immutable field. It changes nothing.
func (c *Client) Validate(ctx context.Context, objects []resource.Manifest) error {
	extends := slices.ContainsFunc(objects, func(m resource.Manifest) bool { return ExtendsAPI(m.Object) })
	return c.dryRunAll(ctx, objects, func(m resource.Manifest, fact *resource.Fact) bool {
		return (fact.Cause == resource.Invalid || fact.Cause == resource.Immutable) && (IsBuiltIn(m.Object) || !extends)
	})
}

// Explain describes why the API server rejected one of objects, without the live values that err may quote. It returns
// nil if err is no rejection or a dry run does not reproduce it.
func (c *Client) Explain(ctx context.Context, objects []resource.Manifest, err error) error {
	if !isRejection(err) {
		return nil
	}
	return c.dryRunAll(ctx, objects, func(resource.Manifest, *resource.Fact) bool { return true })
}

// dryRunAll returns the first rejection that counts.
func (c *Client) dryRunAll(ctx context.Context, objects []resource.Manifest, counts func(resource.Manifest, *resource.Fact) bool) error {
	facts := make([]*resource.Fact, len(objects))
	err := fanout.Each(ctx, 8, objects, func(i int, m resource.Manifest) error {
		facts[i] = c.manifestFact(ctx, m, nil)
		return nil
	})
	for i, fact := range facts {
		if fact == nil || !fact.Rejected || !counts(objects[i], fact) {
			continue
		}
		err := errors.New(objects[i].Describe() + ": " + fact.Detail)
		if fact.Advice != nil {
			err = remedy.With(err, *fact.Advice)
		}
		return err
	}
	return err
}
