// Command cluster manages a kubeadm cluster on local container hosts, for manual tests. It needs root and "make bundle".
//
//	cluster create DIR [FLAGS]  create or replace the cluster that is named after DIR, and print how to reach it
//	cluster destroy DIR         delete it
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"

	"clusterctl/e2e/kubeadm"
	"clusterctl/provision/timescale"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "cluster:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	o := kubeadm.Options{Log: slog.Default()}
	flags := flag.NewFlagSet("cluster create|destroy DIR", flag.ExitOnError)
	flags.StringVar(&o.Version, "kubernetes", "v1.37.4", "Kubernetes `version`")
	flags.IntVar(&o.ControlPlanes, "control-planes", 1, "`number` of control-plane nodes")
	flags.IntVar(&o.Workers, "workers", 1, "`number` of workers")
	flags.BoolVar(&o.ExternalEtcd, "external-etcd", false, "run etcd on a dedicated host")
	flags.BoolVar(&o.Spare, "spare", false, "also create a host that can be added after the adoption")
	flags.BoolVar(&o.Encrypt, "encrypt", false, "encrypt Secrets with aescbc")
	flags.StringVar(&o.ClusterConfiguration, "config", "", "`YAML` to merge into the ClusterConfiguration")
	flags.Func("lived-in", "apply the edits that a `seed` selects; 0 selects all", func(text string) error {
		seed, err := strconv.ParseUint(text, 10, 64)
		o.Edits = kubeadm.LivedIn(seed)
		return err
	})
	flags.Func("machine", "use the existing host that this `JSON` describes, in the format of inventory.json, as the only node", func(text string) error {
		return json.Unmarshal([]byte(text), &o.Machine)
	})
	scale := flags.Int("timeout-scale", 1, "`factor` for the time limits")
	fix := flags.Bool("fix", false, "resolve the edits that block \"spec import\"")
	withTenant := flags.Bool("tenant", false, "deploy a StatefulSet on local volumes")
	if len(args) < 2 || args[0] != "create" && args[0] != "destroy" {
		flags.Usage()
		return errors.New("expected create or destroy, and a directory")
	}
	if err := flags.Parse(args[2:]); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	ctx = timescale.NewContext(ctx)
	timescale.Raise(ctx, *scale)
	c, err := open(ctx, args[1], o)
	if err != nil {
		return err
	}
	if args[0] == "destroy" {
		return c.Destroy(ctx)
	}
	defer describe(c) // The hosts stay after an error too.
	if err = c.Create(ctx); err == nil && *fix {
		err = c.Fix(ctx, c.Nodes(), func(e kubeadm.Edit) kubeadm.Obstacle { return e.Import })
	}
	if err != nil || !*withTenant {
		return err
	}
	_, err = c.DeployTenant(ctx)
	return err
}

func open(ctx context.Context, dir string, o kubeadm.Options) (*kubeadm.Cluster, error) {
	var err error
	if o.Dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	o.Name = "kubeadm-" + filepath.Base(o.Dir)
	if o.Cache = os.Getenv("CLUSTERCTL_CACHE"); o.Cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return nil, err
		}
		o.Cache = filepath.Join(user, "clusterctl")
	}
	return kubeadm.New(ctx, o)
}

func describe(c *kubeadm.Cluster) {
	for _, h := range c.Inventory.Hosts {
		fmt.Printf("%-18s %s\n", h.Name, h.Address)
	}
	fmt.Printf("%-18s %s\n", "endpoint", c.Endpoint)
	fmt.Printf("ssh -i %s -o UserKnownHostsFile=%s root@%s\n", c.KeyPath, c.KnownHostsPath, c.Inventory.Hosts[0].Address)
	fmt.Printf("%s --kubeconfig %s get nodes\n", c.KubectlPath(), c.Kubeconfig)
}
