package layout

import (
	_ "embed" // for the script
	"encoding/json"
	"fmt"

	"clusterctl/provision/spec"
)

//go:embed data-disks.sh
var dataDisksScript string

// DataDisks returns the disks of a host with these settings.
func (b BootSettings) DataDisks() (disks []spec.DataDisk) {
	_ = json.Unmarshal([]byte(b["dataDisks"]), &disks) // A host without disks has no entry.
	return disks
}

// DataDisks returns the disks that a host was created with, or will be created with. A provider therefore never sees a
// change that would detach or delete the disk of an existing host.
func (c Cluster) DataDisks(host string) []spec.DataDisk { return c.BootSettings(host).DataDisks() }

// AWSDataDevice returns the EC2 device name of a host's data disk.
func AWSDataDevice(index int) string { return fmt.Sprintf("/dev/sd%c", 'g'+index) }

// DataDiskScript returns the script that formats and mounts a host's data disks, or "" if it has none. It can run again.
func (c Cluster) DataDiskScript(host string) string {
	calls := ""
	for i, d := range c.DataDisks(host) {
		devices := fmt.Sprintf("/dev/disk/by-path/*-scsi-0:0:%d:0", i+1)
		switch p := c.Spec.Spec.Provider; {
		case p.AWS != nil:
			devices = fmt.Sprintf("%s /dev/xvd%c", AWSDataDevice(i), 'g'+i)
		case p.GCP != nil:
			devices = "/dev/disk/by-id/google-" + d.Label()
		}
		// Validation admits no quote in a name or a path.
		calls += fmt.Sprintf("data_disk '%s' '%s' %d %s\n", d.Label(), d.MountPath, d.SizeGiB, devices)
	}
	if calls == "" {
		return ""
	}
	return dataDisksScript + calls
}
