package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// downTime is what taking a cluster down may take, also when the measuring was interrupted.
const downTime = 2 * time.Minute

func measureLocal(ctx context.Context, b *bench) ([]row, error) {
	cold, again, err := b.cluster(ctx, "local", "")
	if err != nil {
		return nil, err
	}
	bare, _, err := b.cluster(ctx, "local", "\n  addons: {metrics: none}\n  network: {networkPolicies: ignore}\n")
	return rows(
		figure("cold up of local.yaml", cold.Seconds(), "s", 0),
		figure("cold up without add-ons", bare.Seconds(), "s", 0),
		figure("up again, 2 hosts", again.Seconds(), "s", 0),
	), err
}

func measureSingle(ctx context.Context, b *bench) ([]row, error) {
	path, err := b.copySpec("local", "single")
	if err != nil {
		return nil, err
	}
	text := "apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: bench-single}\n" +
		"spec: {kubernetes: {version: " + kubernetesVersion + "}, provider: {local: {}}, controlPlane: {replicas: 1}}\n"
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		return nil, err
	}
	c, err := b.coldUp(ctx, path)
	return rows(c.relative("cold up of one local host", "cold", 0.7)), err
}

func measureHA(ctx context.Context, b *bench) ([]row, error) {
	path, err := b.copySpec("local-ha", "local-ha")
	if err != nil {
		return nil, err
	}
	c, err := b.coldUp(ctx, path)
	return rows(c.relative("cold up of local-ha.yaml", "cold", 0.75), c.absolute("up again, 5 hosts", "no-op", "s", 0)), err
}

// coldUp creates and deletes a cluster repeatedly. The median discards a first run that has to build the hosts' base tree.
func (b *bench) coldUp(ctx context.Context, path string) (comparison, error) {
	return b.paired(ctx, b.baseline, b.runs, func(b *bench, into samples) (err error) {
		defer b.down(ctx, path, &err)
		if err := b.timed(ctx, into, "cold", "up", path, "--yes"); err != nil {
			return err
		}
		return b.timed(ctx, into, "no-op", "up", path, "--yes")
	})
}

// rows omits what was not measured.
func rows(all ...row) []row {
	var out []row
	for _, r := range all {
		if !strings.HasPrefix(r.measured, "0.00 ") {
			out = append(out, r)
		}
	}
	return out
}

// cluster brings an example up from nothing and again, under a name of its own, and takes it down.
// From nothing means twice, and the shorter counts: a machine's very first up also makes the tree
// that all its local hosts start from. The spec ends with more.
func (b *bench) cluster(ctx context.Context, example, more string) (cold, again time.Duration, err error) {
	spec, err := b.copySpec(example, example)
	if err != nil {
		return 0, 0, err
	}
	if err := addText(spec, more); err != nil {
		return 0, 0, err
	}
	defer b.down(ctx, spec, &err)
	if cold, err = b.clusterctl(ctx, "up", spec, "--yes"); err != nil {
		return 0, 0, err
	}
	if _, err = b.clusterctl(ctx, "down", spec, "--yes"); err != nil {
		return 0, 0, err
	}
	second, err := b.clusterctl(ctx, "up", spec, "--yes")
	if err != nil {
		return 0, 0, err
	}
	cold = min(cold, second)
	again, err = b.best(ctx, 3, "up", spec, "--yes")
	return cold, again, err
}

func addText(path, text string) error {
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

// down takes a cluster down, also when the measuring was interrupted.
func (b *bench) down(ctx context.Context, spec string, err *error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), downTime)
	defer cancel()
	_, downErr := b.clusterctl(ctx, "down", spec, "--yes")
	*err = errors.Join(*err, downErr)
}

// copySpec copies an example; the copy's cluster has a name of its own and does not meet one that
// somebody has made of the example itself.
func (b *bench) copySpec(example, name string) (string, error) {
	if os.Geteuid() != 0 {
		return "", errors.New("local hosts need root")
	}
	text, err := os.ReadFile(filepath.Join("examples", example+".yaml"))
	if err != nil {
		return "", err
	}
	from := "\n  name: " + example + "\n"
	if strings.Count(string(text), from) != 1 {
		return "", fmt.Errorf("examples/%s.yaml does not name its cluster %s", example, example)
	}
	dir := filepath.Join(b.work, name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	path := filepath.Join(dir, "cluster.yaml")
	return path, os.WriteFile(path, []byte(strings.Replace(string(text), from, "\n  name: bench-"+name+"\n", 1)), 0o644)
}
