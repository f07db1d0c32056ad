package cloud

import (
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/cloud/gcp"
	"clusterctl/provision/cloud/vsphere"
)

type inputs = map[string]any

func TestReadBackDifferencesHoldTheHost(t *testing.T) {
	tagged := func(tag, machineType string) inputs {
		return inputs{"labels": inputs{"env": tag}, "machineType": machineType, "attachedDisks": []any{inputs{"deviceName": "etcd"}}}
	}
	before := tagged("test", "small")
	for name, c := range map[string]struct {
		op              engine.Op
		after           inputs
		fields, forcing []string
		held, postponed []string
	}{
		"update":            {engine.Update, before, []string{"attachedDisks"}, nil, []string{"attachedDisks"}, nil},
		"undeclared field":  {engine.Update, before, []string{"vapp"}, nil, []string{"vapp"}, nil},
		"replacement":       {engine.Replace, before, []string{"attachedDisks"}, []string{"attachedDisks"}, []string{"attachedDisks"}, nil},
		"with new labels":   {engine.Update, tagged("prod", "small"), []string{"attachedDisks", "labels"}, nil, []string{"attachedDisks"}, []string{"labels.env"}},
		"with a new type":   {engine.Update, tagged("test", "large"), []string{"attachedDisks", "machineType"}, nil, nil, nil},
		"with new provider": {engine.Replace, before, nil, []string{"provider"}, nil, nil},
	} {
		k, s := exampleCluster(t, "gcp"), ofHost(c.op, gcp.MachineType, "gcp-cp-1", c.fields...)
		s.Old, s.New, s.Forcing = before, c.after, c.forcing
		if held, postponed := k.readBack(s); !slices.Equal(held, c.held) || !slices.Equal(postponed, c.postponed) {
			t.Errorf("%s: held for %v with %v postponed, want %v and %v", name, held, postponed, c.held, c.postponed)
		}
	}
}

func TestAdoptionIsJudgedLikeAnUpdate(t *testing.T) {
	disks := []any{inputs{"size": 50.0}, inputs{"size": 20.0, "unitNumber": 1.0}}
	for example, size := range map[string]string{"aws": "instanceType", "gcp": "machineType", "vsphere": "numCpus"} {
		k := exampleCluster(t, example)
		s := ofHost(engine.Adopt, k.kind.machine, example+"-cp-1", size, "volumes", "controllers")
		s.Adopted = true
		s.Old = inputs{size: "small", "disks": disks, "volumes": []any{"pvc-1", "etcd"}, "controllers": 1.0}
		s.New = inputs{size: "large", "disks": disks, "volumes": []any{"etcd"}, "controllers": 0.0, defaultsKey: []any{"controllers"}}
		if held, _ := k.readBack(s); len(held) > 0 {
			t.Errorf("%s: a different size is a read-back difference", example)
		}
		wantError(t, refuse(k, []engine.Step{k.refine(s)}), example+"-cp-1 ("+size+" small -> large)")

		s.New[size], s.Fields = "small", s.Fields[1:]
		if held, _ := k.readBack(s); !slices.Equal(held, []string{"controllers", "volumes"}) {
			t.Errorf("%s: the adoption is held for %v", example, held)
		}
		s.Op, s.Adopted, k.state.Things = engine.Update, false, []engine.Thing{{URN: s.URN, Imported: true}}
		if held, _ := k.readBack(s); len(held) != 2 {
			t.Errorf("%s: the next run is held for %v", example, held)
		}
	}
}

func TestDiskChangesThatTheProviderIgnoresReplaceTheHost(t *testing.T) {
	k := exampleCluster(t, "vsphere")
	s := ofHost(engine.Same, vsphere.MachineType, "vsphere-cp-1")
	s.Old = inputs{"disks": []any{inputs{"size": 50.0}, inputs{"size": 40.0, "unitNumber": 1.0}}}
	s.New = s.Old
	wantError(t, refuse(k, []engine.Step{k.refine(s)}), "vsphere-cp-1 (etcdDisk.sizeGiB 40 -> 20)")

	k = exampleCluster(t, "gcp")
	steps := []engine.Step{ofHost(engine.Same, gcp.MachineType, "gcp-cp-1"), ofHost(engine.Same, gcp.MachineType, "gcp-cp-2"), ofHost(engine.Replace, gcp.DiskType, "gcp-cp-1", "type")}
	if k.withDisks(steps); steps[0].Op != engine.Replace || steps[1].Op != engine.Same {
		t.Errorf("steps: %+v", steps)
	}
}

func TestCAPathReachesThePlugin(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	k, p := exampleCluster(t, "vsphere"), New(Options{CacheDir: t.TempDir(), Env: []string{"SSL_CERT_DIR=/company"}})
	path := filepath.Join(t.TempDir(), "vcenter.pem")
	wantError(t, os.WriteFile(path, ca, 0o600), "")
	k.cluster.Spec.Spec.Provider.VSphere.CAPath = path
	env, err := p.trustEnv(k.kind, k.cluster.Spec)
	if err != nil || len(env) != 1 {
		t.Fatalf("environment %q, error %v", env, err)
	}
	dir, rest, _ := strings.Cut(strings.TrimPrefix(env[0], "SSL_CERT_DIR="), ":")
	if got, err := os.ReadFile(filepath.Join(dir, "ca.pem")); err != nil || !slices.Equal(got, ca) || rest != "/company" {
		t.Errorf("environment %q, error %v", env, err)
	}
}
