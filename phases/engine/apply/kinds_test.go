package apply

import (
	"context"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
)

// kindSample says what each stage does with one resource of a kind.
type kindSample struct {
	want   resource.Resource
	have   resource.Fact
	text   string // of its step
	probe  string // a line that the probe requests for it; empty if the report or an API has its fact
	revert string // the path that the rollback of a following restart restores; empty if the step is not undone
}

func kindSamples(t *testing.T) []kindSample {
	const h = "cp-1"
	object, err := resource.ManifestOf(object{"apiVersion": "v1", "kind": "ConfigMap", "metadata": object{"name": "a"}})
	if err != nil {
		t.Fatal(err)
	}
	empty := func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("")), nil }
	there, setting := resource.Present(""), &resource.Setting{}
	return []kindSample{
		{want: resource.Artifact{Host: h, Path: "/a", Version: "v1", SHA256: resource.Sum(nil), Open: empty}, text: "create /a (v1, 0 MB)", probe: "path\t/a"},
		{want: resource.File{Host: h, Path: "/a"}, text: "create /a", probe: "file\t/a", revert: "/a"},
		{want: resource.Seed{File: resource.File{Host: h, Path: "/a"}, Until: "/b"}, text: "create /a", probe: "path\t/b"},
		{want: resource.Upload{Host: h, Path: "/a", SHA256: resource.Sum(nil), Open: empty}, text: "upload /a (0 MB)", probe: "file\t/a"},
		{want: resource.Aside{Host: h}, have: there, text: "rename old etcd data directory /var/lib/etcd/member, keeping its contents", probe: "path\t/var/lib/etcd/member"},
		{want: resource.Bridge{Host: h}, text: "repair pod network and restart affected pods"},
		{want: resource.Data{Host: h, Path: "/a", Former: "/b"}, text: "replace /a and keep the old data in directory b", probe: "path\t/b"},
		{want: resource.Dir{Host: h, Path: "/a"}, text: "create /a/", probe: "path\t/a/."},
		{want: resource.Handback{Host: h, Unit: "kubelet.service"}, text: "return kubelet to kubeadm", probe: "unit\tkubelet.service"},
		{want: resource.Image{Host: h, Reference: "a:1"}, text: "import a:1", probe: "images\t-"},
		{want: resource.Link{Host: h, Path: "/a", Target: "/b"}, text: "create /a -> /b", probe: "path\t/a", revert: "/a"},
		{want: resource.Module{Host: h, Name: "a"}, text: "load kernel module a", probe: "module\ta"},
		{want: resource.NoFile{Host: h, Path: "/a"}, have: there, text: "delete /a", probe: "path\t/a", revert: "/a"},
		{want: resource.NoTree{Host: h, Path: "/a"}, have: there, text: "delete /a/ and its contents", probe: "tree\t/a/"},
		{want: resource.NoUnit{Host: h, Name: "a.service"}, have: there, text: "disable a.service", probe: "unit\ta.service"},
		{want: resource.Original{Host: h, Of: resource.KindFile, Name: "/a"}, text: "revert /a by deleting it", revert: resource.RebootMarker},
		{want: resource.Package{Host: h, Name: "a", Setting: setting}, text: "install package a", probe: "package\ta"},
		{want: resource.Record{Host: h}, text: "create record of installed files"},
		{want: resource.Reload{Host: h, Daemon: "firewalld"}, text: "reload firewalld"},
		{want: resource.Restored{Host: h, Path: "/a", Backup: "/b"}, text: "restore b to a new etcd data directory", probe: "path\t/a"},
		{want: resource.Swap{Host: h}, text: "turn swap off"},
		{want: resource.Sysctl{Host: h, Name: "a.b", Value: "1", Setting: setting}, text: "set a.b = 1", probe: "sysctl\ta.b", revert: resource.EntryPath(resource.KindSysctl, "a.b")},
		{want: resource.Pin{Host: h, Images: []string{"etcd"}}, text: "create pins of kubeadm's images", probe: "path\t" + resource.PinnedPath},
		{want: resource.Retired{Host: h, Paths: []string{"/a"}, State: resource.Hidden}, text: "update names of kubeadm's files", probe: "path\t/a"},
		{want: resource.Uninstall{Host: h}, have: there, text: "delete clusterctl's files and services", probe: "tree\t/var/lib/clusterctl/"},
		{want: resource.Unit{Host: h, Name: "a.service"}, text: "start a.service", probe: "unit\ta.service"},
		{want: resource.ProxyPod{Host: h}, text: "stop kube-proxy pod of kubeadm"},
		{want: resource.Scheduling{Host: h, Drained: true}, have: there, text: "drain node cp-1"},
		{want: resource.DNSPods{Namespace: "a", Deployment: "a"}, text: "restart the pods of cluster DNS"},
		{want: resource.AgentPods{Namespace: "a", Name: "b"}, text: "replace the pods of DaemonSet a/b"},
		{want: resource.Leftover{APIVersion: "v1", Kind: "Secret", Name: "a"}, have: there, text: "delete Secret a"},
		{want: object, text: "create ConfigMap a"},
		{want: resource.Node{Host: h}, have: there, text: "update labels and taints of node cp-1"},
		{want: resource.NoObject{Name: "ConfigMap//a"}, have: there, text: "delete ConfigMap a"},
		{want: resource.Hook{Event: "pre-install", Object: object}, text: "create ConfigMap a"},
		{want: resource.Release{Namespace: "a", Name: "b"}, text: "create a/b"},
		{want: resource.Member{Name: h, PeerURL: "https://a"}, text: "create etcd member cp-1 at https://a"},
		{want: resource.NoMember{Name: h}, have: there, text: "delete etcd member cp-1"},
		{want: resource.Voter{Name: h}, text: "promote etcd member cp-1"},
		{want: resource.NoNode{Name: h}, have: there, text: "delete node object cp-1"},
		{want: resource.NoPods{Node: h}, have: there, text: "evict pods of node cp-1"},
		{want: resource.Reboot{Host: h}, text: "reboot the host"},
		{want: resource.Vacant{Host: h}, have: there, text: "delete Kubernetes components and pods on cp-1", probe: "owner\t-"},
	}
}

