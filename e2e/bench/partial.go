package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/components"
	"clusterctl/e2e/kubeadm"
	"clusterctl/e2e/load"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
)

// Writes count from graceTime after a fault, for countedTime.
const graceTime, countedTime = 10 * time.Second, 20 * time.Second

type fault struct {
	name       string
	begin, end hostAction
}

func networkFault(name, script string) fault {
	return fault{name, shell(script), shell(load.Reconnect)}
}

// inNetworkOf uses this machine's tools, because a dedicated etcd host has no nft.
func inNetworkOf(script string) hostAction {
	return func(ctx context.Context, h inventory.Host) error {
		return exec.CommandContext(ctx, "sh", "-c", `ip netns exec "$(basename /run/netns/cc-*-"$0")" sh -c "$1"`, h.Name, script).Run()
	}
}

func frozen(unit string) fault {
	return fault{unit + " frozen", shell("systemctl kill --signal STOP " + unit), shell("systemctl kill --signal CONT " + unit)}
}

var isolated = networkFault("peer port cut", load.IsolatePeer)

func (c vipCluster) faults() []fault {
	const limit = "/run/systemd/system/etcd.service.d"
	return []fault{
		isolated,
		networkFault("peer port cut one way", load.Drop("tcp dport 2380")),
		frozen("etcd"),
		{"etcd stalls 3.5 s of 4.5 s", shell("systemd-run --quiet --unit=stall sh -c 'while systemctl kill --signal STOP etcd; do sleep 3.5; systemctl kill --signal CONT etcd; sleep 1; done'"),
			shell("systemctl stop stall && systemctl kill --signal CONT etcd")},
		c.slowMembers(),
		{"etcd balancer crashes", shell("systemctl show --value -p MainPID kube-apiserver >/run/apiserver.pid && systemctl kill --signal KILL clusterctl-etcd-balancer"),
			shell("systemctl show --value -p MainPID kube-apiserver | cmp - /run/apiserver.pid")},
		delayedSync("disk stalled", "600s"),
		// The hosts share a file system, so a file size limit makes etcd's writes fail.
		{"disk full", shell("mkdir -p " + limit + ` && printf '[Service]\nLimitFSIZE=1\n' >` + limit + "/full.conf && systemctl daemon-reload && runuser -u etcd -- prlimit --fsize=1 --pid $(systemctl show --value -p MainPID etcd)"),
			shell("rm -r " + limit + " && systemctl daemon-reload && systemctl restart etcd")},
		frozen("kube-apiserver"),
		networkFault("large packets dropped", load.Drop("meta length > 1000")),
		networkFault("30% packet loss", load.Drop("numgen random mod 100 < 30")),
		{"silent power-off", func(ctx context.Context, h inventory.Host) error {
			silence := shell("nft 'add table inet fault; add chain inet fault out { type filter hook output priority 0; policy drop; }; add rule inet fault out tcp sport 22 accept'")
			return errors.Join(silence(ctx, h), c.powerOff(ctx, h))
		}, func(ctx context.Context, _ inventory.Host) error {
			_, err := c.clusterctl(ctx, "up", c.spec.File, "--yes")
			return err
		}},
	}
}

// slowEverywhere names the fault that makes writes exceed the clients' timeout on every route.
const slowEverywhere = "etcd slow on all hosts"

// slowMembers slows the disks of all members. Its end fails if a balancer has cut a connection.
func (c vipCluster) slowMembers() fault {
	disks := map[string]fault{}
	const cuts = "journalctl --quiet --unit=clusterctl-etcd-balancer | grep -c 'Cut the connections'"
	return fault{slowEverywhere, func(ctx context.Context, _ inventory.Host) (err error) {
		for _, h := range c.planes {
			disks[h.Name] = delayedSync("", "600ms")
			err = errors.Join(err, shell(cuts+" >/run/cuts; true")(ctx, h), disks[h.Name].begin(ctx, h))
		}
		return err
	}, func(ctx context.Context, _ inventory.Host) (err error) {
		for _, h := range c.planes {
			err = errors.Join(err, shell(cuts+" | cmp - /run/cuts")(ctx, h), disks[h.Name].end(ctx, h))
		}
		return err
	}}
}

