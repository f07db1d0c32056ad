package triage

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"clusterctl/phases/clients/kube"
	"clusterctl/provision/remedy"
)

// running: the containers of the pods run.
func (p *path) running(ctx context.Context) (string, error) {
	n := 0
	for _, pod := range p.pods {
		if err := p.alive(pod); err != nil {
			return "", err
		}
		if err := p.containers(ctx, pod); err != nil {
			return "", err
		}
		n += len(pod.Spec.Containers)
	}
	return count(n, "container"), nil
}

// alive: the pod's node says how it is. What the API says of its containers is old else.
func (p *path) alive(pod corev1.Pod) error {
	i := slices.IndexFunc(p.all.Nodes, func(n corev1.Node) bool { return n.Name == pod.Spec.NodeName })
	if i >= 0 && kube.NodeReady(&p.all.Nodes[i]) == nil {
		return nil
	}
	return faultf(kubelet, p.doctor(), "pod %s is on node %s, which is not ready", pod.Name, pod.Spec.NodeName)
}

func (p *path) containers(ctx context.Context, pod corev1.Pod) error {
	if st := pod.Status; st.Phase == corev1.PodFailed && st.Reason != "" { // Evicted and the like: no container's doing
		what := "has status " + st.Reason
		if st.Reason == "Evicted" {
			what = "was evicted"
		}
		if why := strings.TrimRight(st.Message, ". "); why != "" {
			what += " (" + why + ")"
		}
		return faultf(kubelet, p.describe("pod/"+pod.Name), "pod %s %s", pod.Name, what)
	}
	for _, s := range pod.Status.InitContainerStatuses {
		if err := p.container(ctx, pod, s); err != nil {
			return err
		}
		if s.State.Running != nil && !sidecar(pod, s.Name) {
			return faultf(itself, p.logs(pod, s.Name, ""),
				"pod %s: init container %s has been running for %s and blocks the other containers",
				pod.Name, s.Name, p.ago(s.State.Running.StartedAt.Time))
		}
	}
	for _, s := range pod.Status.ContainerStatuses {
		if err := p.container(ctx, pod, s); err != nil {
			return err
		}
	}
	if len(pod.Status.ContainerStatuses) == 0 || slices.ContainsFunc(pod.Status.ContainerStatuses, notBegun) {
		return p.notCreated(ctx, pod)
	}
	return nil
}

func notBegun(s corev1.ContainerStatus) bool { return s.State.Waiting != nil }

// sidecar reports whether an init container runs as long as its pod.
func sidecar(pod corev1.Pod, name string) bool {
	return slices.ContainsFunc(pod.Spec.InitContainers, func(c corev1.Container) bool {
		return c.Name == name && ptr.Deref(c.RestartPolicy, "") == corev1.ContainerRestartPolicyAlways
	})
}

func (p *path) ago(t time.Time) string { return p.Now.Sub(t).Round(time.Second).String() }

// pullErrors are reasons without the word Image why a container has none (k8s.io/cri-api, pkg/errors).
var pullErrors = []string{"RegistryUnavailable", "SignatureValidationFailed"}

// container returns why one does not run; nil where the reason is one of its pod.
func (p *path) container(ctx context.Context, pod corev1.Pod, s corev1.ContainerStatus) error {
	ended := s.State.Terminated
	switch w := s.State.Waiting; {
	case w == nil && ended != nil && ended.ExitCode != 0, w == nil && p.restless(s):
		return p.crashed(ctx, pod, s)
	case w == nil, w.Reason == "ContainerCreating", w.Reason == "PodInitializing":
		return nil
	case strings.Contains(w.Reason, "Image"), slices.Contains(pullErrors, w.Reason):
		return p.notPulled(pod, s)
	case w.Reason == "CreateContainerConfigError":
		return p.unconfigured(pod, w.Message)
	case s.LastTerminationState.Terminated != nil:
		return p.crashed(ctx, pod, s)
	default:
		return faultf(itself, p.describe("pod/"+pod.Name), "pod %s: container %s is not running: %s: %s", pod.Name,
			s.Name,
			w.Reason, w.Message)
	}
}

// calm is how long a container runs until the kubelet forgets how often it has ended (Kubernetes, "Pod Lifecycle":
// container restarts).
const calm = 10 * time.Minute

// restless reports whether a container that runs is between two ends of a restart loop.
func (p *path) restless(s corev1.ContainerStatus) bool {
	return s.RestartCount > 2 && s.LastTerminationState.Terminated != nil && s.State.Running != nil &&
		p.Now.Sub(s.State.Running.StartedAt.Time) < calm
}

