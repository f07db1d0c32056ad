package check

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
)

func TestOwnershipOfUnitsAndFiles(t *testing.T) {
	const timer, anyway = "/etc/systemd/system/etcd-backup.timer", "to let clusterctl replace it, add --skip-check ownership"
	for name, tc := range map[string]struct {
		path, want string
		recorded   []string
		packaged   bool
	}{
		"unit":             {path: timer, want: "error: etcd-backup.timer; disable each unit, rename its file, and enable it under the new name; " + anyway},
		"packaged unit":    {path: timer, packaged: true, want: "error: etcd-backup.timer"},
		"new feature":      {path: timer, recorded: []string{"/usr/local/bin/kubelet"}, want: "error: etcd-backup.timer"},
		"file":             {path: "/etc/kubernetes/admission.yaml", want: "error: admission.yaml; move each file, and update what uses it; " + anyway},
		"tool":             {path: "/usr/local/bin/kubectl", want: "warning: keeps yours in /var/lib/clusterctl/foreign"},
		"kubeadm's file":   {path: "/etc/kubernetes/scheduler.conf"},
		"recorded":         {path: timer, recorded: []string{timer, "/usr/local/bin/kubelet"}},
		"truncated record": {path: timer, recorded: []string{"/etc/crictl.yaml"}},
	} {
		t.Run(name, func(t *testing.T) {
			in := adoptionStep(t, 0, nil)
			in.Cluster.Adoption, in.Observed.Reports["cp-1"] = nil, observe.Report{Host: "cp-1", Recorded: tc.recorded}
			in.Cluster.Facts = resource.Facts{resource.Unit{Host: "cp-1", Name: "etcd-backup.timer"}.Key(): {Exists: true}}
			in.Planned = phasetest.PlanWithFact(resource.Fact{Exists: !tc.packaged}, resource.File{Host: "cp-1", Path: tc.path})
			requireResults(t, ownership, in, slices.Collect(strings.Lines(tc.want))...)
		})
	}
}

func TestOwnershipOfObjects(t *testing.T) {
	in := adoptionStep(t, cluster.Convert, nil)
	bindings, err := kubernetes.Objects()
	if err != nil {
		t.Fatal(err)
	}
	foreign := resource.Fact{Exists: true, Foreign: true, Rejected: true}
	in.Cluster.Spec.Spec.ControlPlane.ExposeMetrics, in.Planned = true, phasetest.PlanWithFact(foreign, bindings[0])
	in.Cluster.Facts = resource.Facts{{Kind: resource.KindManifest, Name: "Service/kube-system/etcd-metrics"}: foreign}
	requireResults(t, ownership, in, "warning: if it selects the component's pods, delete it, so that the next run creates one with the addresses of the hosts",
		"error: which clusterctl did not create; delete the object, or turn off the add-on that needs its name; ")
	requireResults(t, plain(rejectedManifests), in, "error: exempt the object from the rule that rejects it, or remove the object that conflicts with it")
	if objects, _, _ := in.Cluster.MetricsObjects(); len(objects) != 4 {
		t.Errorf("the run applies %d objects for metrics", len(objects))
	}
}

func TestDNSAddressOfAnExistingServiceCannotChange(t *testing.T) {
	in := adoptionStep(t, 0, nil)
	service := resource.Manifest{Object: resource.Leftover{APIVersion: "v1", Kind: "Service", Namespace: "kube-system", Name: "kube-dns"}.Object()}
	in.Planned = phasetest.PlanWithFact(resource.Fact{Exists: true, Active: true, Rejected: true, Cause: resource.Immutable}, resource.Unit{Host: "cp-1", Name: "kubelet.service"}, service)
	requireResults(t, plain(rejectedManifests), in,
		"error: set spec.addons.dns.address to the cluster IP of the Service; to move cluster DNS to a free address, delete the Service, and recreate all pods after the run")
}
