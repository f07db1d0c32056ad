package csi

import (
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/provision/spec"
)

const ebsName = "ebs.csi.aws.com"

// ebs is aws-ebs-csi-driver. The control-plane role may modify only volumes with the cluster's tag.
func ebs(c *spec.Cluster) driver {
	const image, sidecars = "public.ecr.aws/ebs-csi-driver/aws-ebs-csi-driver:v1.64.0", "public.ecr.aws/csi-components/"
	a := c.Spec.Provider.AWS
	env := []corev1.EnvVar{{Name: "AWS_REGION", Value: a.Region}}
	for _, e := range a.CloudController.Endpoints {
		if e.Service == "ec2" {
			env = append(env, corev1.EnvVar{Name: "AWS_EC2_ENDPOINT", Value: e.URL})
		}
	}
	return driver{
		name: ebsName, prefix: "csi-ebs", namespace: metav1.NamespaceSystem, fsGroup: storagev1.FileFSGroupPolicy,
		class: c.VolumeType(), parameters: map[string]string{"type": c.VolumeType(), "encrypted": "true"},
		provisioner: sidecars + "csi-provisioner:v6.3.0-eksbuild.4", attacher: sidecars + "csi-attacher:v4.12.0-eksbuild.5",
		resizer: sidecars + "csi-resizer:v2.2.1-eksbuild.3", registrar: sidecars + "csi-node-driver-registrar:v2.17.0-eksbuild.5",
		timeout: "6m", instanceRole: true,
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
}
