package kube

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/kubernetes/scheme"
	ktest "k8s.io/client-go/testing"

	"clusterctl/components/resource"
)

// object is what the server keeps of an object.
type object = map[string]any

// server is as much of an API server as applying objects needs: discovery, get and server-side
// apply. It adds a default to every object that it stores, as a real one does.
type server struct {
	mu      sync.Mutex
	objects map[string]object // by path
	applied []string          // paths, with ?dryRun where it was only asked
	reads   int               // of single objects
	broken  bool
	refusal *apierrors.StatusError // of every apply; nil: none
	lost    string                 // path that cannot be read
	volumes []object
	nodes   []corev1.Node
}

const configMaps = "/api/v1/namespaces/kube-system/configmaps/"

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.broken, s.lost == r.URL.Path:
		s.fail(w, apierrors.NewInternalError(errors.New("etcdserver: no leader")))
	case r.URL.Path == "/api":
		s.write(w, object{"kind": "APIVersions", "versions": []string{"v1"}})
	case r.URL.Path == "/apis":
		s.write(w, object{"kind": "APIGroupList", "apiVersion": "v1", "groups": []any{}})
	case r.URL.Path == "/api/v1":
		verbs := []string{"get", "list", "patch"}
		s.write(w, object{"kind": "APIResourceList", "groupVersion": "v1", "resources": []object{
			{"name": "configmaps", "singularName": "configmap", "namespaced": true, "kind": "ConfigMap", "verbs": verbs},
			{"name": "namespaces", "singularName": "namespace", "namespaced": false, "kind": "Namespace", "verbs": verbs},
		}})
	case r.URL.Path == "/api/v1/persistentvolumes":
		s.write(w, object{"kind": "PersistentVolumeList", "apiVersion": "v1", "items": s.volumes})
	case strings.HasSuffix(r.URL.Path, "/persistentvolumeclaims"):
		s.write(w, object{"kind": "PersistentVolumeClaimList", "apiVersion": "v1", "items": []any{}})
	case r.URL.Path == "/api/v1/configmaps":
		s.write(w, object{"kind": "ConfigMapList", "apiVersion": "v1", "items": slices.DeleteFunc(slices.Collect(maps.Values(s.objects)), func(o object) bool {
			labels, _ := o["metadata"].(object)["labels"].(object)
			return o["kind"] != "ConfigMap" || labels[r.URL.Query().Get("labelSelector")] == nil
		})})
	case r.URL.Path == "/api/v1/nodes":
		s.write(w, object{"kind": "NodeList", "apiVersion": "v1", "items": s.nodes})
	case r.Method == http.MethodPatch && r.Header.Get("Content-Type") == "application/merge-patch+json":
		s.merge(w, r)
	case r.Method == http.MethodPatch:
		s.apply(w, r)
	case r.Method == http.MethodDelete:
		s.remove(w, r)
	default:
		s.reads++
		o, ok := s.objects[r.URL.Path]
		if !ok {
			s.fail(w, apierrors.NewNotFound(schema.GroupResource{Resource: "configmaps"}, r.URL.Path))
			return
		}
		s.write(w, o)
	}
}

func (s *server) apply(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	sent := object{}
	if err != nil || json.Unmarshal(body, &sent) != nil || r.Header.Get("Content-Type") != "application/apply-patch+yaml" ||
		r.URL.Query().Get("fieldManager") != FieldManager || r.URL.Query().Get("force") != "true" {
		s.fail(w, apierrors.NewBadRequest("no server-side apply of ours"))
		return
	}
	if s.refusal != nil {
		s.fail(w, s.refusal)
		return
	}
	next := object{}
	maps.Copy(next, s.objects[r.URL.Path])
	maps.Copy(next, sent)
	next["immutable"] = false // a default
	meta := object{"resourceVersion": "7", "uid": "of " + r.URL.Path, "managedFields": []any{object{"manager": FieldManager, "time": "2026-12-01T12:00:00Z"}}}
	maps.Copy(meta, sent["metadata"].(object))
	next["metadata"] = meta
	if r.URL.Query().Get("dryRun") == "All" {
		s.applied = append(s.applied, r.URL.Path+"?dryRun")
		meta["resourceVersion"] = "8"
	} else {
		s.applied = append(s.applied, r.URL.Path)
		s.objects[r.URL.Path] = next
	}
	s.write(w, next)
}

