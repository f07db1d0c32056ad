package gcp

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/cloudtest"
	"clusterctl/e2e/golden"
	"clusterctl/e2e/standin"
	"clusterctl/provision/cloud/layout"
)

func load(t *testing.T, old, new string) layout.Cluster {
	t.Helper()
	return cloudtest.Example(t, "gcp", old, new)
}

// empty is a project with nothing of the cluster in it.
func empty(token string, _ map[string]any) map[string]any {
	if token == "gcp:compute/getImage:getImage" {
		return map[string]any{"name": "debian-12-bookworm-v1"}
	}
	return map[string]any{}
}

func run(t *testing.T, c layout.Cluster) *cloudtest.Recorder {
	t.Helper()
	return cloudtest.Run(t, Program(c), empty)
}

func TestExampleAsksForExactlyThis(t *testing.T) {
	golden.Check(t, "testdata/gcp.txt", cloudtest.Text(run(t, load(t, "", "")).Asked()))
}

func TestHostsForEtcdComeBesideWhatIsThere(t *testing.T) {
	golden.Check(t, "testdata/gcp-etcd.txt", cloudtest.Text(cloudtest.AddEtcdHosts(t, "gcp", run)))
}

// TestEveryInputIsOneThatTheProviderHas compares with the SDK's own source.
func TestEveryInputIsOneThatTheProviderHas(t *testing.T) {
	fields, err := standin.RealFields(t.Context(), "../../../e2e/standin/sdk", "gcp", slices.Concat(Types(), Functions()))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []layout.Cluster{
		load(t, "", ""), load(t, "# internalAPI: true", "internalAPI: true"), load(t, "ssh: bastion", "ssh: public"),
		controllers(t), hyperdisks(t), customized(t), cloudtest.Example(t, "gcp-production", "", ""),
	} {
		for _, a := range run(t, c).Asked() {
			if !strings.HasPrefix(a.Type, "gcp:") {
				continue
			}
			for _, p := range fields.Problems(a.Type, a.Inputs) {
				t.Errorf("%s %s: %s: %s", a.Type, a.Name, p.Field, p.Text)
			}
		}
	}
}

func TestInstancesAreShieldedAndHaveFewRights(t *testing.T) {
	r := run(t, minimal(t))
	for _, a := range r.Asked() {
		switch a.Type {
		case MachineType:
			shield, meta := a.Inputs["shieldedInstanceConfig"].(map[string]any), a.Inputs["metadata"].(map[string]any)
			if shield["enableSecureBoot"] != true || shield["enableVtpm"] != true || meta["block-project-ssh-keys"] != "true" {
				t.Errorf("%s: %v %v", a.Name, shield, meta)
			}
			if tags, _ := a.Inputs["tags"].([]any); (len(tags) == 1 && tags[0] == "gcp") == (a.Name == "gcp-bastion") { // load balancers are for hosts
				t.Errorf("%s has the tags %v", a.Name, tags)
			}
			if script := meta["startup-script"].(string); strings.Contains(script, "mkfs") != strings.HasPrefix(a.Name, "gcp-cp-") || !strings.Contains(script, "nonce=NONCE-OF-") {
				t.Errorf("%s: startup script %s", a.Name, script)
			}
		case roleType, memberType, accountMemberType: // nothing runs that would need one
			t.Errorf("asks for %s %s", a.Type, a.Name)
		}
	}
}

// minimal is the example without the features that need IAM roles.
func minimal(t *testing.T) layout.Cluster {
	t.Helper()
	c := load(t, "", "")
	g := c.Spec.Spec.Provider.GCP
	g.CloudController, g.ArtifactRegistry, c.Spec.Spec.Addons.Storage = nil, false, "none"
	return c
}

// controllers is the example, which has a cloud controller and the CSI driver.
func controllers(t *testing.T) layout.Cluster {
	t.Helper()
	return load(t, "", "")
}

// TestControlPlanesMayDoWhatTheirControllersDo: and no more, such as making machines or giving rights away.
func TestControlPlanesMayDoWhatTheirControllersDo(t *testing.T) {
	r := run(t, controllers(t))
	for part, want := range map[string]string{"controller": "compute.targetPools.create", "disks": "compute.instances.attachDisk"} {
		role, member := r.Find(t, roleType, "gcp-"+part), r.Find(t, memberType, "gcp-"+part)
		if permissions := role.Inputs["permissions"].([]any); !slices.Contains(permissions, any(want)) {
			t.Errorf("%s lacks %s", role.Name, want)
		}
		if member.Inputs["role"] != "projects/my-project/roles/"+role.Inputs["roleId"].(string) || member.Inputs["member"] != "serviceAccount:email of gcp-cp" {
			t.Errorf("%s: %v", part, member.Inputs)
		}
	}
	for _, account := range []string{"gcp-cp", "gcp-worker"} { // whose machines get disks
		if m := r.Find(t, accountMemberType, "gcp-cp-as-"+strings.TrimPrefix(account, "gcp-")); m.Inputs["serviceAccountId"] != "id of "+account {
			t.Errorf("%s: %v", account, m.Inputs)
		}
	}
	for _, p := range slices.Concat(controllerPermissions(), diskPermissions()) {
		if !strings.HasPrefix(p, "compute.") || strings.Contains(p, "*") || strings.Contains(p, "IamPolicy") || slices.Contains([]string{"compute.instances.create", "compute.instances.delete", "compute.instances.setMetadata"}, p) {
			t.Errorf("control planes may %s", p)
		}
	}
}

