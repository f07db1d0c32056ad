//go:build soak

package cloud

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/standin"
	"clusterctl/provision"
	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/event"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// TestMain is also the stand-in for the cloud's plugin: the engine runs this program under its name.
//
//suite:make pulumi
func TestMain(m *testing.M) {
	standin.Main()
	os.Exit(m.Run())
}

// bench is a cluster with the real engine in a cloud that a directory stands in for. Its hosts
// have addresses only; an SSH server of this process answers for all of them.
type bench struct {
	*Provider
	t     *testing.T
	of    cloudCase
	world *standin.World
	dir   string
}

func newBench(t *testing.T, of cloudCase) *bench {
	t.Helper()
	cache := os.Getenv("CLUSTERCTL_CACHE")
	if cache == "" {
		dir, err := os.UserCacheDir()
		if err != nil {
			t.Fatal(err)
		}
		cache = filepath.Join(dir, "clusterctl")
	}
	cli := filepath.Join(cache, "pulumi", "bin", "pulumi")
	if _, err := os.Stat(cli); err != nil {
		t.Fatalf("%v; run: make pulumi", err)
	}
	b := &bench{t: t, of: of, dir: t.TempDir(), world: &standin.World{Dir: t.TempDir()}}
	home := filepath.Join(b.dir, "cache", "pulumi")
	if err := errors.Join(os.MkdirAll(filepath.Join(home, "bin"), 0o700), os.Symlink(cli, filepath.Join(home, "bin", "pulumi"))); err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := standin.Install(self, home, of.pkg, of.version); err != nil {
		t.Fatal(err)
	}
	var server *hosttest.Server
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, server.Addr().String())
	}
	server = hosttest.NewServer(t, hosttest.ServerOptions{
		Dial: dial, Exec: func(s hosttest.Session) int { return b.world.Answer(s, server.HostKeys()) },
	})
	b.Provider = New(Options{
		StateDir: filepath.Join(b.dir, "state"), CacheDir: filepath.Join(b.dir, "cache"), SSH: sshhost.Options{Dial: dial, Home: b.dir},
		Env: append(standin.Offline(), standin.DirVariable+"="+b.world.Dir, standin.FieldsVariable+"="+of.fieldsFile(t), "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION=true"),
	})
	return b
}

