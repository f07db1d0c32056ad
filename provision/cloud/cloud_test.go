package cloud

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision"
	"clusterctl/provision/cloud/account"
	"clusterctl/provision/cloud/aws"
	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/cloud/gcp"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"

	"github.com/google/go-cmp/cmp"
)

func TestLoginKeyInAnUnsupportedFormat(t *testing.T) {
	_, err := publicHalf(t.TempDir()+"/prod.ppk", []byte("PuTTY-User-Key-File-3: ssh-ed25519\n"))
	if err == nil || !strings.Contains(err.Error(), "is not in a supported format; set keyPath to a private key in OpenSSH or PEM format") {
		t.Errorf("error %v", err)
	}
}

func awsCluster(t *testing.T) known { return exampleCluster(t, "aws") }

// exampleCluster is the cluster of an example before it is made.
func exampleCluster(t *testing.T, example string) known {
	t.Helper()
	s, err := spec.Load("../../examples/" + example + ".yaml")
	if err != nil {
		t.Fatal(err)
	}
	kd, err := kindOf(s)
	if err != nil {
		t.Fatal(err)
	}
	machines, err := layout.Plan(s, layout.Seen{})
	if err != nil {
		t.Fatal(err)
	}
	kd.guestProblem = nil // It would log in to the example's vCenter.
	kd.connect = func(context.Context, *spec.Cluster, func(string) string) (account.Client, error) {
		return nil, errors.New("unit tests must not contact a cloud")
	}
	return known{kind: kd, cluster: layout.Cluster{Spec: s, Machines: machines}}
}

const (
	urnPrefix  = "urn:pulumi:aws::clusterctl::"
	instance   = "aws:ec2/instance:Instance"
	targetType = "aws:lb/targetGroupAttachment:TargetGroupAttachment"
)

// ofHost is a step about a thing of a host.
func ofHost(op engine.Op, typ, name string, fields ...string) engine.Step {
	return engine.Step{
		Op: op, URN: urnPrefix + hostType + "$" + typ + "::" + name, Type: typ, Name: name, Parent: urnPrefix + hostType + "::" + name, ID: "i-0" + name, Fields: fields,
	}
}

