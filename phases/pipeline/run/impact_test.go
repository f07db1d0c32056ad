package run

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/addon"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/model/survey"
	"clusterctl/phases/pipeline/session"
	"clusterctl/pki"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// controlPlanes returns a model with hosts cp-1 to cp-N, of which the first ones run etcd and an API server.
func controlPlanes(total, running int) *cluster.Model {
	c := &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{}}, Facts: resource.Facts{}}
	for i := range total {
		name := fmt.Sprint("cp-", i+1)
		c.Inventory.Hosts = append(c.Inventory.Hosts, inventory.Host{Name: name, Role: inventory.ControlPlane})
		c.Etcd.Members = append(c.Etcd.Members, etcdapi.Entry{Name: name, Voter: true, Alive: i < running})
		c.Facts[resource.Unit{Host: name, Name: apiServerUnit}.Key()] = resource.Fact{Exists: true, Active: i < running}
	}
	return c
}

// inBatches returns a plan with one batch for each list of steps.
func inBatches(batches ...[]plan.Step) []engine.Planned {
	var wave engine.PlannedWave
	for _, steps := range batches {
		b := plan.Batch{Steps: map[string][]plan.Step{}}
		for _, s := range steps {
			if b.Steps[s.Key.Host] == nil {
				b.Hosts = append(b.Hosts, s.Key.Host)
			}
			b.Steps[s.Key.Host] = append(b.Steps[s.Key.Host], s)
		}
		wave.Batches = append(wave.Batches, b)
	}
	return []engine.Planned{{Waves: []engine.PlannedWave{wave}}}
}

func TestAPIDowntimeFollowsTheOrderOfThePlan(t *testing.T) {
	on := func(verb plan.Verb, unit string, hosts ...string) (out []plan.Step) {
		for _, h := range hosts {
			out = append(out, plan.Step{Key: resource.Unit{Host: h, Name: unit}.Key(), Verb: verb})
		}
		return out
	}
	server, member := on(plan.Restart, apiServerUnit, "cp-1"), on(plan.Restart, etcdUnit, "cp-1")
	for name, tt := range map[string]struct {
		total, running int
		planned        []engine.Planned
		want           string
	}{
		"one host":            {1, 1, inBatches(member, server), "the only etcd member restarts; the only running API server restarts"},
		"a scheduler":         {1, 1, inBatches(on(plan.Restart, "kube-scheduler.service", "cp-1")), ""},
		"three hosts":         {3, 3, inBatches(member, server, on(plan.Restart, apiServerUnit, "cp-2")), ""},
		"all at once":         {3, 3, inBatches(on(plan.Restart, apiServerUnit, "cp-1", "cp-2", "cp-3")), "all API servers restart at the same time"},
		"a member is down":    {3, 2, inBatches(member), "etcd loses its quorum while it restarts on cp-1 (2 of 3 voting members are running)"},
		"it is started first": {3, 2, inBatches(on(plan.Start, etcdUnit, "cp-3"), member), ""},
		"a server is added":   {3, 1, inBatches(on(plan.Start, apiServerUnit, "cp-2"), server), ""},
		"nothing runs":        {1, 0, inBatches(on(plan.Start, etcdUnit, "cp-1"), on(plan.Start, apiServerUnit, "cp-1")), ""},
	} {
		if got := strings.Join(apiDowntime(controlPlanes(tt.total, tt.running), tt.planned), "; "); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestImpactIsIncompleteIfNoHostIsReachable(t *testing.T) {
	c := controlPlanes(1, 1)
	v := Run{Prepared: inputs.Prepared{Cluster: c}, Machines: []provision.Change{{Verb: provision.Create, Kind: "machine", Name: "bastion"}}}
	if v.impact().Incomplete {
		t.Error("the impact is incomplete although all hosts responded")
	}
	c.Hosts = map[string]cluster.HostStatus{}
	for _, name := range c.Inventory.Names() {
		c.Hosts[name] = cluster.HostStatus{Condition: cluster.Unknown}
	}
	if !v.planOnlyInfrastructure() || !v.impact().Incomplete {
		t.Errorf("impact: %+v", v.impact())
	}
}

func TestImpactNamesDeletedDataAndRequiredFlags(t *testing.T) {
	c := controlPlanes(3, 3)
	c.Purge, c.Leaving = true, []cluster.Leaver{{Host: inventory.Host{Name: "cp-9", Role: inventory.ControlPlane}}, {Host: inventory.Host{Name: "w-1", Role: inventory.Worker}}}
	var steps []plan.Step
	for _, r := range []resource.Resource{
		resource.NoPods{Node: "w-1"}, resource.Vacant{Host: "w-1", Purge: true}, resource.Vacant{Host: "cp-9", Purge: true},
		resource.NoObject{Name: "ConfigMap/shop/a"}, resource.NoObject{Name: "Namespace//shop", Data: resource.HoldsData + "2 PVCs"},
	} {
		steps = append(steps, plan.Step{Key: r.Key(), Verb: plan.Delete, Want: r})
	}
	v := Run{Prepared: inputs.Prepared{Cluster: c}, Planned: inBatches(steps), Machines: []provision.Change{{Verb: provision.Delete, Kind: "host", Name: "w-1"}}}
	got := v.impact()
	if want := []string{"Namespace shop (2 PVCs)", "the etcd data on cp-9", "machine w-1 and its local disks"}; !slices.EqualFunc(got.DeletedData, want,
		func(d session.Data, what string) bool { return d.What == what }) {
		t.Errorf("deleted data: %q", got.DeletedData)
	}
	if want := []string{"--allow-remove cp-9", "--allow-remove-all-workers", "--purge"}; !slices.Equal(got.RequiredFlags, want) || len(got.Removed) != 2 || !slices.Equal(got.Drains, []string{"w-1"}) {
		t.Errorf("impact: %+v", got)
	}
	v.Intent.Remove.Allow = []string{"cp-9", "w-1"}
	if flags := v.impact().RequiredFlags; !slices.Equal(flags, []string{"--purge"}) || v.Intent.Remove.allows(c) != nil {
		t.Errorf("flags after the removal was confirmed: %q", flags)
	}
}

func TestImpactNamesTheWorkloadsThatPlannedNodeChangesEvict(t *testing.T) {
	web := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Labels: map[string]string{"pod-template-hash": "abc"},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web-abc", Controller: new(true)}}}}
	debug := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "debug"}}
	v := Run{Prepared: inputs.Prepared{Cluster: controlPlanes(1, 1)}}
	v.Observed.Displaced = map[string]kube.Displacement{"w-1": {Pods: []corev1.Pod{web, web}}, "w-2": {Pods: []corev1.Pod{debug, web}}, "skipped": {Pods: []corev1.Pod{web}}}
	var steps []plan.Step
	for _, n := range []resource.Node{{Host: "w-1"}, {Host: "w-2"}, {Host: "w-3"}} {
		steps = append(steps, plan.Step{Key: n.Key(), Verb: plan.Update, Want: n})
	}
	v.Planned = inBatches(steps)
	if got, want := fmt.Sprint(v.impact().Evictions), "[{Deployment shop web [w-1 w-2]} {Pod shop debug [w-2]}]"; got != want {
		t.Errorf("evictions %s, want %s", got, want)
	}
}

