package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"k8s.io/client-go/kubernetes"

	"clusterctl/e2e/kubeadm"
	"clusterctl/phases/state"
)

const creation, minorUpgrade, renewal = "creation", "minor upgrade", "certificate renewal"

// measureKubeadm alternates between clusterctl and kubeadm on three control planes and two workers.
func measureKubeadm(ctx context.Context, b *bench) (out []row, err error) {
	c := comparison{samples{}, samples{}, "kubeadm"}
	for range b.runs {
		if err := inOrder(func() error { return b.ownLife(ctx, c.current) }, func() error { return b.kubeadmLife(ctx, c.baseline) }); err != nil {
			return nil, err
		}
	}
	for _, work := range []string{creation, minorUpgrade, renewal} {
		if out = append(out, c.relative(work, work, 0.5), c.absolute(work+cpuTime, work+cpuTime, "s", 0)); work == creation {
			continue
		}
		r := samples{"failed": c.current[work+failed], "requests": c.current[work+requests]}.failedRequests()
		r.measured += fmt.Sprintf(" (kubeadm: %.0f of %.0f)", c.baseline.sum(work+failed), c.baseline.sum(work+requests))
		out = append(out, r)
	}
	return out, nil
}

func (b *bench) ownLife(ctx context.Context, into samples) error {
	return b.withFormerSpec(ctx, "peer", func(path string) error {
		phase := func(name string) func() error {
			return func() error { return b.command("up", path, "--phase", name)(ctx) }
		}
		serving := func(quantity string, args ...string) error {
			return withClient(state.Open(path, "bench-peer"), func(api kubernetes.Interface) error { return into.cost(ctx, quantity, api, b.command(args...)) })
		}
		return inOrder(
			func() error { return addText(path, "  addons: {metrics: none}\n") }, // kubeadm installs no metrics-server.
			phase("os"), phase("bundle"),
			func() error { return into.cost(ctx, creation, nil, b.command("up", path)) },
			func() error { return edit(path, formerVersion, kubernetesVersion) },
			func() error { return b.command("upgrade", path, "--pause-after", "bundle")(ctx) },
			func() error { return serving(minorUpgrade, "upgrade", path) },
			func() error { return serving(renewal, "certs", "rotate", path) },
		)
	})
}

func (b *bench) kubeadmLife(ctx context.Context, into samples) (err error) {
	options := kubeadm.Options{Name: "bench-kubeadm", Dir: filepath.Join(b.work, "kubeadm"), Cache: b.cache, Version: formerVersion, ControlPlanes: 3, Workers: 2}
	if b.verbose {
		options.Log = slog.New(slog.NewTextHandler(os.Stderr, nil))
	}
	k, err := kubeadm.New(ctx, options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, k.Destroy(context.WithoutCancel(ctx))) }()
	var api kubernetes.Interface
	return inOrder(
		func() error { return k.Prepare(ctx) },
		func() error { return into.cost(ctx, creation, nil, k.Bootstrap) },
		func() error { return k.Stage(ctx, kubernetesVersion) },
		func() (err error) { api, err = k.Client(); return err },
		func() error { return into.cost(ctx, minorUpgrade, api, k.Upgrade) },
		func() error { return into.cost(ctx, renewal, api, k.RenewCertificates) },
	)
}
