package resource

import (
	"strconv"
	"strings"
)

// Kinds that only the spec's host settings use.
const (
	KindPackage  Kind = "package"
	KindOriginal Kind = "original"
	KindReboot   Kind = "reboot"
)

// OriginalsDir has one entry on a host for each file, sysctl and unit that the host settings have changed. An entry
// records the original state. It is on disk before the first change, and is deleted after that state is back.
const OriginalsDir = "/var/lib/clusterctl/originals"

// RebootMarker exists on a host from a change that needs a reboot until the next boot.
const RebootMarker = "/run/clusterctl-reboot-required"

// Setting marks a resource that comes from the spec's host settings. The host saves the original of such a resource.
type Setting struct {
	Field string // path in the spec
	// Reader is the unit of the cluster in whose rollout a file is written and removed. It is empty for other files.
	Reader string
	// Reboot is set for a file whose changes take effect at the next boot.
	Reboot bool
	// Validate is a shell command that must accept a new file, whose path replaces %s. It may be empty.
	Validate string
	// Passive is set for a unit that is restarted when its files change, but never started or enabled.
	Passive bool
	// Reloads is the digest of the files for which a unit is reloaded instead of restarted. It is empty if there are none.
	Reloads string
	// HideLog is set for a unit whose log may quote a secret file.
	HideLog bool
	// ModeFromSpec is set for a file whose mode the user chooses, so that the mode tells whether the content is private.
	ModeFromSpec bool
}

// IsPrivate reports whether a plan must hide the content of a file: it is secret or was so, or it is a file of the
// spec that others cannot read before or after the change.
func (f File) IsPrivate(have Fact) bool {
	closed := func(digest string) bool {
		_, mode, _, ok := SplitDigest(digest)
		bits, err := strconv.ParseUint(mode, 8, 32)
		return ok && err == nil && bits&0o004 == 0
	}
	return f.Secret || have.Secret || f.Setting != nil && f.Setting.ModeFromSpec && (closed(f.Digest()) || closed(have.Digest))
}

// SettingOf returns the Setting of a resource, or nil if clusterctl itself needs the resource.
func SettingOf(r Resource) *Setting {
	switch r := r.(type) {
	case File:
		return r.Setting
	case Unit:
		return r.Setting
	case NoUnit:
		return r.Setting
	case Sysctl:
		return r.Setting
	case Module:
		return r.Setting
	case Package:
		return r.Setting
	case Original:
		return &r.Setting
	}
	return nil
}

// reloadSuffix is the part of a unit's digest that a reload brings up to date.
func (u Unit) reloadSuffix() string {
	if u.Setting == nil || u.Setting.Reloads == "" {
		return ""
	}
	return "+" + u.Setting.Reloads
}

// ReloadSuffices reports whether a running unit that was stamped with another digest needs only a reload.
func (u Unit) ReloadSuffices(stamp string) bool {
	started, _, _ := strings.Cut(stamp, "+")
	return started == SumStrings(u.Inputs...) || len(u.Inputs) == 0 && u.reloadSuffix() != ""
}

// Package is an installed package of the host's distribution.
type Package struct {
	Host, Name string
	Setting    *Setting
}

func (p Package) Key() Key      { return Key{p.Host, KindPackage, p.Name} }
func (Package) Digest() string  { return "installed" }
func (p Package) Title() string { return "package " + p.Name }
func (Package) resource()       {}

// Original is a file, sysctl or unit in the state from before the host settings changed it. It is read from an entry in
// OriginalsDir, and holds when that entry is gone.
type Original struct {
	Host string
	Of   Kind // KindFile, KindSysctl or KindUnit
	Name string
	Setting

	Existed bool   // a file existed, or a unit was running
	Enabled bool   // a unit was enabled, or could not be enabled
	Value   string // of a sysctl
	Reads   bool   // a unit has been restarted for files of the host settings

	Reloaded bool // a unit has been reloaded for files of the host settings
}

func (o Original) Key() Key     { return Key{o.Host, KindOriginal, o.Name} }
func (Original) Digest() string { return gone }
func (o Original) Ends() []Key  { return []Key{{o.Host, o.Of, o.Name}} }
func (Original) resource()      {}

func (o Original) Title() string {
	switch {
	case o.Of == KindSysctl:
		return o.Name + " to " + o.Value
	case o.Of == KindFile && o.Existed:
		return o.Name + " to the original file"
	case o.Of == KindFile:
		return o.Name + " by deleting it"
	}
	return o.Name + " to its original state"
}

// Restarts reports whether a unit must restart to read its original files again.
func (o Original) Restarts() bool { return o.Of == KindUnit && o.Reads && (o.Existed || o.Passive) }

// EntryName returns the name of an entry in OriginalsDir. The entry of a file that existed has a copy with the suffix ".copy".
func EntryName(of Kind, name string) string { return SumStrings(string(of), name)[:32] }

// EntryPath returns the path of an entry.
func EntryPath(of Kind, name string) string {
	return OriginalsDir + "/" + EntryName(of, name) + ".entry"
}

// Reboot is a host that has booted since the last change that needs a reboot.
type Reboot struct{ Host string }

func (r Reboot) Key() Key     { return Key{r.Host, KindReboot, "host"} }
func (Reboot) Digest() string { return "rebooted" }
func (Reboot) Title() string  { return "the host" }
func (Reboot) resource()      {}