func TestGrantsNameOnlyNewSubjects(t *testing.T) {
	addons, err := addon.Access(&spec.Cluster{Spec: spec.Spec{Access: []spec.Access{
		{Role: "admin", Groups: []string{"ops"}},
		{Role: "edit", Groups: []string{"shop"}, Users: []string{"jo", "system:serviceaccount:ci:deployer"}, Namespaces: []string{"shop"}},
		{Role: "view", Groups: []string{"shop"}},
	}}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var steps []plan.Step
	for _, o := range addons[0].Objects {
		s := plan.Step{Key: o.Key(), Want: o, Verb: plan.Create}
		if g := resource.GrantOf(o.(resource.Manifest).Object); g != nil && g.Role != "ClusterRole admin" {
			s.Verb, s.Have.Grant = plan.Update, &resource.Grant{Role: g.Role, Subjects: []string{"Group shop", "User former"}}
		}
		steps = append(steps, s)
	}
	want := []resource.Grant{
		{Role: "ClusterRole admin", Subjects: []string{"Group ops"}},
		{Role: "ClusterRole edit", Namespace: "shop", Subjects: []string{"User jo", "ServiceAccount ci/deployer"}},
	}
	if d := cmp.Diff(want, newGrants(addons, inBatches(steps))); d != "" {
		t.Error(d)
	}
	addons[0].Title = "cluster DNS"
	if got := newGrants(addons, inBatches(steps)); len(got) > 0 {
		t.Errorf("the grants of a bundled component are listed: %v", got)
	}
}

func TestSecretHostFilesAreHiddenInPlanDiffs(t *testing.T) {
	// No heuristic takes these words for secrets.
	const live, wanted = "color = canary\n", "color = yellow canary\n"
	certificate := string(phasetest.NewSecrets(t).Trusted(pki.ClusterCA))
	for name, c := range map[string]struct {
		live, want        string
		wasSecret, secret bool
		disclosing        string
	}{
		"not secret":       {live: live, want: wanted, disclosing: "canary"},
		"changed":          {live: live, want: wanted, secret: true},
		"no longer secret": {live: live, want: "color = blue\n", wasSecret: true},
		"certificate":      {live: live, want: certificate, secret: true},
	} {
		file := resource.File{Host: "w-1", Path: "/etc/a.conf", Content: []byte(c.want), Secret: c.secret, Setting: &resource.Setting{}}
		have := resource.Fact{Exists: true, Secret: c.wasSecret, Digest: resource.File{Content: []byte(c.live)}.Digest()}
		batch := plan.Batch{Hosts: []string{"w-1"}, Steps: map[string][]plan.Step{"w-1": plan.Diff([]resource.Resource{file}, resource.Facts{file.Key(): have})}}
		v := Run{
			Prepared: inputs.Prepared{Cluster: &cluster.Model{}}, contents: survey.Contents{resource.Sum([]byte(c.live)): []byte(c.live)},
			Planned: []engine.Planned{{Waves: []engine.PlannedWave{{Batches: []plan.Batch{batch}}}}},
		}
		got := fmt.Sprint(v.changes()[file.Key()])
		if c.disclosing != "" && !strings.Contains(got, c.disclosing) || c.disclosing == "" && got != "[{change content (hidden) (hidden)}]" {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestReclaimPolicyDeleteIsADeletion(t *testing.T) {
	for policy, want := range map[string]session.ImpactKind{"Delete": session.Deletions, "Retain": session.Custom} {
		volume, err := resource.ManifestOf(map[string]any{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": map[string]any{"name": "data"},
			"spec": map[string]any{"persistentVolumeReclaimPolicy": policy}})
		if got := authoredKind(plan.Step{Verb: plan.Update, Want: volume}); err != nil || got != want {
			t.Errorf("%s: got kind %q and error %v, want %q", policy, got, err, want)
		}
	}
}
