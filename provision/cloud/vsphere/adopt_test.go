package vsphere

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/cloudtest"
	"clusterctl/provision/cloud/layout"

	"github.com/google/go-cmp/cmp"
	"github.com/vmware/govmomi/find"
	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/vim25/types"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withVM is a vCenter that has a VM named vsphere-cp-1.
func withVM(annotation string) *cloudtest.Recorder {
	return &cloudtest.Recorder{Answers: func(token string, args map[string]any) map[string]any {
		if args["name"] == "vsphere-cp-1" {
			return map[string]any{"id": "uuid-1", "annotation": annotation}
		}
		return vcenter(token, args)
	}}
}

func TestAdoptionHidesDisksFromTheProvider(t *testing.T) {
	c := load(t, "", "")
	c.Seen.Founded = true
	r := withVM("clusterctl: control-plane of vsphere at 192.0.2.65\nLast backup: today")
	must(t, r.Run(Program(c)))
	if vm := r.Find(t, MachineType, "vsphere-cp-1"); vm.Import != "/dc-1/vm/kubernetes/vsphere/vsphere-cp-1" || !slices.Contains(vm.Ignored, "disks") {
		t.Errorf("the adopting run imports %q and ignores %v", vm.Import, vm.Ignored)
	}
	c.Seen.Machines, c.Seen.Taken = map[string]string{"vsphere-cp-1": "uuid-1"}, map[string]bool{"vsphere-cp-1": true}
	if vm := run(t, c).Find(t, MachineType, "vsphere-cp-1"); !slices.Contains(vm.Ignored, "disks") {
		t.Errorf("later runs ignore %v", vm.Ignored)
	}
}

func TestAdoptionRequiresTheAnnotation(t *testing.T) {
	c := load(t, "", "")
	c.Seen.Founded = true
	for _, annotation := range []string{"", "database server", "clusterctl: control-plane of other at 192.0.2.65", "clusterctl: worker of vsphere at 192.0.2.65"} {
		r := withVM(annotation)
		const want = "/vsphere/vsphere-cp-1; delete each VM that is an incomplete clone, and move the others out of the cluster's folder"
		if err := r.Run(Program(c)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("annotation %q: %v", annotation, err)
		}
	}
	c.Unfinished = []string{"vsphere-cp-1"}
	r := withVM("")
	must(t, r.Run(Program(c)))
	if vm := r.Find(t, MachineType, "vsphere-cp-1"); vm.Import != "" || vm.Inputs["clone"] == nil {
		t.Errorf("an unfinished clone is not cloned again: %+v", vm)
	}
}

func TestDifferencesOfDisksAndAddress(t *testing.T) {
	c := load(t, "", "")
	inputs := map[string]any{
		"annotation": "clusterctl: control-plane of vsphere at 192.0.2.65\nLast backup: today",
		"disks":      []any{map[string]any{"size": 50.0}, map[string]any{"size": 5.0, "unitNumber": 2.0}, map[string]any{"size": 20.0, "unitNumber": 1.0}},
	}
	if got := Differences(c, c.Machines[0], inputs); len(got) > 0 {
		t.Errorf("a matching VM differs: %v", got)
	}
	inputs["disks"] = []any{map[string]any{"size": 60.0}}
	want := []layout.Difference{
		{Field: "rootDisk.sizeGiB", Have: "60", Want: "50"}, {Field: "etcdDisk.sizeGiB", Have: "none", Want: "20"}, {Field: "address", Have: "192.0.2.65", Want: "192.0.2.66"},
	}
	if diff := cmp.Diff(want, Differences(c, c.Machines[1], inputs)); diff != "" {
		t.Error(diff)
	}
}

func TestKeepVolumesSparesOnlyForeignDisks(t *testing.T) {
	for role, want := range map[string][]bool{"worker": {false, true, true, true}, "control-plane": {false, false, true, true}} {
		outputs := map[string]any{"annotation": "clusterctl: " + role + " of dev at 192.0.2.65", "disks": []any{
			map[string]any{"unitNumber": 0.0, "controllerType": "scsi"}, map[string]any{"unitNumber": 1.0, "controllerType": "scsi"},
			map[string]any{"unitNumber": 2.0, "controllerType": "scsi"}, map[string]any{"unitNumber": 0.0, "controllerType": "nvme"},
		}}
		first, second := KeepVolumes(outputs), KeepVolumes(outputs)
		var got []bool
		for _, disk := range disksOf(outputs) {
			got = append(got, disk["keepOnRemove"] == true)
		}
		if !first || second || !slices.Equal(got, want) {
			t.Errorf("%s: kept %v, want %v; changed %v, then %v", role, got, want, first, second)
		}
	}
}