// merge changes fields of an object.
func (s *server) merge(w http.ResponseWriter, r *http.Request) {
	o, ok := s.objects[r.URL.Path]
	var sent object
	if err := json.NewDecoder(r.Body).Decode(&sent); err != nil || !ok {
		s.fail(w, apierrors.NewNotFound(schema.GroupResource{Resource: "configmaps"}, r.URL.Path))
		return
	}
	mergeInto(o, sent)
	s.write(w, o)
}

// mergeInto is RFC 7396 for objects.
func mergeInto(o, patch object) {
	for k, v := range patch {
		below, isObject := v.(map[string]any)
		switch {
		case v == nil:
			delete(o, k)
		case isObject:
			inner, _ := o[k].(object)
			if inner == nil {
				inner = object{}
			}
			mergeInto(inner, below)
			o[k] = inner
		default:
			o[k] = v
		}
	}
}

// remove deletes an object that has no finalizer, and only the one that is meant.
func (s *server) remove(w http.ResponseWriter, r *http.Request) {
	var only metav1.DeleteOptions
	o, ok := s.objects[r.URL.Path]
	body, _ := io.ReadAll(r.Body) // A short body does not decode.
	if _, _, err := scheme.Codecs.UniversalDeserializer().Decode(body, nil, &only); err != nil || !ok {
		s.fail(w, apierrors.NewNotFound(schema.GroupResource{Resource: "configmaps"}, r.URL.Path))
		return
	}
	meta := o["metadata"].(object)
	switch {
	case only.Preconditions == nil || string(*only.Preconditions.UID) != meta["uid"]:
		s.fail(w, apierrors.NewConflict(schema.GroupResource{Resource: "configmaps"}, r.URL.Path, errors.New("another UID")))
		return
	case meta["finalizers"] != nil:
		meta["deletionTimestamp"] = "2026-12-01T12:00:00Z"
	default:
		delete(s.objects, r.URL.Path)
	}
	s.write(w, o)
}

func (s *server) write(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // the client sees a short answer
}

func (s *server) fail(w http.ResponseWriter, err *apierrors.StatusError) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(int(err.ErrStatus.Code))
	status := err.ErrStatus
	status.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}
	_ = json.NewEncoder(w).Encode(status)
}

// connect starts an API server and gives a client that reaches it by dialling through a host.
func connect(t *testing.T) (*server, *Client) {
	t.Helper()
	s := &server{objects: map[string]object{}}
	ts := httptest.NewTLSServer(s)
	t.Cleanup(ts.Close)
	c, err := New(dialTo(ts), Credentials{CA: caOf(ts)})
	if err != nil {
		t.Fatal(err)
	}
	return s, c
}

func dialTo(ts *httptest.Server) Dial {
	return func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", ts.Listener.Addr().String())
	}
}

func configMap(t *testing.T, value string) resource.Manifest {
	t.Helper()
	rs, err := resource.Manifests(&corev1.ConfigMap{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}, ObjectMeta: metav1.ObjectMeta{Name: "x", Namespace: "kube-system"},
		Data: map[string]string{"key": value},
	})
	if err != nil {
		t.Fatal(err)
	}
	return rs[0].(resource.Manifest)
}

func factOf(t *testing.T, c *Client, r resource.Resource) resource.Fact {
	t.Helper()
	facts, err := c.Facts(t.Context(), []resource.Resource{r})
	if err != nil {
		t.Fatal(err)
	}
	return facts[r.Key()]
}

func TestAnObjectThatIsMissingIsAbsent(t *testing.T) {
	s, c := connect(t)
	if f := factOf(t, c, configMap(t, "a")); f.Exists || f.Detail != "" || len(s.objects) != 0 {
		t.Errorf("fact %+v, applied %v", f, s.applied)
	}
}

