package cli

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"time"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// pendingBuild is something that a cluster needs and this machine can build from the recipes below root.
type pendingBuild struct {
	title   string
	missing error // reported if it is not built
	check   func(root string) (time.Duration, error)
	run     func(root string) error
}

// buildMissing offers to build the bundles, parts and Pulumi CLI that the spec needs and this machine lacks.
func (s *session) buildMissing(ctx context.Context) error {
	if err := errors.Join(checkRelease(s.Spec), inputs.CheckFormat(s.State)); err != nil {
		return err
	}
	if text := caveat(s.Spec.Spec.Kubernetes.Version); text != "" {
		s.notice("", text)
	}
	store, err := bundleDir(s.bundleDir)
	if err != nil {
		return err
	}
	bundles, err := s.pendingBundles(ctx, store)
	if err != nil {
		return err
	}
	if p, ok := s.Provider.(interface{ CheckPrerequisites() error }); ok && len(bundles) > 0 {
		if err := p.CheckPrerequisites(); err != nil {
			return err
		}
	}
	pulumi, err := s.pendingPulumi(ctx)
	if pending := append(bundles, pulumi...); err == nil && len(pending) > 0 {
		return s.offer(ctx, store, pending)
	}
	return err
}

// caveat returns what a user must know before installing a Kubernetes version, or "".
func caveat(version string) string {
	switch {
	case release.IsPrerelease(version):
		return "Kubernetes " + version + " is a pre-release; upstream does not support it in production"
	case !release.Tested(version):
		return "Kubernetes " + version + " is untested with this version of clusterctl"
	}
	return ""
}

// offer checks all prerequisites, asks once, and builds.
func (o *clusterOptions) offer(ctx context.Context, store string, pending []pendingBuild) error {
	var titles []string
	var missing error
	for _, p := range pending {
		titles, missing = append(titles, p.title), errors.Join(missing, p.missing)
	}
	if o.publisher.Repository != "" { // The user expects a download.
		o.notice("", "warning: "+missing.Error())
	}
	root, err := sourceRoot("", store)
	if err != nil {
		return fmt.Errorf("%w\n%v", missing, err) // not a usage error of this command
	}
	var total time.Duration
	var problems error
	for _, p := range pending {
		estimate, err := p.check(root)
		total, problems = total+estimate, errors.Join(problems, err)
	}
	if problems != nil {
		return fmt.Errorf("cannot build %s:\n%w", strings.Join(titles, " and "), problems)
	}
	if !o.yes && !o.streams.IsTerminal() {
		return remedy.With(missing, remedy.Do("or pass --yes to build automatically"))
	}
	work := fmt.Sprintf("%s (about %.0f min with an empty Go cache)", strings.Join(titles, " and "), math.Ceil(total.Minutes()))
	if err := o.Confirm(ctx, "Build "+work+"?"); err != nil {
		return errors.Join(missing, err)
	}
	o.notice("", "building "+work)
	for _, p := range pending {
		if err := p.run(root); err != nil {
			return err
		}
	}
	return nil
}

// buildProgress reports through notices, so that JSON output stays JSON.
func (o *clusterOptions) buildProgress(e bundle.Event) {
	if e.Step == bundle.StepResolve || e.Step == bundle.StepBuild || e.Step == bundle.StepDone {
		o.notice("", progressLine(e))
	}
}

// pendingBundles returns nothing if spec.bundle is set: such a cluster runs only what that registry's publisher built.
func (s *session) pendingBundles(ctx context.Context, store string) ([]pendingBuild, error) {
	if s.Spec.Spec.Bundle != nil {
		return nil, nil
	}
	byArch := map[string]*pendingBuild{}
	for _, arch := range release.Architectures() {
		if s.Spec.Spec.Provider.Local != nil && arch != runtime.GOARCH {
			continue
		}
		p, err := s.pendingBundle(ctx, store, arch)
		if err != nil {
			return nil, err
		}
		if p == nil { // preflight reports hosts of another architecture
			return nil, nil
		}
		byArch[arch] = p
	}
	archs, err := s.hostArchitectures(ctx)
	var out []pendingBuild
	for _, arch := range archs {
		if p := byArch[arch]; p != nil {
			out = append(out, *p)
		}
	}
	return out, err
}

