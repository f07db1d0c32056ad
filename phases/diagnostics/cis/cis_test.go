package cis

import (
	"errors"
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// seen is what the script prints of a control plane, in part.
const seen = `@	file
600	root:root	/etc/systemd/system/kube-apiserver.service
644	root:root	/etc/systemd/system/etcd.service
600	jo:root	/etc/kubernetes/kubelet.conf
640	root:root	/etc/kubernetes/pki/server.pem
@	process
kube-apiserver	/opt/kube-apiserver	--authorization-mode=Node,RBAC	--profiling=false	--audit-log-maxage=7	--tls-cipher-suites=TLS_RSA_WITH_AES_128_CBC_SHA
kubelet	/opt/kubelet	--config=/etc/kubernetes/kubelet-config.yaml
@	encryption
- identity:
- secretbox:
@	authentication
anonymous: {enabled: true}
@	kubelet-config
authentication: {anonymous: {enabled: false}}
readOnlyPort: 10255
@	kube-proxy-config
mode: nftables
`

func judged(t *testing.T) map[string]Item {
	t.Helper()
	hosts, c := insecure(t)
	out := map[string]Item{}
	for _, i := range Judge(hosts, c) {
		if _, twice := out[i.Number]; twice {
			t.Errorf("%s is there twice", i.Number)
		}
		out[i.Number] = i
	}
	return out
}

func insecure(t *testing.T) ([]Host, Cluster) {
	t.Helper()
	h, err := parse(seen)
	if err != nil {
		t.Fatal(err)
	}
	h.Name, h.Roles = "cp-1", Roles{Plane: true, Etcd: true, Node: true}
	worker := h
	worker.Name, worker.Roles = "w-1", Roles{Node: true}
	s, err := spec.Load("../../../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return []Host{h, worker}, Cluster{Spec: s, Enforced: true,
		roles:      map[string][]rbacv1.PolicyRule{"ClusterRole/all": {{Verbs: []string{"*"}, APIGroups: []string{"*"}, Resources: []string{"*"}}}},
		bindings:   []binding{{"jo", "", "ClusterRole/all", []rbacv1.Subject{{Name: "jo"}, {Name: "system:node"}}}},
		namespaces: []corev1.Namespace{{ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: map[string]string{"pod-security.kubernetes.io/enforce": "privileged"}}}},
	}
}

// TestWhatPeopleDoIsTheirsToJudge, and what to do about it is said.
func TestWhatPeopleDoIsTheirsToJudge(t *testing.T) {
	hosts, c := insecure(t)
	hosts[1].silent = errors.New("unreachable")
	c.Enforced = false
	c.bindings = append(c.bindings, binding{"all", "", "ClusterRole/view", []rbacv1.Subject{{Name: "system:masters"}}})
	c.namespaces = []corev1.Namespace{{ObjectMeta: metav1.ObjectMeta{Name: "default"}}}
	c.accounts = []corev1.ServiceAccount{{ObjectMeta: metav1.ObjectMeta{Name: "default", Namespace: "shop"}}}
	key := &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{Key: "password"}}
	c.addPod(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "web", Namespace: "default"}, Spec: corev1.PodSpec{
		Containers: []corev1.Container{{Env: []corev1.EnvVar{{Name: "PASSWORD", ValueFrom: key}}}}, Volumes: []corev1.Volume{{Name: "kube-api-access-x"}}}})
	want := map[string]string{
		"4.2.1": "diagnose the hosts: clusterctl doctor ../../../examples/local.yaml",
		"5.1.5": "use dedicated service accounts for pods that call the API, and disable token automounting for the default service accounts",
		"5.1.6": "set automountServiceAccountToken to false in pods that do not call the API",
		"5.3.1": "check that your CNI enforces NetworkPolicies; with flannel, set spec.network.networkPolicies: enforce",
		"5.3.2": "in each of these namespaces, add a NetworkPolicy that denies unneeded traffic",
		"5.4.1": "mount the Secrets as volumes in these pods",
		"5.4.2": "if you use an external secret store, install an operator that reads from it",
		"5.5.1": "install a signature-verifying admission webhook through spec.addons",
		"5.6.1": "create a namespace for each team",
		"5.6.3": "add a securityContext to the pod templates",
		"5.6.4": "move the pods to a dedicated namespace",
	}
	for _, i := range Judge(hosts, c) {
		if i.Number == "5.1.7" && (i.Result != Fail || i.Remedy.String() != "delete these bindings") {
			t.Errorf("%+v", i)
		}
		if remedy := want[i.Number]; remedy != "" && (i.Result != Review || i.Remedy.String() != remedy) {
			t.Errorf("%s: %s %q; %q", i.Number, i.Result, i.Evidence, i.Remedy)
		}
	}
}