// crashed says how a container ended, and what it said last.
func (p *path) crashed(ctx context.Context, pod corev1.Pod, s corev1.ContainerStatus) error {
	ended, previous := s.State.Terminated, false
	if ended == nil {
		ended, previous = s.LastTerminationState.Terminated, true
	}
	text := fmt.Sprintf("pod %s: container %s has exited %s (last exit code: %d, reason: %s)", pod.Name, s.Name,
		times(s.RestartCount+1), ended.ExitCode, ended.Reason)
	if s.State.Running != nil {
		text = fmt.Sprintf("pod %s: container %s has restarted %s (last exit code: %d, reason: %s)", pod.Name, s.Name,
			times(s.RestartCount), ended.ExitCode, ended.Reason)
	} else if ended.Reason == "StartError" {
		text = fmt.Sprintf("pod %s: container %s cannot start", pod.Name, s.Name)
	}
	if ended.Message != "" {
		text += ": " + strings.TrimSpace(ended.Message)
	}
	probe, err := p.lastEvent(ctx, "Pod", pod.Name, "Unhealthy")
	if err != nil {
		return err
	}
	if strings.HasPrefix(probe.Message, "Liveness") || strings.HasPrefix(probe.Message, "Startup") {
		text += "\npossible cause: " + strings.TrimSpace(probe.Message)
	}
	log := p.lastLines(ctx, pod, s.Name, previous)
	switch {
	case log == "":
	case p.HideLogs:
		text += "; log lines are hidden because they may contain a secret value"
	default:
		text += "\nlast log lines:\n" + log
	}
	if lacksToken(pod, s.Name, text+log) {
		return faultf(itself, p.change(pod, remedy.Do("to mount the service account token, set automountServiceAccountToken to true in the pod spec")), "%s", text)
	}
	return faultf(itself, p.afterCrash(pod, s.Name, ended, previous), "%s", text)
}

// tokenDir is where programs look for their account's token (k8s.io/client-go/rest: InClusterConfig).
const tokenDir = "/var/run/secrets/kubernetes.io/serviceaccount"

// lacksToken reports whether a container that said this misses the token of its account: accounts named default give none by
// themselves.
func lacksToken(pod corev1.Pod, container, said string) bool {
	i := slices.IndexFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == container })
	return i >= 0 && (strings.Contains(said, tokenDir) || strings.Contains(said, "Service token file")) && // so says Python's client
		!slices.ContainsFunc(pod.Spec.Containers[i].VolumeMounts, func(m corev1.VolumeMount) bool { return m.MountPath == tokenDir })
}

// afterCrash says what to do about a container that ended.
func (p *path) afterCrash(pod corev1.Pod, name string, end *corev1.ContainerStateTerminated, previous bool) remedy.Steps {
	starved := end.Reason == "OOMKilled" || strings.Contains(end.Message, "OOM-killed") // before it began
	more := p.moreMemory(pod, name)
	switch {
	case starved && len(more) > 0:
		return more
	case end.Reason == "StartError":
		return p.change(pod, remedy.Do("correct the container's command or image"))
	case previous:
		return p.logs(pod, name, " --previous")
	}
	return p.logs(pod, name, "")
}

func times(n int32) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// moreMemory advises twice the limit of a container; empty where it has none, or nothing that its pod is made from.
func (p *path) moreMemory(pod corev1.Pod, name string) remedy.Steps {
	i := slices.IndexFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == name })
	if i < 0 || pod.Spec.Containers[i].Resources.Limits.Memory().IsZero() || len(p.makers) == 0 {
		return nil
	}
	limit := pod.Spec.Containers[i].Resources.Limits.Memory().DeepCopy()
	limit.Add(limit)
	return remedy.Do("raise the memory limit").Run("clusterctl", "kubectl", p.Spec, "--", "set", "resources", p.makers[0].ref(), "-n", p.Namespace, "-c", name, "--limits=memory="+limit.String())
}

func (p *path) logs(pod corev1.Pod, container, which string) remedy.Steps {
	return remedy.Do("read the full log").Run("clusterctl", "kubectl", p.Spec, "--", "logs", "-n", pod.Namespace, pod.Name, "-c").Args(append([]string{container}, strings.Fields(which)...)...)
}

// lastLines returns the end of a container's log; empty where nobody has it any more.
func (p *path) lastLines(ctx context.Context, pod corev1.Pod, container string, previous bool) string {
	which := &corev1.PodLogOptions{Container: container, Previous: previous, TailLines: ptr.To[int64](5)}
	log, err := p.API.CoreV1().Pods(pod.Namespace).GetLogs(pod.Name, which).DoRaw(ctx)
	if err != nil {
		return ""
	}
	return string(bytes.TrimSpace(log))
}

