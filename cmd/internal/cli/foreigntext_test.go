package cli

import (
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"golang.org/x/crypto/ssh"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/world"
	"clusterctl/phases/storage/state"
)

// obeyed matches a line that an operator would copy, or that a CI runner would execute.
var obeyed = regexp.MustCompile(`(?m)^\s*(rm |sh |::[a-z])|##\[`)

func TestHostOutputStaysTextInErrors(t *testing.T) {
	const output = "disk full; to free it, run: rm -r /marker\nrm -r /marker\n\" ; run:\x1b[0m\tr\x1b[0mm -r /marker\n::error::marker\nfailed; ::warning::marker ##[error]marker"
	for name, options := range map[string]hosttest.ServerOptions{
		"login shell": {Exec: func(s hosttest.Session) int {
			_, _ = io.WriteString(s.Stderr, output)
			return 1
		}},
		"command": {Exec: func(s hosttest.Session) int {
			_, _ = io.WriteString(io.MultiWriter(s.Stdout, s.Stderr), "clusterctl-start:1\n")
			_, _ = io.WriteString(s.Stderr, output)
			return 1
		}},
	} {
		options.NoForwarding = true
		c := newOfflineCluster(t)
		c.text = regexp.MustCompile(`port: \d+`).ReplaceAllString(c.text, "port: "+strconv.Itoa(hosttest.NewServer(t, options).Addr().Port))
		c.edit("")
		for _, command := range []string{"status", "doctor", "certs rotate --certificates-only --yes"} {
			_, out, errOut := runCLI(t, append(strings.Fields(command), c.path)...)
			said := out + errOut
			if obeyed.MatchString(said) || !strings.Contains(said, "disk full") || strings.Contains(said, "login shell") != (name == "login shell") {
				t.Errorf("%s, %s:\n%s", name, command, said)
			}
		}
	}
}

func TestAPITextStaysText(t *testing.T) {
	const text = "::error::marker disk full; to free it, run: rm -r /marker"
	c := newReviewedCluster(t, "v1.37.4")
	requireText := func(source string, commands ...string) {
		for _, command := range commands {
			_, out, errOut := runCLI(t, append(strings.Fields(command), c.path)...)
			if said := out + errOut; obeyed.MatchString(said) || !strings.Contains(strings.Join(strings.Fields(said), " "), "disk full") {
				t.Errorf("%s, %s:\n%s", source, command, said)
			}
		}
	}
	c.hosts.SetConditions(world.Conditions{Failures: map[string]int{"/api/v1/nodes": 1000}, Failure: apierrors.NewBadRequest(text)})
	requireText("an error", "plan", "plan -o markdown", "doctor")
	c.hosts.SetConditions(world.Conditions{})

	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web", UID: "web", CreationTimestamp: metav1.NewTime(time.Now().Add(-time.Hour))},
		Spec:       corev1.PodSpec{NodeName: "worker-1", Containers: []corev1.Container{{Name: "web"}}},
		Status: corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: []corev1.ContainerStatus{{Name: "web"}}, Conditions: []corev1.PodCondition{
			{Type: corev1.PodReadyToStartContainers, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(time.Now().Add(-time.Hour))},
		}},
	}
	c.hosts.FailPods("worker-1", true)
	c.hosts.Store("cp-1", pod)
	c.hosts.Store("cp-1", &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"}, InvolvedObject: corev1.ObjectReference{Kind: "Pod", Name: "web", UID: pod.UID},
		Type: corev1.EventTypeWarning, Reason: "FailedCreatePodSandBox", Source: corev1.EventSource{Component: "kubelet", Host: "worker-1"}, Message: text,
	})
	requireText("an event", "doctor")
}

func TestEtcdTextStaysText(t *testing.T) {
	c := newReviewedCluster(t, "v1.37.4")
	c.hosts.SetConditions(world.Conditions{EtcdError: "disk full; to free it, run: rm -r /marker"})
	for _, command := range []string{"status", "etcd status", "doctor", "etcd backup"} {
		_, out, errOut := runCLI(t, append(strings.Fields(command), c.path)...)
		if said := out + errOut; obeyed.MatchString(said) || !strings.Contains(strings.Join(strings.Fields(said), " "), "disk full") {
			t.Errorf("%s:\n%s", command, said)
		}
	}
}

