// Package resource is the closed set of things that a host or the cluster must have. A resource
// is a value: it says what must be there and how to recognise it, never how it gets there.
package resource

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"time"

	"clusterctl/provision/remedy"
)

// Kind names a sort of resource.
type Kind string

// Key identifies a resource. Host is empty for things of the cluster as a whole.
type Key struct {
	Host string
	Kind Kind
	Name string
}

func (k Key) String() string { return fmt.Sprintf("%s:%s:%s", k.Host, k.Kind, k.Name) }

// Resource is one thing that must be there.
type Resource interface {
	// Key identifies it; two resources of one plan never share a key.
	Key() Key
	// Digest covers all that must match: equal digest means nothing to do.
	Digest() string
	// Title is one line for people, without secrets.
	Title() string
	resource()
}

// Fact is what was seen of a resource.
type Fact struct {
	Exists bool
	Digest string // of what is there; for a unit, the inputs digest stamped at its last good start, Touched or OtherProgram
	Active bool   // units: running; nodes: pods may come
	Detail string // for people: version, mode, state
	// Basis is a path on the host whose existence the fact was derived from; it may be empty. See Clearing.
	Basis string
	// Enabled is set for a unit that starts at boot.
	Enabled bool
	// Failing is set for a unit that has failed or is still trying to start, unlike one that was stopped.
	Failing bool
	// Rehashed is set for an artifact whose digest was computed, because the host had none cached.
	Rehashed bool
	// OtherMachine is set for a Node whose provider ID belongs to another machine than its host.
	OtherMachine bool
	// HasProviderID is set for a Node that describes one machine of a cloud.
	HasProviderID bool
	// Terminating is set for a Node that must go and is already being deleted, or whose host was already removed.
	Terminating bool
	// Drift is set for a running unit if something that it writes only at startup is lost or stale. It says what.
	// For a file of the host settings, it says why the entry of its original is missing or stale.
	Drift string
	// Secret is set for a file whose live content is secret although the desired content may not be.
	Secret bool
	// OnlyPermissions is set for a file that has the desired content, but another mode or owner.
	// Readers then lists the units that have loaded this content, separated by spaces.
	OnlyPermissions bool
	Readers         string
	// NeedsReload is set for a unit whose file changed after systemd loaded it.
	NeedsReload bool
	// Rejected is set for an object that the API server rejects in its desired form. Detail says why.
	Rejected bool
	Cause    Cause         // of the rejection
	Advice   *remedy.Steps // for the rejection or the note; a pointer keeps facts comparable
	// Note tells the user that a part of the desired object is deliberately not applied.
	Note string
	// Data describes what would be destroyed with an obsolete object. Such an object is deleted only with --purge.
	Data string
	// Unknown: nobody could tell whether it is there, or whether it is as wanted. Detail says why.
	Unknown bool
	// Foreign is set for an object of the API that was there before we applied it, or that people have made theirs.
	Foreign bool
	// TakenOver is set for a Foreign object that differs, and in which clusterctl already manages fields.
	TakenOver bool
	// PodChanges has the fields of a DaemonSet's pod template, or the keys of a ConfigMap, that differ. Spaces separate them.
	PodChanges string
	// Overwritten has a checksum of each field of an object that differs, with its live value. Spaces separate them.
	Overwritten string
	// Hint explains a drift, or says how the spec can keep a change that someone else has made to an object.
	Hint string
	// Grant is what a live role binding grants, if the binding differs from the desired one.
	Grant *Grant
}

// Cause classifies a rejection by what can resolve it.
type Cause uint8

const (
	Denied    Cause = iota // by an admission rule, or because the kind is unknown
	Dependent              // denied by a rule that an add-on defines or that may read any other object
	Allocated              // another Service has the address or node port
	Invalid                // the object fails validation
	Immutable              // the object is valid, but the live one cannot be changed to it
)

// Unknown is the fact of a resource that could not be looked at.
func Unknown(why string) Fact { return Fact{Unknown: true, Detail: why} }

// Touched is the digest of a unit that somebody else started, with files that were changed since its
// last good start: nobody knows what it read, whatever the files hold now.
const Touched = "touched"

// OtherProgram is the digest of a unit that runs a program which is not ours: the fact's detail. Another file
// replaced the command of the unit's own.
const OtherProgram = "other program"

// Flushed is the drift of a unit that runs while a table of its rules is gone.
const Flushed = "its packet filter rules were flushed"

// Unregistered is the drift of a kubelet whose node object somebody has deleted: it makes one only when it starts
// (kubernetes, pkg/kubelet, registerWithAPIServer).
const Unregistered = "the kubelet's Node object was deleted"

// Facts is what was seen, by key. A key that is missing was not there.
type Facts map[Key]Fact

const (
	KindDir      Kind = "directory"
	KindFile     Kind = "file"
	KindArtifact Kind = "artifact"
	KindLink     Kind = "link"
	KindUnit     Kind = "unit"
	KindImage    Kind = "image"
	KindSysctl   Kind = "sysctl"
	KindModule   Kind = "module"
	KindSwap     Kind = "swap"
	KindNode     Kind = "node"
	KindSchedule Kind = "scheduling"
	KindManifest Kind = "manifest"
)

// Dir is a directory with its mode and owner: a user that is missing is made, with a group of that name.
type Dir struct {
	Host, Path string
	Mode       fs.FileMode
	Owner      string // user:group
}

func (d Dir) Key() Key       { return Key{d.Host, KindDir, d.Path} }
func (d Dir) Digest() string { return ModeDigest(d.Mode, d.Owner) }
func (d Dir) Title() string  { return d.Path + "/" }
func (Dir) resource()        {}

