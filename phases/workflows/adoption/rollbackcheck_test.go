package adoption

import (
	"slices"
	"strings"
	"testing"
	"time"

	certutil "k8s.io/client-go/util/cert"

	"clusterctl/components/adoption"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/storage/state"
)

func TestRollbackChecksWhatKubeadmNeeds(t *testing.T) {
	const pkiDir, saved, timer, crictl = "/etc/kubernetes/pki/", adoption.SavedDir + "/etcd.yaml", "/etc/systemd/system/etcd-backup.timer", "/usr/local/bin/crictl"
	expired, _, err := certutil.GenerateSelfSignedCertKeyWithOptions(certutil.SelfSignedCertKeyOptions{Host: "old", MaxAge: time.Minute}) // It is backdated by an hour.
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		file, text, want string // without a text, the file is deleted
		earlierRelease   bool
	}{
		"unrelated certificate": {file: pkiDir + "intern.crt", text: string(expired)},
		"expired certificate":   {file: pkiDir + "etcd/peer.crt", text: string(expired), want: "error: ; renew that certificate, or complete and finalize the adoption"},
		"key":                   {file: pkiDir + "apiserver.key", want: "error: apiserver.key is missing; restore it from a backup, or reinstall its package if it is a binary"},
		"recorded file":         {file: "/etc/audit.yaml", want: "error: /etc/audit.yaml is missing"},
		"manifest":              {file: saved, want: "error: etcd.yaml is missing"},
		"image":                 {file: crictl, text: `case $* in *etcd:3) exit 1; esac`, want: "error: import the image, or pull it on the host: crictl pull etcd:3"},
		"runtime":               {file: crictl, text: "exit 1", want: "error: start containerd on the host"},
		"upgraded kubelet":      {file: "/usr/bin/kubelet", text: "echo v1.99.0", want: "error: is v1.99.0; install version v1.36.8 of the kubelet package"},
		"earlier release":       {earlierRelease: true, file: resource.ForeignDir + timer, text: "x", want: "warning: if it was enabled before the adoption, enable and start it afterwards"},
	} {
		t.Run(name, func(t *testing.T) {
			files := map[string]string{saved: "spec: {containers: [{image: 'etcd:3'}]}", crictl: "exit 0", "/usr/bin/kubelet": "echo Kubernetes v1.36.9", "/etc/audit.yaml": "x"}
			for _, file := range adoption.Credentials(true, true) {
				files[file], files[strings.Replace(file, ".crt", ".key", 1)] = "x", "x"
			}
			if files[tc.file] = tc.text; tc.text == "" {
				delete(files, tc.file)
			}
			in := adoptionStep(t, cluster.RollBack, files)
			in.Observed.Reports["cp-1"], in.Cluster.Adoption.Expires = observe.Report{Recorded: []string{timer}}, time.Unix(1, 0)
			if !tc.earlierRelease {
				in.Cluster.Adoption.Hosts = map[string]state.AdoptedHost{"cp-1": {Files: []string{"/etc/audit.yaml"}, Kubelet: "/usr/bin/kubelet"}}
			}
			in.Planned = phasetest.PlanWithFact(resource.Fact{}, adoption.Handback("cp-1", "etcd", nil))
			requireResults(t, rollbackNeeds, in, slices.Collect(strings.Lines(tc.want))...)
		})
	}
}

func TestRollbackNeedsTheProxyDaemonSet(t *testing.T) {
	_, found := proxyNeeds(t.Context(), adoptionStep(t, cluster.RollBack, nil))
	requireOnly(t, found, "not found; recreate the object with \"kubeadm init phase addon kube-proxy\" and the cluster's configuration")
}
