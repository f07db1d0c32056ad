package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// bounds is an inclusive range. Its zero value means that the setting is not available.
type bounds struct{ min, max int }

// diskLimits is the performance that a cloud can provision for one disk.
type diskLimits struct{ iops, throughput bounds }

// AWSType is the EBS volume type of the disk.
func (d CloudDisk) AWSType() string { return cmp.Or(d.Type, "gp3") }

// awsDiskLimits follows the EC2 API reference (EbsBlockDevice) and the EBS User Guide (volume types).
func awsDiskLimits(d CloudDisk) (diskLimits, bool) {
	size := cmp.Or(d.SizeGiB, 8) // a bastion's disk may have the size of its image
	limits, ok := map[string]diskLimits{
		"gp2": {},
		"gp3": {iops: bounds{3000, min(80000, 500*size)}, throughput: bounds{125, min(2000, max(d.IOPS, 3000)/4)}},
		"io1": {iops: bounds{100, min(64000, 50*size)}},
		"io2": {iops: bounds{100, min(256000, 1000*size)}},
	}[d.AWSType()]
	return limits, ok
}

func (v *validator) checkAWSDisk(path *field.Path, d CloudDisk) {
	if !v.isSet(path) {
		return // an inherited disk is checked where it is defined
	}
	limits, ok := awsDiskLimits(d)
	if !ok {
		v.add(path.Child("type"), fmt.Sprintf("must be gp3, gp2, io1 or io2, got %q", d.Type), nil)
		return
	}
	if strings.HasPrefix(d.Type, "io") && d.IOPS == 0 {
		v.add(path.Child("iops"), "is required for "+d.Type+" disks", nil)
	}
	v.checkDiskLimits(path, d.AWSType(), d, limits)
	// EC2 reports the key ARN, so an alias or a key ID would differ in every plan.
	v.checkCloudID(path.Child("kmsKey"), d.KMSKey, `arn:aws[-a-z]*:kms:[-a-z0-9]+:\d{12}:key/\S+`, "a KMS key ARN")
	v.checkKeyRegion(path.Child("kmsKey"), d.KMSKey, v.c.Spec.Provider.AWS.Region)
}

// Hyperdisk is the GCP disk type whose IOPS and throughput can be provisioned.
const Hyperdisk = "hyperdisk-balanced"

// gcpDiskTypes lists the disk types that a machine type can attach (Compute Engine, "Machine series comparison").
// A series that is not listed accepts every type here, and Compute Engine decides.
func gcpDiskTypes(machineType string) []string {
	switch series, _, _ := strings.Cut(machineType, "-"); series {
	case "e2", "n1", "n2", "n2d", "t2a", "t2d", "c2", "c2d", "f1", "g1", "custom":
		return []string{"pd-balanced", "pd-ssd", "pd-standard"}
	case "c3", "c3d", "m3", "z3":
		return []string{"pd-balanced", "pd-ssd", Hyperdisk}
	case "n4", "n4a", "n4d", "c4", "c4a", "c4d", "m4", "x4", "h4d", "a4", "a4x", "g4":
		return []string{Hyperdisk}
	}
	return []string{"pd-balanced", "pd-ssd", "pd-standard", Hyperdisk}
}

// RootDiskType is the type of the boot disk: the spec's, or the default of the machine series.
func (m GCPMachine) RootDiskType() string {
	return cmp.Or(m.RootDisk.Type, gcpDiskTypes(m.MachineType)[0])
}

// EtcdDiskType is the type of the etcd disk: the spec's, or the default of the machine series.
func (m GCPEtcdMachine) EtcdDiskType() string {
	if m.EtcdDisk.IOPS > 0 || !slices.Contains(gcpDiskTypes(m.MachineType), "pd-ssd") {
		return cmp.Or(m.EtcdDisk.Type, Hyperdisk)
	}
	return cmp.Or(m.EtcdDisk.Type, "pd-ssd")
}

// checkGCPDisk checks the disk in the field name of a machine.
func (v *validator) checkGCPDisk(machine *field.Path, name, machineType, diskType string, d CloudDisk) {
	path := machine.Child(name)
	if !v.isSet(machine) {
		return
	}
	if supported := gcpDiskTypes(machineType); !slices.Contains(supported, diskType) {
		if d.Type == "" {
			v.add(path.Child("iops"), fmt.Sprintf("requires disk type %s, which machine type %s does not support", diskType, machineType), nil)
			return
		}
		v.add(path.Child("type"), fmt.Sprintf("machine type %s does not support disk type %q; supported disk types: %s", machineType, diskType, strings.Join(supported, ", ")), nil)
		return
	}
	var limits diskLimits
	if diskType == Hyperdisk { // Compute Engine, "About Hyperdisk Balanced"
		size := cmp.Or(d.SizeGiB, 10)
		iops := max(3000, cmp.Or(d.IOPS, 3000+6*size))
		limits = diskLimits{iops: bounds{3000, min(160000, 500*size)}, throughput: bounds{max(140, iops/256), min(2400, iops/4)}}
	} else if d.SizeGiB > 0 && d.SizeGiB < 10 {
		v.add(path.Child("sizeGiB"), fmt.Sprintf("must be at least 10 for %s disks, got %d", diskType, d.SizeGiB), nil)
	}
	v.checkDiskLimits(path, diskType, d, limits)
	v.checkCloudID(path.Child("kmsKey"), d.KMSKey, `projects/[^/]+/locations/[^/]+/keyRings/[^/]+/cryptoKeys/[^/]+`, "a Cloud KMS key name")
	v.checkKeyRegion(path.Child("kmsKey"), d.KMSKey, v.c.Spec.Provider.GCP.Region)
}

func (v *validator) checkVSphereDisk(path *field.Path) {
	for _, name := range []string{"type", "kmsKey"} {
		if v.isSet(path.Child(name)) {
			v.add(path.Child(name), "is not supported on vSphere", nil)
		}
	}
}

// checkDiskLimits checks the settings that the disk type has. Settings that it lacks are an error only next to an
// explicit type: existing specs have them without one, and plan reports that they have no effect.
func (v *validator) checkDiskLimits(path *field.Path, diskType string, d CloudDisk, limits diskLimits) {
	if v.unreadable(path.Child("sizeGiB")) || v.unreadable(path.Child("iops")) || v.unreadable(path.Child("type")) {
		return
	}
	check := func(path *field.Path, value int, b bounds, limitedBy string) {
		switch {
		case value == 0:
		case b == bounds{}:
			if d.Type != "" && v.isSet(path) {
				v.add(path, "cannot be set for "+diskType+" disks", nil)
			}
		case value < b.min || value > b.max:
			text := fmt.Sprintf("must be between %d and %d for this %s disk, got %d", b.min, b.max, diskType, value)
			if !v.isSet(path) {
				text += " (the default)"
			}
			v.add(path, text+": the limits depend on "+limitedBy, nil)
		}
	}
	check(path.Child("iops"), d.IOPS, limits.iops, "sizeGiB")
	check(path.Child("throughputMiB"), d.ThroughputMiB, limits.throughput, "iops")
}
