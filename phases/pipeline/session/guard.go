package session

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/pki"
	"clusterctl/provision/event"
)

// Tunnel runs a program that reaches the API at a loopback address of this machine.
type Tunnel func(ctx context.Context, dial func(context.Context) (net.Conn, error), program func(ctx context.Context, address string) *exec.Cmd) error

// Guard returns the protection of the workloads for one run. Only runs that change the cluster have one, so no other
// command runs a check command or a hook of the spec.
func (s Session) Guard(clients *access.Clients, to event.Sink) *disruption.Guard {
	return &disruption.Guard{
		API: func() *kube.Client { return clients.Kube }, Spec: s.Spec, Events: to,
		Lost: func(node string) bool {
			return clients.Cluster.Hosts[node].Condition == cluster.NotReady || slices.ContainsFunc(clients.Cluster.Leaving, func(l cluster.Leaver) bool { return l.Away && l.Host.Name == node })
		},
		ExcludesOutage: func(types.NamespacedName) error {
			if s.Allow != nil && !slices.Contains(s.Allow, Downtime) {
				return errors.New("--allow excludes downtime")
			}
			return nil
		},
		Command: func(ctx context.Context, node string, argv []string) ([]byte, error) {
			return s.runCommand(ctx, clients, node, argv)
		},
	}
}

// Equip gives the engine what it needs to disrupt nodes.
func (l *Locked) Equip(e *engine.Env, to event.Sink) {
	e.Guard, e.Tester, e.Lock, e.State, e.Deadline = l.Guard(e.Clients, to), gate.Tester{}, l.held, l.State, l.Deadline
	l.env = e
}

// runCommand runs a command of the spec with a temporary kubeconfig, whose server is a tunnel to the API.
func (s Session) runCommand(ctx context.Context, clients *access.Clients, node string, argv []string) ([]byte, error) {
	secrets := clients.Cluster.Secrets
	admin, ok := secrets.Leaf("", pki.Admin)
	if !ok {
		return nil, errors.New("the administrator's certificate is missing from the cluster state")
	}
	kubeconfig, err := os.CreateTemp("", "clusterctl-kubeconfig-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(kubeconfig.Name()) }()
	defer func() { _ = kubeconfig.Close() }()
	var output bytes.Buffer
	err = s.Tunnel(ctx, clients.DialAPI, func(ctx context.Context, address string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
		cmd.Dir, cmd.Stdout, cmd.Stderr = filepath.Dir(s.Spec.File), &output, &output
		cmd.Env = append(cmd.Environ(), "CLUSTERCTL_CLUSTER="+s.Name(), "CLUSTERCTL_NODE="+node, "KUBECONFIG="+kubeconfig.Name())
		_, err := kubeconfig.Write(pki.Kubeconfig(s.Name(), []pki.APIEndpoint{{URL: "https://" + address, ServerName: pki.ServerName}}, secrets.Chains(pki.ClusterCA), admin))
		cmd.Err = errors.Join(cmd.Err, err)
		return cmd
	})
	return []byte(s.Filter.Text(output.String())), err
}