// pendingBundle returns nil if the store's bundle has everything that the spec needs.
func (s *session) pendingBundle(ctx context.Context, store, arch string) (*pendingBuild, error) {
	r, err := release.For(s.Spec.Spec.Kubernetes.Version)
	if err != nil {
		return nil, err
	}
	b, missing := s.orFromCluster(s.orPublished(s.localBundle, false))(r.Kubernetes, arch)
	if _, absent := errors.AsType[*bundle.NotBuiltError](missing); missing != nil && !absent {
		return nil, missing
	}
	artifacts, err := cluster.MissingArtifacts(s.Spec, b)
	if err != nil || len(artifacts) == 0 {
		return nil, err
	}
	if b != nil && b.Remote() { // Only a local bundle can be extended.
		if b, err = s.Bundles.Source(r.Kubernetes, arch); err != nil {
			return nil, err
		}
	}
	options := bundle.Options{Dir: store, Kubernetes: r.Kubernetes, OS: "linux", Arch: arch, Extend: b != nil, Progress: s.buildProgress}
	options.Warn = func(text string) { s.notice("", "warning: "+text) }
	for _, name := range artifacts {
		if part := r.PartOf(name); part == "" {
			options.Extend = false
		} else if !slices.Contains(options.With, part) {
			options.With = append(options.With, part)
		}
	}
	title := fmt.Sprintf("the Kubernetes %s bundle for %s", r.Kubernetes, arch)
	var with []string
	if len(options.With) > 0 {
		with = []string{"--with", strings.Join(options.With, ",")}
	}
	if b != nil {
		missing = remedy.With(fmt.Errorf("%s lacks %s", title, strings.Join(artifacts, ", ")), remedy.Do("build the bundle again").Run(b.BuildCommand()...).Args(with...))
	}
	if options.Extend {
		title = strings.Join(options.With, ", ") + " support in " + title
	}
	return &pendingBuild{
		title: title, missing: missing,
		check: func(root string) (time.Duration, error) {
			options.Root = root
			return bundle.CheckBuild(ctx, options)
		},
		run: func(root string) error {
			options.Root = root
			_, err := bundle.Build(ctx, options)
			return err
		},
	}, nil
}

// hostArchitectures queries existing hosts, which also reveals a failing login before a long build.
// Cloud hosts are assumed to have the architectures that were last applied, or amd64.
func (s *session) hostArchitectures(ctx context.Context) ([]string, error) {
	if s.Spec.Spec.Provider.Local != nil {
		return []string{runtime.GOARCH}, nil
	}
	if s.Spec.Spec.Provider.SSH == nil {
		id, _, err := s.State.Identity()
		var archs []string
		for _, b := range id.Bundles {
			archs = append(archs, b.Arch)
		}
		if len(archs) == 0 {
			archs = []string{"amd64"}
		}
		return slices.Compact(slices.Sorted(slices.Values(archs))), err
	}
	inv, err := s.Provider.Inventory(ctx, s.Spec)
	if err != nil {
		return nil, err
	}
	archs := make([]string, len(inv.Hosts))
	err = fanout.Each(ctx, s.parallel, inv.Hosts, func(i int, h inventory.Host) error {
		connection := s.Login(h)
		defer func() { _ = connection.Close() }()
		out, err := connection.Run(ctx, host.Cmd{Args: []string{"uname", "-m"}})
		archs[i] = map[string]string{"x86_64": "amd64", "aarch64": "arm64"}[strings.TrimSpace(string(out.Stdout))]
		if h.Role == inventory.Worker { // up skips an unreachable worker
			return nil
		}
		return err
	})
	return slices.Compact(slices.Sorted(slices.Values(archs))), err
}

func (s *session) pendingPulumi(ctx context.Context) ([]pendingBuild, error) {
	if s.Spec.Spec.Provider.Cloud() == nil {
		return nil, nil
	}
	path, err := pulumiPath()
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(path); err == nil {
		return nil, nil
	}
	if _, err := exec.LookPath("pulumi"); err == nil {
		return nil, nil
	}
	return []pendingBuild{{
		title: "the Pulumi CLI", missing: &engine.MissingError{Built: path},
		check: func(root string) (time.Duration, error) { return bundle.CheckPulumi(ctx, root) },
		run:   func(root string) error { return bundle.BuildPulumi(ctx, root, path, s.buildProgress) },
	}}, nil
}
