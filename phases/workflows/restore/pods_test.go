package restore

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
)

func TestRestoreRestartsSandboxesThatCalicoHasNoRecordOf(t *testing.T) {
	pod := func(name, sandbox string, hostNetwork bool) *corev1.Pod {
		return &corev1.Pod{Spec: corev1.PodSpec{NodeName: "worker-1", HostNetwork: hostNetwork}, ObjectMeta: metav1.ObjectMeta{
			Namespace: "calico-system", Name: name, UID: types.UID(name), Annotations: map[string]string{"cni.projectcalico.org/containerID": sandbox}}}
	}
	agent := pod("agent", "", true)
	agent.OwnerReferences = []metav1.OwnerReference{{Kind: "DaemonSet", Name: "calico-node", Controller: new(true)}}
	s := phasetest.NewStage(t)
	s.Env.Cluster.Spec.Spec.Network.CNI = "calico"
	s.Env.Kube = &kube.Client{Interface: fake.NewClientset(agent, pod("typha", "", true), pod("web", "abc\nvictim", false))}
	var input []byte
	s.Fakes["worker-1"].Handle(func(_ context.Context, c host.Cmd) (_ host.Result, err error) {
		input, err = io.ReadAll(c.Stdin)
		return host.Result{}, err
	}, "sh", "-c", stopSandboxesScript)
	s.Fakes["cp-2"].SetDown(errors.New("no route"))
	var warnings sync.Map
	err := reconnectPods(t.Context(), s.Env, event.Func(func(e event.Event) {
		if e.Kind == event.Warning {
			warnings.Store(e.Host, e.Err.Error())
		}
	}))
	if err != nil || string(input) != "web abc\nagent\n" {
		t.Errorf("the script reads %q, error %v", input, err)
	}
	text, _ := warnings.LoadOrStore("cp-2", "")
	if !strings.HasSuffix(text.(string), "restart them by rebooting the node: clusterctl reboot "+s.Env.Cluster.Spec.Path+" cp-2") {
		t.Errorf("the warning is %q", text)
	}
}
