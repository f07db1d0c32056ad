package csi

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/provision/spec"
)

const (
	persistentDiskName = "pd.csi.storage.gke.io"
	sigStorage         = "registry.k8s.io/sig-storage/"

	persistentDiskPrefix = "csi-gce-pd"
	// PersistentDiskController is the name of the driver's Deployment in kube-system.
	PersistentDiskController = persistentDiskPrefix + "-controller"
)

// persistentDisk is gcp-compute-persistent-disk-csi-driver. Compute Engine encrypts every disk.
func persistentDisk(c *spec.Cluster) driver {
	image := "registry.k8s.io/cloud-provider-gcp/gcp-compute-persistent-disk-csi-driver:" + cmp.Or(c.Spec.Addons.CloudStorage.DriverVersion, "v1.26.6")
	labels, _ := VolumeTags(c)
	return driver{
		name: persistentDiskName, prefix: persistentDiskPrefix, namespace: metav1.NamespaceSystem, fsGroup: storagev1.ReadWriteOnceWithFSTypeFSGroupPolicy,
		class: c.VolumeType(), parameters: map[string]string{"type": c.VolumeType()},
		provisioner: sigStorage + "csi-provisioner:v6.0.0", attacher: sigStorage + "csi-attacher:v4.8.1",
		resizer: sigStorage + "csi-resizer:v2.0.0", registrar: sigStorage + "csi-node-driver-registrar:v2.13.0",
		livenessProbe: sigStorage + "livenessprobe:v2.15.0",
		timeout:       "250s", instanceRole: true,
		controller: []corev1.Container{{
			Name: "driver", Image: image, Command: []string{"/gce-pd-csi-driver"}, // the image's entry point prepares a node
			Args: []string{"--endpoint=unix:" + socket, "--run-node-service=false", "--extra-labels=" + strings.Join(append(labels, "clusterctl-cluster="+c.Metadata.Name), ",")},
		}},
		node: corev1.Container{
			Name: "driver", Image: image, Env: []corev1.EnvVar{nodeNameIn("KUBE_NODE_NAME")},
			Args: []string{"--endpoint=unix:" + socket, "--run-controller-service=false", "--node-name=$(KUBE_NODE_NAME)"},
		},
		hostPaths: []string{"/etc/udev", "/lib/udev", "/run/udev", "/sys", "/lib/modules"},
		nodeRules: rules{cluster: []rbacv1.PolicyRule{allow("", "nodes", "get list")}},
	}
}
