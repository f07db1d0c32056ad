// Command clusterctl-vip assigns a virtual IP address to one control-plane host whose API server is ready.
package main

import (
	"context"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/transport"
	"k8s.io/klog/v2"
)

// version is set by the linker.
var version = "unknown"

type options struct {
	kubeconfig, node, lease string
	virtualIP, nodeIP       netip.Addr
}

func main() {
	var o options
	flag.StringVar(&o.kubeconfig, "kubeconfig", "", "kubeconfig `file` for this host's API server")
	flag.StringVar(&o.node, "node-name", "", "`name` of this host")
	flag.StringVar(&o.lease, "lease", "", "`name` of the Lease in kube-system")
	flag.TextVar(&o.virtualIP, "address", netip.Addr{}, "virtual IPv4 `address`")
	flag.TextVar(&o.nodeIP, "node-ip", netip.Addr{}, "this host's IPv4 `address`; the virtual IP is added to the same network interface")
	showVersion := flag.Bool("version", false, "print the version and exit")
	flag.Parse()
	if *showVersion {
		fmt.Println("clusterctl-vip", version)
		return
	}
	if o.kubeconfig == "" || o.node == "" || o.lease == "" || !o.virtualIP.Is4() || !o.nodeIP.Is4() || o.virtualIP == o.nodeIP {
		flag.Usage()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, o); err != nil {
		klog.ErrorS(err, "Exiting")
		klog.FlushAndExit(klog.ExitFlushTimeout, 1)
	}
}

func run(ctx context.Context, o options) error {
	transport.CertCallbackRefreshDuration = 10 * time.Second
	config, err := clientcmd.BuildConfigFromFlags("", o.kubeconfig)
	if err != nil {
		return fmt.Errorf("read kubeconfig: %w", err)
	}
	config.QPS = -1 // The election sets the pace.
	client, err := coordinationv1.NewForConfig(config)
	if err != nil {
		return err
	}
	addr, err := openAddress(o.virtualIP, o.nodeIP)
	if err != nil {
		return err
	}
	if err := addr.Remove(); err != nil {
		return err
	}
	if _, err := daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
		return err
	}
	e := &elector{leases: client.Leases(metav1.NamespaceSystem), name: o.lease, identity: o.node, addr: addr}
	go func() { e.fail(addr.listen(e.observe)) }()
	// With an external etcd, the etcd checks fail on every API server when one member dies. Reading the Lease verifies access to etcd instead.
	return e.campaign(ctx, func(ctx context.Context) error {
		return client.RESTClient().Get().AbsPath("/readyz").Param("exclude", "etcd").Param("exclude", "etcd-readiness").MaxRetries(0).Do(ctx).Error()
	})
}
