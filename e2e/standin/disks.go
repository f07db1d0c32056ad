package standin

import (
	"fmt"
	"maps"
	"slices"
)

// This file models the disks of a vSphere VM as terraform-provider-vsphere treats them
// (vsphere/internal/virtualdevice). A disk is identified by its position.

// DestroyDisk is the operation that the log records when an update or a deletion destroys a disk that held data.
const DestroyDisk = "destroy-disk"

func disksOf(properties map[string]any) (out []map[string]any) {
	list, _ := properties["disks"].([]any)
	for _, disk := range list {
		out = append(out, maps.Clone(disk.(map[string]any)))
	}
	return out
}

// importedDisks have the labels of their devices, and none is kept on removal.
func importedDisks(disks []map[string]any) (out []any) {
	for i, disk := range disks {
		disk["label"], disk["keepOnRemove"] = fmt.Sprintf("Hard disk %d", i+1), false
		out = append(out, disk)
	}
	return out
}

// refreshedDisks keep their recorded settings. A disk that the state lacks is kept on removal.
func refreshedDisks(disks, recorded []map[string]any) (out []any) {
	for i, disk := range disks {
		if i < len(recorded) {
			disk = recorded[i]
		} else {
			disk["label"], disk["keepOnRemove"] = fmt.Sprintf("orphaned_disk_%d", i), true
		}
		out = append(out, disk)
	}
	return out
}

// updateDisks destroys the recorded disks whose label the new inputs lack.
func (w *World) updateDisks(t Thing, recorded, wanted []map[string]any) error {
	for _, disk := range recorded {
		kept := disk["keepOnRemove"] == true || slices.ContainsFunc(wanted, func(d map[string]any) bool { return d["label"] == disk["label"] })
		if !kept {
			if err := w.Log(DestroyDisk, t.Type, t.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

// deleteDisks destroys the volumes of a deleted VM that are not marked to be kept. A volume has a path.
func (w *World) deleteDisks(t Thing, recorded []map[string]any) error {
	for i, disk := range disksOf(t.Inputs) {
		if disk["path"] != nil && (i >= len(recorded) || recorded[i]["keepOnRemove"] != true) {
			if err := w.Log(DestroyDisk, t.Type, t.Name); err != nil {
				return err
			}
		}
	}
	return nil
}