// delayedSync delays every fsync of a host's etcd.
func delayedSync(name, delay string) fault {
	var tracer *exec.Cmd
	return fault{name, func(ctx context.Context, h inventory.Host) error {
		pid, err := exec.CommandContext(ctx, "sh", "-c", `ip netns pids "$(basename /run/netns/cc-*-"$0")" | grep -Fx "$(pgrep -x etcd)"`, h.Name).Output()
		if err != nil {
			return fmt.Errorf("cannot find etcd on %s: %w", h.Name, err)
		}
		tracer = exec.CommandContext(ctx, "strace", "-f", "-p", strings.TrimSpace(string(pid)), "-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_enter="+delay)
		return tracer.Start()
	}, func(context.Context, inventory.Host) error {
		_ = tracer.Process.Kill()
		if err := tracer.Wait(); tracer.ProcessState.Exited() {
			return fmt.Errorf("strace ended early: %w", err)
		}
		return nil
	}}
}

func measurePartialFailures(ctx context.Context, b *bench) ([]row, error) {
	return b.partialFailures(ctx, "", vipCluster.faults)
}

func (b *bench) partialFailures(ctx context.Context, more string, faults func(vipCluster) []fault) (out []row, err error) {
	path, err := b.copySpec("local-ha", "vip")
	if err == nil {
		err = errors.Join(edit(path, "replicas: 2", "replicas: 1"), addText(path, "  addons: {metrics: none}\n"+more))
	}
	if err != nil {
		return nil, err
	}
	defer b.down(ctx, path, &err)
	c, err := b.upWithVirtualIP(ctx, path)
	if err != nil {
		return nil, err
	}
	inv, _, err := c.dir.Inventory()
	if err != nil {
		return nil, err
	}
	worker := sshhost.New(inv.Workers()[0], sshhost.Options{})
	defer func() { _ = worker.Close() }()
	for _, f := range faults(c) {
		if !strings.Contains(f.name, b.fault) {
			continue
		}
		for _, role := range []string{"leader", "follower"} {
			bad, err := c.memberAs(ctx, inv.Members(), role == "leader")
			if err != nil {
				return out, err
			}
			healthy := c.planes[slices.IndexFunc(c.planes, func(h inventory.Host) bool { return h.Name != bad.Name })]
			r, err := measureFault(ctx, f, bad, filepath.Join(c.dir.Path(), "admin.kubeconfig"), []route{
				{"balancer", components.HostPort("127.0.0.1", components.BalancerPort), worker},
				{"virtual IP", components.HostPort(c.spec.VirtualIP().String(), components.APIServerPort), nil},
				{"healthy host", components.HostPort(healthy.Address.String(), components.APIServerPort), nil},
			})
			if err != nil {
				return out, fmt.Errorf("%s: %w", f.name, err)
			}
			r.figure += ", " + role
			fmt.Fprintln(os.Stderr, r.figure, "on", bad.Name+":", r.measured)
			out = append(out, r)
		}
	}
	return out, nil
}

// memberAs waits until the cluster is healthy, and returns the holder of the virtual IP as the leader or as a follower.
// With dedicated etcd hosts, it returns the first member.
func (c vipCluster) memberAs(ctx context.Context, members []inventory.Host, leader bool) (bad inventory.Host, err error) {
	err = await(ctx, "the cluster is healthy", func(ctx context.Context) error {
		for _, h := range members {
			if err := shell(components.Etcdctl+" endpoint health")(ctx, h); err != nil {
				return err
			}
		}
		bad = append(c.holders(members), members[0])[0]
		next := members[slices.IndexFunc(members, func(h inventory.Host) bool { return (h.Name == bad.Name) == leader })]
		move := shell(fmt.Sprintf(`%[1]s move-leader "$(%[1]s member list | grep ' %[2]s,' | cut -d, -f1)"`, components.Etcdctl, next.Name))
		if !slices.ContainsFunc(members, func(h inventory.Host) bool { return move(ctx, h) == nil }) {
			return errors.New("no member transfers the leadership")
		}
		_, err := c.clusterctl(ctx, "status", c.spec.File)
		return err
	})
	return bad, err
}