// notPulled reads why a host has no image.
func (p *path) notPulled(pod corev1.Pod, s corev1.ContainerStatus) error {
	why := s.State.Waiting.Message
	server, _, _ := strings.Cut(s.Image, "/")
	if !strings.ContainsAny(server, ".:") {
		server = "registry-1.docker.io"
	}
	says := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(why, part) })
	}
	by, node := registry, pod.Spec.NodeName
	do := remedy.Do("try pulling the image on the host").Run("clusterctl", "ssh", p.Spec, node, "--root", "--", "crictl", "pull", s.Image)
	correct := remedy.Do("correct the name of the image").Run("clusterctl", "kubectl", p.Spec, "--", "set", "image", p.template(pod), "-n", pod.Namespace, s.Name+"=IMAGE")
	why = strings.ReplaceAll(why, s.Image, "") // The kubelet quotes the image's name, which its author chooses.
	switch {
	case s.State.Waiting.Reason == "InvalidImageName":
		do = correct
	case says("destination policy:"):
		do = remedy.Do("make the registry name only HTTPS servers in public ranges or in its own kind of range, or relax containerd's policy (docs/guides/registries.md)")
	case says("dial tcp: lookup "):
		do = remedy.Do("check that the host can resolve the registry").Run("clusterctl", "ssh", p.Spec, node, "--", "getent", "hosts", server)
	case says("no space left on device"):
		by = engine
		do = remedy.Do("check disk usage on the host and free up space").Run("clusterctl", "ssh", p.Spec, node, "--", "df -h; df -i")
	case says("429 Too Many Requests", "toomanyrequests"):
		do = remedy.Do("add a mirror or credentials to spec.registries, and run").Run("clusterctl", "up", p.Spec)
	case says("x509: certificate signed by unknown authority"):
		do = remedy.Do("set caPath in spec.registries to the registry's CA, and run").Run("clusterctl", "up", p.Spec)
	case says("unauthorized", "authorization failed", "403 Forbidden", "401 Unauthorized"):
		do = remedy.Do("correct the image name, or add an image pull secret").
			Then("to list the existing Secrets, run").Run("clusterctl", "kubectl", p.Spec, "--", "get", "secrets", "-n", pod.Namespace)
	case says("not found", "manifest unknown"):
		do = correct
	}
	return faultf(by, do, "pod %s: container %s cannot pull image %q: %s", pod.Name, s.Name, s.Image,
		cmp.Or(pullPrefix.ReplaceAllString(s.State.Waiting.Message, ""), s.State.Waiting.Reason))
}

// pullPrefix matches the start of a pull error, which only repeats that the pull failed.
var pullPrefix = regexp.MustCompile(`^((Back-off pulling|failed to pull( and unpack)?) image "[^"]*": |ErrImagePull: )+`)

// template names what a pod is made from, as an argument of kubectl: itself where nothing makes it.
func (p *path) template(pod corev1.Pod) string {
	for _, w := range p.all.Workloads {
		if slices.ContainsFunc(p.all.podsOf(w), func(o corev1.Pod) bool { return o.Name == pod.Name }) {
			return w.ref()
		}
	}
	return "pod/" + pod.Name
}

// edit is the command of kubectl that changes how a pod is made. Pods and the templates of jobs cannot be changed: they
// are created again (Kubernetes, "Pod update and replacement").
func (p *path) edit(pod corev1.Pod) []string {
	from := p.template(pod)
	if strings.HasPrefix(from, "pod/") || strings.HasPrefix(from, "job/") {
		return []string{"replace", "--force", "-n", pod.Namespace, "-f", "MANIFEST"}
	}
	return []string{"edit", from, "-n", pod.Namespace}
}

// change adds the command that applies a change to a pod's spec.
func (p *path) change(pod corev1.Pod, what remedy.Steps) remedy.Steps {
	command := p.edit(pod)
	if command[0] == "replace" {
		return remedy.Join(what, remedy.Do("then recreate %s from your corrected manifest file", p.template(pod)).Run("clusterctl", "kubectl", p.Spec, "--").Args(command...))
	}
	return remedy.Join(what, remedy.Do("to edit the workload, run").Run("clusterctl", "kubectl", p.Spec, "--").Args(command...))
}

// missingKey is what the kubelet says of a key that is not there (Kubernetes, pkg/kubelet/kubelet_pods.go).
var missingKey = regexp.MustCompile(`couldn't find key \S+ in (ConfigMap|Secret) \S+/(\S+)`)

// asRoot is what the kubelet says of a container that may not run as root, and would or might (Kubernetes,
// pkg/kubelet/kuberuntime: verifyRunAsNonRoot).
var asRoot = regexp.MustCompile(`runAsUser breaks non-root policy|has runAsNonRoot and image `)

