package simulation

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"clusterctl/e2e/history"
	"clusterctl/provision/host"
)

// disruption is a command that changes nodes that are in use.
type disruption struct {
	command, version, more string
	rollsBack              bool
}

var disruptions = map[string]disruption{
	"HostSettings": {command: "up", more: "host: {files: [{path: /etc/boot.conf, content: x, reboot: true}]},", rollsBack: true},
	"Upgrade":      {command: "upgrade", version: versions[1], rollsBack: true},
	"Reboot":       {command: "reboot"},
	"Replace":      {command: "replace SPEC HOST --force"},
	"Rotation":     {command: "certs rotate --ca cluster --restart-pods", rollsBack: true},
}

// eachDisruption tests each command on a new cluster, of whose workers two may be unavailable. replace acts on the target.
func eachDisruption(t *testing.T, layout, target string, test func(*testing.T, *site, disruption)) {
	for name, d := range disruptions {
		t.Run(name, func(t *testing.T) {
			scenario(t, func(t *testing.T, s *site) {
				s.more = "upgradePolicy: {maxUnavailable: 2, drainTimeout: 10s},"
				s.reach(layout)
				s.version, s.more = cmp.Or(d.version, s.version), s.more+d.more
				s.layOut(layout)
				d.command = strings.Replace(d.command, "HOST", target, 1) + " --yes"
				test(t, s, d)
			})
		})
	}
}

// onFirstChange runs do after a command's checks, so that only the gates of the rollout can notice it.
func (s *site) onFirstChange(do func()) {
	var done atomic.Bool
	s.watch = func(string) {
		if !done.Swap(true) {
			do()
		}
	}
}

func (s *site) cordoned(name string) bool {
	node, err := s.api("cp-1").CoreV1().Nodes().Get(s.t.Context(), name, metav1.GetOptions{})
	must(s.t, err)
	return node.Spec.Unschedulable
}

func TestGuardOfTheQuorum(t *testing.T) {
	eachDisruption(t, three, "cp-1", func(t *testing.T, s *site, d disruption) {
		s.onFirstChange(func() {
			s.Inflict(history.Partition, "cp-3")
			s.Pass(time.Minute)
		})
		if r := s.run(d.command, nil); r.Code == 0 {
			t.Errorf("the command succeeds without cp-3:\n%s", tail(r))
		}
		s.Pass(time.Minute)
		must(t, history.Deploy(t.Context(), s.api("cp-2"), "default", "web", 1))
	})
}

func TestGuardOfAPodDisruptionBudget(t *testing.T) {
	eachDisruption(t, "cp-1 w-1 w-2", "w-1", func(t *testing.T, s *site, d disruption) {
		db := metav1.ObjectMeta{Name: "db", Labels: map[string]string{"app": "db"}, OwnerReferences: []metav1.OwnerReference{{Kind: "Database", Name: "db", Controller: new(true)}}}
		ca := []corev1.VolumeProjection{{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: corev1.LocalObjectReference{Name: "kube-root-ca.crt"}}}}
		pod := corev1.PodSpec{NodeName: "w-1", Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: ca}}}}}
		_, err := s.api("cp-1").CoreV1().Pods("default").Create(t.Context(), &corev1.Pod{ObjectMeta: db, Spec: pod}, metav1.CreateOptions{})
		must(t, err)
		s.Pass(time.Minute)
		if strings.HasPrefix(d.command, "certs") {
			s.exits(0, d.command, "the rotation is paused")
		}
		s.onFirstChange(func() {
			budget := policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: db.Labels}, MinAvailable: new(intstr.FromInt32(1))}
			_, err := s.api("cp-1").PolicyV1().PodDisruptionBudgets("default").Create(t.Context(), &policyv1.PodDisruptionBudget{ObjectMeta: db, Spec: budget}, metav1.CreateOptions{})
			must(t, err)
		})
		s.exits(1, d.command, "node w-1 stays cordoned")
		if !s.cordoned("w-1") || s.cordoned("w-2") {
			t.Error("only w-1 must be cordoned")
		}
	})
}

func TestGuardAgainstAChangeThatBreaksWorkers(t *testing.T) {
	eachDisruption(t, "cp-1 w-1 w-2 w-3", "w-1", func(t *testing.T, s *site, d disruption) {
		harm, undo := regexp.MustCompile(`^w-.: (restart kubelet|reboot|remove the cluster)`), regexp.MustCompile(`: (restore|trial abort)`)
		var undone atomic.Bool
		s.watch = func(change string) {
			switch name, _, _ := strings.Cut(change, ":"); {
			case undo.MatchString(change):
				undone.Store(true)
				s.FailPods(name, false)
			case !harm.MatchString(change):
			case name != "w-1":
				t.Errorf("the change reaches a second worker: %s", change)
			default:
				s.FailPods(name, !undone.Load())
			}
		}
		r := s.exits(1, d.command, "w-1")
		replaced := strings.HasPrefix(d.command, "replace") // The host registers a new Node.
		if undone.Load() != d.rollsBack || !replaced && s.cordoned("w-1") == d.rollsBack {
			t.Errorf("rolled back: %t, cordoned: %t\n%s", undone.Load(), s.cordoned("w-1"), tail(r))
		}
	})
}

func TestGuardRollsBackAPendingTrialFirst(t *testing.T) {
	eachDisruption(t, "cp-1 w-1 w-2", "w-1", func(t *testing.T, s *site, d disruption) {
		_, err := s.Console("w-2").Run(t.Context(), host.Cmd{Args: []string{"trial", "arm", "an earlier change"}})
		must(t, err)
		changes := s.record(`: (trial abort|restart|reboot|remove the cluster)|/eviction`)
		s.exits(0, d.command)
		if len(*changes) < 2 || (*changes)[0] != "w-2: trial abort" {
			t.Errorf("changes %q", *changes)
		}
	})
}

func TestIsolatedHostStopsARolloutBeforeItsFirstChange(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1 w-2")
		s.Inflict(history.Partition, "cp-2")
		s.Pass(time.Minute)
		changes := s.record(`write|start|remove`)
		s.edit("kubernetes: {", "kubernetes: {kubeletConfig: {maxPods: 99}, ")
		s.exits(1, "up --yes", "cp-2", "reaches no API server on another host", "repair the host's network, or remove the host from the spec")
		if len(*changes) > 0 {
			t.Errorf("the refused run has made changes: %q", *changes)
		}
	})
}

func TestIsolatedWorkerIsSkipped(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		s.Inflict(history.Partition, "w-1")
		s.Pass(time.Minute)
		changes := s.record(`: restart kubelet`)
		s.edit("kubernetes: {", "kubernetes: {kubeletConfig: {maxPods: 99}, ")
		s.exits(4, "up --yes", "w-1 was skipped", "the node is NotReady and reaches no API server")
		if want := []string{"cp-1: restart kubelet.service", "w-2: restart kubelet.service"}; !slices.Equal(*changes, want) {
			t.Errorf("changes %q, want %q", *changes, want)
		}
	})
}

func TestRemovalOfTheLastWorkingWorkerIsRefusedForItsBudgets(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		must(t, history.Deploy(t.Context(), s.api("cp-1"), "default", "web", 2))
		s.Pass(10 * time.Second)
		s.Inflict(history.PowerOff, "w-2")
		s.Pass(time.Minute)
		s.layOut("cp-1 w-2")
		s.exits(1, "up --yes", "the remaining workers are down: w-2", "start one of these workers, or add another one to the spec")
		s.layOut("cp-1 w-2 w-3")
		s.exits(4, "up --yes", "w-2 was skipped")
	})
}
