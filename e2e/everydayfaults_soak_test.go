//go:build soak

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
	"clusterctl/e2e/history"
	"clusterctl/phases/engine/disruption"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
)

// everydayFault is a fault of a host that no run of up repairs.
type everydayFault struct {
	name, host    string
	inflict, undo string   // shell commands
	first         []string // what the first error names
	says          []string // what the rest of the first screen has
	step          string   // what the first step has
	status        bool     // status reports the first error too
}

// TestEverydayFaults requires that doctor shows the cause or the telling difference, and that its first step fits.
func TestEverydayFaults(t *testing.T) {
	s := foundSite(t, "e2e-everyday", harness.KubernetesVersion, 1, 2)
	plane, worker := s.planes[0], s.workers[1]
	const (
		table     = "nft 'add table inet fault; add chain inet fault out { type filter hook output priority 0; }; add rule inet fault out %s drop'"
		dropTable = "nft delete table inet fault"
	)
	faults := []everydayFault{
		{name: "UnmountedEtcdDisk", host: plane, first: []string{"/var/lib/etcd/member is not mounted"}, step: "mount the disk at /var/lib/etcd/member",
			inflict: "systemctl stop etcd && mv /var/lib/etcd/member /var/lib/etcd/disk && mkdir /var/lib/etcd/member && echo '/var/lib/etcd/disk /var/lib/etcd/member none bind,nofail' >>/etc/fstab",
			undo:    "sed -i /etcd/d /etc/fstab && systemctl stop etcd && rmdir /var/lib/etcd/member && mv /var/lib/etcd/disk /var/lib/etcd/member && systemctl start etcd"},
		{name: "EtcdDiskWithoutFstab", host: plane, first: []string{"/var/lib/etcd is not mounted"}, step: "delete its line in /var/lib/clusterctl/mounts",
			inflict: "systemctl stop etcd && mkdir /run/disk && mount --bind /var/lib/etcd /run/disk && umount /var/lib/etcd",
			undo:    "systemctl stop etcd && mount --bind /run/disk /var/lib/etcd && umount /run/disk && systemctl start etcd"},
		{name: "Firewall", host: worker, inflict: fmt.Sprintf(table, "tcp dport 6443"), undo: dropTable,
			first: []string{worker}, says: []string{"tcp dport 6443 drop is present (was absent, healthy hosts: absent)"}, step: "the cause is unknown"},
		{name: "Route", host: worker, inflict: "ip route add blackhole 10.96.0.0/16", undo: "ip route del blackhole 10.96.0.0/16",
			first: []string{worker}, says: []string{"route blackhole 10.96.0.0/16 is present"}, step: "the cause is unknown"},
		{name: "InterfaceMTU", host: worker, inflict: "ip link set eth0 mtu 1480", undo: "ip link set eth0 mtu 1500",
			first: []string{"the MTU is 1480 on " + worker}, step: "give all hosts the same MTU", status: true},
		{name: "PathMTU", host: worker, inflict: fmt.Sprintf(table, "tcp sport != 22 meta length gt 1200"), undo: dropTable,
			first: []string{worker, "are lost, but small ones arrive"}, status: true,
			step: "raise the MTU of the switch ports, routers and tunnels between the hosts, or lower the MTU of all hosts"},
		{name: "FullDisk", host: worker, inflict: "mount -t tmpfs -o size=1m tmpfs /var/log && ! cp /dev/zero /var/log/full", undo: "umount --lazy /var/log",
			first: []string{worker, "/var/log"}, step: "free up space"},
		{name: "FullPodLogs", host: worker, inflict: "mount -t tmpfs -o size=1m tmpfs /var/log/pods", undo: "umount --lazy /var/log/pods",
			first: []string{worker, "/var/log/pods"}, step: "free up space"},
		{name: "ReadOnlyKubeletDir", host: worker, inflict: "mount -o remount,bind,ro /var/lib/kubelet", undo: "mount -o remount,bind,rw /var/lib/kubelet",
			first: []string{worker, "/var/lib/kubelet is on a file system mounted with the ro option"}, step: "check dmesg"},
		{name: "BrokenResolverLink", host: worker, inflict: "mv /etc/resolv.conf /etc/resolv.old && ln -s /run/absent /etc/resolv.conf", undo: "mv /etc/resolv.old /etc/resolv.conf",
			first: []string{worker, "/etc/resolv.conf is missing or is a broken link"}, step: "restore the file"},
		{name: "TakenPort", host: worker, inflict: "systemctl stop kubelet && systemd-run --unit squatter systemd-socket-activate --accept --listen 10250 true && systemctl start --no-block kubelet",
			undo: "systemctl stop squatter", first: []string{worker, "kubelet", "address already in use"}, step: "stop the other process", says: []string{"running unit squatter.service is present"}},
		{name: "HangingCommand", host: worker, inflict: `printf '#!/bin/sh\nexec tail -f /dev/null\n' >/usr/local/bin/df && chmod +x /usr/local/bin/df`, undo: "rm /usr/local/bin/df",
			first: []string{worker, "a command hung", `"disk"`}, step: "look for an unresponsive disk"},
		{name: "OtherMachineID", host: worker, inflict: "printf '%032d\\n' 1 >/run/other && mount --bind /run/other /etc/machine-id", undo: "umount /etc/machine-id",
			first: []string{"a copy of the host probably runs a second kubelet"}, says: []string{"identity machine ID is 0000"}, step: "shut down the copy", status: true},
	}
	scenarios := []harness.Scenario{
		{Name: "HarmlessDifference", Run: func(t *testing.T, c *harness.Cluster) {
			c.Shell(t, worker, "ip route add blackhole 192.0.2.0/24")
			defer c.Shell(t, worker, "ip route del blackhole 192.0.2.0/24")
			if report := c.CLI(t, "doctor", c.Spec).Exits(t, 0).Stdout; strings.Contains(report, "[changes]") {
				t.Error(report)
			}
		}},
		{Name: "DeadWebhook", Run: func(t *testing.T, c *harness.Cluster) {
			manifest := filepath.Join(t.TempDir(), "webhook.json")
			if err := os.WriteFile(manifest, []byte(deadWebhookOnEverything), 0o600); err != nil {
				t.Fatal(err)
			}
			c.Kubectl(t, "apply", "--filename", manifest)
			defer c.AwaitNoProblems(t)
			defer c.Kubectl(t, "delete", "validatingwebhookconfiguration", "dead")
			everydayFault{first: []string{"webhook"}, step: "webhook"}.await(t, c, true)
		}},
		{Name: "StuckPod", Run: func(t *testing.T, c *harness.Cluster) {
			c.Shell(t, worker, "mount -t tmpfs -o ro tmpfs /var/lib/kubelet/pods")
			defer c.Kubectl(t, "delete", "pod", "stuck", "--now")
			defer c.Shell(t, worker, "umount /var/lib/kubelet/pods")
			c.Kubectl(t, "run", "stuck", "--image="+release.NewFormat().ImageName(release.PauseImage), `--overrides={"spec":{"nodeName":"`+worker+`"}}`)
			everydayFault{first: []string{worker, "new pods cannot start"}, step: "remount"}.await(t, c, false)
		}},
	}
	for _, f := range faults {
		scenarios = append(scenarios, harness.Scenario{Name: f.name, Run: func(t *testing.T, c *harness.Cluster) {
			c.Shell(t, f.host, f.inflict)
			defer c.AwaitNoProblems(t)
			defer c.Shell(t, f.host, f.undo)
			if f.await(t, c, false); f.status {
				c.CLI(t, "status", c.Spec).Exits(t, 1).Says(t, f.first...)
			}
		}})
	}
	s.Run(t, harness.Sample(t, 6, append(scenarios,
		harness.Scenario{Name: "RepairAfterAnUnfinishedRollout", Run: func(t *testing.T, _ *harness.Cluster) { repairAfterAnUnfinishedRollout(t, s) }},
		harness.Scenario{Name: "Clone", Run: func(t *testing.T, _ *harness.Cluster) { cloneAWorker(t, s) }})))
}