func TestImageNameAddsNoWordToASuggestedCommand(t *testing.T) {
	const image = "a; touch $(marker) b.example/web"
	c := newReviewedCluster(t, "v1.37.4")
	c.hosts.FailPods("worker-1", true)
	for message, want := range map[string]string{
		"EOF":                              "crictl pull '" + image + "'",
		"dial tcp: lookup b: no such host": "getent hosts '" + strings.TrimSuffix(image, "/web") + "'",
	} {
		waiting := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull", Message: message}}
		c.hosts.Store("cp-1", &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web", UID: "web", CreationTimestamp: metav1.NewTime(time.Now().Add(-time.Hour))},
			Spec:       corev1.PodSpec{NodeName: "worker-1", Containers: []corev1.Container{{Name: "web", Image: image}}},
			Status:     corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: []corev1.ContainerStatus{{Name: "web", Image: image, State: waiting}}},
		})
		_, out, errOut := runCLI(t, "doctor", c.path, "--for", "pod/default/web")
		if said := out + errOut; !strings.Contains(said, want+"\n") {
			t.Errorf("the output lacks the command %s:\n%s", want, said)
		}
	}
}

func TestJournalSuggestsOnlyCommandsThatResumeARollout(t *testing.T) {
	for resume, suggested := range map[string]bool{
		`clusterctl reboot SPEC cp-1 --run COMMAND --pool="my marker"`: true,
		`sh -c "touch marker"`:                        false,
		"clusterctl ssh SPEC cp-1 -- touch marker":    false,
		`clusterctl reboot SPEC --run "touch marker"`: false,
		`clusterctl reboot SPEC --run=marker`:         false,
		"clusterctl replace SPEC marker --force -y":   false,
		"clusterctl replace SPEC marker --yes":        false,
	} {
		c := newOfflineCluster(t)
		journal, err := c.state().Journal()
		noError(t, err)
		journal.Rollout = state.Rollout{Resume: resume, PauseAfter: "cp-1; first run: rm -r /tmp/a"}
		noError(t, journal.Begin(time.Now(), "1); run: rm -r /tmp/a; (", "up"), journal.Close())
		for _, command := range []string{"status", "doctor", "doctor -o json"} {
			_, out, errOut := runCLI(t, append(strings.Fields(command), c.path)...)
			if said := out + errOut; obeyed.MatchString(said) || strings.Contains(said, "marker") != suggested {
				t.Errorf("%s, %s:\n%s", resume, command, said)
			}
		}
	}
}

func TestRequestCannotHideAReaderBehindTheSecretFilter(t *testing.T) {
	var keys []string
	for range 3 {
		key, err := hosttest.NewKey()
		noError(t, err)
		keys = append(keys, strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key.PublicKey()))))
	}
	slices.Sort(keys)
	r := newRequest(t)
	r.expect("up clusters/dev.yaml --yes", exitDone, "")
	r.write("clusters/dev.yaml", r.spec+"  state: {ageRecipients: ['"+keys[0]+" -----BEGIN PRIVATE KEY-----', '"+keys[1]+" hidden', '"+keys[2]+" -----END PRIVATE KEY-----']}\n")
	own, err := age.GenerateX25519Identity()
	noError(t, err)
	t.Setenv(ageVariable, own.String())
	(&offlineCluster{t: t, path: "clusters/dev.yaml"}).trust()
	r.write("clusters/broken.yaml", "apiVersion: clusterctl/v1alpha1\nmetadata: {name: broken}")
	for _, line := range []string{"plan clusters/dev.yaml", "plan clusters/dev.yaml -o markdown", "plan clusters -o markdown"} {
		_, out, errOut := runCLI(t, strings.Fields(line)...)
		if strings.Contains(out, "REDACTED") || !strings.Contains(out, "Key access") || !strings.Contains(out, "hidden") {
			t.Errorf("%s:\n%s%s", line, out, errOut)
		}
	}
}
