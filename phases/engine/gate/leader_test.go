package gate_test

import (
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
)

func TestControllerLeaseIsFreedOnlyAfterItsHolderHasRestarted(t *testing.T) {
	for name, tt := range map[string]struct {
		hostnames []string
		renewed   int64
		freed     bool
	}{
		"restarted":          {[]string{"a", "b"}, 990, true},
		"running":            {[]string{"a", "b"}, 1001, false},
		"ambiguous hostname": {[]string{"a", "a"}, 990, false},
		"unknown holder":     {[]string{"b", "c"}, 990, false},
	} {
		s := phasetest.NewStage(t)
		e := s.Env
		e.Cluster.Hosts = map[string]cluster.HostStatus{"cp-1": {Hostname: tt.hostnames[0]}, "cp-2": {Hostname: tt.hostnames[1]}}
		e.Cluster.Facts = resource.Facts{resource.Scheduling{Host: "cp-1"}.Key(): {Exists: true}}
		s.Fakes["cp-1"].Handle(hosttest.Print("Id=kube-controller-manager.service\nActiveState=active\ninvocation:kube-controller-manager.service=1000\nnow=1002\n"), "sh")
		lease := &coordinationv1.Lease{
			ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "kube-controller-manager"},
			Spec:       coordinationv1.LeaseSpec{HolderIdentity: new("a_1"), RenewTime: &metav1.MicroTime{Time: time.Unix(tt.renewed, 0)}},
		}
		e.Kube = &kube.Client{Interface: fake.NewClientset(lease)}
		if err := gate.ControllerLease(e)[0].Check(t.Context()); err != nil {
			t.Fatal(err)
		}
		if now, err := e.Kube.CoordinationV1().Leases(lease.Namespace).Get(t.Context(), lease.Name, metav1.GetOptions{}); err != nil || (now.Spec.HolderIdentity == nil) != tt.freed {
			t.Errorf("%s: Lease %v, error %v", name, now, err)
		}
	}
}
