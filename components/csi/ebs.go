package csi

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

const ebsName = "ebs.csi.aws.com"

// ebs is aws-ebs-csi-driver. The control-plane role may modify only volumes with the cluster's tag.
func ebs(c *spec.Cluster, texts components.Texts) driver {
	const sidecars = "public.ecr.aws/csi-components/"
	image := "public.ecr.aws/ebs-csi-driver/aws-ebs-csi-driver:" + cmp.Or(c.Spec.Addons.CloudStorage.DriverVersion, "v1.69.0")
	a, caPath := c.Spec.Provider.AWS, ""
	env := []corev1.EnvVar{{Name: "AWS_REGION", Value: a.Region}}
	for _, e := range a.CloudController.Endpoints {
		if e.Service == "ec2" {
			env = append(env, corev1.EnvVar{Name: "AWS_EC2_ENDPOINT", Value: e.URL})
			caPath = e.CAPath
		}
	}
	d := driver{
		name: ebsName, prefix: "csi-ebs", namespace: metav1.NamespaceSystem, fsGroup: storagev1.FileFSGroupPolicy,
		class: c.VolumeType(), parameters: map[string]string{"type": c.VolumeType(), "encrypted": "true"},
		provisioner: sidecars + "csi-provisioner:v6.4.0-eksbuild.6", attacher: sidecars + "csi-attacher:v4.13.0-eksbuild.6",
		resizer: sidecars + "csi-resizer:v2.3.0-eksbuild.6", registrar: sidecars + "csi-node-driver-registrar:v2.18.0-eksbuild.6",
		livenessProbe: sidecars + "livenessprobe:v2.20.0-eksbuild.6",
		timeout:       "6m", instanceRole: true,
		controller: []corev1.Container{{
			Name: "driver", Image: image, Env: env,
			Args: []string{"controller", "--endpoint=unix:" + socket, "--batching=true", "--k8s-tag-cluster-id=" + c.Metadata.Name},
		}},
		controllerRules: rules{cluster: []rbacv1.PolicyRule{allow(snapshotGroup, "volumesnapshots", "watch update")}}, // for this version of the provisioner
		node: corev1.Container{
			Name: "driver", Image: image, Env: []corev1.EnvVar{nodeNameIn("CSI_NODE_NAME")},
			Args: []string{"node", "--endpoint=unix:" + socket, "--csi-mount-point-prefix=" + kubeletDir + "/plugins/kubernetes.io/csi/" + ebsName + "/"},
		},
		nodeRules: rules{cluster: []rbacv1.PolicyRule{allow("", "nodes", read), allow(storageGroup, "csinodes", "get")}},
	}
	tags, _ := VolumeTags(c)
	d.controller[0].Args = append(d.controller[0].Args, "--extra-tags="+strings.Join(append(tags, "clusterctl/cluster="+c.Metadata.Name), ","))
	if caPath != "" {
		d.trust(texts.File(caPath))
	}
	return d
}

// trust adds CA certificates to those in the controller's image (crypto/x509, root_unix.go). The driver reads them once,
// so their digest in its environment restarts it when they change.
func (d *driver) trust(pem []byte) {
	const dir = "/etc/clusterctl-ca"
	meta, plugin := d.meta("ca"), &d.controller[0]
	d.before = append(d.before, &corev1.ConfigMap{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}, ObjectMeta: meta, Data: map[string]string{"ca.pem": string(pem)},
	})
	d.controllerVolumes = append(d.controllerVolumes, corev1.Volume{Name: "ca", VolumeSource: corev1.VolumeSource{
		ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: meta.Name}},
	}})
	plugin.VolumeMounts = append(plugin.VolumeMounts, corev1.VolumeMount{Name: "ca", MountPath: dir, ReadOnly: true})
	plugin.Env = append(plugin.Env, corev1.EnvVar{Name: "SSL_CERT_DIR", Value: dir}, corev1.EnvVar{Name: "CLUSTERCTL_CA_SHA256", Value: resource.Sum(pem)})
}