func TestEachItemSaysWhatWasFound(t *testing.T) {
	items := judged(t)
	if len(items) != 134 {
		t.Errorf("%d items, the benchmark has 134", len(items))
	}
	for number, want := range map[string]Item{
		"1.1.1":  {Result: Pass},
		"1.1.7":  {Result: Fail, Evidence: "cp-1: /etc/systemd/system/etcd.service has mode 0644"},
		"1.1.21": {Result: Fail, Evidence: "cp-1: /etc/kubernetes/pki/server.pem has mode 0640"},
		"1.2.1":  {Result: Fail, Evidence: "cp-1: anonymous authentication is enabled for all API paths"},
		"1.2.7":  {Result: Pass},
		"1.2.11": {Result: None, Evidence: "clusterctl does not enable this plugin, because system images are preloaded and cannot be pulled"},
		"1.2.17": {Result: Fail, Evidence: "cp-1: kube-apiserver has --audit-log-maxage=\"7\", but the value must be at least 30"},
		"1.2.28": {Result: Fail, Evidence: `cp-1: Secrets use the encryption provider "identity"`},
		"1.2.29": {Result: Fail, Evidence: `cp-1: kube-apiserver accepts the cipher suite "TLS_RSA_WITH_AES_128_CBC_SHA"`},
		"4.1.6":  {Result: Fail, Evidence: "cp-1: /etc/kubernetes/kubelet.conf is owned by jo:root"},
		"4.2.1":  {Result: Pass},
		"4.2.4":  {Result: Fail, Evidence: "cp-1: the kubelet setting readOnlyPort is 10255"},
		"3.1.1":  {Result: Review, Evidence: "no OIDC issuer is configured (spec.authentication.jwt)", Remedy: remedy.Do("configure your OIDC provider (docs/guides/access.md)")},
		"5.1.2":  {Result: Review, Evidence: "granted to: jo", Remedy: remedy.Do("delete unused bindings and restrict roles to specific resources")},
		"5.2.2":  {Result: Review, Evidence: "not enforced in namespaces: shop", Remedy: remedy.Do("label these namespaces with pod-security.kubernetes.io/enforce=restricted")},
		"5.3.1":  {Result: Pass},
	} {
		if want.Result == Fail {
			want.Remedy = remedy.Do("compare the cluster with the spec").Run("clusterctl", "plan", "../../../examples/local.yaml").
				Then("if the plan shows changes, apply them with \"up\"").
				Then("otherwise, see docs/guides/hardening.md")
		}
		if got := items[number]; got.Result != want.Result || got.Evidence != want.Evidence || !got.Remedy.Equal(want.Remedy) {
			t.Errorf("%s: %s %q; %q, want %s %q; %q", number, got.Result, got.Evidence, got.Remedy, want.Result, want.Evidence, want.Remedy)
		}
	}
}

// TestThePageOnHardeningHasEveryItem: its table is what the command prints.
func TestThePageOnHardeningHasEveryItem(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/cis.md")
	if err != nil {
		t.Fatal(err)
	}
	for number, item := range judged(t) {
		found := false
		for line := range strings.Lines(string(page)) {
			f := strings.Fields(line)
			found = found || len(f) > 2 && f[0] == number && strings.Contains(line, item.Text)
		}
		if !found {
			t.Errorf("%s %s is not there", number, item.Text)
		}
	}
}