// route is a way to the API.
type route struct {
	name, address string
	from          host.Host // nil: this machine
}

func (r route) client(kubeconfig string) (kubernetes.Interface, error) {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, err
	}
	config.Host, config.QPS, config.Dial = "https://"+r.address, -1, new(net.Dialer).DialContext
	if r.from != nil {
		config.Dial = r.from.Dial
	}
	return kubernetes.NewForConfig(config)
}

// pass returns when a period of a measurement is over.
func pass(ctx context.Context, period time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, period)
	defer cancel()
	<-ctx.Done()
}

// measureFault writes and watches on each route during a fault. The last route must lead to a healthy host.
func measureFault(ctx context.Context, f fault, bad inventory.Host, kubeconfig string, routes []route) (out row, err error) {
	var probes []*load.Probe
	var api kubernetes.Interface
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, r := range routes {
		if api, err = r.client(kubeconfig); err != nil {
			return out, err
		}
		probes = append(probes, load.StartProbe(ctx, api, 3*time.Second))
	}
	pass(ctx, time.Second)
	from := time.Now().Add(graceTime)
	if err := f.begin(ctx, bad); err != nil {
		return out, err
	}
	pass(ctx, time.Until(from)+countedTime+time.Second)
	silent := silentNodes(ctx, api, bad.Name, from)
	for _, p := range probes {
		p.Stop()
	}
	if err := f.end(ctx, bad); err != nil {
		return out, err
	}
	lost, missed := 0, silent != "0"
	for i, p := range probes {
		var seen load.Outcome
		if err := retry(ctx, func() (err error) { seen, err = p.Outcome(ctx, from, from.Add(countedTime)); return err }); err != nil {
			return out, err
		}
		out.measured += fmt.Sprintf("%s %d/%d, ", routes[i].name, seen.Failed+seen.Unwatched, seen.Writes)
		lost, missed = lost+seen.Lost, missed || seen.Lost > 0 || 100*(seen.Failed+seen.Unwatched) > seen.Writes
	}
	target := "<= 1 % failed"
	if f.name == slowEverywhere {
		target, missed = "no cut, none lost", lost > 0
	}
	return row{f.name, fmt.Sprintf("%slost %d, silent nodes %s", out.measured, lost, silent), target, map[bool]string{true: "MISSED", false: "ok"}[missed]}, nil
}

// silentNodes counts the healthy nodes that have not renewed their Lease since a time, and would become NotReady.
func silentNodes(ctx context.Context, api kubernetes.Interface, bad string, since time.Time) string {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	leases, err := api.CoordinationV1().Leases("kube-node-lease").List(ctx, metav1.ListOptions{})
	if err != nil {
		return "unknown"
	}
	count := 0
	for _, l := range leases.Items {
		if l.Name != bad && l.Spec.RenewTime.Time.Before(since) {
			count++
		}
	}
	return fmt.Sprint(count)
}

func measureIsolationElsewhere(ctx context.Context, b *bench) (out []row, err error) {
	out, err = b.partialFailures(ctx, "  etcd: {replicas: 3}\n", func(vipCluster) []fault {
		return []fault{{"dedicated etcd, peer port cut", inNetworkOf(load.IsolatePeer), inNetworkOf(load.Reconnect)}}
	})
	if err != nil {
		return out, err
	}
	k, err := kubeadm.New(ctx, kubeadm.Options{Name: "bench-partial", Dir: filepath.Join(b.work, "partial"), Cache: b.cache, Version: formerVersion, ControlPlanes: 3, Workers: 1})
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, k.Destroy(context.WithoutCancel(ctx))) }()
	if err := k.Create(ctx); err != nil {
		return out, err
	}
	planes := k.Inventory.ControlPlanes()
	r, err := measureFault(ctx, isolated, planes[0], k.Kubeconfig, []route{{"load balancer", k.Endpoint, nil},
		{"healthy host", components.HostPort(planes[1].Address.String(), components.APIServerPort), nil}})
	return append(out, row{figure: "kubeadm, " + r.figure, measured: r.measured, target: "-"}), err
}
