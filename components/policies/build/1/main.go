// Command clusterctl-policies has a host's kernel enforce the NetworkPolicies of its cluster for the pods there. The
// rules are a table of nftables, which works while the program is stopped, restarted or replaced. It also tells the
// host's tunnel filter the addresses of the cluster's nodes.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/transport"
	"k8s.io/klog/v2"
)

// version is set by the linker.
var version = "unknown"

// certificateEvery is how often the client looks whether the file of its certificate has changed.
const certificateEvery = 10 * time.Second

func main() {
	kubeconfig := flag.String("kubeconfig", "", "kubeconfig `file`")
	node := flag.String("node-name", "", "`name` of this host's node")
	ignore := flag.Bool("ignore", false, "ignore all NetworkPolicies instead of enforcing them")
	guard := flag.String("guard", "", "block TCP connections from pods to the cloud metadata server at this `address`, except on port 53 (DNS)")
	healthz := flag.String("healthz-address", "", "`address` of /readyz and /metrics, such as 127.0.0.1:10242 (default: disabled)")
	showVersion := flag.Bool("version", false, "print the version and exit")
	flag.Parse()
	if *showVersion {
		fmt.Println("clusterctl-policies", version)
		return
	}
	if !*ignore && (*kubeconfig == "" || *node == "") {
		fmt.Fprintln(os.Stderr, "clusterctl-policies: both --kubeconfig and --node-name are required")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	h := &health{problem: errors.New("the API server has not responded yet")}
	err := h.serve(ctx, *healthz)
	var client kubernetes.Interface
	if err == nil && *kubeconfig != "" {
		client, err = connect(*kubeconfig)
	}
	if err == nil && client != nil {
		err = learnPeers(ctx, client)
	}
	switch {
	case err != nil:
	case *ignore:
		rules := new(table)
		keep(ctx, h, nil, nil, func(ctx context.Context) (int, error) { return 0, rules.withoutPolicies(ctx, *guard) })
	default:
		err = enforce(ctx, client, *node, *guard, h)
	}
	if err != nil {
		klog.ErrorS(err, "Exiting")
		klog.FlushAndExit(klog.ExitFlushTimeout, 1)
	}
}

func connect(kubeconfig string) (kubernetes.Interface, error) {
	transport.CertCallbackRefreshDuration = certificateEvery
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("cannot read the kubeconfig: %w", err)
	}
	config.ContentType = runtime.ContentTypeProtobuf
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("cannot use the kubeconfig %s: %w", kubeconfig, err)
	}
	return client, nil
}

// learnPeers keeps the tunnel filter up to date in the background, whether or not policies are enforced.
func learnPeers(ctx context.Context, client kubernetes.Interface) error {
	learner, err := newPeerLearner(client, peersPath)
	if err != nil {
		return err
	}
	go learner.run(ctx)
	return nil
}

// enforce runs until ctx ends. An error means that the program was started wrongly; everything else is tried again.
func enforce(ctx context.Context, client kubernetes.Interface, node, guarded string, h *health) error {
	e, err := newEnforcer(client, node, "/var/lib/cni/results", h)
	if err != nil {
		return err
	}
	e.guarded = guarded
	e.run(ctx)
	return nil
}
