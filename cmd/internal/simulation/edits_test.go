package simulation

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/components/bundle"
	"clusterctl/e2e/cloudtest"
	"clusterctl/e2e/phasetest"
	"clusterctl/e2e/sim"
	"clusterctl/e2e/suite/resume"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/cloud/aws"
	"clusterctl/provision/cloud/gcp"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/cloud/vsphere"
	"clusterctl/provision/spec"
)

func TestEditsCoverEveryField(t *testing.T) {
	c, fields := loadEdits(t), specFields("", reflect.TypeFor[spec.Cluster]())
	var edited []string
	for _, samples := range c.Samples {
		for _, sample := range samples {
			_, leaves := render(sample, firstValues)
			for _, l := range leaves {
				edited = append(edited, l.field)
			}
		}
	}
	for _, field := range fields {
		if !slices.ContainsFunc(edited, func(path string) bool { return strings.HasPrefix(path+".", field+".") }) {
			t.Errorf("%s has no sample in testdata/edits.yaml", field)
		}
	}
}

// TestEditsOnSimulatedHosts runs the CLI, and applies each sample that it accepts. Each seed selects one shard.
func TestEditsOnSimulatedHosts(t *testing.T) {
	const shards = 4
	sampled := resume.Sample(t, shards)
	for shard := range shards {
		if !sampled(shard) {
			continue
		}
		t.Run(fmt.Sprint(shard), func(t *testing.T) {
			scenario(t, func(t *testing.T, s *site) {
				debug.SetGCPercent(400)
				c := loadEdits(t)
				e := newEditor(t, c, "world", s.dir)
				t.Setenv("CLUSTERCTL_AGE_IDENTITY", filepath.Join(s.dir, "identities"))
				t.Setenv("SECRET_A", "first secret")
				t.Setenv("SECRET_B", "second secret")
				s.reach("cp-1 w-1")
				s.keepAsBase()
				e.base = merged(e.base, tree{"spec": tree{
					"controlPlane": tree{"hosts": []any{tree{"name": "cp-1", "address": s.Address("cp-1").String()}}},
					"workers":      []any{tree{"name": "default", "hosts": []any{tree{"name": "w-1", "address": s.Address("w-1").String()}}}},
				}}).(tree)
				for n, sample := range c.Samples["world"] {
					if n%shards == shard {
						s.applySample(c, &e, sample)
					}
				}
			})
		})
	}
}

// nameOf returns the first field of a sample.
func nameOf(sample tree) string {
	_, leaves := render(sample, firstValues)
	return leaves[0].field
}

// applySample leaves the sample in the base if its removal is refused.
func (s *site) applySample(c editCatalog, e *editor, sample tree) {
	_, leaves := render(sample, firstValues)
	name := nameOf(sample)
	apply := func(sample tree, choose variant) outcome {
		if _, err := e.write(sample, choose); err != nil {
			s.t.Fatalf("%s: %v", name, err)
		}
		got := s.applyAsPlanned(name)
		if got != refused {
			s.keepAsBase()
		}
		return got
	}
	switch got := apply(sample, firstValues); {
	case got == refused && len(leaves) == 1:
		return
	case got == refused || got == unchanged && !c.lacksEffect(name):
		s.t.Errorf("setting %s %s:\n%s", name, got, tail(s.run("plan", nil)))
		return
	}
	e.editEachField(c, sample, func(*spec.Cluster) outcome {
		got, _ := s.planOutcome()
		return got
	})
	applied := variant(func(_ int, l leaf) string { return l.second })
	if apply(sample, applied) == refused {
		applied = firstValues
	}
	if apply(tree{}, firstValues) == refused {
		part, _ := render(sample, applied)
		e.base = merged(e.base, part).(tree)
	}
}

func (s *site) planOutcome() (outcome, view.Plan) {
	r := s.run("plan --detailed-exitcode -o json", nil)
	if strings.Contains(r.Stdout+r.Stderr, notAuthentic) { // The sample adds the first recipient.
		s.trust()
		r = s.run("plan --detailed-exitcode -o json", nil)
	}
	got, known := map[int]outcome{0: unchanged, 2: planned, 3: refused}[r.Code]
	var p view.Plan
	if !known {
		s.t.Fatalf("plan: exit code %d:\n%s", r.Code, tail(r))
	} else if got == planned {
		must(s.t, json.Unmarshal([]byte(r.Stdout), &p))
	}
	return got, p
}

// applyAsPlanned requires that up restarts exactly the services that the impact lists, and that the next plan is empty.
func (s *site) applyAsPlanned(name string) outcome {
	got, p := s.planOutcome()
	if got != planned {
		return got
	}
	s.requirePreviewCovers(name, p)
	var announced []string
	for _, restart := range p.Impact.Restarts {
		for _, host := range restart.Hosts {
			announced = append(announced, host+": restart "+restart.Component+".service")
		}
	}
	restarted := s.record(`: restart \S+\.service$`)
	if r := s.run("up --yes", nil); r.Code == 3 && len(*restarted) == 0 { // A prompt may allow what --yes does not.
		return refused
	} else if r.Code != 0 {
		s.t.Fatalf("%s: up: exit code %d:\n%s", name, r.Code, tail(r))
	}
	if slices.Sort(announced); !slices.Equal(slices.Sorted(slices.Values(*restarted)), announced) {
		s.t.Errorf("%s: the plan announces %q, but up does %q", name, announced, *restarted)
	}
	if again, _ := s.planOutcome(); again != unchanged {
		s.t.Errorf("%s: after up, the spec %s:\n%s", name, again, tail(s.run("plan", nil)))
	}
	return got
}

