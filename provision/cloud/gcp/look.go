package gcp

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/provision/cloud/ask"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/spec"
)

// lookup finds a thing by its name, which a project has once. id is what the provider imports by.
type lookup struct {
	token string
	id    string // with the project, the place and the name put in
	place string // zone or region: the argument that the function wants besides the name
	under string // and one more, whose value is the cluster's name: what the thing belongs to
}

// imageFunction finds the newest image of a family.
const imageFunction = "gcp:compute/getImage:getImage"

// lookups are for what stands in the way when a run that was cut off has made it already.
func lookups() map[string]lookup {
	return map[string]lookup{
		networkType:        {"gcp:compute/getNetwork:getNetwork", "projects/%s/global/networks/%[3]s", "", ""},
		subnetworkType:     {"gcp:compute/getSubnetwork:getSubnetwork", "projects/%s/regions/%s/subnetworks/%s", "region", ""},
		routerType:         {"gcp:compute/getRouter:getRouter", "projects/%s/regions/%s/routers/%s", "region", "network"},
		routerNatType:      {"gcp:compute/getRouterNat:getRouterNat", "%s/%s/%[3]s/%[3]s", "region", "router"},
		addressType:        {"gcp:compute/getAddress:getAddress", "projects/%s/regions/%s/addresses/%s", "region", ""},
		forwardingRuleType: {"gcp:compute/getForwardingRule:getForwardingRule", "projects/%s/regions/%s/forwardingRules/%s", "region", ""},
		DiskType:           {"gcp:compute/getDisk:getDisk", "projects/%s/zones/%s/disks/%s", "zone", ""},
		MachineType:        {"gcp:compute/getInstance:getInstance", "projects/%s/zones/%s/instances/%s", "zone", ""},
		instanceGroupType:  {"gcp:compute/getInstanceGroup:getInstanceGroup", "projects/%s/zones/%s/instanceGroups/%s", "zone", ""},
		backendServiceType: {"gcp:compute/getRegionBackendService:getRegionBackendService", "projects/%s/regions/%s/backendServices/%s", "region", ""},
		accountType:        {"gcp:serviceaccount/getAccount:getAccount", "projects/%[1]s/serviceAccounts/%[3]s@%[1]s.iam.gserviceaccount.com", "", ""},
	}
}

// Sought says whether a thing of a type is looked for when its making was cut off.
func Sought(typ string) bool {
	_, ok := lookups()[typ]
	return ok || typ == OIDCProviderType
}

// look finds what a run that was cut off may have left, and machines that the state does not know.
func (b *builder) look() error {
	for _, kind := range slices.Sorted(maps.Keys(b.c.Seen.Pending)) {
		for _, name := range b.c.Seen.Pending[kind] {
			id, ours, err := b.find(kind, name, b.placeOf(kind, name))
			if err != nil {
				return err
			}
			if ours {
				b.Adopt[kind+" "+name] = id
			}
		}
	}
	return b.lookForMachines()
}

// lookForMachines finds machines with the names of hosts that the state does not have: those of the cluster
// are adopted, and another's are left alone.
func (b *builder) lookForMachines() error {
	var strangers, foreign []string
	for _, m := range b.c.Machines {
		if b.c.Seen.Machines[m.Name] != "" {
			continue
		}
		id, ours, err := b.find(MachineType, m.Name, b.g.Zones[m.Zone])
		switch {
		case err != nil:
			return err
		case id == "":
		case !ours:
			foreign = append(foreign, id)
		case !b.c.Seen.Founded:
			strangers = append(strangers, id)
		default:
			b.Adopt[MachineType+" "+m.Name] = id
		}
	}
	if len(foreign) > 0 {
		return &layout.StrangersError{Cloud: "GCP", Cluster: b.name, IDs: foreign, Foreign: true}
	}
	if len(strangers) > 0 {
		return &layout.StrangersError{Cloud: "GCP", Cluster: b.name, Mark: "with the cluster's host names", IDs: strangers}
	}
	return nil
}

// placeOf is the zone or region of a thing whose making was cut off.
func (b *builder) placeOf(kind, name string) string {
	if lookups()[kind].place != "zone" {
		return b.g.Region
	}
	for _, m := range b.c.Machines {
		if name == m.Name || strings.HasPrefix(name, m.Name+"-") {
			return b.g.Zones[m.Zone]
		}
	}
	if zone := strings.TrimPrefix(name, b.long("cp-")); kind == instanceGroupType && slices.Contains(b.g.Zones, zone) {
		return zone
	}
	return b.g.Zones[0] // the bastion
}

// find gives the id of a thing that is there; empty when it is not. What takes labels when it is made is ours
// only with the cluster's: a name says nothing of whose it is.
func (b *builder) find(kind, name, place string) (id string, ours bool, err error) {
	by, ok := lookups()[kind]
	if !ok {
		return "", false, nil
	}
	args := map[string]any{"name": name, "project": b.g.Project}
	if kind == accountType {
		args = map[string]any{"accountId": name, "project": b.g.Project}
	}
	if by.place != "" {
		args[by.place] = place
	}
	if by.under != "" {
		args[by.under] = b.name
	}
	var out struct {
		Id       string            `pulumi:"id"`
		SelfLink string            `pulumi:"selfLink"`
		Labels   map[string]string `pulumi:"labels"`
	}
	err = b.Find(by.token, name, args, &out)
	if err != nil && !errors.Is(err, ask.ErrAbsent) {
		return "", false, fmt.Errorf("cannot look up %s in GCP: %w", name, err)
	}
	if err != nil || out.SelfLink == "" && (out.Id == "" || kind != accountType && kind != routerNatType) {
		return "", false, nil
	}
	labelled := kind == MachineType || kind == DiskType
	return fmt.Sprintf(by.id, b.g.Project, place, name), !labelled || out.Labels[clusterLabel] == b.name, nil
}

// images are the spec's, or the newest of their families.
func (b *builder) images() layout.ImageSource {
	return layout.ImageSource{
		Named: func(pool string) (id, sought string) {
			i := b.g.PoolImage(pool)
			if i.Name != "" {
				id = imageID(i.Project, i.Name)
			}
			return id, i.Project + "/" + i.Family
		},
		Newest: func(pool string) (string, error) { return b.newestImage(b.g.PoolImage(pool)) },
		Field:  "spec.provider.gcp.image.name",
	}
}

func imageID(project, name string) string { return "projects/" + project + "/global/images/" + name }

func (b *builder) newestImage(i spec.GCPImage) (string, error) {
	var out struct {
		Name string `pulumi:"name"`
	}
	args := map[string]any{"project": i.Project, "family": i.Family}
	if err := b.Look(imageFunction, args, &out); err != nil {
		return "", fmt.Errorf("cannot look up the newest image of family %s in project %s: %w", i.Family, i.Project, err)
	}
	if out.Name == "" {
		return "", fmt.Errorf("project %s has no image of family %s", i.Project, i.Family)
	}
	return imageID(i.Project, out.Name), nil
}
