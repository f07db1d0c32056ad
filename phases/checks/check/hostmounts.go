package check

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// dataDirs returns the directories in which a host keeps data of the cluster.
func dataDirs(inv inventory.Inventory, h inventory.Host) []string {
	dirs := []string{components.InstallDir, components.StampDir, components.PKIDir}
	if inv.RunsEtcd(h) {
		dirs = append(dirs, components.EtcdMemberDir+"/snap", components.EtcdMemberDir+"/wal")
	}
	if h.Role != inventory.Etcd {
		dirs = append(dirs, "/var/lib/containerd", h.KubeletDir()+"/pods", "/etc/containerd", components.CNIBinDir, components.CNIConfDir, localVolumeDir)
	}
	return dirs
}

// localVolumeDir holds the volumes of the local-path add-on.
const localVolumeDir = observe.VolumeDir

// dataMountPoints returns the paths at which a mount would hide one of the directories.
func dataMountPoints(dirs []string) []string {
	var points []string
	for _, dir := range dirs {
		for ; dir != "/"; dir = path.Dir(dir) {
			points = append(points, dir)
		}
	}
	return points
}

// hiddenData refuses the planned changes that would mount or unmount a file system over the data of a running host.
func hiddenData(ctx context.Context, in Input) ([]finding.Finding, error) {
	var out []finding.Finding
	for s := range engine.Each(in.Planned) {
		if resource.SettingOf(s.Want) == nil || len(in.Cluster.Running[s.Key.Host]) == 0 {
			continue
		}
		h, _ := in.Cluster.Inventory.Get(s.Key.Host)
		for _, point := range dataMountPoints(dataDirs(in.Cluster.Inventory, h)) {
			hides, err := changesMount(ctx, in, s, point)
			if err != nil {
				return nil, err
			}
			if f := hiddenDataRefusal(h.Name, point); hides && !slices.ContainsFunc(out, f.Equal) {
				out = append(out, f)
			}
		}
	}
	return out, nil
}

func hiddenDataRefusal(name, point string) finding.Finding {
	return finding.Refusal(name, "the host settings add, change or remove a mount at "+point+", which would hide the cluster's data on this running host",
		remedy.Do("set up such a mount before a host joins the cluster, for example in a new pool").Then("see docs/guides/host-settings.md"))
}

func changesMount(ctx context.Context, in Input, s plan.Step, point string) (bool, error) {
	unit := strings.NewReplacer("-", `\x2d`, "/", "-").Replace(point[1:])
	file, _ := s.Want.(resource.File)
	switch {
	case changesUnit(s, unit+".mount"), changesUnit(s, unit+".automount"):
	case file.Path == "/etc/fstab":
		if moves, err := fstabMoves(ctx, in, file, point); err != nil || !moves {
			return false, err
		}
	default:
		return false, nil
	}
	if point != localVolumeDir {
		return true, nil
	}
	return succeeds(ctx, in, s.Key.Host, "sh", "-c", `[ -n "$(ls -A "$0" 2>/dev/null)" ]`, point)
}

// changesUnit reports whether a step defines a unit differently or interrupts it. Starting an unchanged mount is a
// repair, and so is restoring the files from which it was started.
func changesUnit(s plan.Step, unit string) bool {
	switch want := s.Want.(type) {
	case resource.Unit:
		return want.Name == unit && s.Have.Digest != want.Digest() && s.Have.Digest != resource.Touched
	case resource.NoUnit:
		return want.Name == unit && want.Running
	case resource.Original:
		return want.Name == unit && want.Reads
	}
	return false
}

// keepsMountScript fails if an fstab with the source $2 for the directory $1 would put other data there at the next boot.
// An empty source means that the new file has no line for the directory. $3 is the current file.
const keepsMountScript = `current=$(findmnt --fstab --tab-file "$3" --noheadings --output SOURCE --mountpoint "$1" 2>/dev/null | tail -n 1)
[ "$2" != "$current" ] || exit 0
[ -n "$2" ] || { ! mountpoint -q "$1"; exit; }
mountpoint -q "$1" || exit 1
[ "$2" -ef "$1" ] || findmnt --source "$2" --mountpoint "$1" >/dev/null`

// fstabMoves reports whether a new /etc/fstab changes what is at a mount point. A line for what is mounted there does not.
func fstabMoves(ctx context.Context, in Input, fstab resource.File, point string) (bool, error) {
	source := ""
	for line := range strings.Lines(string(fstab.Content)) {
		if f := strings.Fields(line); len(f) > 1 && !strings.HasPrefix(f[0], "#") && path.Clean(f[1]) == point {
			source = f[0]
		}
	}
	keeps, err := succeeds(ctx, in, fstab.Host, "sh", "-c", keepsMountScript, "fstab", point, source, fstab.Path)
	return !keeps, err
}

// succeeds reports whether a command exits with 0 on a host.
func succeeds(ctx context.Context, in Input, name string, args ...string) (bool, error) {
	h, err := in.Hosts.Get(name)
	if err == nil {
		_, err = h.Run(ctx, host.Cmd{Args: args, Root: true})
	}
	if _, failed := errors.AsType[*host.ExitError](err); failed {
		return false, nil
	}
	return err == nil, err
}