func TestChangesAreInOurWords(t *testing.T) {
	k := awsCluster(t)
	replaced := ofHost(engine.Replace, instance, "aws-default-1", "ami", "tags")
	replaced.Forcing = []string{"ami"}
	replaced.Old, replaced.New = map[string]any{"ami": "ami-1"}, map[string]any{"ami": "ami-2"}
	resized := ofHost(engine.Update, instance, "aws-cp-2", "instanceType")
	resized.Old, resized.New = map[string]any{"instanceType": "m6i.large"}, map[string]any{"instanceType": "m6i.xlarge"}
	updated := engine.Step{Op: engine.Update, URN: urnPrefix + "aws:ec2/securityGroup:SecurityGroup::aws-worker", Type: "aws:ec2/securityGroup:SecurityGroup", Name: "aws-worker", Fields: []string{"tags"}}
	got := changes(k, []engine.Step{
		{Op: engine.Create, Type: hostType, Name: "aws-cp-1", URN: urnPrefix + hostType + "::aws-cp-1"},
		ofHost(engine.Create, instance, "aws-cp-1"),
		replaced, resized, updated,
		ofHost(engine.Delete, instance, "aws-gone-1"),
		{Op: engine.Adopt, URN: urnPrefix + "aws:ec2/vpc:Vpc::aws", Type: "aws:ec2/vpc:Vpc", Name: "aws"},
		{Op: engine.Same, URN: urnPrefix + "aws:ec2/instance:Instance::aws-bastion", Type: instance, Name: "aws-bastion"},
		{Op: engine.Create, URN: urnPrefix + "aws:ec2/eip:Eip::aws-bastion", Type: "aws:ec2/eip:Eip", Name: "aws-bastion", Drifted: true},
	})
	want := []provision.Change{
		{Verb: provision.Create, Kind: "host", Name: "aws-cp-1", Detail: "10.0.4.1"},
		{Verb: provision.Replace, Kind: "host", Name: "aws-default-1", Detail: "ami ami-1 -> ami-2"},
		{Verb: provision.Replace, Kind: "host", Name: "aws-cp-2", Detail: "instanceType m6i.large -> m6i.xlarge"},
		{Verb: provision.Update, Kind: "security group", Name: "aws-worker", Detail: "tags"},
		{Verb: provision.Delete, Kind: "host", Name: "aws-gone-1", Detail: "not in the spec"},
		{Verb: provision.Adopt, Kind: "network", Name: "aws"},
		{Verb: provision.Keep, Kind: "machine", Name: "aws-bastion"},
		{Verb: provision.Create, Kind: "public address", Name: "aws-bastion", Detail: "it was deleted in AWS"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// Case 36: plans that would replace an etcd machine are refused, whatever the field.
func TestHostsAreNeverReplacedOrStopped(t *testing.T) {
	k := awsCluster(t)
	for _, s := range []engine.Step{
		ofHost(engine.Replace, instance, "aws-cp-2", "ami"), ofHost(engine.Update, instance, "aws-cp-1", "instanceType"),
		ofHost(engine.Update, instance, "aws-default-1", "tags", "instanceType"),
	} {
		err := refuse(k, []engine.Step{s})
		if err == nil || !strings.Contains(err.Error(), s.Name) || !strings.Contains(err.Error(), s.Fields[len(s.Fields)-1]) ||
			!strings.HasSuffix(err.Error(), "; revert the change, or replace the hosts one at a time: clusterctl replace ../../examples/aws.yaml HOST --force") {
			t.Errorf("%s %s: %v", s.Op, s.Name, err)
		}
	}
	for _, s := range []engine.Step{
		ofHost(engine.Update, instance, "aws-cp-1", "tags"), ofHost(engine.Create, instance, "aws-cp-1"), ofHost(engine.Replace, targetType, "aws-cp-1", "targetId"),
		{Op: engine.Replace, URN: urnPrefix + instance + "::aws-bastion", Type: instance, Name: "aws-bastion", Fields: []string{"ami"}},
	} {
		if err := refuse(k, []engine.Step{s}); err != nil {
			t.Errorf("%s %s: %v", s.Op, s.Name, err)
		}
	}
}

// A disk that is apart from its machine holds etcd's data all the same.
func TestDisksOfHostsAreNeverReplaced(t *testing.T) {
	k := exampleCluster(t, "gcp")
	disk := ofHost(engine.Replace, gcp.DiskType, "gcp-cp-1", "type")
	if err := refuse(k, []engine.Step{disk}); err == nil || !strings.Contains(err.Error(), "gcp-cp-1 (type)") {
		t.Errorf("got %v", err)
	}
	if disk.Op = engine.Update; refuse(k, []engine.Step{disk}) != nil {
		t.Error("a disk that grows is refused")
	}
}

// TestWhatNobodyHereCanDeleteOrFindIsTold with what people can do about it.
func TestWhatNobodyHereCanDeleteOrFindIsTold(t *testing.T) {
	k := awsCluster(t)
	left := k.refuseLeftovers([]layout.Leftover{{Text: "load balancer a1"}}).Error()
	const general = "delete these resources in the cloud, or fix the error and run \"down\" again"
	if failed := (&LeftError{Err: errors.New("denied"), Left: []string{"vpc"}}).Error(); !strings.HasSuffix(failed, general) || strings.Contains(left, general) {
		t.Errorf("the general remedy must appear only if the cause has none:\n%s\n%s", failed, left)
	}
	for _, want := range []string{
		"; to delete both the cluster and these resources: clusterctl down ../../examples/aws.yaml --delete-leftovers",
		"\n  load balancer a1",
	} {
		if !strings.Contains(left, want) {
			t.Errorf("%s\ndoes not say %s", left, want)
		}
	}
	var told []string
	k.tellVolumes([]layout.Leftover{{Text: "volume vol-1", Volume: true}}, event.Func(func(e event.Event) { told = append(told, e.Text) }))
	told = append(told, doubt(k.kind, engine.Thing{Type: "aws:ec2/routeTableAssociation:RouteTableAssociation", Name: "dev-a"}))
	for i, want := range []string{"volume vol-1 was not deleted from AWS because it might contain data; delete it when the data is no longer needed",
		"clusterctl cannot check whether AWS created the resource; if this run fails because the resource exists, delete it in the cloud and retry"} {
		if !strings.HasSuffix(told[i], want) {
			t.Errorf("%q does not end in %q", told[i], want)
		}
	}
}

// TestDocumentedPluginGoesWhereTheEngineLooks: the documentation has the command of the error.
func TestDocumentedPluginGoesWhereTheEngineLooks(t *testing.T) {
	page, err := os.ReadFile("../../docs/providers/aws.md")
	if err != nil {
		t.Fatal(err)
	}
	home := "~/.cache/clusterctl/pulumi"
	missing := &engine.PluginError{Name: "aws", Version: "v" + aws.Version, Home: home, CLI: home + "/bin/pulumi"}
	_, command, _ := strings.Cut(missing.Error(), "PULUMI_HOME=")
	if !strings.Contains(string(page), "\nPULUMI_HOME="+command+" --file FILE\n") {
		t.Errorf("docs/providers/aws.md lacks: PULUMI_HOME=%s --file FILE", command)
	}
}

func TestOnlyHostsThatTheSpecLacksAreLeftToPrune(t *testing.T) {
	k := awsCluster(t)
	gone := engine.Step{Op: engine.Delete, URN: urnPrefix + hostType + "::aws-cp-9", Type: hostType, Name: "aws-cp-9"}
	steps := []engine.Step{
		gone, ofHost(engine.Delete, instance, "aws-cp-9"), ofHost(engine.Delete, targetType, "aws-cp-9"),
		ofHost(engine.Delete, targetType, "aws-cp-1"),
		{Op: engine.Delete, URN: urnPrefix + "aws:ec2/eip:Eip::aws-bastion", Type: "aws:ec2/eip:Eip", Name: "aws-bastion"},
	}
	var names []string
	for _, s := range unnamed(k, steps) {
		names = append(names, s.Type+" "+s.Name)
	}
	if diff := cmp.Diff([]string{hostType + " aws-cp-9", instance + " aws-cp-9", targetType + " aws-cp-9"}, names); diff != "" {
		t.Error(diff)
	}
}

func TestStateTellsWhatIsPinned(t *testing.T) {
	k := awsCluster(t)
	seen := k.kind.seen(engine.State{
		Exists: true,
		Things: []engine.Thing{
			{Type: instance, Name: "aws-cp-1", ID: "i-1", Inputs: map[string]any{"privateIp": "10.0.4.1", "availabilityZone": "eu-central-1b"}},
			{Type: instance, Name: "aws-bastion", ID: "i-2"},
		},
		Pending: []engine.Thing{{Type: instance, Name: "aws-cp-2"}},
		Outputs: map[string]any{"images": map[string]any{"o/n": "ami-1"}, "bastion": "203.0.113.1"}, // of a version that kept them there alone
	})
	if seen.Machines["aws-bastion"] != "i-2" || seen.Zones["aws-cp-1"] != "eu-central-1b" || seen.Addresses["aws-cp-1"].String() != "10.0.4.1" || len(seen.Addresses) != 1 || seen.Images["o/n"] != "ami-1" || !slices.Contains(seen.Pending[instance], "aws-cp-2") || !seen.Founded {
		t.Errorf("%+v", seen)
	}
}

// TestImagesAreKnownAfterARunThatFailed: it stored no outputs.
func TestImagesAreKnownAfterARunThatFailed(t *testing.T) {
	k := awsCluster(t)
	images := engine.Thing{Type: layout.ImagesType, Name: "images", Inputs: map[string]any{"images": map[string]any{"o/n": "ami-1"}}}
	if seen := k.kind.seen(engine.State{Exists: true, Things: []engine.Thing{images}}); seen.Images["o/n"] != "ami-1" {
		t.Errorf("the images are %v", seen.Images)
	}
}

func TestInventoryTellsWhereMachinesAre(t *testing.T) {
	cases := map[string]struct {
		spec, name, id string
		inputs         map[string]any
		want           inventory.Place
	}{
		"AWS": {"aws", "aws-cp-2", "i-0123", map[string]any{"availabilityZone": "eu-central-1b"},
			inventory.Place{ProviderID: "aws:///eu-central-1b/i-0123", Zone: "eu-central-1b", Region: "eu-central-1"}},
		"GCP": {"gcp", "gcp-cp-2", "projects/my-project/zones/europe-west3-b/instances/gcp-cp-2", map[string]any{"zone": "europe-west3-b", "name": "gcp-cp-2"},
			inventory.Place{ProviderID: "gce://my-project/europe-west3-b/gcp-cp-2", Zone: "europe-west3-b", Region: "europe-west3"}},
		"vSphere": {"vsphere", "vsphere-cp-2", "4211ABCD-0000-1111-2222-333344445555", nil,
			inventory.Place{ProviderID: "vsphere://4211abcd-0000-1111-2222-333344445555", Zone: "cluster-1", Region: "dc-1"}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			k := exampleCluster(t, c.spec)
			k.state.Things = []engine.Thing{{Type: k.kind.machine, Name: c.name, ID: c.id, Inputs: c.inputs}}
			inv := New(Options{}).inventory(k)
			for i, h := range inv.Hosts {
				want := inventory.Place{} // it is not made yet
				if zones := k.cluster.Spec.Spec.Provider.Zones(); len(zones) > 0 {
					want.Zone = zones[k.cluster.Machines[i].Zone]
				}
				if h.Name == c.name {
					want = c.want
				}
				if h.Place != want {
					t.Errorf("%s: %+v, want %+v", h.Name, h.Place, want)
				}
			}
		})
	}
}

func TestHostKeysOfMachinesThatAreGoneAreForgotten(t *testing.T) {
	keys := &hostKeys{lines: []string{"10.0.4.1 ssh-ed25519 AAAA i-1", "10.0.4.2 ssh-ed25519 BBBB i-2"}}
	k := awsCluster(t)
	k.cluster.Seen.Machines = map[string]string{"aws-cp-1": "i-3", "aws-cp-2": "i-2"}
	keys.forgetOthers(k)
	if keys.has("i-1") || !keys.has("i-2") || keys.has("i-3") {
		t.Errorf("%q", keys.lines)
	}
}

// TestNoHostKeyIsLost: hosts show their keys all at once.
func TestNoHostKeyIsLost(t *testing.T) {
	key, err := hosttest.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	p, keys := New(Options{StateDir: t.TempDir()}), &hostKeys{}
	var all sync.WaitGroup
	for i := range 50 {
		all.Go(func() {
			if err := keys.add(fmt.Sprintf("10.0.4.%d", i), key.PublicKey(), fmt.Sprintf("i-%d", i), p.writeKnownHosts); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	stored, err := p.readHostKeys()
	if err != nil {
		t.Fatal(err)
	}
	for i := range 50 {
		if !stored.has(fmt.Sprintf("i-%d", i)) {
			t.Errorf("the key of i-%d is lost", i)
		}
	}
}

// TestHostKeysThatCannotBeReadAreNotLearnedAnew: somebody else may answer now.
func TestHostKeysThatCannotBeReadAreNotLearnedAnew(t *testing.T) {
	p, k := New(Options{StateDir: t.TempDir()}), awsCluster(t)
	if err := os.MkdirAll(p.knownHostsPath(), 0o700); err != nil { // a directory: not even root reads it
		t.Fatal(err)
	}
	if _, err := p.unvisited(k, nil); err == nil || !strings.Contains(err.Error(), p.knownHostsPath()) {
		t.Errorf("preview: %v", err)
	}
	if err := p.await(t.Context(), k, inventory.Inventory{}, event.Discard); err == nil || !strings.Contains(err.Error(), p.knownHostsPath()) {
		t.Errorf("up: %v", err)
	}
}
