// Package state is the state directory of a cluster, beside its spec file: secrets, inventory,
// identity, journal and the local lock. Hosts are the truth about what is installed; nothing
// here decides that.
//
// [Open] and everything that only reads create and change nothing, so that a plan leaves no trace.
package state

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"clusterctl/provision/event"
	"clusterctl/provision/file"
)

const (
	rootName = ".clusterctl"

	secretsName   = "secrets"
	sealedName    = "secrets.age"    // the same, encrypted
	readersName   = "recipients.txt" // who can open it, for people and to notice that they changed
	inventoryName = "inventory.json"
	identityName  = "identity.json"
	madeName      = "made.json"
	journalName   = "journal.jsonl"
	lockName      = "lock"

	// journalCopyName is this machine's copy of the runs that it writes to a store. Git must not mistake it for journalName.
	journalCopyName = "journal.local.jsonl"

	dirMode  fs.FileMode = 0o700
	fileMode fs.FileMode = 0o600
)

// Dir is the state of one cluster as one run sees it. One run changes the directory at a time, see
// LockLocal. A run sees one version of each file: where another run has written one since, reading and
// writing it returns a *ChangedError.
type Dir struct {
	// Events hears of modes that were too open. Open sets event.Discard.
	Events event.Sink
	// Shared keeps what several machines share: everything but the journal's local copy, kubeconfigs
	// and the lock. nil: the directory does.
	Shared Store
	// URL identifies Shared well enough to open it again. It is empty for the directory.
	URL string
	// Sealed encrypts the secrets. The zero value leaves them plain.
	Sealed Sealed
	// Emergency is set for a restore, a recovery, a repair or a revocation. It may update unencrypted keys that a bucket already has.
	Emergency bool
	// AllowUnverified lets a run use a state that no recipient has signed, and sign it with its first write. The caller
	// must show the Review.
	AllowUnverified bool
	// Earlier yields previous contents of a file in the directory, for the Review. They are not trusted. It may be nil.
	Earlier func(path string) iter.Seq[[]byte]

	path    string
	decided map[string]string // versions of files by name, empty for one that is not there; see decide
	opened  opened
	signed  []*signedSet // nil until authenticate has loaded them

	hostKeys atomic.Pointer[map[string]string] // see HostKey

	borrowed   map[string]json.RawMessage // files by name; see Borrow
	loan       []byte                     // the packed state that they came from
	loanSigned bool
}

// Store keeps small files that several machines share, each replaced as a whole.
type Store interface {
	// Read returns a file and its version; both are empty when it is not there.
	Read(name string) (data []byte, version string, err error)
	// Write replaces a file that has this version, empty for one that is not there, and returns the new
	// version. A file that has another one stays as it is, and the error is a *ChangedError.
	Write(name string, data []byte, version string) (string, error)
	// Remove deletes a file; one that is not there is no error.
	Remove(name string) error
	// List gives the names that begin with prefix, sorted.
	List(prefix string) ([]string, error)
}

// Open names the state directory of cluster, <directory of specPath>/.clusterctl/<cluster>. It
// touches nothing; the directory is made by the first write.
func Open(specPath, cluster string) *Dir {
	return &Dir{
		Events: event.Discard,
		path:   filepath.Join(filepath.Dir(specPath), rootName, cluster),
	}
}

// Path is the directory, whether it exists or not.
func (d *Dir) Path() string { return d.path }

// String is where the state is, for people: the directory, or the place that several machines share.
func (d *Dir) String() string { return d.where("") }

// Exists says whether there is anything of this cluster, which may be backups alone: see Secrets. A shared state that
// cannot be asked counts as one that is there: what reads it says what is wrong.
func (d *Dir) Exists() bool {
	if names, err := d.stored(); err != nil || len(names) > 0 {
		return true
	}
	info, err := os.Stat(d.path)
	return err == nil && info.IsDir()
}

func (d *Dir) file(name string) string { return filepath.Join(d.path, name) }

// cluster returns the name of the cluster.
func (d *Dir) cluster() string { return filepath.Base(d.path) }

