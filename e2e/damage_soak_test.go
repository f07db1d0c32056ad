//go:build soak

package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/e2e/harness"
	"clusterctl/pki"
)

// TestDamageOfAGrownCluster has the cases for a cluster that started with one control-plane host. Generated histories damage grown clusters in other ways.
func TestDamageOfAGrownCluster(t *testing.T) {
	s := foundSite(t, "e2e-grown", harness.KubernetesVersion, 1, 1)
	s.grow(t)
	s.Run(t, []harness.Scenario{
		s.scenario(lostDataDisk, "OnTheFounder", s.planes[0]),
		s.scenario(secondEtcd, "OnTheFounder", s.planes[0]),
		{Name: "LostMajorityIsRestored", Run: harness.With(s, lostMajorityIsRestored)}, // It removes two hosts, so it must be last.
	})
}

// TestDamageOfAClusterWithThreeFounders runs an eighth of the catalogue for each seed.
func TestDamageOfAClusterWithThreeFounders(t *testing.T) {
	s := foundSite(t, "e2e-damage", harness.KubernetesVersion, 3, 2)
	s.grow(t)
	var scenarios []harness.Scenario
	for _, d := range slices.Concat(controlPlaneDamage, clusterDamage) {
		scenarios = append(scenarios, s.scenario(d, "", s.planes[1]))
	}
	for _, d := range workerDamage {
		scenarios = append(scenarios, s.scenario(d, "", s.workers[1]))
	}
	s.Run(t, harness.Sample(t, 8, scenarios))
}

const (
	loseData     = "systemctl stop etcd && rm -r /var/lib/etcd/member && systemctl start --no-block etcd"
	restoreLoses = "all changes to API objects since the backup"
)

// secondEtcd is the founder of a cluster that an earlier release created, after a start without its data. Its start file
// has another token, as it does after a restore. With the same token, etcd panics when the real leader reaches it.
var secondEtcd = damage{name: "SecondEtcdCluster", forks: true, diagnosis: []string{"runs a separate etcd cluster"}, loss: "writes that it accepts do not reach the other members",
	inflict: onTarget("sed -i s/TOKEN=/TOKEN=old-/ " + startFile + " && rm /etc/systemd/system/etcd.service.d/require-data.conf && systemctl daemon-reload && " + loseData)}

var controlPlaneDamage = []damage{
	divergedData, lostDataDisk,
	// https://github.com/etcd-io/etcd/issues/10722
	{name: "CorruptEtcdDatabase", destroys: true, diagnosis: []string{"etcd is in a crash loop", "its last error was: "},
		inflict: onTarget("systemctl stop etcd && " + shred("/var/lib/etcd/member/snap/db") + " && systemctl start --no-block etcd")},
	{name: "DeletedWriteAheadLog", destroys: true, diagnosis: []string{"the etcd data is missing"},
		inflict: onTarget("systemctl stop etcd && rm /var/lib/etcd/member/wal/* && systemctl start --no-block etcd")},
	{name: "CorruptAlarm", destroys: true, diagnosis: []string{"has found corrupt data"}, inflict: func(t *testing.T, s *damageSite, target string) {
		s.raise(t, etcdserverpb.AlarmType_CORRUPT, s.memberID(t, target))
	}},
	{name: "RemovedMember", diagnosis: []string{"etcd member"}, inflict: func(t *testing.T, s *damageSite, target string) {
		other := s.planes[(slices.Index(s.planes, target)+1)%len(s.planes)]
		s.Shell(t, other, fmt.Sprintf("%s member remove %x", components.Etcdctl, s.memberID(t, target)))
	}},
	{name: "NewOperatingSystem", destroys: true, diagnosis: []string{"has lost its data"}, inflict: func(t *testing.T, s *damageSite, target string) {
		_ = s.Host(target).Close()
		s.rack.Destroy(t, target)
		s.rack.Machines(t, s.planes...)
	}},
	{name: "DeletedCertificates", diagnosis: []string{"undo the host's drift from the spec: clusterctl up "}, inflict: func(t *testing.T, s *damageSite, target string) {
		s.Shell(t, target, "rm -r /etc/kubernetes/pki")
		s.reboot(t, target)
	}},
}