// unconfigured: a ConfigMap, a Secret or a key of one is missing, or the pod contradicts itself or its image.
func (p *path) unconfigured(pod corev1.Pod, why string) error {
	do := p.describe("pod/" + pod.Name)
	says := func(part string) bool { return strings.Contains(strings.ToLower(why), part) }
	switch m := missingKey.FindStringSubmatch(why); {
	case asRoot.MatchString(why):
		do = p.change(pod, remedy.Do("in the securityContext, either set runAsUser to a non-root UID, or set runAsNonRoot to false"))
		why = strings.Replace(why, "container has runAsNonRoot and image will run as root", "runAsNonRoot is true, but the image runs as root", 1)
	case m != nil:
		do = remedy.Do("add the key or correct its name").Then("list the keys").Run("clusterctl", "kubectl", p.Spec, "--", "describe", strings.ToLower(m[1]), m[2], "-n", pod.Namespace)
	case says("configmap"), says("secret"):
		do = remedy.Do("create the missing object or correct its name").
			Then("list the candidates").Run("clusterctl", "kubectl", p.Spec, "--", "get", "configmaps,secrets", "-n", pod.Namespace)
	}
	return faultf(itself, do, "pod %s has a configuration error: %s", pod.Name, why)
}

// notCreated reads why the kubelet has not begun the containers of a pod.
func (p *path) notCreated(ctx context.Context, pod corev1.Pod) error {
	e, err := p.lastEvent(ctx, "Pod", pod.Name, "FailedCreatePodSandBox", "FailedMount", "FailedAttachVolume",
		"NetworkNotReady", "Pulling")
	if err != nil {
		return err
	}
	says := func(part string) bool { return strings.Contains(strings.ToLower(e.Message), part) }
	switch {
	case e.Message == "":
		return faultf(kubelet, p.describe("pod/"+pod.Name), "pod %s has been waiting %s for its containers to be created", pod.Name,
			p.ago(pod.CreationTimestamp.Time))
	case e.Reason == "Pulling":
		return faultf(registry, p.describe("pod/"+pod.Name), "pod %s is still waiting for an image after %s: %s", pod.Name,
			p.ago(seenAt(e)), e.Message)
	case e.Reason == "FailedMount" && (says("configmap") || says("secret")):
		return p.unconfigured(pod, e.Message)
	case e.Reason == "FailedMount", e.Reason == "FailedAttachVolume":
		return faultf(storage, p.describe("pod/"+pod.Name), "pod %s is waiting for a volume: %s", pod.Name, e.Message)
	case e.Reason == "NetworkNotReady", says("cni"), says("network for sandbox"):
		return faultf(podNetwork, p.doctor(), "pod %s cannot get an IP address: %s", pod.Name, e.Message)
	}
	node := pod.Spec.NodeName
	return faultf(engine,
		remedy.Do("read the containerd log").Run("clusterctl", "ssh", p.Spec, node, "--root", "--", "journalctl", "--unit", "containerd", "--lines", "50"),
		"pod %s has not started: %s", pod.Name, e.Message)
}

// ready: the pods say that they can serve.
func (p *path) ready(ctx context.Context) (string, error) {
	for _, pod := range p.pods {
		if podReady(pod) {
			continue
		}
		e, err := p.lastEvent(ctx, "Pod", pod.Name, "Unhealthy")
		if err != nil {
			return "", err
		}
		if e.Message != "" {
			return "", faultf(itself, p.logs(pod, containerOf(e, pod), ""), "pod %s is not ready: %s", pod.Name,
				strings.TrimSpace(e.Message))
		}
		return "", faultf(itself, p.describe("pod/"+pod.Name), "pod %s is not ready: %s", pod.Name,
			condition(pod, corev1.PodReady).Message)
	}
	return count(len(p.pods), "ready pod"), nil
}

func podReady(pod corev1.Pod) bool {
	return condition(pod, corev1.PodReady).Status == corev1.ConditionTrue
}

// condition returns a condition of a pod; without a type: nobody has set it.
func condition(pod corev1.Pod, of corev1.PodConditionType) corev1.PodCondition {
	for _, c := range pod.Status.Conditions {
		if c.Type == of {
			return c
		}
	}
	return corev1.PodCondition{}
}

// containerOf returns which container an event is about: its field is spec.containers{NAME}.
func containerOf(e corev1.Event, pod corev1.Pod) string {
	_, name, found := strings.Cut(strings.TrimSuffix(e.InvolvedObject.FieldPath, "}"), "{")
	if !found {
		return pod.Spec.Containers[0].Name
	}
	return name
}