func TestExistingNetworkIsOnlyUsed(t *testing.T) {
	c := load(t, "        cidr: 10.0.0.0/20\n        # Cloud NAT: auto or none.\n        nat: auto\n",
		"        name: shared\n        subnetwork: shared-1\n        hostCIDR: 10.20.4.0/24\n")
	for _, a := range run(t, c).Asked() {
		if slices.Contains([]string{networkType, subnetworkType, routerType, routerNatType}, a.Type) {
			t.Errorf("asks for %s %s", a.Type, a.Name)
		}
		if a.Type == instanceGroupType && a.Inputs["network"] != nil {
			t.Errorf("%s: network %v is not a URL", a.Name, a.Inputs["network"])
		}
	}
}

func hyperdisks(t *testing.T) layout.Cluster {
	t.Helper()
	c := load(t, "controlPlane:\n        machineType: n2-", "controlPlane:\n        machineType: n4-")
	cp := &c.Spec.Spec.Provider.GCP.ControlPlane
	cp.EtcdDisk.IOPS, cp.EtcdDisk.ThroughputMiB, cp.EtcdDisk.KMSKey = 3000, 200, "projects/p/locations/l/keyRings/r/cryptoKeys/k"
	cp.RootDisk = cp.EtcdDisk
	return c
}

func TestDiskTypeFollowsTheMachineSeries(t *testing.T) {
	r := run(t, hyperdisks(t))
	for host, want := range map[string]string{"gcp-cp-1": "hyperdisk-balanced", "gcp-default-1": "pd-balanced"} {
		if boot := r.Find(t, MachineType, host).Inputs["bootDisk"].(map[string]any)["initializeParams"].(map[string]any); boot["type"] != want {
			t.Errorf("%s boots from %v, want %s", host, boot, want)
		}
	}
	if disk := r.Find(t, DiskType, "gcp-cp-1-etcd").Inputs; disk["type"] != "hyperdisk-balanced" || disk["provisionedThroughput"] != 200.0 {
		t.Errorf("etcd disk: %v", disk)
	}
}

// Case 5h: every name that is made obeys Compute Engine's rule, with our longest suffix.
func TestNamesObeyTheRuleWithTheLongestClusterName(t *testing.T) {
	c := load(t, "name: gcp\n", "name: a234567890123456789012b\n")
	for _, a := range run(t, c).Asked() {
		name, _ := a.Inputs["name"].(string)
		if id, ok := a.Inputs["accountId"].(string); ok && len(id) > 30 {
			t.Errorf("service account %s has %d characters", id, len(id))
		}
		if len(name) > 63 || strings.ToLower(name) != name || strings.ContainsAny(name, "_./ ") {
			t.Errorf("%s %q", a.Type, name)
		}
	}
}

// Case 36.
func TestNewerImageIsNoted(t *testing.T) {
	var notes []string
	c := load(t, "", "")
	c.Seen, c.Notes = layout.Seen{Founded: true, Images: map[string]string{"debian-cloud/debian-12": "projects/debian-cloud/global/images/debian-12-bookworm-v0"}}, &notes
	boot := run(t, c).Find(t, MachineType, "gcp-default-1").Inputs["bootDisk"].(map[string]any)["initializeParams"].(map[string]any)
	if boot["image"] != "projects/debian-cloud/global/images/debian-12-bookworm-v0" {
		t.Errorf("made from %v", boot["image"])
	}
	if want := "a newer image is available (debian-12-bookworm-v1), but existing and new hosts still use debian-12-bookworm-v0; "; len(notes) != 1 || !strings.HasPrefix(notes[0], want) {
		t.Errorf("the preview says %q, want one note: %s...", notes, want)
	}
}

// Case 33.
func TestMachinesWithoutStateAreNeverMadeAgain(t *testing.T) {
	r := &cloudtest.Recorder{Answers: func(token string, args map[string]any) map[string]any {
		if token == "gcp:compute/getInstance:getInstance" && args["name"] == "gcp-cp-2" {
			return map[string]any{"selfLink": "there", "labels": map[string]any{clusterLabel: "gcp"}}
		}
		return empty(token, args)
	}}
	err := r.Run(Program(load(t, "", "")))
	if err == nil || !strings.Contains(err.Error(), "projects/my-project/zones/europe-west3-b/instances/gcp-cp-2") {
		t.Errorf("got %v", err)
	}
}

// TestMachinesOfOthersAreNeverTakenOver: a name says nothing of whose a machine is.
func TestMachinesOfOthersAreNeverTakenOver(t *testing.T) {
	for _, labels := range []map[string]any{nil, {clusterLabel: "other"}} {
		r := &cloudtest.Recorder{Answers: func(token string, args map[string]any) map[string]any {
			if token == "gcp:compute/getInstance:getInstance" && args["name"] == "gcp-default-1" {
				return map[string]any{"selfLink": "there", "labels": labels}
			}
			return empty(token, args)
		}}
		c := load(t, "", "")
		c.Seen.Founded = true
		err := r.Run(Program(c))
		if err == nil || !strings.Contains(err.Error(), "do not belong to cluster gcp but have the same names as its hosts: projects/my-project/zones/europe-west3-a/instances/gcp-default-1; give the cluster another name, or delete those machines") {
			t.Errorf("labelled %v: %v", labels, err)
		}
	}
}