func TestUnfinishedClonesAreDeleted(t *testing.T) {
	model, _, c := simulated(t)
	ctx := t.Context()
	client, err := login(ctx, c.Spec, credentials)
	must(t, err)
	finder := find.NewFinder(client.Client)
	root, err := finder.Folder(ctx, "/DC0/vm")
	must(t, err)
	folder, err := root.CreateFolder(ctx, "vsphere")
	must(t, err)
	wait := func(task *object.Task, err error) {
		t.Helper()
		must(t, err)
		must(t, task.Wait(ctx))
	}
	template := templateOf(model, c)
	c.Seen = layout.Seen{Founded: true, Images: map[string]string{template.Name: template.Config.Uuid}, Pending: map[string][]string{}}
	c.Machines = nil
	clone := func(name, annotation string) *object.VirtualMachine {
		t.Helper()
		wait(object.NewVirtualMachine(client.Client, template.Reference()).Clone(ctx, folder, name, types.VirtualMachineCloneSpec{}))
		vm, err := finder.VirtualMachine(ctx, inventoryPath(c, name))
		must(t, err)
		wait(vm.Reconfigure(ctx, types.VirtualMachineConfigSpec{Annotation: annotation}))
		c.Machines = append(c.Machines, layout.Machine{Name: name, Role: "worker"})
		c.Seen.Pending[MachineType] = append(c.Seen.Pending[MachineType], name)
		return vm
	}
	const ours = "clusterctl: worker of vsphere at 192.0.2.70"
	clone("not-pending", "")
	c.Seen.Pending[MachineType] = []string{"absent"}
	c.Machines = append(c.Machines, layout.Machine{Name: "absent"})
	clone("bare", "")
	clone("annotated", ours)
	clone("foreign", "database server")
	wait(clone("running", "").PowerOn(ctx))
	configured := clone("configured", ours)
	devices, err := configured.Device(ctx)
	must(t, err)
	card := devices.SelectByType((*types.VirtualEthernetCard)(nil))[0]
	card.(types.BaseVirtualEthernetCard).GetVirtualEthernetCard().AddressType = "manual"
	must(t, configured.EditDevice(ctx, card))

	c.Unfinished, err = Unfinished(ctx, c, credentials)
	if err != nil || !slices.Equal(c.Unfinished, []string{"bare", "annotated"}) {
		t.Fatalf("unfinished: %v, error %v", c.Unfinished, err)
	}
	must(t, ClearUnfinished(ctx, c, credentials))
	must(t, ClearUnfinished(ctx, c, credentials))
	left, err := finder.VirtualMachineList(ctx, "/DC0/vm/vsphere/*")
	must(t, err)
	var names []string
	for _, vm := range left {
		names = append(names, vm.Name())
	}
	if slices.Sort(names); !slices.Equal(names, []string{"configured", "foreign", "not-pending", "running"}) {
		t.Errorf("left in vCenter: %v", names)
	}
}

func TestCAPathVerifiesVCenter(t *testing.T) {
	_, server, c := simulated(t)
	v := c.Spec.Spec.Provider.VSphere
	v.AllowUnverifiedTLS = false
	expect := func(want string) {
		t.Helper()
		if _, err := login(t.Context(), c.Spec, credentials); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	expect("; set spec.provider.vsphere.caPath to the root certificate of that server")
	v.CAPath = filepath.Join(t.TempDir(), "ca.pem")
	expect("no such file")
	must(t, os.WriteFile(v.CAPath, []byte("text"), 0o600))
	expect("contains no PEM certificate")
	var err error
	v.CAPath, err = server.CertificateFile()
	must(t, err)
	_, err = login(t.Context(), c.Spec, credentials)
	must(t, err)
}