// TestEditsOnAModel has the fields that simulated hosts cannot apply. It compares what up would install and what it would
// ask a cloud for.
func TestEditsOnAModel(t *testing.T) {
	previous := debug.SetGCPercent(400)
	t.Cleanup(func() { debug.SetGCPercent(previous) })
	c := loadEdits(t)
	programs, err := sim.WriteTinyBundle(t.TempDir(), versions[0], "amd64")
	must(t, err)
	for _, base := range slices.Sorted(maps.Keys(c.Samples)) {
		if base == "world" {
			continue
		}
		t.Run(base, func(t *testing.T) {
			t.Parallel()
			e := newEditor(t, c, base, t.TempDir())
			for _, sample := range c.Samples[base] {
				m := model{t, state.Open(filepath.Join(t.TempDir(), "cluster.yaml"), "sim"), programs}
				s, err := e.write(sample, firstValues)
				var converged string
				if err == nil {
					converged, err = m.desired(s, true)
				}
				if err != nil {
					t.Errorf("%s: %v", nameOf(sample), err)
					continue
				}
				e.editEachField(c, sample, func(s *spec.Cluster) outcome {
					edited, err := m.desired(s, false)
					if refusal := (interface{ ExitCode() int })(nil); errors.As(err, &refusal) && refusal.ExitCode() == 3 {
						return refused
					} else if err != nil {
						t.Errorf("%s: %v", nameOf(sample), err)
					}
					return map[bool]outcome{true: unchanged, false: planned}[edited == converged]
				})
			}
		})
	}
}

// model is a cluster without hosts.
type model struct {
	t      *testing.T
	state  *state.Dir
	bundle *bundle.Bundle
}

// desired describes every resource of a spec. With save, the state takes the spec's keys and certificates.
func (m model) desired(s *spec.Cluster, save bool) (string, error) {
	getenv := func(name string) string {
		if strings.HasPrefix(name, "SECRET_") {
			return "value of " + name
		}
		return ""
	}
	p, err := inputs.Prepare(m.t.Context(), inputs.Sources{Spec: s, Inventory: phasetest.HostsOf(m.t, s), State: m.state, Bundle: m.bundle, Now: time.Now(), Rand: rand.Reader, Getenv: getenv,
		OwnAddons: func(ctx context.Context, s *spec.Cluster, before []addon.Addon) ([]addon.Addon, error) {
			local := *s // Remote charts are not downloaded, so their settings stand for their objects.
			local.Spec.Addons.Charts, local.Spec.Network.CNI = slices.DeleteFunc(slices.Clone(s.Spec.Addons.Charts), spec.Chart.IsRemote), "none"
			return addon.Own(ctx, &local, source.Reader{Dir: filepath.Dir(s.File), Kubernetes: s.Spec.Kubernetes.Version, Getenv: getenv}, before)
		}})
	if err == nil && save {
		err = errors.Join(p.Found(m.state), p.Save(m.state))
	}
	if err != nil {
		return "", err
	}
	reports := map[string]observe.Report{"cp-1": {Firewall: "firewalld", FirewalldPolicies: true}, "w-1": {Firewall: "ufw", SELinuxParts: []string{"tools", "containers"}}}
	wanted, err := engine.Wants(phasetest.Resolve(m.t, p.Cluster, cluster.Snapshot{Reports: reports}), phases.Up())
	var b strings.Builder
	for _, r := range wanted {
		fmt.Fprintln(&b, r.Key(), r.Digest())
	}
	for _, chart := range slices.Concat(s.Spec.Addons.Charts, s.Spec.Network.Charts()) {
		if chart.IsRemote() {
			fmt.Fprintln(&b, chart.Chart, chart.Repo, chart.Version, chart.Digest, chart.ValuesFiles, chart.Values, chart.SecretValues)
		}
	}
	asked, failed := cloudResources(s)
	return b.String() + asked, cmp.Or(err, failed)
}

func cloudResources(s *spec.Cluster) (string, error) {
	var program func(layout.Cluster) pulumi.RunFunc
	switch p := s.Spec.Provider; {
	case p.AWS != nil:
		program = aws.Program
	case p.GCP != nil:
		program = gcp.Program
	case p.VSphere != nil:
		program = vsphere.Program
	default:
		return "", nil
	}
	machines, err := layout.Plan(s, layout.Seen{})
	if err != nil {
		return "", err
	}
	nonces := map[string]string{"sim-bastion": "nonce"}
	for _, m := range machines {
		nonces[m.Name] = "nonce"
	}
	cloud := &cloudtest.Recorder{Fails: func(token string, args map[string]any) (map[string]any, error) {
		if strings.HasSuffix(token, ":getRecordSet") {
			return nil, errors.New("only expected 1 record set, got 0")
		}
		return lookUp(token, args), nil
	}}
	err = cloud.Run(program(layout.Cluster{Spec: s, Machines: machines, LoginKey: cloudtest.Key, Nonces: nonces}))
	return cloudtest.Text(cloud.Asked()), err
}

// lookUp finds every image, template and network that a spec names, and nothing that a cluster would create.
func lookUp(token string, args map[string]any) map[string]any {
	id := fmt.Sprint(args)
	switch {
	case strings.HasSuffix(token, ":getImage"):
		return map[string]any{"name": id}
	case strings.HasSuffix(token, ":getVirtualMachine") && strings.Contains(id, "debian"):
		return map[string]any{"id": id, "guestId": "debian12_64Guest", "firmware": "efi", "scsiType": "pvscsi", "networkInterfaceTypes": []any{"vmxnet3"}}
	case strings.HasSuffix(token, ":getVirtualMachine"), strings.HasPrefix(token, "gcp:"):
		return map[string]any{}
	}
	return map[string]any{"id": id, "resourcePoolId": "pool of " + id, "ids": []any{}, "allocationIds": []any{}}
}
