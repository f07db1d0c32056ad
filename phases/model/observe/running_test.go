package observe

import (
	"maps"
	"testing"
	"time"
)

// TestRunningVersionsAreThoseOfTheProcesses: a unit file that was written since says nothing of
// the program that runs.
func TestRunningVersionsAreThoseOfTheProcesses(t *testing.T) {
	const plane = "/opt/clusterctl/kubernetes/v1.37.4/kube-apiserver\x00--bind-address=0.0.0.0\x00--emulated-version=1.36\x00--v=2\x00--service-account-issuer=https://kubernetes.default.svc.k8s.internal\x00"
	answer := "@\tunit\nId=kubelet.service\nMainPID=12\nActiveState=active\n\nMainPID=13\nId=kube-proxy.service\n\nMainPID=15\nId=kube-apiserver.service\n\nMainPID=16\nId=kube-controller-manager.service\n\nId=etcd.service\nMainPID=0\n" +
		"\nId=sshd.service\nMainPID=14\n\n@\tfile\n" +
		"/proc/12/cmdline:/opt/clusterctl/kubernetes/v1.36.8/kubelet\x00--config=/a\n" +
		"/proc/16/cmdline:/opt/clusterctl/kubernetes/v1.37.4/kube-controller-manager\x00--cluster-cidr=10.244.0.0/16\x00--node-cidr-mask-size=25\x00\n" +
		"/proc/15/cmdline:" + plane + "\n/proc/13/cmdline:/opt/clusterctl/kubernetes/v1.37.4/kube-proxy\x00\n/proc/14/cmdline:/usr/sbin/sshd\x00\n"
	got := parse(answer).report("h", time.Unix(1, 0), time.Unix(2, 0))
	if want := map[string]string{"kubelet": "v1.36.8", "kube-proxy": "v1.37.4", "kube-apiserver": "v1.37.4", "kube-controller-manager": "v1.37.4"}; !maps.Equal(got.Running, want) {
		t.Errorf("running %v, want %v", got.Running, want)
	}
	if want := map[string]string{"kube-apiserver": "1.36"}; !maps.Equal(got.Emulating, want) {
		t.Errorf("emulating %v, want %v", got.Emulating, want)
	}
	if got.Domain != "k8s.internal" || got.Pods != "10.244.0.0/16" || got.NodeMask != 25 {
		t.Errorf("tokens are of domain %q, pods of %s, nodes get a /%d", got.Domain, got.Pods, got.NodeMask)
	}
}

func TestPoliciesAreEnforcedByAProgramThatIsNotToldToIgnoreThem(t *testing.T) {
	for args, want := range map[string]bool{"--node-name=a": true, "--node-name=a\x00--ignore": false} {
		answer := "@\tunit\nId=clusterctl-policies.service\nMainPID=12\n\n@\tfile\n/proc/12/cmdline:/opt/clusterctl/policies/1/clusterctl-policies\x00" + args + "\x00\n"
		if got := parse(answer).report("h", time.Unix(1, 0), time.Unix(2, 0)).Enforces; got != want {
			t.Errorf("%q: enforced %v, want %v", args, got, want)
		}
	}
}