// declaredKinds returns the values of the Kind constants in the source of package resource.
func declaredKinds(t *testing.T) (out []resource.Kind) {
	paths, _ := filepath.Glob("../../../components/resource/*.go")
	for _, path := range paths {
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(f) {
			v, _ := node.(*ast.ValueSpec)
			if v == nil || len(v.Values) != 1 {
				continue
			}
			name, _ := v.Type.(*ast.Ident)
			if value, ok := v.Values[0].(*ast.BasicLit); ok && name != nil && name.Name == "Kind" {
				kind, _ := strconv.Unquote(value.Value)
				out = append(out, resource.Kind(kind))
			}
		}
	}
	return out
}

// TestResourceKindsAreComplete takes a sample of every kind through probe, plan, apply and revert.
func TestResourceKindsAreComplete(t *testing.T) {
	samples, kinds := kindSamples(t), declaredKinds(t)
	if len(kinds) != len(samples) {
		t.Errorf("package resource declares %d kinds, and there are %d samples", len(kinds), len(samples))
	}
	for _, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) {
			i := slices.IndexFunc(samples, func(s kindSample) bool { return s.want.Key().Kind == kind })
			if i < 0 || kind.Executor() == 0 {
				t.Fatal("the kind needs a sample here and a row in components/resource/kinds.go")
			}
			sample := samples[i]
			verifyProbe(t, sample)
			want, have := []resource.Resource{sample.want}, resource.Facts{sample.want.Key(): sample.have}
			steps := plan.Diff(want, have)
			if len(steps) != 1 || steps[0].Describe() != sample.text {
				t.Fatalf("the plan is %+v, want %q", steps, sample.text)
			}
			plan.Model(have, steps[0])
			if again := plan.Diff(want, have); len(again) > 0 {
				t.Errorf("the plan after the step is %+v", again)
			}
			verifyExecutor(t, steps[0])
			if kept := interrupted([]plan.Step{steps[0], unit("b.service", plan.Restart)})[0].paths; (sample.revert == "") != (len(kept) == 0) ||
				len(kept) > 0 && !slices.ContainsFunc(kept, func(f keptFile) bool { return f.path == sample.revert }) {
				t.Errorf("a rollback restores %v, want %q", kept, sample.revert)
			}
		})
	}
}

func verifyProbe(t *testing.T, sample kindSample) {
	var request []byte
	h := hosttest.NewFake("cp-1")
	h.Handle(func(_ context.Context, c host.Cmd) (_ host.Result, err error) {
		request, err = io.ReadAll(c.Stdin)
		return host.Result{Stdout: []byte("@\tclock\n1\n2\n")}, err
	}, "sh")
	facts, _, err := observe.Host(t.Context(), h, []resource.Resource{sample.want}, false)
	if fact := facts[sample.want.Key()]; err != nil || fact.Unknown {
		t.Errorf("the probe returns %+v, error %v", fact, err)
	}
	if sample.probe == "" && len(request) > 0 || !slices.Contains(strings.Split(string(request), "\n"), sample.probe) {
		t.Errorf("the probe requests %q, want %q", request, sample.probe)
	}
}

// verifyExecutor requires that the executor has a case for the step. Those of package engine are tested there.
func verifyExecutor(t *testing.T, s plan.Step) {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond) // The APIs are down, and requests are retried.
	defer cancel()
	down := errors.New("the API is down")
	var err error
	switch s.Key.Kind.Executor() {
	case resource.ByUpload:
		h := operator("", "")
		if err = Host(t.Context(), h, []plan.Step{s}, func(plan.Step) {}); err != nil || len(h.Paths()) != 1 {
			t.Errorf("the host has %v, error %v", h.Paths(), err)
		}
	case resource.ByScript:
		var line string
		line, err = operation(s)
		if name, _, _ := strings.Cut(line, "\t"); !regexp.MustCompile(`(?m)^ +([a-z-]+ ?\| ?)*` + name + `( ?\| ?[a-z-]+)*\)`).MatchString(applyScript) {
			t.Errorf("apply.sh has no operation %q", name)
		}
	case resource.ByObjectAPI:
		api, invalid := kube.New(func(context.Context, string, string) (net.Conn, error) { return nil, down }, kube.Credentials{})
		if invalid != nil {
			t.Fatal(invalid)
		}
		err = applyObject(ctx, api, "test", s, event.Discard)
	case resource.ByEtcd:
		err = changeList(ctx, downEtcd{}, nil, s.Want)
	}
	if errors.Is(err, errUnsupportedKind) {
		t.Error(err)
	}
}

type downEtcd struct{ etcdapi.Membership }

func (downEtcd) Add(context.Context, string) error { return context.Canceled }

func (downEtcd) List(context.Context, time.Duration) (etcdapi.Members, error) {
	return nil, context.Canceled
}
