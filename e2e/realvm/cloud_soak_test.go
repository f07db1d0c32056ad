//go:build soak

package realvm

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"clusterctl/e2e/apicheck"
	"clusterctl/e2e/harness"
	"clusterctl/e2e/standin"
	"clusterctl/provision/cloud"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// TestMain is also the mock cloud plugin.
//
//suite:make pulumi vm-deps
func TestMain(m *testing.M) {
	standin.Main()
	os.Exit(m.Run())
}

// mockCloud is the cloud provider with Pulumi and a mock plugin. Its only machine is a VM.
type mockCloud struct {
	provider *cloud.Provider
	spec     *spec.Cluster
	world    *standin.World
	ssh      sshhost.Options
	vm       atomic.Pointer[vm]
	host     inventory.Host
}

func newCloud(t *testing.T, plugin, version string, tokens []string, settings string) *mockCloud {
	t.Helper()
	dir := t.TempDir()
	c, home, fieldsPath := &mockCloud{world: &standin.World{Dir: t.TempDir()}}, filepath.Join(dir, "pulumi"), filepath.Join(dir, "fields.json")
	self, err := os.Executable()
	must(t, err)
	must(t, standin.Install(self, home, plugin, version))
	must(t, os.Symlink(filepath.Join(apicheck.CacheDir(t), "pulumi", "bin"), filepath.Join(home, "bin")))
	fields, err := standin.RealFields(t.Context(), "../standin/sdk", plugin, tokens)
	must(t, err)
	must(t, fields.Write(fieldsPath))
	c.spec, err = spec.Parse(filepath.Join(dir, "dev.yaml"), []byte(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`}
  provider:
    `+settings+`
      userData: "#!/bin/sh\necho ran >>/var/lib/user-data"
  controlPlane: {replicas: 1}
`))
	must(t, err)
	c.ssh = sshhost.Options{Home: dir, Dial: c.dial}
	c.provider = cloud.New(cloud.Options{StateDir: filepath.Join(dir, "state"), CacheDir: dir, SSH: c.ssh, Env: append(standin.Offline(),
		standin.DirVariable+"="+c.world.Dir, standin.FieldsVariable+"="+fieldsPath, "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION=true")})
	return c
}

// dial reaches the VM only at the address that the provider has given it.
func (c *mockCloud) dial(ctx context.Context, network, address string) (net.Conn, error) {
	v := c.vm.Load()
	if v == nil || address != net.JoinHostPort(v.address, "22") {
		return nil, fmt.Errorf("no machine has the address %s", address)
	}
	return new(net.Dialer).DialContext(ctx, network, v.sshd)
}

// await returns the first resource of a type.
func (c *mockCloud) await(t *testing.T, typ string) (found standin.Thing) {
	t.Helper()
	harness.Eventually(t, 3*time.Minute, "the provider creates "+typ, func(context.Context) error {
		things, err := c.world.Things()
		i := slices.IndexFunc(things, func(th standin.Thing) bool { return th.Type == typ })
		if i < 0 {
			return errors.Join(err, os.ErrNotExist)
		}
		found = things[i]
		return nil
	})
	return found
}

// up runs the provider's part of "up", and boots the machine that it creates. The provider returns when the machine has
// proven its host key, mounted its etcd disk and run its user data.
func (c *mockCloud) up(t *testing.T, machineType string, boot func(standin.Thing) vm) vm {
	t.Helper()
	began, done := time.Now(), make(chan struct{})
	go func() {
		defer close(done)
		inv, err := c.provider.Ensure(t.Context(), c.spec, event.Discard)
		if err != nil {
			t.Error(err)
			return
		}
		c.host = inv.Hosts[0]
	}()
	t.Cleanup(func() { <-done })
	v := boot(c.await(t, machineType))
	c.vm.Store(&v)
	if <-done; t.Failed() {
		t.FailNow()
	}
	t.Logf("the machine is ready after %v", time.Since(began).Round(time.Second))
	return v
}

// shell runs a script as root. The login accepts only the host key that the provider has recorded.
func (c *mockCloud) shell(ctx context.Context, script string) (string, error) {
	fleet := sshhost.NewFleet(c.ssh)
	defer func() { _ = fleet.Close() }()
	h := fleet.Open(c.host)
	defer func() { _ = h.Close() }()
	result, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", script}, Root: true})
	return strings.TrimSpace(string(result.Stdout)), err
}

// awaitCloudInit ends a script if a module of cloud-init fails.
const awaitCloudInit = `exec 2>&1; until [ -e /run/cloud-init/result.json ]; do sleep 1; done
grep -qF '"errors": []' /run/cloud-init/result.json || { cat /run/cloud-init/result.json; exit 1; }
`

// verify compares the output of scripts. It adds those that apply to every cloud.
func (c *mockCloud) verify(t *testing.T, outputs map[string]string) {
	t.Helper()
	maps.Copy(outputs, map[string]string{
		"hostname": "dev-cp-1", "cat /var/lib/user-data": "ran",
		"findmnt --noheadings --output LABEL /var/lib/etcd":                                          "etcd",
		"df --block-size=G --output=size / | awk 'NR == 2 { print ($1 + 0 > 45 ? \"grown\" : $1) }'": "grown",
		"cut -d ' ' -f 2 /etc/template-key.pub /etc/ssh/ssh_host_ed25519_key.pub | uniq | wc -l":     "2",
	})
	scripts := slices.Sorted(maps.Keys(outputs))
	out, err := c.shell(t.Context(), awaitCloudInit+strings.Join(scripts, "; echo ---; ")) // A login takes an emulated CPU several seconds.
	results := strings.Split(out, "---")
	if len(results) != len(scripts) {
		t.Fatalf("%v\n%s", err, out)
	}
	for i, script := range scripts {
		if got := strings.TrimSpace(results[i]); got != outputs[script] {
			t.Errorf("%s: got %q, want %q", script, got, outputs[script])
		}
	}
}

// size returns a number in a resource's nested inputs.
func size(disk any, field string) int64 { return int64(disk.(map[string]any)[field].(float64)) }
