package status

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/e2e/hosttest"
	"clusterctl/phases"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
)

// systemctl answers as that of Debian 12 does.
const systemctl = `systemctl() { cat <<'END'
Id=kubelet.service
ActiveState=activating
ActiveExitTimestamp=Thu 2026-12-17 21:04:11 UTC
MainPID=0

Id=etcd.service
ActiveState=failed
ActiveExitTimestamp=
MainPID=0
END
}
`

// TestWhatFailsSaysSinceWhen, as far as something on the host or in the API remembers it.
func TestWhatFailsSaysSinceWhen(t *testing.T) {
	out, err := exec.Command("sh", "-c", systemctl+observe.VitalsScript, "versions", "kubelet.service").Output()
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"w-1: kubelet.service is activating since 2026-12-17 21:04:11 UTC", "w-1: etcd.service is failed"}
	if got := lines(inactiveUnits("w-1", observe.ParseVitals(string(out)))); !slices.Equal(got, want) {
		t.Errorf("units: %q, want %q", got, want)
	}
	node := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w-1"}, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{
		Type: corev1.NodeReady, Status: corev1.ConditionUnknown, LastTransitionTime: metav1.Date(2026, 12, 17, 22, 5, 0, 0, time.FixedZone("CET", 3600)),
	}}}}
	h := Host{Name: "w-1", Reachable: true}
	h.Node, h.since = readiness(node)
	var told []finding.Finding
	(&Status{Hosts: []Host{h}, Etcd: []Member{{Leader: true}}}).judge("dev.yaml", true, func(f finding.Finding) { told = append(told, f) })
	if !slices.Equal(lines(told), []string{"node w-1 is NotReady since 2026-12-17 21:05:00 UTC"}) {
		t.Errorf("the node: %q", told)
	}
}

func TestEtcdWithoutALeaderPointsToDoctor(t *testing.T) {
	var found []finding.Finding
	(&Status{Etcd: []Member{{}}}).judge("dev.yaml", true, func(f finding.Finding) { found = append(found, f) })
	if len(found) != 1 || found[0].Remedy.String() != "find the cause and the recovery steps: clusterctl doctor dev.yaml" {
		t.Errorf("found %+v", found)
	}
}

// TestAProgramThatDoesNotStayIsNamed, whatever it does at this moment; one that had to wait for others at its start is not.
func TestAProgramThatDoesNotStayIsNamed(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"systemctl": `[ "$1" = show ] || exit 0
for u in kube-apiserver kube-scheduler; do printf 'Id=%s.service\nActiveState=active\nMainPID=0\nNRestarts=10\n\n' $u; done
printf 'Id=etcd.service\nActiveState=active\nMainPID=0\nNRestarts=1\n'
`,
		"journalctl": `[ "$*" = "--quiet --since=-1h --output=short-unix MESSAGE_ID=5eb03494b6584870a536b337290809b3 UNIT=kube-apiserver.service UNIT=kube-scheduler.service" ] || exit 1
for i in 0 1 2 3 4 5 6 7 8 9; do
  echo "$((1800000000 + i * 300)).123456 cp-1 systemd[1]: kube-apiserver.service: Scheduled restart job, restart counter is at $i."
  echo "$((1800000000 + i * 60)).123456 cp-1 systemd[1]: kube-scheduler.service: Scheduled restart job, restart counter is at $i."
done
`} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("sh", "-c", observe.VitalsScript, "versions", "kube-apiserver.service", "kube-scheduler.service", "etcd.service")
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"cp-1: kube-apiserver.service is unstable: systemd restarted it 10 times in the last hour; " +
		"read the unit's log: clusterctl ssh dev.yaml cp-1 --root -- journalctl --unit kube-apiserver.service"}
	if got := lines(unsteady("dev.yaml", "cp-1", observe.ParseVitals(string(out)))); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// TestASilentKubeletIsNoReadyNode: where the controllers cannot write, the API calls its node Ready for ever.