// check keeps a strange cluster name from leading out of the directory.
func (d *Dir) check() error {
	if filepath.Base(filepath.Dir(d.path)) != rootName || !plainElement(filepath.Base(d.path)) {
		return fmt.Errorf("invalid cluster name: metadata.name must not be empty, contain a slash or start with a dot (state directory %s)", d.path)
	}
	return nil
}

// plainElement says whether name is one visible path element.
func plainElement(name string) bool {
	return name != "" && !strings.HasPrefix(name, ".") && name == filepath.Base(name) && name != string(filepath.Separator)
}

// make creates the directory, mode 0700 whatever the umask is, and tightens it where it is
// looser.
func (d *Dir) make() error {
	if err := d.check(); err != nil {
		return err
	}
	for _, path := range []string{filepath.Dir(d.path), d.path} {
		err := os.Mkdir(path, dirMode)
		if err == nil {
			err = errors.Join(os.Chmod(path, dirMode), file.Sync(filepath.Dir(path)))
		} else if errors.Is(err, fs.ErrExist) && d.Sealed.on() {
			err = nil // it may come out of Git, which keeps no modes; what is secret in it is encrypted or has a mode of its own
		} else if errors.Is(err, fs.ErrExist) {
			err = d.tighten(path, dirMode)
		}
		if err != nil {
			return fmt.Errorf("state directory %s: %w", path, err)
		}
	}
	return d.ignore()
}

func isSecrets(name string) bool { return name == secretsName || name == sealedName }

// stored lists what the store has of this cluster. Other clusters may have their state below its prefix.
func (d *Dir) stored() ([]string, error) {
	if d.Shared == nil {
		return nil, nil
	}
	names, err := d.Shared.List("")
	return slices.DeleteFunc(names, func(name string) bool {
		return !isSecrets(name) && !slices.Contains(committed, name) && !slices.Contains(previousNames, name) && !isRun(name) && name != migrationName
	}), err
}

// removeShared takes the cluster out of the store, secrets last.
func (d *Dir) removeShared() error {
	names, err := d.stored()
	if err != nil {
		return fmt.Errorf("cannot remove state: %w", err)
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(last(a), last(b)) })
	for _, name := range names {
		if err := d.Shared.Remove(name); err != nil {
			return fmt.Errorf("cannot remove state: %w", err)
		}
	}
	return nil
}

func last(name string) int {
	switch {
	case isSecrets(name):
		return 1
	case name == signatureName:
		return 2
	}
	return 0
}

// Remove deletes the state, secrets last: a run that is cut off in between leaves what the next
// one needs to continue. Nothing to remove is no error.
func (d *Dir) Remove() error {
	if err := d.check(); err != nil {
		return err
	}
	if err := d.allowRemoval(); err != nil {
		return err
	}
	d.signed, d.decided = nil, nil
	if err := d.removeShared(); err != nil {
		return err
	}
	if err := os.Remove(d.file(knownHostsName)); err != nil && !errors.Is(err, fs.ErrNotExist) { // before its signature
		return fmt.Errorf("cannot remove state: %w", err)
	}
	entries, err := os.ReadDir(d.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot remove state: %w", err)
	}
	for _, e := range entries {
		if last(e.Name()) > 0 || e.Name() == lockName {
			continue
		}
		if err := file.RemoveTree(d.file(e.Name())); err != nil {
			return fmt.Errorf("cannot remove state: %w", err)
		}
	}
	for _, path := range []string{d.file(secretsName), d.file(sealedName), d.file(signatureName), d.file(lockName), d.path} {
		if err := file.RemoveTree(path); err != nil {
			return fmt.Errorf("cannot remove state: %w", err)
		}
	}
	root := filepath.Dir(d.path)
	rest, err := os.ReadDir(root)
	if err != nil || slices.ContainsFunc(rest, func(e fs.DirEntry) bool { return e.Name() != ignoreName && e.Name() != attributesName }) {
		rest = nil // another cluster's state is in it
	}
	for _, e := range rest {
		if err := os.Remove(filepath.Join(root, e.Name())); err != nil {
			return fmt.Errorf("cannot remove state: %w", err)
		}
	}
	if err := os.Remove(root); err == nil { // fails, rightly, while another cluster's state is in it
		root = filepath.Dir(root)
	}
	return file.Sync(root)
}
