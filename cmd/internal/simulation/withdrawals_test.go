package simulation

import (
	"regexp"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/history"
	"clusterctl/provision/host"
)

func TestPlanNamesWhatAnEditTakesAway(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.more = `runtimeClasses: [{name: sandbox}], access: [{role: view, users: [ann, bob]}], registries: [{name: docker.io, servers: [{url: "https://127.0.0.1:1"}]}],
 authentication: {anonymous: all, jwt: [{issuer: {url: "https://login.test", audiences: [old, new]}, claimMappings: {username: {claim: sub}}}]},`
		s.layOut("cp-1 w-1")
		s.edit("controlPlane: {", "controlPlane: {endpoint: api.old.test, ")
		s.edit("addons: {", "addons: {dns: {zones: {corp.test: [192.0.2.53]}}, ")
		s.exits(0, "up --yes", "this machine cannot reach the API at api.old.test:6443", "check that the name resolves, and that the address forwards TCP to port 6443 of the control-plane hosts")
		_, err := s.api("cp-1").AppsV1().StatefulSets("default").Create(t.Context(), &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "app"},
			Spec: appsv1.StatefulSetSpec{Replicas: new(int32), Template: corev1.PodTemplateSpec{Spec: corev1.PodSpec{
				NodeSelector: map[string]string{"clusterctl/pool": "default"}, RuntimeClassName: new("sandbox"), Containers: []corev1.Container{{Image: "nginx"}}}}}}, metav1.CreateOptions{})
		must(t, err)
		for _, c := range []struct{ from, to, want string }{
			{"api.old.test", "api.new.test", "API downtime: permanent for the clients of api.old.test Taken away: api.old.test in the API's certificate; " +
				"clusterctl cannot see kubeconfigs, pipelines and other clients that connect to it; to keep it valid, add it to spec.controlPlane.certSANs"},
			{"name: default", "name: renamed", "node label clusterctl/pool=default, used by StatefulSet default/app; " +
				"new pods of these workloads will match no node, so change their node selectors and tolerations first"},
			{"name: default,", "name: default, taints: [{key: a, effect: NoSchedule}],", "nodes without the taint a:NoSchedule, used by StatefulSet default/app"},
			{"addons: {", "addons: {pods: {dns: {nodeSelector: {clusterctl/pool: typo}}}, ", "all nodes, used by Deployment kube-system/coredns; " +
				"its new pods will match no node, so correct the nodeSelector or the tolerations in spec.addons.pods.dns"},
			{"sandbox", "other", "RuntimeClass sandbox, used by StatefulSet default/app"},
			{"ann, bob", "ann", "ClusterRole view in the whole cluster, used by User bob"},
			{"role: view", "role: edit", "ClusterRole view in the whole cluster, used by User ann, User bob"},
			{"docker.io", "quay.io", "credentials of registry docker.io, used by StatefulSet default/app"},
			{"old, new", "new", "audience old of OIDC issuer https://login.test"},
			{"login.test", "sso.test", "Taken away: OIDC issuer https://login.test"},
			{"claim: sub", "claim: email", "the current user and group names of OIDC issuer"},
			{"anonymous: all", "anonymous: health", "anonymous requests, except for the health checks"},
			{"corp.test", "other.test", "the name servers of DNS zone corp.test"},
			{"api.old.test", "api.new.test, certSANs: [api.old.test]", ""},
			{"name: default,", "name: default, labels: {a: b},", ""},
			{"ann, bob", "ann, bob, eve", ""},
		} {
			s.edit(c.from, c.to)
			if r := s.exits(2, "plan --detailed-exitcode", c.want); c.want == "" && strings.Contains(r.Stdout, "Taken away") {
				t.Errorf("%s takes nothing away:\n%s", c.to, r.Stdout)
			}
			s.edit(c.to, c.from)
		}
	})
}

func TestPlanOmitsTheDrainOfASilentNode(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		_, err := s.Console("w-1").Run(s.t.Context(), host.Cmd{Args: []string{"systemctl", "stop", "containerd.service"}})
		must(s.t, err)
		s.Pass(2 * time.Minute)
		s.version = versions[1]
		s.layOut("cp-1 w-1 w-2")
		if r := s.run("plan -o json", nil); !strings.Contains(r.Stdout, "w-1 will only be cordoned") || regexp.MustCompile(`"drains": \[[^\]]*w-1`).MatchString(r.Stdout) {
			s.t.Error(tail(r))
		}
	})
}

func TestPlanNamesTimersThatRestart(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.exits(0, "certs rotate --certificates-only --yes", "Restarts: only systemd timers")
	})
}

func TestPlanSaysThatCertificatesKeepTheirValidity(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.edit("addons:", "pki: {certificateValidityPeriod: 720h}, addons:")
		s.exits(0, "plan", "the current certificates are valid for 365 days", "to issue new ones now: clusterctl certs rotate cluster.yaml")
		s.exits(0, "certs rotate --yes")
		if r := s.exits(0, "plan"); strings.Contains(r.Stderr, "valid for") {
			s.t.Error(r.Stderr)
		}
	})
}

func TestReplaceStartsOverOnlyOnTheSameHost(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		s.run("replace SPEC w-1 --force --yes", &history.Interruption{After: 2})
		s.exits(3, "replace SPEC w-1 --force", "this one starts over")
		if r := s.exits(3, "replace SPEC w-2 --force"); strings.Contains(r.Stdout+r.Stderr, "starts over") {
			t.Error(r.Stderr)
		}
	})
}

func TestPlanTriesAnEndpointThatNeedsNoStep(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.edit("controlPlane: {", "controlPlane: {endpoint: localhost, ")
		s.exits(0, "plan --detailed-exitcode", "this machine cannot reach the API at localhost:6443")
	})
}
