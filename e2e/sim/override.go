package sim

import (
	"net/http"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Serve makes the API return an object or a list at a path.
func (c *Cluster) Serve(path string, object runtime.Object) {
	c.back.api.overrides.Store(path, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { reply(w, object) }))
}

// Fail makes the next count API requests for a path fail.
func (c *Cluster) Fail(path string, count int32) {
	var failed atomic.Int32
	c.back.api.overrides.Store(path, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if failed.Add(1) >= count {
			c.back.api.overrides.Delete(path)
		}
		http.Error(w, "request timed out", http.StatusInternalServerError)
	}))
}

// AddNode registers a Node that another run of clusterctl added.
func (c *Cluster) AddNode(name string, ready corev1.ConditionStatus) {
	node := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, UID: "added", Annotations: map[string]string{"clusterctl/owned": "{}"}}}
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}
	c.back.api.nodes.Items = append(c.back.api.nodes.Items, node)
}