// repairAfterAnUnfinishedRollout requires that up does not wait for a pod on the node that it has to repair.
func repairAfterAnUnfinishedRollout(t *testing.T, s *damageSite) {
	worker := s.workers[1]
	s.Kubectl(t, "create", "deployment", "pinned", "--image="+release.NewFormat().ImageName(release.PauseImage), "--replicas=0")
	defer s.Kubectl(t, "delete", "deployment", "pinned")
	s.Kubectl(t, "patch", "deployment", "pinned", `--patch={"spec":{"replicas":1,"template":{"spec":{"nodeName":"`+worker+`"}}}}`)
	s.Kubectl(t, "rollout", "status", "deployment/pinned")
	const record = `{"workloads":[{"Kind":"Deployment","Namespace":"default","Name":"pinned","ready":1}],"recovering":true}`
	s.Kubectl(t, "delete", "configmap", disruption.ConfigMap, "--namespace=kube-system", "--ignore-not-found")
	s.Kubectl(t, "create", "configmap", disruption.ConfigMap, "--namespace=kube-system", "--from-literal="+s.workers[0]+"="+record)
	s.Shell(t, worker, "systemctl stop kubelet")
	s.Kubectl(t, "wait", "pod", "--selector=app=pinned", "--for=condition=Ready=false", "--timeout=3m")
	s.CLI(t, "up", s.Spec, "--yes").Exits(t, 0)
	s.AwaitNoProblems(t)
}

