package harness

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/e2e/kubeadm"
)

// VerifyEditsNamed requires that a command's output names each edit that the adoption does not keep.
func (a *Adoption) VerifyEditsNamed(t *testing.T, r Result) {
	t.Helper()
	said := strings.Join(strings.Fields(r.Stdout+r.Stderr), " ")
	for _, e := range a.edits {
		if !strings.Contains(said, e.Named) {
			t.Errorf("edit %q: the output lacks %q", e.Name, e.Named)
		}
	}
}

func (a *Adoption) verifyEditsCarried(t *testing.T) {
	t.Helper()
	text, err := os.ReadFile(a.Spec)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range a.edits {
		if !strings.Contains(string(text), e.Carried) {
			t.Errorf("edit %q: the spec lacks %q:\n%s", e.Name, e.Carried, text)
		}
	}
}

// probe returns what shows the effect of the edits: the output of their probes, and the nodes that have their labels.
func (a *Adoption) probe(t *testing.T) map[string][]string {
	t.Helper()
	out := map[string][]string{}
	for _, e := range a.edits {
		switch {
		case e.Probe != "":
			out[e.Name] = strings.Split(a.Kubeadm.Shell(t, a.Kubeadm.Inventory.Hosts[0].Name, "{ "+e.Probe+"; } 2>&1 || printf '\\nfailed'"), "\n")
		case len(e.Kubectl) > 0 && e.Kubectl[0] == "label":
			out[e.Name] = strings.Fields(a.Kubeadm.Kubectl(t, "get", "nodes", "--output=name", "--field-selector=metadata.name!="+kubeadm.SpareHost, "--selector="+e.Kubectl[len(e.Kubectl)-1]))
		default:
			continue
		}
		if strings.Join(out[e.Name], "") == "" || slices.Contains(out[e.Name], "failed") {
			t.Errorf("edit %q is not in effect: %v", e.Name, out[e.Name])
		}
	}
	return out
}

func (a *Adoption) verifyEditsKept(t *testing.T) {
	t.Helper()
	if changed := changedLines(a.probed, a.probe(t)); changed != "" {
		t.Errorf("the effect of the edits has changed:\n%s", changed)
	}
}

// apiObjects returns the content of the objects that an adoption could change, without what controllers maintain.
func (a *Adoption) apiObjects(t *testing.T) map[string][]string {
	t.Helper()
	const kinds = "clusterroles,clusterrolebindings,roles,rolebindings,configmaps,services,serviceaccounts,daemonsets,deployments,namespaces,nodes,priorityclasses,runtimeclasses"
	var list unstructured.UnstructuredList
	if err := list.UnmarshalJSON([]byte(a.Kubeadm.Kubectl(t, "get", kinds, "--all-namespaces", "--output=json"))); err != nil {
		t.Fatal(err)
	}
	out := map[string][]string{}
	for _, o := range list.Items {
		for _, field := range [][]string{
			{"status"}, {"metadata", "resourceVersion"}, {"metadata", "generation"}, {"metadata", "annotations", "deprecated.daemonset.template.generation"},
		} {
			unstructured.RemoveNestedField(o.Object, field...)
		}
		text, err := json.MarshalIndent(o.Object, "", " ")
		if err != nil {
			t.Fatal(err)
		}
		out[o.GetKind()+" "+o.GetNamespace()+"/"+o.GetName()] = strings.Split(string(text), "\n")
	}
	delete(out, "ConfigMap default/load") // The test's own client writes it.
	return out
}

// changedLines lists the lines that only one of two states has, with their keys.
func changedLines(before, after map[string][]string) string {
	var out []string
	for sign, pair := range map[string][2]map[string][]string{" - ": {before, after}, " + ": {after, before}} {
		for key, lines := range pair[0] {
			for _, line := range sets.List(sets.New(lines...).Delete(pair[1][key]...)) {
				out = append(out, key+sign+line)
			}
		}
	}
	slices.Sort(out)
	return strings.Join(out, "\n")
}
