package gate

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"clusterctl/components/hostconfig"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

const (
	staticPodTimeout = 2 * time.Minute // includes the pull of its images
	// rescanInterval exceeds the kubelet's fileCheckFrequency. Until its next scan, the kubelet keeps the previous pod of a
	// manifest that it rejects.
	rescanInterval = 22 * time.Second
)

// staticPods returns the test of the spec's static pods on a host, if it has any.
func staticPods(e *engine.Env, h inventory.Host, changed []resource.Resource) []function {
	var paths []string
	for _, f := range hostconfig.Of(e.Cluster.Node(h)).Files() {
		if path.Dir(f.Path) == hostconfig.StaticPodDir {
			paths = append(paths, f.Path)
		}
	}
	if len(paths) == 0 {
		return nil
	}
	f := function{name: "static pods run", timeout: staticPodTimeout, test: func(ctx context.Context, _ []string) results {
		var known corev1.PodList
		err := e.Kube.CoreV1().RESTClient().Get().Resource("nodes").Name(h.Name).SubResource("proxy").Suffix("pods").Do(ctx).Into(&known)
		out := results{}
		for _, file := range paths {
			name := "the static pod of " + path.Base(file) + " does not run"
			if out[name] = apiError(e, err); err == nil {
				out[name] = testStaticPod(ctx, e, h.Name, file, known.Items)
			}
		}
		return out
	}}
	if slices.ContainsFunc(changed, func(r resource.Resource) bool { return slices.Contains(paths, r.Key().Name) }) {
		f.steady = rescanInterval
	}
	return []function{f}
}

// testStaticPod passes if a host lacks the manifest, so that a new static pod must run after the change.
func testStaticPod(ctx context.Context, e *engine.Env, node, file string, known []corev1.Pod) error {
	h, err := e.Hosts.Get(node)
	if err != nil {
		return err
	}
	var manifest bytes.Buffer // It may be secret, so no error quotes it.
	if _, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", `[ ! -e "$0" ] || cat "$0"`, file}, Stdout: &manifest, Root: true}); err != nil {
		return errors.New("cannot read its manifest")
	}
	if manifest.Len() == 0 {
		return nil
	}
	var want metav1.PartialObjectMetadata
	if yaml.Unmarshal(manifest.Bytes(), &want) != nil {
		return errors.New("its manifest is invalid")
	}
	for _, pod := range known {
		if pod.Name == want.Name+"-"+strings.ToLower(node) && pod.Namespace == cmp.Or(want.Namespace, metav1.NamespaceDefault) {
			return staticPodRuns(pod)
		}
	}
	return errors.New("the kubelet has not accepted its manifest")
}

// staticPodRuns does not require readiness, which may depend on a later phase.
func staticPodRuns(pod corev1.Pod) error {
	if pod.Status.Phase == corev1.PodSucceeded {
		return nil
	}
	for _, c := range pod.Status.ContainerStatuses {
		switch ended := c.State.Terminated; {
		case c.State.Waiting != nil:
			return fmt.Errorf("container %s is waiting: %s", c.Name, c.State.Waiting.Reason)
		case ended != nil && (ended.ExitCode != 0 || pod.Spec.RestartPolicy == corev1.RestartPolicyAlways):
			return fmt.Errorf("container %s exited with code %d", c.Name, ended.ExitCode)
		}
	}
	if pod.Status.Phase != corev1.PodRunning {
		return errors.New(strings.TrimSpace(fmt.Sprintf("the pod is %s %s", cmp.Or(pod.Status.Phase, corev1.PodPending), pod.Status.Message)))
	}
	return nil
}
