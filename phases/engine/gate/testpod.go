package gate

import (
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"clusterctl/components"
	"clusterctl/components/flannel"
	"clusterctl/components/release"
	"clusterctl/phases/clients/dataplane"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/host"
	"clusterctl/provision/timescale"
)

//go:embed sandbox.sh
var sandboxScript string

const (
	testPodName    = "clusterctl-test"
	podStartLimit  = 20 * time.Second
	admissionLimit = 5 * time.Second
	cleanupLimit   = 15 * time.Second
)

var (
	// errNotAdmitted says that the API has not created the test pod as it was defined, for example because of a tenant's policy.
	errNotAdmitted = errors.New("the test pod was not admitted")
	// errRejected says that the kubelet has not tried to start the test pod, for example because the node is full.
	errRejected = errors.New("it was not admitted")
)

// testPod is the network of a running pod.
type testPod struct {
	namespace   string     // the path of its network namespace
	address     netip.Addr // invalid: it uses the host's network
	nameServers []string   // empty unless the kubelet has configured the pod
	search      []string   // likewise
}

// startStandIn stands in for a pod that is not admitted. The kubelet stops an unknown sandbox within seconds, so the
// network is tested from a separate namespace. CNIs other than flannel connect only pods of the API, so with them it is
// tested from the host.
func (t *hostTest) startStandIn(ctx context.Context, h host.Host) (testPod, error) {
	e := t.Env
	if err := StartsSandbox(ctx, e, h); err != nil {
		return testPod{}, err
	}
	if !e.Cluster.Network().Brought() {
		return testPod{namespace: hostNamespace}, nil
	}
	input, err := flannel.PluginInput()
	if err != nil {
		return testPod{}, err
	}
	t.removePod = func() {
		ctx, cancel := timescale.WithTimeout(context.WithoutCancel(ctx), cleanupLimit)
		defer cancel()
		_, _ = sandboxCommand(ctx, h, "disconnect", components.CNIBinDir, string(input)) // The next test removes what is left.
	}
	out, err := sandboxCommand(ctx, h, "connect", components.CNIBinDir, string(input))
	if err != nil {
		return testPod{}, err
	}
	var result struct {
		IPs []struct{ Address netip.Prefix }
	}
	if err := json.Unmarshal([]byte(out), &result); err != nil || len(result.IPs) == 0 {
		return testPod{}, fmt.Errorf("the CNI plugin has returned no address: %s", out)
	}
	return testPod{namespace: "/run/clusterctl-test.netns", address: result.IPs[0].Address.Addr()}, nil
}

// startAPIPod starts a pod on a host.
func (t *hostTest) startAPIPod(ctx context.Context, h host.Host) (testPod, error) {
	e := t.Env
	pods, want := e.Kube.CoreV1().Pods(metav1.NamespaceSystem), testPodOn(h.Name())
	admission, cancel := timescale.WithTimeout(ctx, admissionLimit)
	defer cancel()
	node, err := e.Node(admission, h.Name())
	if err != nil || kube.NodeReady(node) != nil {
		return testPod{}, errNotAdmitted
	}
	// A pod without a controller would block a drain if a killed run left it behind.
	want.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID, Controller: new(true)}}
	t.removePod = func() { removeTestPods(ctx, e, "spec.nodeName="+h.Name()) }
	pod, err := pods.Create(admission, want, metav1.CreateOptions{})
	if err != nil || mutated(pod.Spec, want.Spec) {
		return testPod{}, errNotAdmitted
	}
	if err := awaitPod(ctx, e, pod); err != nil {
		return testPod{}, err
	}
	running, err := findPod(ctx, h, string(pod.UID))
	if err != nil {
		return testPod{}, inconclusiveError{err}
	}
	return running, nil
}

// RemoveTestPods deletes the test pods that a killed run has left.
func RemoveTestPods(ctx context.Context, e *engine.Env) { removeTestPods(ctx, e, "") }

// removeTestPods ignores errors, because the pods' deadline stops them and the next run deletes them.
func removeTestPods(ctx context.Context, e *engine.Env, fieldSelector string) {
	ctx, cancel := timescale.WithTimeout(context.WithoutCancel(ctx), cleanupLimit)
	defer cancel()
	pods := e.Kube.CoreV1().Pods(metav1.NamespaceSystem)
	list, err := pods.List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + testPodName, FieldSelector: fieldSelector})
	if err != nil {
		return
	}
	for _, pod := range list.Items {
		_ = pods.Delete(ctx, pod.Name, metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))})
	}
}

// testPodOn returns a pod that meets the restricted Pod Security Standard. It has no priority, so it preempts nothing.
func testPodOn(node string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{GenerateName: testPodName + "-", Labels: map[string]string{"app.kubernetes.io/name": testPodName}},
		Spec: corev1.PodSpec{
			NodeName: node, Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
			RestartPolicy: corev1.RestartPolicyNever, ActiveDeadlineSeconds: new(int64(600)),
			AutomountServiceAccountToken: new(false), EnableServiceLinks: new(false),
			SecurityContext: &corev1.PodSecurityContext{
				RunAsNonRoot: new(true), RunAsUser: new(int64(65535)), SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
			},
			Containers: []corev1.Container{{
				Name: "pause", Image: release.PauseImage, ImagePullPolicy: corev1.PullNever,
				SecurityContext: &corev1.SecurityContext{AllowPrivilegeEscalation: new(false), Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}}},
			}},
		},
	}
}