var clusterDamage = []damage{
	{name: "DeletedDefaultBindings", first: "the default ", diagnosis: []string{"restart an API server, which recreates the default roles and bindings: clusterctl up "},
		inflict: withKubectl("delete", "--raw", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings")},
	{name: "DeletedClusterDNS", first: "coredns", diagnosis: []string{"coredns"}, inflict: withKubectl("delete", "--namespace=kube-system", "deployment/coredns", "configmap/coredns")},
	// https://github.com/etcd-io/etcd/issues/9992
	{name: "FullEtcd", first: "etcd is full", diagnosis: []string{"NOSPACE"}, inflict: func(t *testing.T, s *damageSite, target string) {
		s.raise(t, etcdserverpb.AlarmType_NOSPACE, s.memberID(t, target))
	}},
	// An alarm outlives its member: https://github.com/etcd-io/etcd/issues/14379
	{name: "AlarmOfARemovedMember", first: "CORRUPT", diagnosis: []string{"clear the alarm: clusterctl ssh ", " alarm disarm"}, inflict: func(t *testing.T, s *damageSite, _ string) {
		s.raise(t, etcdserverpb.AlarmType_CORRUPT, 1)
	}},
	{name: "StoppedMajority", diagnosis: []string{"etcd has no quorum"}, inflict: onPlanes(2, "systemctl disable --now etcd")},
	{name: "LostState", diagnosis: []string{"has no state"}, inflict: loseState},
	{name: "OutdatedState", diagnosis: []string{"the cluster state is outdated"}, inflict: outdateState},
	{name: "BackupWithAnAlarm", diagnosis: []string{"etcd has no quorum"}, loss: restoreLoses, inflict: func(t *testing.T, s *damageSite, target string) {
		s.raise(t, etcdserverpb.AlarmType_CORRUPT, 1)
		onPlanes(2, loseData)(t, s, target)
	}},
	{name: "MajorityLostItsData", destroys: true, diagnosis: []string{"; if too many members are lost, restore the newest data: clusterctl etcd restore ", "--from members"},
		inflict: onPlanes(2, loseData)},
	{name: "AllMembersLostTheirData", diagnosis: []string{"etcd has no quorum", "etcd data is missing on every", "--from cp-3:latest"}, loss: restoreLoses, inflict: func(t *testing.T, s *damageSite, target string) {
		onPlanes(3, "systemctl start etcd-backup.service")(t, s, target)
		onPlanes(3, loseData)(t, s, target)
	}},
	// The step that discards data is the operator's own unfinished replacement.
	{name: "InterruptedReplacement", destroys: true, diagnosis: []string{`"clusterctl replace" was interrupted`}, inflict: func(t *testing.T, s *damageSite, target string) {
		s.killWhen(t, target, "! test -e /etc/systemd/system/etcd.service", "replace", s.Spec, target, "--force", "--yes")
		s.CLI(t, "replace", s.Spec, target).Says(t, "if that run has already reset the host, finish its installation instead: clusterctl up ")
	}},
}

var workerDamage = []damage{
	corruptRuntime,
	// https://github.com/kubernetes/kubernetes/issues/135711
	{name: "CorruptKubeletCheckpoint", destroys: true, diagnosis: []string{"kubelet is in a crash loop", "its last error was: "},
		inflict: onTarget("systemctl stop kubelet && echo garbage >/var/lib/kubelet/allocated_pods_state && systemctl start --no-block kubelet")},
	{name: "DeletedImageLayers", destroys: true, diagnosis: []string{"new pods cannot start"}, inflict: func(t *testing.T, s *damageSite, target string) {
		s.Shell(t, target, "rm -rf /var/lib/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots/*")
		s.CLI(t, "replace", s.Spec, target).Says(t, "cannot start pods")
	}},
	{name: "TruncatedBinary", diagnosis: []string{"containerd"},
		inflict: onTarget("systemctl stop containerd && truncate --size 4096 /opt/clusterctl/containerd/*/containerd && systemctl start --no-block containerd")},
	{name: "FlushedPacketFilter", diagnosis: []string{"differs from the spec"}, inflict: onTarget("nft flush ruleset")},
	{name: "DeletedNode", diagnosis: []string{"not registered"}, inflict: func(t *testing.T, s *damageSite, target string) { s.Kubectl(t, "delete", "node", target) }},
	{name: "WorkerOffDuringARevocation", first: "has probably missed a rotation", diagnosis: []string{"install the current certificates: clusterctl up "}, inflict: revokeWithout},
	{name: "RemovedWorkerReturns", diagnosis: []string{"clean up the host and delete the node: clusterctl up "}, inflict: removeAndReturn}, // It must be last.
}

func onTarget(script string) func(*testing.T, *damageSite, string) {
	return func(t *testing.T, s *damageSite, target string) { s.Shell(t, target, script) }
}

func onPlanes(count int, script string) func(*testing.T, *damageSite, string) {
	return func(t *testing.T, s *damageSite, _ string) {
		for _, plane := range s.planes[:count] {
			s.Shell(t, plane, script)
		}
	}
}

func withKubectl(args ...string) func(*testing.T, *damageSite, string) {
	return func(t *testing.T, s *damageSite, _ string) { s.Kubectl(t, args...) }
}

func (s *damageSite) memberID(t *testing.T, name string) uint64 {
	t.Helper()
	id, err := strconv.ParseUint(s.Shell(t, name, components.Etcdctl+" endpoint status | cut -d, -f2"), 16, 64)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// raise activates an alarm, as etcd's own checks do.
func (s *damageSite) raise(t *testing.T, alarm etcdserverpb.AlarmType, member uint64) {
	t.Helper()
	plane, secrets, roots := s.Inventory(t).ControlPlanes()[0], s.Secrets(t), x509.NewCertPool()
	roots.AppendCertsFromPEM(secrets.Trusted(pki.EtcdCA))
	leaf, _ := secrets.Leaf(plane.Name, pki.APIServerEtcdClient)
	pair, err := tls.X509KeyPair(leaf.CertPEM, leaf.KeyPEM.Reveal())
	if err != nil {
		t.Fatal(err)
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{components.URL("https", plane.Address.String(), components.EtcdClientPort)},
		TLS: &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	request := &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_ACTIVATE, Alarm: alarm, MemberID: member}
	if _, err := etcdserverpb.NewMaintenanceClient(client.ActiveConnection()).Alarm(t.Context(), request); err != nil {
		t.Fatal(err)
	}
}

// killWhen runs a command and kills it when a script succeeds on a host.
func (s *damageSite) killWhen(t *testing.T, name, script string, args ...string) {
	t.Helper()
	run := harness.Command{Args: args}.Start(t)
	harness.Eventually(t, 3*time.Minute, script, func(ctx context.Context) error {
		_, err := s.TryShell(ctx, name, script)
		return err
	})
	run.Signal(t, syscall.SIGKILL)
	run.Wait(t)
}

func loseState(t *testing.T, s *damageSite, _ string) {
	s.CLI(t, "state", "recover", s.Spec, "--yes").Exits(t, 3).Says(t, "already has a state")
	s.Kubectl(t, "create", "secret", "generic", "before-recovery", "--from-literal=key=value")
	before, earlier := s.Secrets(t), s.Client(t)
	if err := os.RemoveAll(s.StateDir()); err != nil {
		t.Fatal(err)
	}
	s.CLI(t, "up", s.Spec, "--yes").Exits(t, 1).Says(t, "if there is no copy, rebuild the state from the hosts: clusterctl state recover ")
	t.Cleanup(func() {
		secret, err := earlier.CoreV1().Secrets("default").Get(context.WithoutCancel(t.Context()), "before-recovery", metav1.GetOptions{})
		if err != nil || string(secret.Data["key"]) != "value" {
			t.Errorf("an earlier kubeconfig cannot read an earlier Secret: %v", err)
		}
		for _, ca := range pki.Authorities() {
			if kept := bytes.Contains(s.Secrets(t).Trusted(ca), before.Trusted(ca)); kept != (ca == pki.ClusterCA) {
				t.Errorf("the previous %s is trusted: %v", ca, kept)
			}
		}
	})
}

// outdateState returns to the state from before a rotation, as a pipeline does whose runner died before it saved the state.
func outdateState(t *testing.T, s *damageSite, _ string) {
	s.Kubectl(t, "create", "secret", "generic", "before-rotation", "--from-literal=key=value")
	s.CLI(t, "etcd", "backup", s.Spec).Exits(t, 0)
	earlier := t.TempDir()
	if err := os.CopyFS(earlier, os.DirFS(s.StateDir())); err != nil {
		t.Fatal(err)
	}
	s.CLI(t, "certs", "rotate", s.Spec, "--encryption-key", "--yes").Exits(t, 0)
	if err := errors.Join(os.RemoveAll(s.StateDir()), os.CopyFS(s.StateDir(), os.DirFS(earlier))); err != nil {
		t.Fatal(err)
	}
	s.CLI(t, "state", "recover", s.Spec).Exits(t, 3).Says(t, "a copy of it is kept in ", "afterwards, take a backup: clusterctl etcd backup ")
	before := s.Secrets(t)
	t.Cleanup(func() {
		after := s.Secrets(t)
		if !slices.Contains(after.EncryptionNames(), before.Encryption()[0].Name) || !bytes.Equal(after.Trusted(pki.EtcdCA), before.Trusted(pki.EtcdCA)) {
			t.Error("the recovery did not keep the earlier encryption key and the etcd CA")
		}
		if copies, _ := filepath.Glob(filepath.Join(s.StateDir(), "outdated-*", "secrets*")); len(copies) != 1 {
			t.Errorf("the copies of the state are %q", copies)
		}
	})
}

// everywhere runs a pod that reads the cluster CA on every node, whatever its taints.
func (s *damageSite) everywhere(t *testing.T) {
	t.Helper()
	harness.Command{Args: []string{"kubectl", s.Spec, "--", "apply", "-f", "-"}, Stdin: `apiVersion: apps/v1
kind: DaemonSet
metadata: {name: everywhere}
spec:
  selector: {matchLabels: {app: everywhere}}
  template:
    metadata: {labels: {app: everywhere}}
    spec: {automountServiceAccountToken: true, tolerations: [{operator: Exists}], containers: [{name: pause, image: "` + release.PauseImage + `"}]}
`}.Run(t).Exits(t, 0)
}

// statefulOnWorkers runs a StatefulSet with one pod that reads the cluster CA on each of the two workers.
func (s *damageSite) statefulOnWorkers(t *testing.T) {
	t.Helper()
	harness.Command{Args: []string{"kubectl", s.Spec, "--", "apply", "-f", "-"}, Stdin: `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: queue}
spec:
  replicas: 2
  selector: {matchLabels: {app: queue}}
  template:
    metadata: {labels: {app: queue}}
    spec:
      automountServiceAccountToken: true
      affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: queue}}}]}}
      containers: [{name: pause, image: "` + release.PauseImage + `"}]
`}.Run(t).Exits(t, 0)
	s.Kubectl(t, "rollout", "status", "statefulset/queue", "--timeout=2m")
}

func revokeWithout(t *testing.T, s *damageSite, _ string) {
	s.everywhere(t)
	s.statefulOnWorkers(t)
	worker := s.Kubectl(t, "get", "pod/queue-1", "--output=jsonpath={.spec.nodeName}") // A rolling update starts with this pod.
	s.Kubectl(t, "rollout", "status", "daemonset/everywhere", "--timeout=2m")
	leaked, _ := s.Secrets(t).Leaf("", pki.Admin)
	s.rack.PowerOff(t, worker)
	s.CLI(t, "certs", "revoke", s.Spec, "--leaked", "kubeconfig", "--yes").Exits(t, 0).Says(t, "when the host is back, run: clusterctl up ",
		"may have lost access to the API: default/queue-0")
	for _, plane := range s.Inventory(t).ControlPlanes() {
		api := kubernetes.NewForConfigOrDie(&rest.Config{Host: components.URL("https", plane.Address.String(), components.APIServerPort),
			TLSClientConfig: rest.TLSClientConfig{CAData: s.Secrets(t).Trusted(pki.ClusterCA), CertData: leaked.CertPEM, KeyData: leaked.KeyPEM.Reveal()}})
		if _, err := api.CoreV1().Secrets("").List(t.Context(), metav1.ListOptions{}); !apierrors.IsUnauthorized(err) {
			t.Errorf("%s does not reject the leaked certificate: %v", plane.Name, err)
		}
	}
	s.Kubectl(t, "delete", "daemonset/everywhere", "statefulset/queue")
	s.powerOn(t, worker)
}

func removeAndReturn(t *testing.T, s *damageSite, worker string) {
	h, _ := s.Inventory(t).Get(worker)
	s.rack.PowerOff(t, worker)
	s.Edit(t, fmt.Sprintf("{name: %s, address: %s}, ", h.Name, h.Address), "")
	s.CLI(t, "up", s.Spec, "--yes").Exits(t, 0)
	s.rack.PowerOn(t, worker)
	s.Kubectl(t, "wait", "--for=create", "node/"+worker, "--timeout=2m")
	s.Kubectl(t, "wait", "--for=condition=Ready", "node/"+worker, "--timeout=2m")
	s.everywhere(t)
	harness.Eventually(t, time.Minute, "a pod is refused", func(context.Context) error {
		if pods := s.Kubectl(t, "get", "pods", "--output=jsonpath={..message}"); !strings.Contains(pods, "was removed from the cluster") {
			return errors.New(pods)
		}
		return nil
	})
	s.Kubectl(t, "delete", "daemonset/everywhere")
	s.CLI(t, "up", s.Spec, "--yes").Exits(t, 0).Says(t, "node "+worker+" is not in the spec")
	if taints := s.Kubectl(t, "get", "node/"+worker, "--output=jsonpath={.spec.taints}"); !strings.Contains(taints, "NoSchedule") {
		t.Errorf("taints %q", taints)
	}
}
