package bundle

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"clusterctl/components/bundle/recipes"
	"clusterctl/components/release"
	"clusterctl/provision/file"
)

const pulumiModule = "github.com/pulumi/pulumi/pkg/v3"

// CheckPulumi is CheckBuild for BuildPulumi.
func CheckPulumi(ctx context.Context, root string) (time.Duration, error) {
	_, err := pulumiToolchain(ctx, root)
	return wallTime(compileTime["pulumi"]), err
}

func pulumiToolchain(ctx context.Context, root string) (toolchain, error) {
	tools, err := findToolchain(ctx, runtime.GOOS, runtime.GOARCH)
	if err != nil {
		return tools, err
	}
	return tools, tools.checkModules("the Pulumi CLI", filepath.Join(root, recipes.PulumiDir))
}

// BuildPulumi builds the Pulumi CLI for this machine from the recipes below root, checks its version and installs it
// atomically at path. It is not part of a bundle, because it never runs on hosts.
func BuildPulumi(ctx context.Context, root, path string, progress func(Event)) error {
	tools, err := pulumiToolchain(ctx, root)
	if err != nil {
		return err
	}
	dir := filepath.Join(root, recipes.PulumiDir)
	version, err := requiredVersion(dir, pulumiModule)
	if err != nil {
		return err
	}
	if path, err = filepath.Abs(path); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	scratch, err := os.MkdirTemp(filepath.Dir(path), "pending-")
	if err != nil {
		return err
	}
	defer func() { _ = file.RemoveTree(scratch) }()
	binary := filepath.Join(scratch, "binary")
	a := release.Artifact{Package: pulumiModule + "/cmd/pulumi", Stamps: []release.Stamp{{Symbol: "github.com/pulumi/pulumi/sdk/v3/go/common/version.Version", Value: version}}}
	t := &track{event: Event{Component: "pulumi", Artifact: "pulumi"}, started: time.Now(), report: progress}
	t.step(StepBuild)
	if err := t.long(ctx, func(ctx context.Context) error { return tools.compile(ctx, dir, a, binary) }); err != nil {
		return err
	}
	t.step(StepCheck)
	cmd := exec.CommandContext(ctx, binary, "version")
	cmd.Env = append(cmd.Environ(), "PULUMI_SKIP_UPDATE_CHECK=true", "PULUMI_HOME="+scratch)
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("cannot run the Pulumi CLI that was just built: %w", err)
	}
	if got := strings.TrimSpace(string(out)); got != version {
		return fmt.Errorf("the Pulumi CLI reports version %q, expected %s", got, version)
	}
	if err := file.Sync(binary); err != nil {
		return err
	}
	if err := os.Rename(binary, path); err != nil {
		return err
	}
	t.step(StepDone)
	return nil
}