// cluster is a small spec; more goes below the provider's settings.
func (b *bench) cluster(controlPlanes, workers int, more string) *spec.Cluster {
	b.t.Helper()
	s, err := spec.Parse(filepath.Join(b.dir, "dev.yaml"), []byte(fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider:
    %s:
      user: root%s
      %s
  controlPlane: {replicas: %d}
  workers: [{name: web, replicas: %d}]
`, b.of.pkg, b.of.settings, more, controlPlanes, workers)))
	if err != nil {
		b.t.Fatal(err)
	}
	return s
}

func (b *bench) ensure(s *spec.Cluster) {
	b.t.Helper()
	if _, err := b.Ensure(b.t.Context(), s, event.Discard); err != nil {
		b.t.Fatal(err)
	}
}

// changes are the lines of a preview that are not "keep".
func (b *bench) changes(s *spec.Cluster) []string {
	b.t.Helper()
	all, err := b.Preview(b.t.Context(), s)
	if err != nil {
		b.t.Fatal(err)
	}
	var out []string
	for _, c := range all {
		if c.Verb != provision.Keep {
			out = append(out, strings.TrimSpace(c.Verb+" "+c.Kind+" "+c.Name+" "+c.Detail))
		}
	}
	return out
}

// machines are the names of the machines in the cloud, sorted.
func (b *bench) machines() []string {
	b.t.Helper()
	things, err := b.world.Things()
	if err != nil {
		b.t.Fatal(err)
	}
	var out []string
	for _, t := range things {
		if t.Type == b.of.machine {
			out = append(out, t.Name)
		}
	}
	slices.Sort(out)
	return out
}

func (b *bench) wantMachines(want ...string) {
	b.t.Helper()
	if got := b.machines(); !slices.Equal(got, want) {
		b.t.Fatalf("the cloud has the machines %v, want %v", got, want)
	}
}

func (b *bench) faults(f map[string]standin.Fault) {
	b.t.Helper()
	if err := b.world.SetFaults(f); err != nil {
		b.t.Fatal(err)
	}
}

// started waits until the cloud was asked for something by a run that says on done when it ends.
func (b *bench) started(call string, done <-chan error) {
	b.t.Helper()
	for deadline := time.Now().Add(5 * time.Minute); time.Now().Before(deadline); {
		calls, err := b.world.Calls()
		if err != nil {
			b.t.Fatal(err)
		}
		if slices.Contains(calls, call) {
			return
		}
		select {
		case err := <-done:
			b.t.Fatalf("the run ended before the cloud was asked for %s: %v", call, err)
		case <-time.After(20 * time.Millisecond):
		}
	}
	b.t.Fatalf("the cloud was not asked for: %s", call)
}

// release lets slow calls continue.
func (b *bench) release() {
	b.t.Helper()
	if err := os.WriteFile(filepath.Join(b.world.Dir, "go"), nil, 0o600); err != nil {
		b.t.Fatal(err)
	}
}

func life(t *testing.T, b *bench) {
	one := b.cluster(1, 1, "")

	// A plan of what does not exist makes nothing, here or there.
	if plan := b.changes(one); !slices.Contains(plan, "create host dev-cp-1 "+b.of.addresses[0]) || b.of.endpoint != slices.Contains(plan, "create load balancer dev-api") {
		t.Errorf("first plan: %q", plan)
	}
	if _, err := os.Stat(filepath.Join(b.dir, "state")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the plan left a state: %v", err)
	}
	b.wantMachines()

	b.ensure(one)
	b.wantMachines("dev-cp-1", "dev-web-1")
	if plan := b.changes(one); len(plan) > 0 {
		t.Errorf("plan after up: %q", plan)
	}
	if b.of.endpoint != (b.Endpoint() != "") {
		t.Errorf("endpoint %q", b.Endpoint())
	}

	t.Run("a newer image is for new clusters", func(t *testing.T) { b.scales(t) })
	t.Run("hosts are not replaced", func(t *testing.T) { b.refuses(t) })
	t.Run("one host is recreated", func(t *testing.T) { b.discards(t) })
	t.Run("hosts go when they are pruned", func(t *testing.T) { b.prunes(t) })
	t.Run("etcd has a host of its own for a time", func(t *testing.T) { b.apart(t) })
	t.Run("secrets stay here", func(t *testing.T) { b.keepsSecrets(t) })
	if b.of.pkg == "aws" { // the other clouds give each name once
		t.Run("what nobody would delete is named", func(t *testing.T) { b.names(t, one) })
	}

	if err := b.Destroy(t.Context(), one, event.Discard); err != nil {
		t.Fatal(err)
	}
	if things, err := b.world.Things(); err != nil || len(things) > 0 {
		t.Errorf("left in the cloud: %v %v", things, err)
	}
	if err := b.Destroy(t.Context(), one, event.Discard); err != nil {
		t.Errorf("again: %v", err)
	}
}

// names has the cloud hold a network that a plugin made before it died, and a load balancer and a volume
// that Kubernetes' controllers left. What holds the network is deleted on request; the volume never is.
func (b *bench) names(t *testing.T, s *spec.Cluster) {
	add := func(typ, name string, inputs map[string]any) standin.Thing {
		thing, err := b.world.Make(typ, name, inputs)
		if err != nil {
			t.Fatal(err)
		}
		return thing
	}
	owned := map[string]any{"kubernetes.io/cluster/dev": "owned"}
	stray := add("aws:ec2/vpc:Vpc", "dev", map[string]any{"tags": map[string]any{"clusterctl/cluster": "dev"}})
	add("aws:elb/loadBalancer:LoadBalancer", "a0", map[string]any{"name": "a0", "tags": owned, "subnets": []any{b.subnet()}})
	namesake := add("aws:elb/loadBalancer:LoadBalancer", "a1", map[string]any{"name": "a1", "tags": owned, "subnets": []any{"subnet-elsewhere"}})
	volume := add("aws:ebs/volume:Volume", "data", map[string]any{"tags": owned})
	left, ok := errors.AsType[*LeftError](b.Destroy(t.Context(), s, event.Discard))
	if want := []string{"load balancer a0", "network " + stray.ID + " (created by clusterctl but not recorded in the Pulumi state)"}; !ok || !slices.Equal(left.Left, want) {
		t.Fatalf("left: %v, want %q", left, want)
	}
	b.wantMachines("dev-cp-1", "dev-web-1")

	b.DeleteLeftovers()
	var warned []string
	err := b.Destroy(t.Context(), s, event.Func(func(e event.Event) {
		if e.Kind == event.Warning {
			warned = append(warned, e.Text)
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
	if last := warned[len(warned)-1]; !strings.HasPrefix(last, "volume "+volume.ID+" was not deleted from AWS") {
		t.Errorf("the last words are %q", last)
	}
	if things, err := b.world.Things(); err != nil || len(things) != 2 {
		t.Errorf("left in the cloud: %v %v, want the volume and what is a namesake's", things, err)
	}
	for _, stays := range []standin.Thing{volume, namesake} {
		if _, err := b.world.Get(stays.ID); err != nil {
			t.Error(err)
		}
		if err := b.world.Delete(stays.ID); err != nil {
			t.Fatal(err)
		}
	}
}

// subnet is one of the cluster's.
func (b *bench) subnet() string {
	things, err := b.world.Things()
	i := slices.IndexFunc(things, func(th standin.Thing) bool { return th.Type == "aws:ec2/subnet:Subnet" })
	if err != nil || i < 0 {
		b.t.Fatalf("no subnet: %v", err)
	}
	return things[i].ID
}

// scales: case 36. A newer image is there; a worker more is a worker more, from the cluster's image.
func (b *bench) scales(t *testing.T) {
	two := b.cluster(1, 2, "")
	if err := os.WriteFile(filepath.Join(b.world.Dir, "newest-image"), []byte(b.of.newest), 0o600); err != nil {
		t.Fatal(err)
	}
	if plan := b.changes(two); !slices.Equal(plan, []string{"create host dev-web-2 " + b.of.addresses[2]}) {
		t.Errorf("plan of a worker more: %q", plan)
	}
	// The mock provider has no API for the preflight checks.
	notes := slices.DeleteFunc(slices.Clone(b.Notes()), func(note string) bool { return strings.Contains(note, " preflight checks were skipped") })
	if len(notes) != 1 || !strings.Contains(notes[0], "clusterctl replace "+two.Path+" HOST --force") {
		t.Errorf("the plan says of the newer image: %q", notes)
	}
	b.ensure(two)
	things, err := b.world.Things()
	if err != nil {
		t.Fatal(err)
	}
	for _, th := range things {
		if th.Type == b.of.machine && b.of.image(th.Inputs) != b.of.first {
			t.Errorf("%s has image %v", th.Name, b.of.image(th.Inputs))
		}
	}
}

func (b *bench) refuses(t *testing.T) {
	before, err := b.world.Calls()
	if err != nil {
		t.Fatal(err)
	}
	for more, want := range b.of.refused {
		_, err := b.Ensure(t.Context(), b.cluster(1, 2, more), event.Discard)
		if _, ok := errors.AsType[*remedy.RefusedError](err); !ok || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	after, err := b.world.Calls()
	if err != nil {
		t.Fatal(err)
	}
	for _, call := range after[len(before):] {
		if !strings.HasPrefix(call, "invoke") && !strings.HasPrefix(call, "read") {
			t.Errorf("changed all the same: %s", call)
		}
	}
}

// discards makes the control plane anew: it is protected, and only what is its own goes.
func (b *bench) discards(t *testing.T) {
	two, before := b.cluster(1, 2, ""), b.ids()
	if err := b.Discard(t.Context(), two, "dev-cp-1", event.Discard); err != nil {
		t.Fatal(err)
	}
	b.wantMachines("dev-web-1", "dev-web-2")
	b.ensure(two)
	b.wantMachines("dev-cp-1", "dev-web-1", "dev-web-2")
	after := b.ids()
	for name, id := range before {
		if (after[name] == id) == (name == "dev-cp-1") {
			t.Errorf("%s was %s and is %s", name, id, after[name])
		}
	}
	if plan := b.changes(two); len(plan) > 0 {
		t.Errorf("plan after that: %q", plan)
	}
	state, err := b.engine(two).State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if i := slices.IndexFunc(state.Things, func(th engine.Thing) bool { return th.Type == b.of.machine && th.Name == "dev-cp-1" }); i < 0 || !state.Things[i].Protected {
		t.Error("the new control plane is not protected")
	}
}

// ids are the machines in the cloud, by name.
func (b *bench) ids() map[string]string {
	b.t.Helper()
	things, err := b.world.Things()
	if err != nil {
		b.t.Fatal(err)
	}
	out := map[string]string{}
	for _, th := range things {
		if th.Type == b.of.machine {
			out[th.Name] = th.ID
		}
	}
	return out
}

func (b *bench) prunes(t *testing.T) {
	one := b.cluster(1, 1, "")
	if plan := b.changes(one); !slices.Contains(plan, "delete host dev-web-2 not in the spec") || len(plan) != 1 {
		t.Errorf("plan of a worker less: %q", plan)
	}
	b.ensure(one)
	b.wantMachines("dev-cp-1", "dev-web-1", "dev-web-2")
	if err := b.Prune(t.Context(), one, event.Discard); err != nil {
		t.Fatal(err)
	}
	b.wantMachines("dev-cp-1", "dev-web-1")
}

// apart gives etcd a host of its own, which stays until its member has left: Prune is called then.
func (b *bench) apart(t *testing.T) {
	with, without := b.cluster(1, 1, ""), b.cluster(1, 1, "")
	with.Spec.Etcd.Replicas = 1
	b.ensure(with)
	b.wantMachines("dev-cp-1", "dev-etcd-1", "dev-web-1")
	if plan := b.changes(with); len(plan) > 0 {
		t.Errorf("plan after that: %q", plan)
	}
	plan := b.changes(without)
	if !slices.Contains(plan, "delete host dev-etcd-1 not in the spec") || slices.ContainsFunc(plan, func(line string) bool { return !strings.Contains(line, " dev-etcd-1") }) {
		t.Errorf("plan of the way back: %q", plan)
	}
	b.ensure(without)
	b.wantMachines("dev-cp-1", "dev-etcd-1", "dev-web-1")
	if err := b.Prune(t.Context(), without, event.Discard); err != nil {
		t.Fatal(err)
	}
	b.wantMachines("dev-cp-1", "dev-web-1")
	if plan := b.changes(without); len(plan) > 0 {
		t.Errorf("plan at the end: %q", plan)
	}
}

// keepsSecrets: case 34. The login key is nowhere but in its file, the state is for nobody else, and has what machines
// prove their host keys with encrypted.
func (b *bench) keepsSecrets(t *testing.T) {
	nonces := b.nonces(t)
	key, err := os.ReadFile(filepath.Join(b.sshDir(), "id_ed25519"))
	if err != nil {
		t.Fatal(err)
	}
	canary := bytes.Split(bytes.TrimSpace(key), []byte("\n"))[2] // of the key's body
	for _, root := range []string{filepath.Join(b.dir, "state", "pulumi"), b.world.Dir} {
		err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			data, err := os.ReadFile(path)
			if err != nil || bytes.Contains(data, canary) {
				t.Errorf("%s holds the private key: %v", path, err)
			}
			for _, nonce := range nonces {
				if root != b.world.Dir && bytes.Contains(data, []byte(nonce)) {
					t.Errorf("%s holds a machine's nonce", path)
				}
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
	for path, want := range map[string]fs.FileMode{"pulumi": 0o700, "pulumi/state": 0o700, "pulumi/passphrase": 0o600, "ssh": 0o700, "ssh/id_ed25519": 0o600, "ssh/known_hosts": 0o600} {
		if info, err := os.Stat(filepath.Join(b.dir, "state", path)); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v %v", path, info.Mode(), err)
		}
	}
}

// nonces are those in the state, and the user data that has them where it is encoded.
func (b *bench) nonces(t *testing.T) []string {
	t.Helper()
	state, err := b.engine(b.cluster(1, 1, "")).State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, th := range state.Things {
		for _, path := range [][]any{{"nonce"}, {"extraConfig", "guestinfo.userdata"}} {
			if text := textOf(path...)(th.Inputs); text != "" {
				out = append(out, text)
			}
		}
	}
	if len(out) < 2 {
		t.Errorf("the state has %d nonces", len(out))
	}
	return out
}

// between: somebody answers in the place of new machines, with a key of his own, and is told nothing. When he is gone
// the same command continues.
func between(t *testing.T, b *bench) {
	s, honest := b.cluster(1, 1, ""), b.opts.SSH.Dial
	stranger := hosttest.NewServer(t, hosttest.ServerOptions{Exec: func(s hosttest.Session) int { s.Begin(); return 0 }})
	b.opts.SSH.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, stranger.Addr().String())
	}
	if _, err := b.Ensure(t.Context(), s, event.Discard); err == nil || !strings.Contains(err.Error(), "the connection may be intercepted") {
		t.Errorf("got %v", err)
	}
	if stranger.Execs() > 2 {
		t.Errorf("%d commands for two machines", stranger.Execs())
	}
	b.opts.SSH.Dial = honest
	if plan := b.changes(s); len(plan) != 2 || !strings.HasSuffix(plan[0], "SSH host key will be verified at first login") {
		t.Errorf("plan after that: %q", plan)
	}
	b.ensure(s)
}

func fault(t *testing.T, b *bench) {
	s := b.cluster(1, 2, "")
	b.faults(map[string]standin.Fault{"create dev-web-2": standin.Fail})
	_, err := b.Ensure(t.Context(), s, event.Discard)
	if err == nil || !strings.Contains(err.Error(), "dev-web-2: ") || !strings.Contains(err.Error(), "InsufficientInstanceCapacity") || strings.Count(err.Error(), "\n") > 3 {
		t.Fatalf("got %v", err)
	}

	b.faults(map[string]standin.Fault{"create dev-web-2": standin.Denied})
	_, err = b.Ensure(t.Context(), s, event.Discard)
	if denied, ok := errors.AsType[*engine.CredentialsError](err); !ok || denied.ExitCode() != 4 {
		t.Errorf("credentials that ran out: %v", err)
	}

	b.faults(nil)
	plan := slices.DeleteFunc(b.changes(s), func(line string) bool { return !strings.Contains(line, " host ") })
	slices.Sort(plan) // in GCP the load balancer comes after the hosts
	var want []string
	for i, name := range []string{"dev-cp-1", "dev-web-1", "dev-web-2"} {
		if slices.Contains(b.machines(), name) { // Pulumi begins nothing after a fault
			want = append(want, "start host "+name+" "+b.of.addresses[i]+", SSH host key will be verified at first login")
		} else {
			want = append(want, "create host "+name+" "+b.of.addresses[i])
		}
	}
	slices.Sort(want)
	if !slices.Equal(plan, want) || !slices.Contains(plan, "create host dev-web-2 "+b.of.addresses[2]) {
		t.Errorf("plan after the fault: %q, want %q", plan, want)
	}
	b.ensure(s)
	b.wantMachines("dev-cp-1", "dev-web-1", "dev-web-2")
}

// lostAnswer: case 33.
func lostAnswer(t *testing.T, b *bench) {
	s := b.cluster(1, 1, "")
	b.faults(map[string]standin.Fault{"create dev-web-1": standin.Orphan})
	if _, err := b.Ensure(t.Context(), s, event.Discard); err == nil {
		t.Fatal("the plugin died and nobody minded")
	}
	b.faults(nil)
	if got := b.machines(); !slices.Contains(got, "dev-web-1") {
		t.Fatalf("the cloud has %v, want dev-web-1 among them", got)
	}
	if plan := b.changes(s); !slices.Contains(plan, "adopt host dev-web-1") {
		t.Errorf("plan: %q", plan)
	}
	b.ensure(s)
	b.wantMachines("dev-cp-1", "dev-web-1")
	if plan := b.changes(s); len(plan) > 0 {
		t.Errorf("plan after that: %q", plan)
	}
	// Its address is known, though not every cloud tells what a machine was made with.
	if plan := b.changes(b.cluster(3, 1, "")); slices.ContainsFunc(plan, func(line string) bool { return strings.HasSuffix(line, " "+b.of.addresses[1]) }) {
		t.Errorf("a control plane more gets the address of dev-web-1: %q", plan)
	}
}

// waitFor waits until the cloud has a machine.
func (b *bench) waitFor(name string) {
	b.t.Helper()
	for deadline := time.Now().Add(5 * time.Minute); time.Now().Before(deadline); {
		if slices.Contains(b.machines(), name) {
			return
		}
		<-time.After(20 * time.Millisecond)
	}
	b.t.Fatalf("%s never came", name)
}

// lockOwner is the process that holds the engine's lock.
func (b *bench) lockOwner() int {
	b.t.Helper()
	owners, err := b.engine(b.cluster(1, 1, "")).Owners(b.t.Context())
	if err != nil || len(owners) != 1 {
		b.t.Fatalf("the engine's lock has the owners %v, error %v", owners, err)
	}
	return owners[0].PID
}

func kill(t *testing.T, pid int) {
	t.Helper()
	name, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "comm"))
	if err != nil || strings.TrimSpace(string(name)) != "pulumi" {
		t.Fatalf("process %d is %q, not the engine: %v", pid, name, err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
}

// thing finds one in the cloud: type::name.
func (b *bench) thing(key string) standin.Thing {
	b.t.Helper()
	things, err := b.world.Things()
	if err != nil {
		b.t.Fatal(err)
	}
	typ, name, _ := strings.Cut(key, "::")
	if typ == "" {
		typ = b.of.machine
	}
	i := slices.IndexFunc(things, func(th standin.Thing) bool { return th.Type == typ && th.Name == name })
	if i < 0 {
		b.t.Fatalf("the cloud has no %s", key)
	}
	return things[i]
}
