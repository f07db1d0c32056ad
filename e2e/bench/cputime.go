package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"
)

// measureCPUTime compares the CPU time of the whole machine with that of the latest release, which runs its own host programs.
func measureCPUTime(ctx context.Context, current *bench) (out []row, err error) {
	const idle, trust = "idle cluster", "trusting a new CA"
	c, err := current.paired(ctx, current.latest, current.runs, func(b *bench, into samples) error {
		if b != current && b.cache == current.cache {
			if err := b.buildOwnBundles(ctx); err != nil {
				return err
			}
		}
		return b.withFormerSpec(ctx, "cpu", func(path string) error {
			rest := func(ctx context.Context) error { pass(ctx, 15*time.Second); return ctx.Err() }
			return inOrder(
				func() error { return into.cost(ctx, creation, nil, b.command("up", path)) },
				func() error { return rest(ctx) },
				func() error { return into.cost(ctx, idle, nil, rest) },
				func() error { return edit(path, formerVersion, kubernetesVersion) },
				func() error { return into.cost(ctx, minorUpgrade, nil, b.command("upgrade", path)) },
				func() error { return into.cost(ctx, trust, nil, b.command("certs", "rotate", path, "--ca", "cluster")) },
			)
		})
	})
	for _, work := range []string{creation, minorUpgrade, trust} {
		out = append(out, c.relative(work+cpuTime, work+cpuTime, 0.75), c.absolute(work, work, "s", 0))
	}
	return rows(append(out, c.relative(idle+cpuTime, idle+cpuTime, 0.6))...), err
}

// ownCache links all of a cache into another, and builds a release's bundles there. Unchanged components are reused.
const ownCache = `shared=$1 program=$2; shift 2
if [ ! -d "$CLUSTERCTL_CACHE" ]; then
  mkdir "$CLUSTERCTL_CACHE"; ln -s "$shared"/* "$CLUSTERCTL_CACHE"; rm "$CLUSTERCTL_CACHE/bundles"; cp -al "$shared/bundles" "$CLUSTERCTL_CACHE"
fi
for version; do "$program" bundle build --kubernetes "$version"; done`

// buildOwnBundles needs a binary that lies in its checkout.
func (b *bench) buildOwnBundles(ctx context.Context) error {
	cmd := exec.CommandContext(ctx, "sh", "-ec", ownCache, "sh", b.cache, b.program, formerVersion, kubernetesVersion)
	b.cache += "-" + latestCommit
	cmd.Dir = filepath.Dir(b.program)
	cmd.Env = append(cmd.Environ(), "CLUSTERCTL_CACHE="+b.cache)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot build the bundles of %s: %w\n%s", latestCommit, err, out)
	}
	return nil
}
