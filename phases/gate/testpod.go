package gate

import (
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"clusterctl/components/release"
	"clusterctl/phases/engine"
	"clusterctl/phases/kube"
	"clusterctl/phases/observe"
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

// errNotAdmitted says that a tenant's policy or a full node kept the test pod from running as it was defined.
var errNotAdmitted = errors.New("the test pod was not admitted")

// testPod is a running pod sandbox.
type testPod struct {
	pid         int
	address     netip.Addr // invalid: the sandbox uses the host's network
	nameServers []string   // empty unless the kubelet has configured the sandbox
}

// withTestPod starts a pod on a host, calls use, and removes the pod. It prefers a pod of the API, which also tests the
// kubelet and works with every CNI. If that is not admitted, it asks the container runtime for a sandbox.
func withTestPod(ctx context.Context, e *engine.Env, h host.Host, use func(testPod)) error {
	if err := withAPIPod(ctx, e, h, use); !errors.Is(err, errNotAdmitted) {
		return err
	}
	return withSandbox(ctx, e, h, func(ctx context.Context, id string) error {
		pod, err := describeSandbox(ctx, h, "describe", id)
		if err == nil {
			pod.nameServers = nil // They are the host's.
			use(pod)
		}
		return err
	})
}

func withAPIPod(ctx context.Context, e *engine.Env, h host.Host, use func(testPod)) error {
	pods, want := e.Kube.CoreV1().Pods(metav1.NamespaceSystem), testPodOn(h.Name())
	admission, cancel := timescale.WithTimeout(ctx, admissionLimit)
	defer cancel()
	node, err := e.Node(admission, h.Name())
	if err != nil || kube.NodeReady(node) != nil {
		return errNotAdmitted
	}
	defer RemoveTestPods(ctx, e, h.Name())
	pod, err := pods.Create(admission, want, metav1.CreateOptions{})
	if err != nil || mutated(pod.Spec, want.Spec) {
		return errNotAdmitted
	}
	if err := awaitPod(ctx, e, pod); err != nil {
		return err
	}
	running, err := describeSandbox(ctx, h, "find", string(pod.UID))
	if err == nil {
		use(running)
	}
	return err
}

// RemoveTestPods deletes the test pods of a node, including any that a killed run has left. If the API does not respond,
// the pods' deadline stops them.
func RemoveTestPods(ctx context.Context, e *engine.Env, node string) {
	ctx, cancel := timescale.WithTimeout(context.WithoutCancel(ctx), cleanupLimit)
	defer cancel()
	_ = e.Kube.CoreV1().Pods(metav1.NamespaceSystem).DeleteCollection(ctx, metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))},
		metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + testPodName, FieldSelector: "spec.nodeName=" + node})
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
			return false, err
		}
		switch status := now.Status; {
		case status.Phase == corev1.PodRunning:
			return true, nil
		case strings.HasPrefix(status.Reason, "OutOf"):
			return false, errNotAdmitted
		case status.Phase == corev1.PodFailed:
			return false, fmt.Errorf("the pod failed: %s", failure(status))
		}
		events, err := e.Kube.CoreV1().Events(pod.Namespace).List(ctx, metav1.ListOptions{FieldSelector: "type=Warning,involvedObject.uid=" + string(pod.UID)})
		if err != nil {
			return false, err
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

// StartsSandbox returns why a host's container runtime cannot start a pod sandbox. It creates nothing in the API.
func StartsSandbox(ctx context.Context, e *engine.Env, h host.Host) error {
	return withSandbox(ctx, e, h, func(context.Context, string) error { return nil })
}

// withSandbox runs a sandbox that the kubelet does not know, and therefore stops within seconds. CNIs other than flannel
// need a pod in the API, so with them the sandbox uses the host's network.
func withSandbox(ctx context.Context, e *engine.Env, h host.Host, use func(ctx context.Context, id string) error) error {
	const podNetworkMode, nodeNetworkMode = "0", "2" // CRI's NamespaceMode
	name, mode := testPodName+"-"+strings.ToLower(rand.Text()[:8]), nodeNetworkMode
	if e.Cluster.Network().Brought() {
		mode = podNetworkMode
	}
	defer func() {
		ctx, cancel := timescale.WithTimeout(context.WithoutCancel(ctx), cleanupLimit)
		defer cancel()
		_, _ = sandboxCommand(ctx, h, "remove", name) // The kubelet removes what is left.
	}()
	id, err := sandboxCommand(ctx, h, "run", name, mode)
	if err != nil {
		return err
	}
	return use(ctx, id)
}

func describeSandbox(ctx context.Context, h host.Host, args ...string) (testPod, error) {
	out, err := sandboxCommand(ctx, h, args...)
	if err != nil {
		return testPod{}, err
	}
	lines := strings.Split(out, "\n")
	pid, ip, _ := strings.Cut(lines[0], " ")
	pod := testPod{nameServers: observe.Servers(lines[1:])}
	pod.address, _ = netip.ParseAddr(ip)
	if pod.pid, err = strconv.Atoi(pid); err != nil || pod.pid == 0 {
		return testPod{}, fmt.Errorf("its sandbox has no process: %s", lines[0])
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
