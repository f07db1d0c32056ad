package extract

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/component-helpers/storage/volume"
)

// clean removes the fields that the cluster sets. That includes all owner references: a recreated owner has a new UID, so
// the garbage collector would delete the object.
func clean(u *object) {
	switch kindOf(u) {
	case "Namespace":
		delete(u.Object, "spec")
	case "Service":
		cleanService(u)
	case "Pod":
		remove(u, "spec", "ephemeralContainers", "priority", "preemptionPolicy", "overhead")
		removeAssigned(u, "nodeName")
	case "Job.batch":
		cleanJob(u)
	case "PersistentVolume":
		remove(u, "spec.claimRef", "uid", "resourceVersion")
		_ = unstructured.SetNestedField(u.Object, string(corev1.PersistentVolumeReclaimRetain), "spec", "persistentVolumeReclaimPolicy") // spec is a map
	case "Secret":
		if text(u, "type") == string(corev1.SecretTypeServiceAccountToken) { // The token is bound to the UID of its account.
			remove(u, "data", corev1.ServiceAccountTokenKey, corev1.ServiceAccountRootCAKey, corev1.ServiceAccountNamespaceKey)
		}
	}
	delete(u.Object, "status")
	remove(u, "metadata", "uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds",
		"managedFields", "ownerReferences", "selfLink")
	remove(u, "metadata.annotations", corev1.ServiceAccountUIDKey, "deployment.kubernetes.io/revision", appsv1.DeprecatedTemplateGeneration,
		volume.AnnBindCompleted, volume.AnnBoundByController, volume.AnnSelectedNode, volume.AnnStorageProvisioner, volume.AnnBetaStorageProvisioner)
	u.SetFinalizers(slices.DeleteFunc(u.GetFinalizers(), func(name string) bool {
		return strings.Contains(name, "kubernetes.io/") || name == metav1.FinalizerDeleteDependents || name == metav1.FinalizerOrphanDependents
	}))
	if len(u.GetFinalizers()) == 0 {
		u.SetFinalizers(nil)
	}
}

// cleanService removes allocated addresses and ports, which another Service may have by now. It returns the node ports.
func cleanService(u *object) (nodePorts []string) {
	if text(u, "spec", "clusterIP") != corev1.ClusterIPNone && !requested(u, "f:clusterIPs") {
		removeAssigned(u, "clusterIP", "clusterIPs")
	}
	removeAssigned(u, "healthCheckNodePort")
	field, _, _ := unstructured.NestedFieldNoCopy(u.Object, "spec", "ports")
	ports, _ := field.([]any)
	for _, item := range ports {
		port, _ := item.(map[string]any)
		if port["nodePort"] != nil && !requested(u, "f:ports", fmt.Sprintf(`k:{"port":%v,"protocol":%q}`, port["port"], port["protocol"]), "f:nodePort") {
			nodePorts = append(nodePorts, fmt.Sprint(port["nodePort"]))
			delete(port, "nodePort")
		}
	}
	return nodePorts
}

// cleanJob removes the generated selector, which contains the Job's UID.
func cleanJob(u *object) {
	if manual, _, _ := unstructured.NestedBool(u.Object, "spec", "manualSelector"); manual {
		return
	}
	remove(u, "spec", "selector")
	for _, labels := range []string{"metadata.labels", "spec.template.metadata.labels"} {
		remove(u, labels, batchv1.ControllerUidLabel, "controller-uid")
	}
}

// remove deletes keys from the map at a dotted path, and the map itself if it is then empty.
func remove(u *object, path string, keys ...string) {
	parent := strings.Split(path, ".")
	field, _, _ := unstructured.NestedFieldNoCopy(u.Object, parent...)
	values, _ := field.(map[string]any)
	for _, key := range keys {
		delete(values, key)
	}
	if len(values) == 0 {
		unstructured.RemoveNestedField(u.Object, parent...)
	}
}

// removeAssigned deletes fields of the spec unless a client chose their values.
func removeAssigned(u *object, fields ...string) {
	for _, field := range fields {
		if !requested(u, "f:"+field) {
			remove(u, "spec", field)
		}
	}
}

// requested reports whether a field of the spec has a field manager. Values that the API server assigns have none.
func requested(u *object, field ...string) bool {
	return slices.ContainsFunc(u.GetManagedFields(), func(manager metav1.ManagedFieldsEntry) bool {
		var owned object
		fields, err := json.Marshal(manager.FieldsV1)
		return err == nil && json.Unmarshal(fields, &owned.Object) == nil && has(&owned, append([]string{"f:spec"}, field...)...)
	})
}
