package disruption

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"clusterctl/phases/clients/kube"
	"clusterctl/provision/spec"
)

// operatorAPI serves pods in pages, and objects of the kind CloneSet.
type operatorAPI struct {
	mu    sync.Mutex
	pods  []corev1.Pod
	scale *autoscalingv1.Scale // nil if the kind has no scale subresource
	lists []string             // the label selectors of the pod lists in the namespace
}

func (a *operatorAPI) add(owner, node, role string) {
	a.pods = append(a.pods, corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint(owner, len(a.pods)), Labels: map[string]string{"role": role},
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "example.test/v1", Kind: "CloneSet", Name: owner, Controller: new(true)}}},
		Spec:   corev1.PodSpec{NodeName: node},
		Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	})
}

func (a *operatorAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	fixed := map[string]string{
		"/api":                  `{"versions": []}`,
		"/apis":                 `{"groups": [{"name": "example.test", "versions": [{"groupVersion": "example.test/v1", "version": "v1"}]}]}`,
		"/apis/example.test/v1": `{"groupVersion": "example.test/v1", "resources": [{"name": "clonesets", "kind": "CloneSet", "namespaced": true}]}`,

		"/apis/example.test/v1/namespaces/shop/clonesets": `{"apiVersion": "example.test/v1", "kind": "CloneSetList", "items": [{"metadata": {"name": "web"}}]}`,
	}
	switch path := r.URL.Path; {
	case fixed[path] != "":
		_, _ = fmt.Fprint(w, fixed[path])
	case strings.HasSuffix(path, "/scale") && a.scale != nil:
		a.scale.TypeMeta = metav1.TypeMeta{APIVersion: "autoscaling/v1", Kind: "Scale"}
		_ = json.NewEncoder(w).Encode(a.scale)
	case strings.HasSuffix(path, "/pods") && r.FormValue("limit") != "":
		_ = json.NewEncoder(w).Encode(a.page(r))
	default:
		http.NotFound(w, r)
	}
}

func (a *operatorAPI) page(r *http.Request) corev1.PodList {
	byLabel, _ := labels.Parse(r.FormValue("labelSelector"))
	byField := fields.ParseSelectorOrDie(r.FormValue("fieldSelector"))
	from, _ := strconv.Atoi(r.FormValue("continue"))
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	if from == 0 && strings.Contains(r.URL.Path, "/shop/") {
		a.lists = append(a.lists, byLabel.String())
	}
	out := corev1.PodList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "PodList"}}
	out.Items = slices.DeleteFunc(slices.Clone(a.pods), func(p corev1.Pod) bool {
		return !byLabel.Matches(labels.Set(p.Labels)) || !byField.Matches(fields.Set{"spec.nodeName": p.Spec.NodeName})
	})[from:]
	if len(out.Items) > limit {
		out.Items, out.Continue = out.Items[:limit], strconv.Itoa(from+limit)
	}
	return out
}

func (a *operatorAPI) client(t *testing.T) *kube.Client {
	server := httptest.NewTLSServer(a)
	t.Cleanup(server.Close)
	api, err := kube.New(func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}, kube.Credentials{CA: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})})
	if err != nil {
		t.Fatal(err)
	}
	return api
}

func TestWorkloadWaitFollowsTheScaleSubresource(t *testing.T) {
	scale := func(replicas int32, selector string) *autoscalingv1.Scale {
		return &autoscalingv1.Scale{Spec: autoscalingv1.ScaleSpec{Replicas: replicas}, Status: autoscalingv1.ScaleStatus{Replicas: replicas, Selector: selector}}
	}
	for name, tt := range map[string]struct {
		before, after *autoscalingv1.Scale
		selector      string
		recovered     bool
	}{
		"scaled down":                   {scale(2, "role"), scale(1, "role"), "role", true},
		"scaled down, without selector": {scale(2, ""), scale(1, ""), "", true},
		"not scaled down":               {scale(2, "role"), scale(2, "role"), "role", false},
		"no subresource":                {nil, nil, "", false},
		"two pods for each replica":     {scale(1, ""), scale(1, ""), "", false},
		"a selector for other pods":     {scale(1, "role=worker"), scale(1, "role=worker"), "", false},
	} {
		server := &operatorAPI{scale: tt.before}
		server.add("web", "w1", "head")
		server.add("web", "w2", "worker")
		api := server.client(t)
		pods, workloads, err := readNode(t.Context(), api, "w1")
		if err != nil {
			t.Fatal(err)
		}
		g := &Guard{Spec: &spec.Cluster{}, API: func() *kube.Client { return api }}
		stored, err := json.Marshal(baseline(Node{Name: "w1"}, pods, workloads, nil, nil))
		var r record
		if err != nil || json.Unmarshal(stored, &r) != nil {
			t.Fatalf("record %s, error %v", stored, err)
		}
		server.mu.Lock()
		server.pods, server.scale = server.pods[1:], tt.after
		server.mu.Unlock()
		err = g.recovered("w1", &r)(t.Context())
		if (err == nil) != tt.recovered || err != nil && !strings.Contains(err.Error(), "CloneSet shop/web has 1 of 2 replicas ready") {
			t.Errorf("%s: error %v", name, err)
		}
		if want := []string{tt.selector, tt.selector}; !slices.Equal(server.lists, want) {
			t.Errorf("%s: selectors %q, want %q", name, server.lists, want)
		}
	}
}

func TestWorkloadWaitReadsARecordWithoutIgnoreScale(t *testing.T) {
	var r record
	err := json.Unmarshal([]byte(`{"workloads":[{"apiVersion":"example.test/v1","kind":"CloneSet","namespace":"shop","name":"web","ready":2}],"drained":true}`), &r)
	if want := []expectation{{Workload: Workload{"example.test/v1", "CloneSet", "shop", "web"}, Ready: 2}}; err != nil || !slices.Equal(r.Workloads, want) {
		t.Errorf("record %+v, error %v", r, err)
	}
}

func TestWorkloadsWithoutSelectorsShareOnePagedList(t *testing.T) {
	server := &operatorAPI{}
	for i := range 1200 {
		server.add(fmt.Sprint("web-", i%3), fmt.Sprint("w", i/3), "worker")
	}
	_, workloads, err := readNode(t.Context(), server.client(t), "w1")
	if err != nil || len(workloads) != 3 || len(server.lists) != 1 {
		t.Fatalf("%d workloads, %d lists, error %v", len(workloads), len(server.lists), err)
	}
	for _, w := range workloads {
		if n := w.ready(anyPod); n != 400 {
			t.Errorf("%s has %d ready pods", w.Workload, n)
		}
	}
}
