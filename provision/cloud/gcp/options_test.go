package gcp

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/cloudtest"
	"clusterctl/e2e/standin"
)

type recorded = map[string]map[string]map[string]any

func TestRoleIDsAreSaltedOnlyWhenNew(t *testing.T) {
	c := controllers(t)
	c.Salt, c.Seen.Inputs = "a1b2c3", recorded{roleType: {"gcp-disks": {"roleId": "clusterctl.gcp.disks"}}}
	r := run(t, c)
	for name, want := range map[string]string{"gcp-disks": "clusterctl.gcp.disks", "gcp-controller": "clusterctl.gcp.controller_a1b2c3"} {
		if id, role := r.Find(t, roleType, name).Inputs["roleId"], r.Find(t, memberType, name).Inputs["role"]; id != want || role != "projects/my-project/roles/"+want {
			t.Errorf("%s: ID %v, granted as %v", name, id, role)
		}
	}
}

func TestPrivateGoogleAccessForNewSubnetworksWithoutNAT(t *testing.T) {
	for name, c := range map[string]struct {
		nat      string
		recorded map[string]map[string]any
		want     any
	}{
		"new":             {"none", nil, true},
		"new with NAT":    {"auto", nil, nil},
		"earlier release": {"none", map[string]map[string]any{"gcp": {}}, nil},
		"NAT added":       {"auto", map[string]map[string]any{"gcp": {"privateIpGoogleAccess": true}}, true},
	} {
		cluster := minimal(t)
		cluster.Spec.Spec.Provider.GCP.Network.NAT, cluster.Seen.Inputs = c.nat, recorded{subnetworkType: c.recorded}
		if got := run(t, cluster).Find(t, subnetworkType, "gcp").Inputs["privateIpGoogleAccess"]; got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestArtifactRegistryGrantsTheReaderRoleToNodes(t *testing.T) {
	var got []string
	for _, a := range run(t, customized(t)).Asked() { // which also lists the role for workers
		if a.Inputs["role"] == registryReader {
			got = append(got, a.Inputs["member"].(string))
		}
	}
	if len(got) != 2 || !strings.HasSuffix(got[0], "-cp") || !strings.HasSuffix(got[1], "-worker") {
		t.Errorf("granted to %v", got)
	}
}

func TestAttachedVolumesAreHiddenFromTheProvider(t *testing.T) {
	r := run(t, load(t, "", ""))
	for _, name := range []string{"gcp-cp-1", "gcp-default-1"} {
		if ignored := r.Find(t, MachineType, name).Ignored; !slices.Contains(ignored, "attachedDisks") {
			t.Errorf("%s ignores %v", name, ignored)
		}
	}
}

func TestDNSRecordNeverOverwritesAnother(t *testing.T) {
	fields, err := standin.RealFields(t.Context(), "../../../e2e/standin/sdk", "gcp", []string{recordType, recordFunction})
	if err != nil {
		t.Fatal(err)
	}
	for existing, want := range map[string]string{"": "", "203.0.113.1": "", "203.0.113.2": "; delete that record, or choose another spec.controlPlane.endpoint"} {
		c := load(t, "", "")
		c.Spec.Spec.Provider.GCP.DNSZone, c.Spec.Spec.ControlPlane.Endpoint = "example-com", "API.example.com:6443"
		c.Seen.Inputs = recorded{addressType: {"gcp-api": {}}}
		r := &cloudtest.Recorder{Fails: func(token string, args map[string]any) (map[string]any, error) {
			switch {
			case token == lookups()[addressType].token:
				return map[string]any{"address": "203.0.113.1"}, nil
			case token != recordFunction:
				return empty(token, args), nil
			case len(fields.Problems(token, args)) > 0:
				return nil, errors.New("invalid arguments")
			case existing == "":
				return nil, errors.New("only expected 1 record set, got 0")
			}
			return map[string]any{"rrdatas": []any{existing}}, nil
		}}
		err := r.Run(Program(c))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Fatalf("with the record %q: %v", existing, err)
		}
		if err != nil {
			continue
		}
		got := r.Find(t, recordType, "gcp-api").Inputs
		if got["name"] != "api.example.com." || got["rrdatas"].([]any)[0] != "address of gcp-api" || len(fields.Problems(recordType, got)) > 0 {
			t.Errorf("record %v, problems %v", got, fields.Problems(recordType, got))
		}
	}
}

func TestCloudStorageCanExpandHyperdisks(t *testing.T) {
	for storage, want := range map[string]bool{"cloud": true, "": false} {
		c := controllers(t)
		c.Spec.Spec.Provider.GCP.DiskDriver, c.Spec.Spec.Addons.Storage = true, storage
		permissions := fmt.Sprint(run(t, c).Find(t, roleType, "gcp-disks").Inputs["permissions"])
		if strings.Contains(permissions, "compute.disks.update") != want {
			t.Errorf("storage %q: the role has %s", storage, permissions)
		}
	}
}