func TestASilentKubeletIsNoReadyNode(t *testing.T) {
	lease := func(name string, renewed int64) coordinationv1.Lease {
		at := metav1.NewMicroTime(time.Unix(renewed, 0))
		return coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: coordinationv1.LeaseSpec{RenewTime: &at}}
	}
	s := &Status{Etcd: []Member{{Leader: true}}, Hosts: []Host{
		{Name: "cp-1", Reachable: true, Node: NodeReady, vitals: observe.ParseVitals("now 1800000100\n")}, {Name: "w-1", Reachable: true, Node: NodeReady, Cordoned: true, vitals: observe.ParseVitals("now 1800000101\n")},
		{Name: "w-2", Reachable: true, Node: NodeReady, vitals: observe.ParseVitals("now 1800000400\n")}, // five minutes ahead
	}}
	s.readLeases([]coordinationv1.Lease{lease("cp-1", 1800000095), lease("w-1", 1800000000), lease("w-2", 1800000395), lease("other", 0)})
	var told []finding.Finding
	s.judge("dev.yaml", true, func(f finding.Finding) { told = append(told, f) })
	if want := []string{"node w-1 is silent; its kubelet has not renewed the node lease since 2027-01-15 08:00:00 UTC, although the node is still marked Ready"}; !slices.Equal(lines(told), want) {
		t.Errorf("%q, want %q", lines(told), want)
	}
}

// env is a cluster with the hosts of the example, all of which are h.
func env(t *testing.T, h host.Host) *engine.Env {
	t.Helper()
	c, err := spec.Parse(filepath.Join(t.TempDir(), "dev.yaml"), spec.Example("local"))
	if err != nil {
		t.Fatal(err)
	}
	inv, err := local.Plan(c)
	if err != nil {
		t.Fatal(err)
	}
	p, err := inputs.Prepare(t.Context(), inputs.Sources{Spec: c, Inventory: inv, State: state.Open(c.File, c.Metadata.Name), Now: time.Now(), Rand: rand.Reader})
	if err != nil {
		t.Fatal(err)
	}
	e, err := engine.NewEnv(p.Cluster, host.NewPool(inv, func(inventory.Host) host.Host { return h }), phases.Up())
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// TestANodeThatRunsOutOfSomethingIsNamed, although it is Ready.
func TestANodeThatRunsOutOfSomethingIsNamed(t *testing.T) {
	e := env(t, hosttest.NewFake("w-1"))
	e.Kube = &kube.Client{Interface: fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w-1"}, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{
		{Type: corev1.NodeMemoryPressure, Status: corev1.ConditionUnknown}, {Type: corev1.NodePIDPressure, Status: corev1.ConditionFalse},
		{Type: corev1.NodeDiskPressure, Status: corev1.ConditionTrue}, {Type: corev1.NodeReady, Status: corev1.ConditionTrue},
	}}})}
	var told []finding.Finding
	s := &Status{Hosts: []Host{{Name: "w-1"}}}
	s.readNodes(t.Context(), e, func(f finding.Finding) { told = append(told, f) })
	want := []string{"w-1: the node has DiskPressure and might reject or evict pods; " +
		"find and reduce the resource usage: clusterctl ssh " + e.Cluster.Spec.Path + " w-1 -- \"df -h; df -i\""}
	if !slices.Equal(lines(told), want) || s.Hosts[0].Node != "Ready" {
		t.Errorf("%s: %q, want %q", s.Hosts[0].Node, lines(told), want)
	}
}

// TestAHostIsAskedOnceHowItIs: what runs, and whether it stays.
func TestAHostIsAskedOnceHowItIs(t *testing.T) {
	h := hosttest.NewFake("cp-1")
	e := env(t, h)
	h.Handle(hosttest.Print("running kubelet /opt/clusterctl/kubernetes/v1.37.4/kubernetes\nId=kubelet.service\nActiveState=active\nNRestarts=5\n\n"+
		"invocation:kubelet.service=1796158221.5\nnow=1796158223.5\n"), "sh")
	h.Handle(hosttest.Print("panic: bad checkpoint\nmain.main()\n"), "journalctl")
	first := e.Cluster.Inventory.Hosts[0]
	vitals := observe.ReadVitals(t.Context(), h, first, nil)
	told, err := hostProblems(t.Context(), e, first, vitals), vitals.Err
	_, got := versions(vitals)
	if err != nil || got != "v1.37.4" || len(told) != 1 || !strings.Contains(told[0].Message, "kubelet is in a crash loop: systemd has restarted it 5 times; its last error was: \"panic: bad checkpoint") {
		t.Errorf("%+v, %q, %v", got, told, err)
	}
	if n := len(h.Commands()); n != 2 {
		t.Errorf("%d questions, want one and the log of the crashed unit", n)
	}
}
