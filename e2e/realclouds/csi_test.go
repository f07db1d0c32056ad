//go:build realclouds

package realclouds

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/components/csi"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

const capability = `{"mount": {"fsType": "ext4"}, "accessMode": {"mode": "SINGLE_NODE_WRITER"}}`

// csiDriver is upstream's driver, run as a process. The test sends the calls of its sidecars.
type csiDriver struct {
	s           *simulator
	socket, log string
	class       storagev1.StorageClass
}

// csiObject returns the object of a kind from the storage add-on.
func csiObject[T storagev1.StorageClass | appsv1.DaemonSet](t *testing.T, c *spec.Cluster, kind string) (out T) {
	t.Helper()
	objects, err := csi.Objects(c)
	must(t, err)
	for _, o := range objects {
		if m := o.(resource.Manifest); m.Object.GetKind() == kind {
			must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(m.Object.Object, &out))
			return out
		}
	}
	t.Fatalf("the storage add-on has no %s", kind)
	return out
}

// startCSIDriver runs a binary with the arguments and variables of the driver's container in the add-on's Deployment or
// DaemonSet, followed by the given ones.
func startCSIDriver(t *testing.T, s *simulator, c *spec.Cluster, workload, binary string, env []string, args ...string) csiDriver {
	t.Helper()
	d := csiDriver{s, filepath.Join(t.TempDir(), "csi"), filepath.Join(s.dir, "csi-"+workload+".log"), csiObject[storagev1.StorageClass](t, c, "StorageClass")}
	container := csiObject[appsv1.DaemonSet](t, c, workload).Spec.Template.Spec.Containers[0] // both kinds have this template
	cmd := exec.Command(tool(t, "drivers/"+binary))
	for _, arg := range append(container.Args, args...) {
		cmd.Args = append(cmd.Args, strings.Replace(arg, "/csi/csi.sock", d.socket, 1))
	}
	for _, v := range container.Env {
		cmd.Env = append(cmd.Env, v.Name+"="+v.Value)
	}
	cmd.Env = append(cmd.Env, env...)
	start(t, cmd, d.log)
	if got := d.call(t, "Identity", "GetPluginInfo", "{}").Name; got != d.class.Provisioner {
		t.Errorf("the driver's name is %q, but the StorageClass names %q", got, d.class.Provisioner)
	}
	return d
}

// csiResponse has the fields of the responses that tests read.
type csiResponse struct {
	Name, NodeID       string
	Volume             struct{ VolumeID string }
	AccessibleTopology struct{ Segments map[string]string }
}

func (d csiDriver) call(t *testing.T, service, method, request string) (response csiResponse) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), tool(t, "drivers/csicall"), d.socket, service, method, request)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		log, _ := os.ReadFile(d.log)
		t.Fatalf("%s: %v\n%s", method, err, log)
	}
	must(t, json.Unmarshal(out, &response))
	return response
}

// csiNode is what the node plugin reports about a host.
type csiNode struct{ host, id, zoneKey, zone string }

// useVolume creates a volume of the default StorageClass and attaches it to a host while during runs. It then expands,
// detaches and deletes the volume.
func (d csiDriver) useVolume(t *testing.T, n csiNode, wantType string, during func()) {
	t.Helper()
	const name = "pvc-8d3c5a52-6a5e-4a0b-9c57-0e1f2a3b4c5d"
	parameters := map[string]string{"csi.storage.k8s.io/pvc/name": "data", "csi.storage.k8s.io/pvc/namespace": "shop", "csi.storage.k8s.io/pv/name": name}
	maps.Copy(parameters, d.class.Parameters)
	encoded, err := json.Marshal(parameters)
	must(t, err)
	id := d.call(t, "Controller", "CreateVolume", fmt.Sprintf(`{"name": %q, "capacityRange": {"requiredBytes": %d}, "volumeCapabilities": [%s], "parameters": %s,
		"accessibilityRequirements": {"requisite": [{"segments": {%q: %q}}], "preferred": [{"segments": {%[5]q: %[6]q}}]}}`,
		name, 4<<30, capability, encoded, n.zoneKey, n.zone)).Volume.VolumeID
	want := func(sizeGiB int, host string) {
		t.Helper()
		if got, want := d.s.account(t).Volumes[id], (volume{SizeGiB: sizeGiB, Type: wantType, Encrypted: true, Host: host}); got != want {
			t.Errorf("volume %s is %+v, want %+v", id, got, want)
		}
	}
	want(4, "")
	d.call(t, "Controller", "ControllerPublishVolume", fmt.Sprintf(`{"volumeId": %q, "nodeId": %q, "volumeCapability": %s}`, id, n.id, capability))
	during()
	want(4, n.host)
	d.call(t, "Controller", "ControllerExpandVolume", fmt.Sprintf(`{"volumeId": %q, "capacityRange": {"requiredBytes": %d}}`, id, 20<<30))
	d.call(t, "Controller", "ControllerUnpublishVolume", fmt.Sprintf(`{"volumeId": %q, "nodeId": %q}`, id, n.id))
	want(20, "")
	d.call(t, "Controller", "DeleteVolume", fmt.Sprintf(`{"volumeId": %q}`, id))
	if _, exists := d.s.account(t).Volumes[id]; exists {
		t.Errorf("volume %s was not deleted", id)
	}
}
