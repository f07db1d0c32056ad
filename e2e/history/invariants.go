package history

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/provision/host"
)

// ledger has the Secrets that the cluster has acknowledged.
type ledger struct {
	writing sync.Mutex // see beforeStep
	written int
	owed    []int // those that must exist
	backup  backup
}

type backup struct {
	path    string
	written int
}

func secretName(n int) string { return fmt.Sprintf("acknowledged-%04d", n) }

func (p *Player) shell(name string, args ...string) (string, error) {
	if p.faults[name] == PowerOff {
		return "", errors.New(name + " is off")
	}
	out, err := p.Console(name).Run(p.T.Context(), host.Cmd{Args: args, Root: true})
	return string(out.Stdout), err
}

// eachServer calls do for each of these hosts whose API server is ready, and returns their number.
func (p *Player) eachServer(names []string, do func(name string, api kubernetes.Interface)) (n int) {
	for _, name := range names {
		if p.faults[name] == PowerOff {
			continue
		}
		if api, disconnect, err := Client(p.T.Context(), p.Console(name)); err == nil {
			do(name, api)
			disconnect()
			n++
		}
	}
	return n
}

// missing returns the acknowledged Secrets that an API server does not return.
func (p *Player) missing(api kubernetes.Interface) (out []string, err error) {
	secrets, err := api.CoreV1().Secrets("default").List(p.T.Context(), metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	for _, n := range p.owed {
		if !slices.ContainsFunc(secrets.Items, func(s corev1.Secret) bool { return s.Name == secretName(n) }) {
			out = append(out, secretName(n))
		}
	}
	return out, nil
}

// checkWrites requires that each API server of the spec has every acknowledged write, and makes another.
func (p *Player) checkWrites() (servers int) {
	return p.eachServer(p.spec.planes, func(name string, api kubernetes.Interface) {
		lost, err := p.missing(api)
		if err != nil && strings.Contains(err.Error(), "transform") {
			p.broken("every Secret can be decrypted", name, err.Error())
		}
		if len(lost) > 0 {
			p.broken("no acknowledged write is lost", name+" lacks "+strings.Join(lost, ", "))
		}
		p.write(name, api)
	})
}

func (p *Player) write(_ string, api kubernetes.Interface) {
	p.written++
	if _, err := api.CoreV1().Secrets("default").Create(p.T.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: secretName(p.written)}}, metav1.CreateOptions{}); err == nil {
		p.owed = append(p.owed, p.written)
	}
}

// checkOneCluster requires that all API servers of the spec serve, and that no machine serves other data.
func (p *Player) checkOneCluster() {
	if p.checkWrites() < len(p.spec.planes) {
		p.broken("all API servers of a healthy cluster are ready")
	}
	p.eachServer(p.layout.servers(), func(name string, api kubernetes.Interface) {
		if lost, _ := p.missing(api); len(lost) > 0 {
			p.broken("one cluster serves", name)
		}
	})
	p.eachServer(p.spec.planes[:1], p.checkNodes)
}

// checkNodes requires that the nodes are those of the spec, and in service.
func (p *Player) checkNodes(_ string, api kubernetes.Interface) {
	nodes, err := api.CoreV1().Nodes().List(p.T.Context(), metav1.ListOptions{})
	p.must(err)
	var names []string
	version := p.spec.version
	if p.spec.emulate && (!p.finalized || nodes.Items[0].Status.NodeInfo.KubeletVersion != version) {
		version = p.Versions[0]
	}
	for _, n := range nodes.Items {
		if names = append(names, n.Name); !isReady(&n) || n.Spec.Unschedulable || n.Status.NodeInfo.KubeletVersion != version {
			p.broken("all nodes of a healthy cluster are in service", fmt.Sprintf("%s: ready %t, cordoned %t", n.Name, isReady(&n), n.Spec.Unschedulable), n.Status.NodeInfo.KubeletVersion)
		}
	}
	if !slices.Equal(names, slices.Concat(p.spec.planes, p.spec.workers)) {
		p.broken("a healthy cluster has the nodes of its spec", names...)
	}
}

