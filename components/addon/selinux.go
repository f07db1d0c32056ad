package addon

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"clusterctl/components/resource"
)

// ForConfinedPods returns a bundled add-on as it works when SELinux gives each pod its own categories.
func ForConfinedPods(a Addon) (Addon, error) {
	if len(a.Images) == 0 && a.Title != cloudStorageTitle { // The user's add-ons stay as they are.
		return a, nil
	}
	edits := map[string]func(*unstructured.Unstructured) error{
		"StorageClass.storage.k8s.io//local-path": useLocalVolumes,
		"ConfigMap/kube-system/local-path-config": unconfineHelperPod,
	}
	a.Objects = slices.Clone(a.Objects)
	for i, o := range a.Objects {
		m, ok := o.(resource.Manifest)
		edit := edits[o.Key().Name]
		if a.Title == cloudStorageTitle && strings.HasPrefix(o.Key().Name, "DaemonSet.apps/") {
			edit = unconfineNodePlugin
		}
		if !ok || edit == nil {
			continue
		}
		object := m.Object.DeepCopy()
		err := edit(object)
		if err == nil {
			a.Objects[i], err = resource.ManifestOf(object.Object)
		}
		if err != nil {
			return a, err
		}
	}
	return a, nil
}

// useLocalVolumes makes the runtime relabel a volume for each pod. A hostPath volume would keep the categories of the
// first pod, so its successor could not read the data.
func useLocalVolumes(class *unstructured.Unstructured) error {
	return unstructured.SetNestedField(class.Object, "local", "metadata", "annotations", "defaultVolumeType")
}

// unconfineHelperPod lets the provisioner's helper create directories on the host, and delete the files of any pod.
func unconfineHelperPod(config *unstructured.Unstructured) error {
	text, _, err := unstructured.NestedString(config.Object, "data", "helperPod.yaml")
	if err != nil {
		return err
	}
	var pod corev1.Pod
	if err := yaml.Unmarshal([]byte(text), &pod); err != nil {
		return err
	}
	pod.Spec.SecurityContext = &corev1.PodSecurityContext{SELinuxOptions: &corev1.SELinuxOptions{Type: "spc_t"}}
	edited, err := yaml.Marshal(pod)
	if err != nil {
		return err
	}
	return unstructured.SetNestedField(config.Object, string(edited), "data", "helperPod.yaml")
}

// unconfineNodePlugin lets the CSI driver's unprivileged registrar use the sockets in the kubelet's directory.
func unconfineNodePlugin(daemonSet *unstructured.Unstructured) error {
	return unstructured.SetNestedField(daemonSet.Object, "spc_t", "spec", "template", "spec", "securityContext", "seLinuxOptions", "type")
}
