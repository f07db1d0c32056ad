package check

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/report/finding"
)

func TestCloudVolumesKeepTheirDriver(t *testing.T) {
	volume := func(name string, csi *corev1.CSIPersistentVolumeSource) *corev1.PersistentVolume {
		return &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.PersistentVolumeSpec{
			StorageClassName: "custom", PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: csi},
		}}
	}
	api := fake.NewClientset(volume("data", &corev1.CSIPersistentVolumeSource{Driver: "ebs.csi.aws.com"}), volume("local", nil))
	got := volumesOfDriver(t.Context(), api, "ebs.csi.aws.com")
	if len(got) != 1 || got[0].Severity != finding.SeverityError || !strings.HasSuffix(got[0].Message, "PersistentVolumes: data") ||
		got[0].Remedy.String() != "keep spec.addons.storage: cloud, or delete these volumes and their claims first" {
		t.Errorf("findings: %+v", got)
	}
	if got := volumesOfDriver(t.Context(), api, "pd.csi.storage.gke.io"); len(got) > 0 {
		t.Errorf("findings for a driver without volumes: %+v", got)
	}
}