func TestAnAppliedObjectIsAsWantedAlthoughTheServerAddsDefaults(t *testing.T) {
	s, c := connect(t)
	m := configMap(t, "a")
	if err := c.Apply(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	if f := factOf(t, c, m); !f.Exists || f.Digest != m.Digest() {
		t.Errorf("fact %+v, want the digest %s", f, m.Digest())
	}
	if want := []string{configMaps + "x", configMaps + "x?dryRun"}; !slices.Equal(s.applied, want) {
		t.Errorf("applied %v, want %v", s.applied, want)
	}
}

func TestAnObjectThatSomebodyChangedDiffersAndAskingChangesNothing(t *testing.T) {
	s, c := connect(t)
	if err := c.Apply(t.Context(), configMap(t, "a")); err != nil {
		t.Fatal(err)
	}
	m := configMap(t, "b")
	if f := factOf(t, c, m); !f.Exists || f.Digest == m.Digest() || f.Detail == "" {
		t.Errorf("fact %+v, want one that differs", f)
	}
	data := s.objects[configMaps+"x"]["data"].(object)
	if data["key"] != "a" {
		t.Errorf("asking changed the object: %v", data)
	}
}

// deadWebhook is what an API server says of a webhook whose service is not there.
func deadWebhook() *apierrors.StatusError {
	return apierrors.NewInternalError(errors.New(`failed calling webhook "all.example.com": failed to call webhook: ` +
		`Post "https://nobody.default.svc:443/?timeout=10s": service "nobody" not found`))
}

// TestAnObjectWhoseDryRunIsRefusedIsComparedByTheFieldsThatWeOwn, as the server names them.
func TestAnObjectWhoseDryRunIsRefusedIsComparedByTheFieldsThatWeOwn(t *testing.T) {
	s, c := connect(t)
	s.refusal = deadWebhook()
	const fields = `{"f:data":{"f:key":{}},"f:metadata":{"f:labels":{"f:app":{}},"f:finalizers":{"v:\"example.com/ours\"":{}}},` +
		`"f:ports":{"k:{\"port\":53,\"protocol\":\"UDP\"}":{".":{},"f:port":{},"f:name":{}}}}`
	live := func(value string) object {
		return object{"apiVersion": "v1", "kind": "ConfigMap", "immutable": false, "data": object{"key": value, "theirs": "x"},
			"ports": []any{object{"port": 80, "protocol": "TCP"}, object{"port": 53, "protocol": "UDP", "name": "dns", "nodePort": 30053}},
			"metadata": object{"name": "x", "namespace": "kube-system", "uid": "1", "labels": object{"app": "dns", "theirs": "y"},
				"finalizers": []string{"example.com/theirs", "example.com/ours"}, "managedFields": []object{
					{"manager": "kubectl", "operation": "Apply", "fieldsV1": object{"f:data": object{"f:theirs": object{}}}},
					{"manager": FieldManager, "operation": "Apply", "apiVersion": "v1", "fieldsType": "FieldsV1", "fieldsV1": json.RawMessage(fields)},
				}}}
	}
	m, err := resource.ManifestOf(object{"apiVersion": "v1", "kind": "ConfigMap", "data": object{"key": "a"},
		"ports":    []any{object{"port": int64(53), "name": "dns"}},
		"metadata": object{"name": "x", "namespace": "kube-system", "labels": object{"app": "dns"}, "finalizers": []any{"example.com/ours"}}})
	if err != nil {
		t.Fatal(err)
	}
	for value, same := range map[string]bool{"a": true, "changed": false} {
		s.objects[configMaps+"x"] = live(value)
		if f := factOf(t, c, m); !f.Exists || f.Unknown || (f.Digest == m.Digest()) != same {
			t.Errorf("value %s: fact %+v, want as wanted: %v", value, f, same)
		}
	}
	s.refusal, s.objects[configMaps+"x"] = nil, live("a")
	if f := factOf(t, c, m); f.Digest != m.Digest() || len(s.applied) > 0 {
		t.Errorf("an unchanged object has the fact %+v, after the dry runs %v", f, s.applied)
	}
}

// TestAnObjectThatIsOnlyANameIsAsWanted where its dry run is refused: the server lists no field of it as anybody's.
func TestAnObjectThatIsOnlyANameIsAsWanted(t *testing.T) {
	s, c := connect(t)
	s.refusal = deadWebhook()
	bare := func() object {
		return object{"apiVersion": "v1", "kind": "ConfigMap", "metadata": object{"name": "x", "namespace": "kube-system"}}
	}
	m, err := resource.ManifestOf(bare())
	if err != nil {
		t.Fatal(err)
	}
	s.objects[configMaps+"x"] = bare()
	if f := factOf(t, c, m); f.Digest != m.Digest() {
		t.Errorf("fact %+v", f)
	}
}

// TestAnObjectThatCannotBeReadIsUnknownAndSpoilsNoOther: unknown is not absent.
func TestAnObjectThatCannotBeReadIsUnknownAndSpoilsNoOther(t *testing.T) {
	s, c := connect(t)
	good := configMap(t, "a")
	if err := c.Apply(t.Context(), good); err != nil {
		t.Fatal(err)
	}
	bad := configMap(t, "a")
	bad.Object.SetName("unreadable")
	s.lost = configMaps + "unreadable"
	facts, err := c.Facts(t.Context(), []resource.Resource{good, bad})
	if f := facts[good.Key()]; err != nil || f.Digest != good.Digest() {
		t.Errorf("the other one: %+v, error %v", f, err)
	}
	if f := facts[bad.Key()]; !f.Unknown || f.Exists || f.Detail == "" {
		t.Errorf("fact %+v, want an unknown one with its reason", f)
	}
}

func TestFactsOfABrokenServerAreAnError(t *testing.T) {
	s, c := connect(t)
	s.broken = true
	if facts, err := c.Facts(t.Context(), []resource.Resource{configMap(t, "a")}); err == nil || facts != nil {
		t.Errorf("facts %v, error %v", facts, err)
	}
}

func TestAKindThatTheServerLacksIsNamed(t *testing.T) {
	_, c := connect(t)
	m := configMap(t, "a")
	m.Object.SetKind("Strange")
	if err := c.Apply(t.Context(), m); err == nil || !strings.Contains(err.Error(), "Strange") {
		t.Errorf("error %v", err)
	}
}

// nodeClient is a client of a cluster with these nodes.
func nodeClient(nodes ...runtime.Object) (*Client, *fake.Clientset) {
	set := fake.NewClientset(nodes...)
	return &Client{Interface: set}, set
}

func node(labels map[string]string, taints ...corev1.Taint) *corev1.Node {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-1", Labels: labels}, Spec: corev1.NodeSpec{Taints: taints}}
}

func taint(key, value string) corev1.Taint {
	return corev1.Taint{Key: key, Value: value, Effect: corev1.TaintEffectNoSchedule}
}

func TestNodeFactsLookAtOurLabelsAndTaintsAlone(t *testing.T) {
	want := resource.Node{Host: "worker-1", Labels: map[string]string{"pool": "default"}, Taints: []corev1.Taint{taint("batch", "yes")}}
	for name, c := range map[string]struct {
		have *corev1.Node
		good bool
	}{
		"as wanted":      {node(map[string]string{"pool": "default"}, taint("batch", "yes")), true},
		"others beside":  {node(map[string]string{"pool": "default", "zone": "a"}, taint("node.kubernetes.io/not-ready", ""), taint("batch", "yes")), true},
		"label missing":  {node(nil, taint("batch", "yes")), false},
		"label differs":  {node(map[string]string{"pool": "other"}, taint("batch", "yes")), false},
		"taint missing":  {node(map[string]string{"pool": "default"}), false},
		"taint's value":  {node(map[string]string{"pool": "default"}, taint("batch", "no")), false},
		"taint's effect": {node(map[string]string{"pool": "default"}, corev1.Taint{Key: "batch", Value: "yes", Effect: corev1.TaintEffectNoExecute}), false},
	} {
		api, _ := nodeClient(c.have)
		f := factOf(t, api, want)
		if !f.Exists || (f.Digest == want.Digest()) != c.good {
			t.Errorf("%s: fact %+v, want as wanted: %v", name, f, c.good)
		}
	}
	api, _ := nodeClient()
	if f := factOf(t, api, want); f.Exists {
		t.Errorf("a node that never registered exists: %+v", f)
	}
}

// Where a node's machine is, whoever told it first.
func TestNodeIsToldOfItsMachineOnce(t *testing.T) {
	want := resource.Node{Host: "worker-1", Initial: map[string]string{"zone": "a"}, ProviderID: "x://1"}
	told := node(map[string]string{"zone": "b"})
	told.Spec.ProviderID = "x://1"
	for name, have := range map[string]*corev1.Node{"bare": node(nil), "told by another": told} {
		api, set := nodeClient(have)
		if f := factOf(t, api, want); (f.Digest == want.Digest()) != (have == told) {
			t.Errorf("%s: fact %+v", name, f)
		}
		if err := api.SetNode(t.Context(), want); err != nil {
			t.Fatal(err)
		}
		got, err := set.CoreV1().Nodes().Get(t.Context(), "worker-1", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		zone := "a"
		if have == told {
			zone = "b"
		}
		if got.Labels["zone"] != zone || got.Spec.ProviderID != "x://1" {
			t.Errorf("%s: zone %q, provider id %q", name, got.Labels["zone"], got.Spec.ProviderID)
		}
		if f := factOf(t, api, want); f.Digest != want.Digest() {
			t.Errorf("%s: something is left to do", name)
		}
		later := want
		later.Initial = nil
		if err := api.SetNode(t.Context(), later); err != nil {
			t.Fatal(err)
		}
		if got, err = set.CoreV1().Nodes().Get(t.Context(), "worker-1", metav1.GetOptions{}); err != nil || got.Labels["zone"] != zone {
			t.Errorf("%s: the zone goes when it is not told any more: %v %v", name, got.Labels, err)
		}
	}
}

func TestNodeOfAMachineThatIsGoneIsSeen(t *testing.T) {
	old := node(nil)
	old.Spec.ProviderID = "x://1"
	api, _ := nodeClient(old)
	if f := factOf(t, api, resource.Node{Host: "worker-1", ProviderID: "x://2"}); !f.OtherMachine {
		t.Errorf("fact %+v", f)
	}
	if f := factOf(t, api, resource.Node{Host: "worker-1"}); f.OtherMachine {
		t.Errorf("a host whose provider says nothing: %+v", f)
	}
}

func TestNodeFactReportsAProviderID(t *testing.T) {
	for id, want := range map[string]bool{"": false, "x://1": true} {
		live := node(nil)
		live.Spec.ProviderID = id
		api, _ := nodeClient(live)
		if f := factOf(t, api, resource.Node{Host: "worker-1", ProviderID: "x://1"}); f.HasProviderID != want {
			t.Errorf("provider ID %q: fact %+v", id, f)
		}
	}
}

func TestSetNodeKeepsWhatOthersSetAndLeavesNothingToDo(t *testing.T) {
	want := resource.Node{Host: "worker-1", Labels: map[string]string{"pool": "default"}, Taints: []corev1.Taint{taint("batch", "yes")}}
	foreign := taint("node.kubernetes.io/unschedulable", "")
	for name, have := range map[string]*corev1.Node{
		"bare": node(nil), "others": node(map[string]string{"zone": "a"}, foreign), "old value": node(map[string]string{"pool": "x"}, taint("batch", "no"), foreign),
	} {
		api, set := nodeClient(have)
		if err := api.SetNode(t.Context(), want); err != nil {
			t.Fatal(err)
		}
		if f := factOf(t, api, want); f.Digest != want.Digest() {
			t.Errorf("%s: something is left to do", name)
		}
		got, err := set.CoreV1().Nodes().Get(t.Context(), "worker-1", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if len(have.Spec.Taints) > 0 && !slices.ContainsFunc(got.Spec.Taints, func(g corev1.Taint) bool { return g.MatchTaint(&foreign) }) {
			t.Errorf("%s: the taint of another is gone: %v", name, got.Spec.Taints)
		}
		if have.Labels["zone"] != got.Labels["zone"] {
			t.Errorf("%s: the label of another is gone: %v", name, got.Labels)
		}
		ours := 0
		for _, g := range got.Spec.Taints {
			if g.Key == "batch" {
				ours++
			}
		}
		if ours != 1 {
			t.Errorf("%s: %d taints of ours", name, ours)
		}
	}
}

func TestSetNodeTriesAgainWhenAnotherWroteTheNodeMeanwhile(t *testing.T) {
	api, set := nodeClient(node(nil))
	conflicts := 2
	set.PrependReactor("update", "nodes", func(ktest.Action) (bool, runtime.Object, error) {
		if conflicts == 0 {
			return false, nil, nil
		}
		conflicts--
		return true, nil, apierrors.NewConflict(schema.GroupResource{Resource: "nodes"}, "worker-1", errors.New("changed"))
	})
	want := resource.Node{Host: "worker-1", Labels: map[string]string{"pool": "default"}}
	if err := api.SetNode(t.Context(), want); err != nil || conflicts != 0 {
		t.Errorf("error %v, %d conflicts left", err, conflicts)
	}
	if f := factOf(t, api, want); f.Digest != want.Digest() {
		t.Error("the label is not set")
	}
}

func TestSetNodeOfANodeThatIsNotThereIsAnError(t *testing.T) {
	api, _ := nodeClient()
	if err := api.SetNode(t.Context(), resource.Node{Host: "worker-1"}); !apierrors.IsNotFound(err) {
		t.Errorf("error %v", err)
	}
}

func TestSetNodeTakesAwayWhatTheSpecNoLongerNames(t *testing.T) {
	taint := corev1.Taint{Key: "dedicated", Value: "gpu", Effect: corev1.TaintEffectNoSchedule}
	foreign := corev1.Taint{Key: "node.kubernetes.io/unreachable", Effect: corev1.TaintEffectNoExecute}
	n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-1", Labels: map[string]string{"theirs": "stays"}}, Spec: corev1.NodeSpec{Taints: []corev1.Taint{foreign}}}
	before := resource.Node{Host: "worker-1", Labels: map[string]string{"tier": "front", "zone": "a"}, Taints: []corev1.Taint{taint}}
	after := resource.Node{Host: "worker-1", Labels: map[string]string{"zone": "a"}}
	api := &Client{Interface: fake.NewClientset(&n)}
	if err := errors.Join(api.SetNode(t.Context(), before), OutOfService(t.Context(), api, "worker-1")); err != nil {
		t.Fatal(err)
	}
	live, err := api.CoreV1().Nodes().Get(t.Context(), "worker-1", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if f := nodeFact(*live, after); f.Digest == after.Digest() {
		t.Fatalf("a label and a taint that must go are not seen: %+v", f)
	}
	if err := api.SetNode(t.Context(), after); err != nil {
		t.Fatal(err)
	}
	if live, err = api.CoreV1().Nodes().Get(t.Context(), "worker-1", metav1.GetOptions{}); err != nil {
		t.Fatal(err)
	}
	if f := nodeFact(*live, after); f.Digest != after.Digest() {
		t.Errorf("still differs: %+v", live)
	}
	if _, ok := live.Labels["tier"]; ok || live.Labels["theirs"] != "stays" || len(live.Spec.Taints) != 1 || live.Spec.Taints[0].Key != foreign.Key {
		t.Errorf("labels %v, taints %v", live.Labels, live.Spec.Taints)
	}
}

// TestANodeObjectThatOthersHoldIsNotGone: that its deletion was accepted says nothing.
func TestANodeObjectThatOthersHoldIsNotGone(t *testing.T) {
	n := node(nil)
	n.UID, n.Finalizers = "u", []string{"example.test/hold"}
	api, set := nodeClient(n)
	nodes := corev1.SchemeGroupVersion.WithResource("nodes")
	set.PrependReactor("delete", "nodes", func(a ktest.Action) (bool, runtime.Object, error) { // as the API server does
		have, err := set.Tracker().Get(nodes, "", "worker-1")
		if err != nil {
			return true, nil, err
		}
		live := have.(*corev1.Node).DeepCopy()
		if only := a.(ktest.DeleteActionImpl).DeleteOptions.Preconditions; only != nil && *only.UID != live.UID {
			return true, nil, apierrors.NewConflict(nodes.GroupResource(), "worker-1", errors.New("the UID in the precondition does not match"))
		}
		if len(live.Finalizers) == 0 {
			return false, nil, nil
		}
		live.DeletionTimestamp = new(metav1.Now())
		return true, nil, set.Tracker().Update(nodes, live, "")
	})
	err := api.RemoveNode(t.Context(), "worker-1", "u")
	if held, ok := errors.AsType[*HeldError](err); !ok || !slices.Equal(held.Finalizers, n.Finalizers) {
		t.Errorf("error %v", err)
	}
	gone := resource.NoNode{Name: "worker-1"}
	if f := factOf(t, api, gone); f == resource.Gone() || f.Detail != "already terminating; waiting for finalizers: example.test/hold" {
		t.Errorf("fact %+v", f)
	}
	n.UID, n.Finalizers = "next", nil
	if err := set.Tracker().Update(nodes, n, ""); err != nil {
		t.Fatal(err)
	}
	if err := api.RemoveNode(t.Context(), "worker-1", "u"); err != nil {
		t.Errorf("the node is gone, and another has its name: %v", err)
	}
	if f := factOf(t, api, gone); f.Digest != "next" {
		t.Errorf("the other node was deleted: %+v", f)
	}
	if err := api.RemoveNode(t.Context(), "worker-1", "next"); err != nil || factOf(t, api, gone) != resource.Gone() {
		t.Errorf("error %v", err)
	}
}
