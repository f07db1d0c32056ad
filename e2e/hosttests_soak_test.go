//go:build soak

package e2e

import (
	"context"
	"os/exec"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// rebootDuringTrial requires that reboot ends a trial, whose timer would act in the middle of the rollout.
// The rebooted host limits the rate of SSH connections with the rules of "ufw limit", and its sshd starts late.
func rebootDuringTrial(t *testing.T, c trialCluster, charts string) {
	worker := c.hosts[1].Name
	c.killDuring(t, `files: [{path: /etc/unconfirmed, content: a}]`, "test -e /etc/unconfirmed", charts)
	const dropIn, rule = "/etc/systemd/system/ssh.service.d/limit.conf", "ExecStartPre=iptables -A INPUT -p tcp --dport 22 -m conntrack --ctstate NEW -m recent "
	c.ShellInput(t, worker, "mkdir -p $(dirname "+dropIn+") && cat >"+dropIn,
		"[Service]\n"+rule+"--set\n"+rule+"--update --seconds 30 --hitcount 6 -j REJECT\nExecStartPre=sleep 12\n")
	r := c.CLI(t, "reboot", c.Spec, worker, "--yes", "--boot-timeout", "4m")
	_ = c.Host(worker).Close()
	harness.Eventually(t, 2*time.Minute, "the limit is removed", func(ctx context.Context) error {
		_, err := c.TryShell(ctx, worker, "rm -f "+dropIn+" && systemctl daemon-reload && iptables -F INPUT")
		return err
	})
	r.Exits(t, 0).Says(t, "rolled back a change that an earlier run did not confirm")
	c.Shell(t, worker, "test ! -e /etc/unconfirmed")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
}

// deadServerBehindTheStub uses systemd-resolved of this machine's distribution, which the test hosts share.
func deadServerBehindTheStub(t *testing.T, c trialCluster, charts string) {
	download := exec.CommandContext(t.Context(), "sh", "-ec", "apt-get -qq download systemd-resolved >&2; dpkg-deb --fsys-tarfile *.deb")
	download.Dir, download.Stderr = t.TempDir(), t.Output()
	files, err := download.Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range c.hosts[1:] {
		c.ShellInput(t, h.Name, `set -e; tar -xC / --keep-directory-symlink; systemd-sysusers; systemctl unmask systemd-resolved
printf '[Resolve]\nDNS=`+c.gateway+`\nFallbackDNS=\nLLMNR=no\nMulticastDNS=no\n' >/etc/systemd/resolved.conf`, string(files))
	}
	worker := c.hosts[1].Name
	c.Shell(t, worker, "cp /etc/resolv.conf /root && echo nameserver 127.0.0.53 >/etc/resolv.conf && systemctl start systemd-resolved")
	defer c.Shell(t, worker, "cat /root/resolv.conf >/etc/resolv.conf && systemctl stop systemd-resolved")
	c.Write(t, c.spec(c.Name, "", `files: [{path: /etc/systemd/resolved.conf.d/dns.conf, restart: [systemd-resolved], content: "[Resolve]\nDNS=\nDNS=`+c.hosts[0].Address.String()+`\n"}]`, charts))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "name servers do not respond", worker+" was rolled back and is healthy again")
}

// repairUnderDefaultDeny makes a node Ready again while a NetworkPolicy isolates the test pod.
func repairUnderDefaultDeny(t *testing.T, c trialCluster, charts string) {
	worker := c.hosts[1].Name
	harness.Command{Args: []string{"kubectl", c.Spec, "--", "apply", "-f", "-"}, Stdin: `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: deny, namespace: kube-system}
spec: {policyTypes: [Ingress, Egress], podSelector: {matchExpressions: [{key: k8s-app, operator: DoesNotExist}]}}
`}.Run(t).Exits(t, 0)
	c.Shell(t, worker, "echo broken >/etc/cni/net.d/00-broken.conflist")
	c.Kubectl(t, "wait", "--for=condition=Ready=false", "node/"+worker, "--timeout=1m")
	c.Write(t, c.spec(c.Name, "ignorePreflight: [pod-network]", oneshot("rm -f /etc/cni/net.d/00-broken.conflist"), charts))
	r := c.CLI(t, "up", c.Spec, "--yes")
	c.Kubectl(t, "delete", "--namespace=kube-system", "networkpolicy/deny")
	c.Shell(t, worker, "rm -f /etc/cni/net.d/00-broken.conflist")
	r.Exits(t, 0)
	c.Write(t, c.spec(c.Name, "", "", charts))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
}
