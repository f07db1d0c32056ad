package simulation

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/linux"
	"clusterctl/components/release"
)

// ageToFormat9 makes the cluster one of the last release without the protections of format 10.
func (s *site) ageToFormat9(layout string) {
	s.age(layout, release.Format9)
	s.exits(0, "up --yes --phase obsolete")
}

// recoverWithoutStopping runs the commands that must leave the defaults of format 10 pending.
func (s *site) recoverWithoutStopping() {
	s.t.Helper()
	for _, command := range []string{"etcd backup", "etcd restore --yes --from latest", "certs revoke --yes --leaked kubeconfig"} {
		s.exits(0, command)
	}
	if got := s.format().Pending; got != release.PolicyEnforcement|release.WebhookDenial|release.TunnelFilter {
		s.t.Fatalf("pending defaults %b", got)
	}
}

func (s *site) enforcesPolicies(name string) bool {
	unit := s.Read(name, components.UnitDir+"/clusterctl-policies.service")
	return unit != "" && !strings.Contains(unit, "--ignore")
}

func TestNetworkPoliciesAreEnforcedInEveryProxyMode(t *testing.T) {
	for _, mode := range []string{"iptables", "ipvs"} {
		t.Run(mode, func(t *testing.T) {
			scenario(t, func(t *testing.T, s *site) {
				s.more = "host: {ignorePreflight: [ipvs]}, network: {kubeProxy: " + mode + "}," // The recorded kernel lacks IPVS.
				s.layOut("cp-1")
				if s.exits(0, "up --yes"); !s.enforcesPolicies("cp-1") {
					t.Fatal("a new cluster ignores NetworkPolicies")
				}
				if s.ageToFormat9("cp-1"); s.enforcesPolicies("cp-1") {
					t.Fatal("the default is not pending")
				}
				evictions := s.record(`eviction`)
				if s.exits(0, "up --yes", "new default: NetworkPolicies are enforced with kubeProxy: "+mode); !s.enforcesPolicies("cp-1") || len(*evictions) > 0 {
					t.Errorf("enforced %t, evictions %v", s.enforcesPolicies("cp-1"), *evictions)
				}
			})
		})
	}
}

func TestDormantPoliciesAndWebhooksStopOnlyUp(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const config = `{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: c}}], users: [{name: c, user: {}}],
  clusters: [{name: c, cluster: {server: 'https://127.0.0.1:8443'}}]}`
		must(t, os.WriteFile(filepath.Join(s.dir, "webhook.yaml"), []byte(config), 0o600))
		s.more = "network: {kubeProxy: iptables}, authorization: {webhooks: [{name: corp, configPath: webhook.yaml}]},"
		s.reach("cp-1")
		path := regexp.MustCompile(`--authorization-config=(\S+)`).FindStringSubmatch(s.Read("cp-1", components.UnitDir+"/kube-apiserver.service"))[1]
		denies := func() bool { return strings.Contains(s.Read("cp-1", path), "failurePolicy: Deny") }
		if !denies() {
			t.Fatal("the webhook of a new cluster fails open")
		}
		s.ageToFormat9("cp-1")
		_, err := s.api("cp-1").NetworkingV1().NetworkPolicies("default").Create(t.Context(), &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Name: "deny"}}, metav1.CreateOptions{})
		must(t, err)
		s.exits(3, "up --yes", "to start enforcing them, set spec.network.networkPolicies: enforce", "an outage of the authorization webhook corp would block its users",
			"set failurePolicy: Deny in spec.authorization.webhooks; to keep the current behavior, set it to NoOpinion")
		if s.recoverWithoutStopping(); denies() || s.enforcesPolicies("cp-1") || s.Read("cp-1", linux.TunnelRulesPath) != "" {
			t.Fatal("a default was applied without a choice")
		}
		s.edit("iptables", "iptables, networkPolicies: enforce")
		s.edit("name: corp", "name: corp, failurePolicy: Deny")
		if s.exits(0, "up --yes"); !denies() || !s.enforcesPolicies("cp-1") {
			t.Error("the choices were not applied")
		}
	})
}

func TestTunnelFilterStaysTheSameWhenNodesJoinAndLeave(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		rules := s.Read("w-1", linux.TunnelRulesPath)
		changes := s.record(`daemon|eviction|: (begin|start|restart|stop) `)
		s.reach("cp-1 w-1 w-2")
		for _, change := range *changes {
			if !strings.HasPrefix(change, "w-2") {
				t.Errorf("a new worker causes the step %q", change)
			}
		}
		if rules == "" || s.Read("w-1", linux.TunnelRulesPath) != rules || s.Read("w-2", linux.TunnelRulesPath) != rules {
			t.Errorf("the nodes do not all have the rules:\n%s", rules)
		}
		if s.reach("cp-1 w-1"); s.Read("w-1", linux.TunnelRulesPath) != rules || s.Read("w-2", linux.TunnelRulesPath) != "" {
			t.Error("the removed host changes the rules of another, or keeps its own")
		}
		s.more = `network: {tunnelPeers: [0.0.0.0/0, "::/0"]},`
		if s.reach("cp-1 w-1"); s.Read("w-1", linux.TunnelRulesPath) != "" {
			t.Error("the filter stays although it admits any sender")
		}
	})
}

func TestTunnelFilterNeedsNoChoiceForANodeBehindNAT(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		s.ageToFormat9("cp-1")
		s.exits(2, "plan --detailed-exitcode", "new default: pods cannot send to the pod network's tunnel port")
		node, err := s.api("cp-1").CoreV1().Nodes().Get(t.Context(), "cp-1", metav1.GetOptions{})
		must(t, err)
		metav1.SetMetaDataAnnotation(&node.ObjectMeta, "flannel.alpha.coreos.com/public-ip", "192.0.2.7")
		_, err = s.api("cp-1").CoreV1().Nodes().Update(t.Context(), node, metav1.UpdateOptions{})
		must(t, err)
		if s.reach("cp-1"); s.format().Lacks(release.TunnelFilter) {
			t.Error("the filter is still pending")
		}
	})
}