// cloneAWorker runs a worker's kubelet on a second machine, and then tries to add that machine to the cluster.
func cloneAWorker(t *testing.T, s *damageSite) {
	const spare = "cp-2"
	machines := host.NewPool(s.machines, sshhost.NewFleet(sshhost.Options{}).Open)
	defer func() { _ = machines.Close() }() // The test is over.
	clone, err := machines.Get(spare)
	if err != nil {
		t.Fatal(err)
	}
	const files = "opt/clusterctl usr/local/bin etc/kubernetes etc/containerd var/lib/clusterctl etc/systemd/system/*.service"
	var disk bytes.Buffer
	if _, err := s.Host(s.workers[1]).Run(t.Context(), host.Cmd{Args: []string{"sh", "-c", "cd / && tar -c " + files}, Root: true, Stdout: &disk}); err != nil {
		t.Fatal(err)
	}
	const boot = "tar -x -C / && systemctl daemon-reload && systemctl start --no-block containerd clusterctl-balancer kubelet"
	if _, err := clone.Run(t.Context(), host.Cmd{Args: []string{"sh", "-c", boot}, Root: true, Stdin: &disk}); err != nil {
		t.Fatal(err)
	}
	defer s.AwaitNoProblems(t)
	defer s.rack.PowerOff(t, spare)
	everydayFault{first: []string{"a copy of the host probably runs a second kubelet"}, step: "shut down the copy"}.await(t, s.Cluster, false)
	harness.Eventually(t, 3*time.Minute, "status reports the Lease conflicts", func(context.Context) error {
		if r := s.CLI(t, "status", s.Spec); !strings.Contains(r.Stdout, "keeps renewing the Lease") {
			return fmt.Errorf("status says:\n%s", r.Stdout)
		}
		return nil
	})
	for range 3 {
		s.CLI(t, "doctor", s.Spec).Exits(t, 1).Says(t, "runs a second kubelet")
	}

	defer s.listPlanes(t, s.planes[0])
	s.listPlanes(t, s.planes...)
	s.CLI(t, "up", s.Spec, "--yes").Exits(t, 1).Says(t, "is a copy of host "+s.workers[1], "install its operating system afresh")
}

const deadWebhookOnEverything = `{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "dead"},
"webhooks": [{"name": "dead.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None", "failurePolicy": "Fail",
"clientConfig": {"service": {"namespace": "default", "name": "dead"}},
"rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"]}]}]}`

// await waits until doctor's report fits the fault. Its first step is never up.
func (f everydayFault) await(t *testing.T, c *harness.Cluster, deletes bool) {
	t.Helper()
	harness.Eventually(t, 4*time.Minute, "doctor explains the fault", func(context.Context) error {
		r := c.CLI(t, "doctor", c.Spec)
		_, steps, _ := strings.Cut(r.Stdout, "\nNext steps\n")
		first, _, _ := strings.Cut(steps, "\n2. ")
		if r.Code != 1 || !strings.Contains(first, f.step) || strings.Contains(first, "clusterctl up ") {
			return fmt.Errorf("want exit code 1 and a first step with %q:\n%s", f.step, r.Stdout)
		}
		for _, text := range f.says {
			if !strings.Contains(r.Stdout, text) {
				return fmt.Errorf("want %q in:\n%s", text, r.Stdout)
			}
		}
		err := history.Diagnosis{Names: f.first, Destroy: deletes}.Judge(r.Stdout)
		if err == nil {
			t.Log(r.Stdout)
		}
		return err
	})
}