// File is a file with its content.
type File struct {
	Host, Path string
	Mode       fs.FileMode
	Owner      string
	Content    []byte
	Secret     bool // content must not be shown
	// Needs is set where programs take a changed content without being restarted: what of it needs a restart
	// nevertheless. Of a certificate that is who signed it.
	Needs string

	Setting *Setting // nil unless it comes from the host settings
}

func (f File) Key() Key       { return Key{f.Host, KindFile, f.Path} }
func (f File) Digest() string { return FileDigest(Sum(f.Content), f.Mode, f.Owner) }
func (f File) Title() string  { return f.Path }
func (File) resource()        {}

// Artifact is a file that comes from the bundle.
type Artifact struct {
	Host, Path string
	Mode       fs.FileMode
	SHA256     string
	Size       int64
	Version    string
	Open       func() (io.ReadCloser, error)
	Shared     bool // another installer may replace the file, and its copy is then kept
}

func (a Artifact) Key() Key       { return Key{a.Host, KindArtifact, a.Path} }
func (a Artifact) Digest() string { return FileDigest(a.SHA256, a.Mode, "root:root") }
func (a Artifact) Title() string  { return fmt.Sprintf("%s (%s, %d MB)", a.Path, a.Version, a.Size/1e6) }
func (Artifact) resource()        {}

// Link is a symbolic link.
type Link struct {
	Host, Path, Target string
}

func (l Link) Key() Key       { return Key{l.Host, KindLink, l.Path} }
func (l Link) Digest() string { return l.Target }
func (l Link) Title() string  { return l.Path + " -> " + l.Target }
func (Link) resource()        {}

// Unit is a systemd unit that is enabled and runs. Its file is a File of its own.
type Unit struct {
	Host, Name string   // Name with suffix: etcd.service
	Inputs     []string // digests of everything that the running process read at its start
	Reads      []Read   // those inputs that are files
	Detached   bool     // its start is not waited for: a gate is
	Tables     []string // nftables tables that the running program keeps, with their family: "ip kube-proxy"
	// Wait is how long a run waits for the start, which continues afterwards. Zero: until systemd gives up.
	Wait time.Duration

	// Companion is a unit that systemd starts and stops together with this one. It may be empty.
	Companion string
	// Manifest is the path of a static pod that the unit replaces if it exists. It may be empty.
	Manifest string

	Setting *Setting // nil unless it comes from the host settings
}

// Read is a file that a process reads at its start.
type Read struct {
	Path   string
	SHA256 string // of the content that it must have then; empty for programs, whose path names their version
	// Permissions is the ModeDigest that the file must have. It may be empty.
	Permissions string
}

func (u Unit) Key() Key       { return Key{u.Host, KindUnit, u.Name} }
func (u Unit) Digest() string { return SumStrings(u.Inputs...) + u.reloadSuffix() }
func (u Unit) Title() string  { return u.Name }
func (Unit) resource()        {}

// Image is a container image in the runtime's own store.
type Image struct {
	Host, Reference string
	ImageDigest     string // sha256:... of the manifest
	Archive         string // path on the host of the OCI archive to import
	Renamed         bool   // the archive has another name for it, which is not imported
}

func (i Image) Key() Key       { return Key{i.Host, KindImage, i.Reference} }
func (i Image) Digest() string { return i.ImageDigest }
func (i Image) Title() string  { return i.Reference }
func (Image) resource()        {}

// Sysctl is a kernel setting, now; a File in /etc/sysctl.d carries it over a reboot.
type Sysctl struct {
	Host, Name, Value string
	Setting           *Setting // nil unless it comes from the host settings
}

func (s Sysctl) Key() Key       { return Key{s.Host, KindSysctl, s.Name} }
func (s Sysctl) Digest() string { return s.Value }
func (s Sysctl) Title() string  { return s.Name + " = " + s.Value }
func (Sysctl) resource()        {}

// Module is a kernel module that is loaded, built in, or impossible to load because the host is
// a container; a File in /etc/modules-load.d carries it over a reboot.
type Module struct {
	Host, Name string
	Setting    *Setting // nil unless it comes from the host settings
}

func (m Module) Key() Key       { return Key{m.Host, KindModule, m.Name} }
func (m Module) Digest() string { return "loaded" }
func (m Module) Title() string  { return "kernel module " + m.Name }
func (Module) resource()        {}

// Swap is swap switched off now and at boot: fstab lines, swap units and zram alike.
type Swap struct{ Host string }

func (s Swap) Key() Key       { return Key{s.Host, KindSwap, "swap"} }
func (s Swap) Digest() string { return "off" }
func (s Swap) Title() string  { return "swap off" }
func (Swap) resource()        {}

// Sum is the SHA-256 of b in lower-case hex.
func Sum(b []byte) string {
	h := sha256.Sum256(b)
	return hex.EncodeToString(h[:])
}

// SumStrings is the SHA-256 over parts, each ended by a zero byte.
func SumStrings(parts ...string) string {
	h := sha256.New()
	for _, p := range parts {
		io.WriteString(h, p)
		h.Write([]byte{0})
	}
	return hex.EncodeToString(h.Sum(nil))
}

// FileDigest is the digest of a file whose content has the SHA-256 sum.
func FileDigest(sum string, mode fs.FileMode, owner string) string {
	return sum + " " + ModeDigest(mode, owner)
}

// ModeDigest is the digest of permission bits and owner.
func ModeDigest(mode fs.FileMode, owner string) string {
	if owner == "" {
		owner = "root:root"
	}
	return fmt.Sprintf("%04o %s", mode.Perm(), owner)
}

// Remedy returns the steps that resolve a rejection or a note. It may be empty.
func (f Fact) Remedy() remedy.Steps {
	if f.Advice == nil {
		return nil
	}
	return *f.Advice
}