// mutated reports whether admission has made a pod depend on more than the host and the bundle.
func mutated(got, want corev1.PodSpec) bool {
	return len(got.Containers) != 1 || len(got.InitContainers)+len(got.Volumes) > 0 || got.RuntimeClassName != nil || got.HostNetwork ||
		got.Containers[0].Image != want.Containers[0].Image || got.Containers[0].ImagePullPolicy != want.Containers[0].ImagePullPolicy
}

// awaitPod returns when a pod runs, or with the kubelet's first warning about it.
func awaitPod(ctx context.Context, e *engine.Env, pod *corev1.Pod) error {
	limit := timescale.Of(ctx, podStartLimit)
	err := wait.PollUntilContextTimeout(ctx, 250*time.Millisecond, limit, false, func(ctx context.Context) (bool, error) {
		now, err := e.Kube.CoreV1().Pods(pod.Namespace).Get(ctx, pod.Name, metav1.GetOptions{})
		if err != nil {
			return false, inconclusiveError{err}
		}
		switch status := now.Status; {
		case status.Phase == corev1.PodRunning:
			return true, nil
		case status.Phase == corev1.PodFailed && status.Reason != "":
			return false, fmt.Errorf("%w: %s", errRejected, status.Message)
		case status.Phase == corev1.PodFailed:
			return false, fmt.Errorf("the pod failed: %s", failure(status))
		}
		events, err := e.Kube.CoreV1().Events(pod.Namespace).List(ctx, metav1.ListOptions{FieldSelector: "involvedObject.uid=" + string(pod.UID)})
		if err != nil {
			return false, inconclusiveError{err}
		}
		if slices.ContainsFunc(events.Items, func(event corev1.Event) bool { return event.Reason == "Started" }) {
			return true, nil // The pod's status follows up to a second later.
		}
		for _, event := range events.Items {
			if strings.HasPrefix(event.Reason, "Failed") {
				return false, errors.New(withoutIDs(event.Message))
			}
		}
		return false, nil
	})
	if wait.Interrupted(err) && ctx.Err() == nil {
		return fmt.Errorf("the kubelet has not started it within %s", limit)
	}
	return err
}

func failure(status corev1.PodStatus) string {
	for _, c := range status.ContainerStatuses {
		if ended := c.State.Terminated; ended != nil && status.Message == "" {
			return withoutIDs(strings.TrimSpace(ended.Reason + " " + ended.Message))
		}
	}
	return status.Message
}

var runtimeID = regexp.MustCompile(`[0-9a-f]{64}`)

// withoutIDs makes the errors of repeated attempts equal, so that the output shows one of them.
func withoutIDs(message string) string { return runtimeID.ReplaceAllString(message, "ID") }

// StartsSandbox returns why a host's container runtime cannot start a pod sandbox. It creates nothing in the API. CNIs other
// than flannel need a pod in the API, so with them the sandbox uses the host's network.
func StartsSandbox(ctx context.Context, e *engine.Env, h host.Host) error {
	const podNetworkMode, nodeNetworkMode = "0", "2" // CRI's NamespaceMode
	mode := nodeNetworkMode
	if e.Cluster.Network().Brought() {
		mode = podNetworkMode
	}
	_, err := sandboxCommand(ctx, h, "try", testPodName+"-"+strings.ToLower(rand.Text()[:8]), mode)
	return err
}

// PodNamespace dials from the network namespace of a running pod.
type PodNamespace struct {
	host.Host
	NameServers, Search []string // of the pod's resolv.conf
}

// EnterPod finds the sandbox of a running pod on its node.
func EnterPod(ctx context.Context, e *engine.Env, p corev1.Pod) (PodNamespace, error) {
	h, err := e.Hosts.Get(p.Spec.NodeName)
	if err != nil {
		return PodNamespace{}, err
	}
	found, err := findPod(ctx, h, string(p.UID))
	return PodNamespace{dataplane.InNamespace(h, found.namespace), found.nameServers, found.search}, err
}

func findPod(ctx context.Context, h host.Host, uid string) (testPod, error) {
	out, err := sandboxCommand(ctx, h, "find", uid)
	if err != nil {
		return testPod{}, err
	}
	lines := strings.Split(out, "\n")
	pid, ip, _ := strings.Cut(lines[0], " ")
	pod := testPod{namespace: "/proc/" + pid + "/ns/net", nameServers: observe.Servers(lines[1:]), search: observe.Search(lines[1:])}
	pod.address, _ = netip.ParseAddr(ip)
	if n, err := strconv.Atoi(pid); err != nil || n == 0 {
		return testPod{}, fmt.Errorf("the pod's sandbox has no process: %s", lines[0])
	}
	return pod, nil
}

func sandboxCommand(ctx context.Context, h host.Host, args ...string) (string, error) {
	out, err := h.Run(ctx, host.Cmd{Args: append([]string{"sh", "-c", sandboxScript, "sandbox"}, args...), Root: true})
	if exit, ok := errors.AsType[*host.ExitError](err); ok && exit.Said() != "" {
		said := exit.Said()
		last := said[strings.LastIndex(said, "\n")+1:]
		if _, message, logged := strings.Cut(last, " msg="); logged { // crictl prints its error as a log line.
			last = strings.ReplaceAll(strings.Trim(message, `"`), `\"`, `"`)
		}
		err = errors.New(withoutIDs(last))
	}
	return strings.TrimSpace(string(out.Stdout)), err
}