// revoke requires that no API server accepts an earlier client certificate after a revocation has succeeded.
func (p *Player) revoke(leak string) {
	if p.leaked == nil {
		p.leaked = map[string]*tls.Config{}
	}
	ctx := p.T.Context()
	p.eachServer(p.spec.planes, func(name string, _ kubernetes.Interface) {
		if p.leaked[leak] == nil { // Otherwise the command may continue an earlier revocation.
			p.leaked[leak], _ = credentials(ctx, p.Console(name))
		}
	})
	command := func() { p.cli("certs revoke SPEC --yes --leaked", leak) }
	if p.unsettled || len(p.faults) > 0 || p.during != nil { // The pod would block the drains that repair the cluster.
		command()
	} else {
		p.withBarePod(command)
	}
	if p.last.Code != 0 || p.leaked[leak] == nil {
		return
	}
	defer delete(p.leaked, leak)
	p.eachServer(p.spec.planes, func(name string, _ kubernetes.Interface) {
		config, err := credentials(ctx, p.Console(name))
		p.must(err)
		config.Certificates = p.leaked[leak].Certificates
		api, disconnect, _ := connect(ctx, p.Console(name), config)
		defer disconnect()
		if _, err := p.missing(api); err == nil {
			p.broken("a revoked credential fails", name)
		}
	})
}

func isReady(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// hasCopy reports whether a reachable host's etcd database has a key.
func (p *Player) hasCopy(name, key string) bool {
	_, err := p.shell(name, "grep", "-q", key, "/var/lib/etcd/member/snap/db")
	return err == nil && p.faults[name] != LoseLogin
}

// excuseUnreachable forgets the writes of which no reachable member has a copy.
func (p *Player) excuseUnreachable() {
	for len(p.owed) > 0 && !slices.ContainsFunc(p.layout.voters, func(name string) bool { return p.hasCopy(name, secretName(p.owed[len(p.owed)-1])) }) {
		p.owed = p.owed[:len(p.owed)-1]
	}
}

// restore returns to the last backup, by which the operator gives up the writes since.
func (p *Player) restore() {
	if p.paused = false; p.cli("etcd restore SPEC --yes --from", p.backup.path).Code != 3 {
		p.forgetSinceBackup()
	}
}

func (p *Player) forgetSinceBackup() {
	p.owed = slices.DeleteFunc(p.owed, func(n int) bool { return n > p.backup.written })
}

// keepsPause runs a command that must leave a paused upgrade where it is.
func (p *Player) keepsPause(words ...string) {
	upgraded := func() (out []string) {
		for _, name := range p.layout.machines() {
			if unit, _ := p.shell(name, "cat", "/etc/systemd/system/kubelet.service"); strings.Contains(unit, p.Versions[1]) {
				out = append(out, name)
			}
		}
		return out
	}
	before := upgraded()
	p.cli(words...)
	if more := without(upgraded(), before...); p.paused && len(more) > 0 {
		p.broken("no scheduled job ends a pause", more...)
	}
}

// removeWorker requires that a working node with a bound volume stays. The operator reverts a change that fails.
func (p *Player) removeWorker(name string) {
	if len(p.spec.workers) < len(Workers) {
		return
	}
	ready, _ := p.node(name)
	p.edit(func(s *settings) { s.workers = without(s.workers, name) })
	p.up()
	if _, deleted := p.node(name); name == volumeHost && ready && (deleted || p.last.Code == 0) && (p.faults[name] == "" || p.faults[name] == LoseLogin) {
		p.broken("no bound volume is lost", name)
	}
	if p.last.Code != 0 && (p.last.Code != Killed || name == volumeHost) {
		p.edit(func(s *settings) { s.workers = Workers })
		p.earlier = p.spec
	}
}

func (p *Player) node(name string) (ready, deleted bool) {
	p.eachServer(p.spec.planes, func(_ string, api kubernetes.Interface) {
		n, err := api.CoreV1().Nodes().Get(p.T.Context(), name, metav1.GetOptions{})
		ready, deleted = err == nil && isReady(n), apierrors.IsNotFound(err)
	})
	return ready, deleted
}
