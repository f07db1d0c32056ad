package extract

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	"clusterctl/phases/backup"
)

// parse reads "APIVERSION KIND FIELDS".
func parse(t *testing.T, line string) *object {
	t.Helper()
	parts, u := strings.SplitN(line, " ", 3), &object{}
	if err := yaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: %s, kind: %s, %s}", parts[0], parts[1], parts[2]), u); err != nil {
		t.Fatal(err)
	}
	return u
}

func TestExtractRemovesServerSetFields(t *testing.T) {
	for _, c := range [][2]string{
		{`v1 ConfigMap metadata: {name: a, uid: u, ownerReferences: [{uid: o}], finalizers: [orphan, example.com/keep]}, status: {}`,
			`v1 ConfigMap metadata: {name: a, finalizers: [example.com/keep]}`},
		{`v1 Service spec: {clusterIP: None}`, `v1 Service spec: {clusterIP: None}`},
		{`v1 Service metadata: {managedFields: [{fieldsV1: {"f:spec": {"f:ports": {'k:{"port":80,"protocol":"TCP"}': {"f:nodePort": {}}}}}}]},
		  spec: {clusterIP: 10.0.0.9, clusterIPs: [10.0.0.9], ports: [{port: 80, protocol: TCP, nodePort: 30080}, {port: 81, protocol: TCP, nodePort: 31234}]}`,
			`v1 Service spec: {ports: [{port: 80, protocol: TCP, nodePort: 30080}, {port: 81, protocol: TCP}]}`},
		{`v1 Pod spec: {nodeName: a, priority: 0, hostname: b}`, `v1 Pod spec: {hostname: b}`},
		{`batch/v1 Job spec: {selector: {}, template: {metadata: {labels: {controller-uid: u, app: a}}}}`, `batch/v1 Job spec: {template: {metadata: {labels: {app: a}}}}`},
		{`v1 Secret type: kubernetes.io/service-account-token, data: {token: YQ==}, metadata: {annotations: {kubernetes.io/service-account.uid: u}}`,
			`v1 Secret type: kubernetes.io/service-account-token, metadata: {}`},
		{`v1 PersistentVolume spec: {persistentVolumeReclaimPolicy: Delete, claimRef: {name: a, uid: u}}`,
			`v1 PersistentVolume spec: {persistentVolumeReclaimPolicy: Retain, claimRef: {name: a}}`},
	} {
		got := parse(t, c[0])
		clean(got)
		if diff := cmp.Diff(parse(t, c[1]), got); diff != "" {
			t.Error(diff)
		}
	}
}

func TestExtractOmitsOnlyWhatComesBack(t *testing.T) {
	owned := func(kind, name, owner string) *object {
		return parse(t, fmt.Sprintf("%s metadata: {name: %s, uid: %[2]s, ownerReferences: [{uid: %s, controller: true}]}", kind, name, owner))
	}
	stay := []*object{owned("apps/v1 Deployment", "web", "absent"), owned("v1 ConfigMap", "settings", "web"), owned("example.com/v1 Database", "db", "absent"),
		owned("v1 Secret", "password", "db"), owned("v1 PersistentVolumeClaim", "data", "db"), owned("v1 Pod", "named", "web-1")}
	others := []*object{owned("apps/v1 ReplicaSet", "web-1", "web"), owned("v1 Pod", "web-1-a", "web-1"), owned("apps/v1 StatefulSet", "db-1", "db"),
		parse(t, `batch/v1 Job status: {conditions: [{type: Complete, status: "True"}]}`), parse(t, `v1 ConfigMap metadata: {name: kube-root-ca.crt}`)}
	if kept, omitted := omit(slices.Concat(stay, others), sets.New(identity{"Pod", "", "named"})); !slices.Equal(kept, stay) {
		t.Errorf("omitted %v", omitted)
	}
}

func TestExtractRebindsOnlyAReleasedVolume(t *testing.T) {
	claims := []*object{parse(t, `v1 PersistentVolumeClaim metadata: {name: data, namespace: shop}, spec: {volumeName: a}`), parse(t, `v1 PersistentVolumeClaim spec: {volumeName: b}`)}
	got := rebind(claims, map[string]*object{
		"a": parse(t, `v1 PersistentVolume spec: {persistentVolumeReclaimPolicy: Retain}`), "b": parse(t, `v1 PersistentVolume spec: {persistentVolumeReclaimPolicy: Delete}`)})
	patch, err := jsonpatch.DecodePatch([]byte(got[0].Patch))
	if err != nil || !has(claims[0], "spec", "volumeName") || has(claims[1], "spec", "volumeName") || got[1].Retained {
		t.Fatalf("%v: %v, %v", err, got, claims)
	}
	for state, applies := range map[[2]string]bool{{"Released", "data"}: true, {"Bound", "data"}: false, {"Released", "other"}: false} {
		_, err := patch.Apply(fmt.Appendf(nil, `{"status":{"phase":%q},"spec":{"claimRef":{"namespace":"shop","name":%q,"uid":"u"}}}`, state[0], state[1]))
		if (err == nil) != applies {
			t.Errorf("%v: %v", state, err)
		}
	}
}

func TestExtractSelection(t *testing.T) {
	secret, namespace := corev1.SchemeGroupVersion.WithKind("Secret"), corev1.SchemeGroupVersion.WithKind("Namespace")
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(secret, meta.RESTScopeNamespace)
	stored := []backup.Object{{Type: namespace, Name: "a"}, {Type: secret, Namespace: "a", Name: "x"}, {Type: secret, Namespace: "b", Name: "x"}}
	for want, s := range map[string]Selection{
		"[Namespace a Secret a/x]":    {Namespaces: []string{"a"}},
		"[Secret a/x Secret b/x]":     {Kinds: []string{"Secret"}},
		"[Secret b/x]":                {Namespaces: []string{"b"}, Objects: []string{"secrets/x"}},
		"choose one with --namespace": {Objects: []string{"secret/x"}},
		`no resource type "widgets"`:  {Kinds: []string{"widgets"}},
		"expected KIND/NAME":          {Objects: []string{"x"}},
		"is required":                 {},
		"check the name, or choose a backup from before the deletion": {Namespaces: []string{"a", "c"}},
	} {
		selected, _, err := s.resolve(stored, mapper)
		slices.SortFunc(selected, func(a, b backup.Object) int { return strings.Compare(a.String(), b.String()) })
		if got := fmt.Sprint(selected, err, s.Validate()); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
