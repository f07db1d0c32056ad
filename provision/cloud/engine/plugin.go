package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"clusterctl/provision/file"
	"clusterctl/provision/remedy"

	"github.com/opencontainers/go-digest"
	"github.com/pulumi/pulumi/sdk/v3/go/common/util/cmdutil"
)

// Plugin is a Pulumi provider plugin. It runs with the cloud credentials.
type Plugin struct{ Name, Version string }

// digestPath holds the digest of the plugin's executable for this platform.
func (e *Engine) digestPath(p Plugin) string {
	return filepath.Join(e.o.Dir, "digests", fmt.Sprintf("%s-v%s-%s-%s", p.Name, p.Version, runtime.GOOS, runtime.GOARCH))
}

// enabled reports whether a Pulumi environment variable is true.
func (e *Engine) enabled(variable string) bool {
	return cmdutil.IsTruthy(cmp.Or(e.environment(place{})[variable], os.Getenv(variable)))
}

// executable returns the file that Pulumi runs for a plugin. It may not exist.
func (e *Engine) executable(p Plugin) string {
	name := "pulumi-resource-" + p.Name
	if !e.enabled("PULUMI_IGNORE_AMBIENT_PLUGINS") {
		for _, candidate := range []string{filepath.Join(filepath.Dir(e.o.CLI), name), name} {
			if path, err := exec.LookPath(candidate); err == nil {
				return path
			}
		}
	}
	return filepath.Join(e.o.Home, "plugins", "resource-"+p.Name+"-v"+p.Version, name)
}

func digestOf(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	d, err := digest.SHA256.FromReader(f)
	return d.String(), err
}

// RecordPlugin stores the digest of an installed plugin, unless one is stored already.
func (e *Engine) RecordPlugin(p Plugin) error {
	path := e.digestPath(p)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	have, err := digestOf(e.executable(p))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // Pulumi reports a missing plugin
	}
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o700)
	}
	if err == nil {
		err = file.Write(path, []byte(have+"\n"), 0o600)
	}
	if err != nil {
		return fmt.Errorf("cannot record the digest of the Pulumi plugin: %w", err)
	}
	return nil
}

// VerifyPlugin refuses a plugin that differs from its recorded digest. It downloads a missing plugin first, because
// Pulumi would run it immediately after downloading it.
func (e *Engine) VerifyPlugin(ctx context.Context, p Plugin) error {
	recorded, err := os.ReadFile(e.digestPath(p))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot read the digest of the Pulumi plugin: %w", err)
	}
	path := e.executable(p)
	have, err := digestOf(path)
	if errors.Is(err, fs.ErrNotExist) {
		if err := e.install(ctx, p); err != nil {
			return err
		}
		have, err = digestOf(path)
	}
	if err != nil {
		return fmt.Errorf("cannot verify the Pulumi plugin: %w", err)
	}
	if want := strings.TrimSpace(string(recorded)); have != want {
		return remedy.With(remedy.Refuse("the Pulumi plugin %s has the digest %s, but this cluster recorded %s", path, have, want),
			remedy.Do("reinstall the plugin from a trusted source").Then("to trust this file instead, delete %s", e.digestPath(p)))
	}
	return nil
}

func (e *Engine) install(ctx context.Context, p Plugin) error {
	env := append([]string{"PULUMI_HOME=" + e.o.Home, "PULUMI_SKIP_UPDATE_CHECK=true"}, e.o.Env...)
	cli, err := findCommand(ctx, e.o.CLI, env)
	if err != nil {
		return err
	}
	failed := &PluginError{Name: p.Name, Version: "v" + p.Version, Home: e.o.Home, CLI: cli.path, Text: "automatic downloads are disabled"}
	if e.enabled("PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION") {
		return failed
	}
	if _, stderr, _, err := cli.Run(ctx, "", nil, nil, nil, nil, "plugin", "install", "resource", p.Name, "v"+p.Version, "--exact"); err != nil {
		failed.Text = cmp.Or(strings.TrimSpace(stderr), err.Error())
		return failed
	}
	return nil
}
