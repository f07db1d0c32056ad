package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"

	"clusterctl/components"
	"clusterctl/phases/backup/isolation"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/clients/health"
	"clusterctl/pki"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

const (
	startTimeout = 3 * time.Minute
	readyTimeout = 90 * time.Second // An API server waits up to a minute for its watch caches.
)

// ComponentError reports that a component of the copy exited or did not become ready.
type ComponentError struct{ Component, Reason string }

func (e *ComponentError) Error() string {
	return fmt.Sprintf("%s failed on the copy of the snapshot: %s", e.Component, e.Reason)
}

func (r *Replica) startEtcd(ctx context.Context) error {
	n, peer := r.config.node, components.URL("https", address, components.EtcdPeerPort)
	if err := r.sandbox.Run(ctx, "etcdutl", "snapshot", "restore", isolation.InputPath, "--skip-hash-check", "--data-dir="+components.EtcdDataDir,
		"--name="+n.Host.Name, "--initial-cluster="+n.Host.Name+"="+peer, "--initial-advertise-peer-urls="+peer); err != nil {
		return exited(spec.EtcdMember, err)
	}
	r.run(spec.EtcdMember)
	leaf, _ := n.Secrets.Leaf(n.Host.Name, pki.APIServerEtcdClient) // newConfig has written it
	login := etcdapi.Credentials{CA: n.Secrets.Roots(pki.EtcdCA), Cert: leaf.CertPEM, Key: leaf.KeyPEM.Reveal()}
	if err := r.await(ctx, spec.EtcdMember, startTimeout, func(ctx context.Context) error {
		_, err := etcdapi.Member(ctx, n.Host.Name, r.sandbox.Dial, login)
		return err
	}); err != nil {
		return err
	}
	// etcd keeps the file open. Without a name, not even a power failure leaves it behind.
	if err := os.Remove(filepath.Join(r.sandbox.DataDir(), "member", "snap", "db")); err != nil {
		return err
	}
	var undecryptable []string // A single one would fail every list of Secrets.
	for _, o := range r.Objects {
		if o.KMS {
			undecryptable = append(undecryptable, o.Key)
		}
	}
	err := etcdapi.PrepareCopy(r.running, r.sandbox.Dial, login, undecryptable)
	return cmp.Or(r.Err(), err)
}

// startAPIServer does not wait for the caches, which never fill if an object is unreadable.
func (r *Replica) startAPIServer(ctx context.Context) (err error) {
	config := r.restConfig(components.APIServerPort)
	if r.Client, err = dynamic.NewForConfig(config); err != nil {
		return err
	}
	if r.discovery, err = discovery.NewDiscoveryClientForConfig(config); err != nil {
		return err
	}
	r.run(spec.APIServer)
	return r.await(ctx, spec.APIServer, startTimeout, probe(r.discovery, "/readyz?exclude=informer-sync&exclude=poststarthook/storage-readiness"))
}

// AwaitReady waits until the API server passes all of its readiness checks.
func (r *Replica) AwaitReady(ctx context.Context) error {
	return r.await(ctx, spec.APIServer, readyTimeout, probe(r.discovery, "/readyz"))
}

// StartControllers runs the controllers of Deployments, ReplicaSets, StatefulSets, DaemonSets and ReplicationControllers.
func (r *Replica) StartControllers(ctx context.Context) error {
	client, err := discovery.NewDiscoveryClientForConfig(r.restConfig(components.ControllerManagerPort))
	if err != nil {
		return err
	}
	r.run(spec.ControllerManager)
	return r.await(ctx, spec.ControllerManager, startTimeout, probe(client, "/healthz"))
}

// run starts a component. Its exit stops the whole copy.
func (r *Replica) run(component string) {
	go func() {
		err := r.sandbox.Run(r.running, component, r.config.args[component]...)
		r.stop(exited(component, cmp.Or[error](err, &isolation.ExitError{Status: "exit status 0"})))
	}()
}

// await polls until check succeeds or the copy stops.
func (r *Replica) await(ctx context.Context, component string, timeout time.Duration, check func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.running, cancel)()
	err := health.Wait(ctx, []health.Condition{{Name: component, Check: check, Timeout: timeout}}, "", event.Discard)
	if late, ok := errors.AsType[*health.Error](err); ok {
		err = &ComponentError{component, fmt.Sprintf("not ready after %s: %v", late.Waited.Round(time.Second), late.Err)}
	}
	return cmp.Or(r.Err(), err)
}

var failedCheck = regexp.MustCompile(`(?m)^\[-\]\S+ failed`)

// probe checks a health endpoint.
func probe(client *discovery.DiscoveryClient, uri string) func(context.Context) error {
	return func(ctx context.Context) error {
		body, err := client.RESTClient().Get().RequestURI(uri).MaxRetries(0).DoRaw(ctx)
		if failed := failedCheck.FindAllString(string(body), -1); err != nil && len(failed) > 0 {
			return errors.New(strings.ReplaceAll(strings.Join(failed, ", "), "[-]", "check "))
		}
		return err
	}
}

// fatalLine matches the last words of klog, cobra, package flag, zap and the Go runtime.
var fatalLine = regexp.MustCompile(`(?m)"command failed" err=(.*)|^F\d{4} .*?\] (.*)|^Error: (.*)|^((?:flag provided but|invalid value|panic:) .*)|"level":"(?:fatal|panic)".*?"msg":(.*?),"stacktrace"`)

// exited explains the exit of a component with a line of its output.
func exited(component string, err error) error {
	exit, ok := errors.AsType[*isolation.ExitError](err)
	if !ok {
		return err
	}
	output := strings.TrimSpace(exit.Output)
	line := output[strings.LastIndex(output, "\n")+1:]
	if match := fatalLine.FindStringSubmatch(output); match != nil {
		line = cmp.Or(match[1:]...)
	}
	return &ComponentError{component, strings.TrimSuffix(exit.Status+": "+line, ": ")}
}
