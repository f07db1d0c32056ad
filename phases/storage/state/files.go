package state

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
)

// write replaces a file of the state as a whole, where it is as this run has decided by it.
// What is there already is not written again. Where the state is shared, the store has the file and not the
// directory.
func (d *Dir) write(name string, data []byte) error {
	have, found, err := d.read(name)
	if err != nil || found && bytes.Equal(have, data) && !d.isLoose(name) {
		return err
	}
	if d.shares(name) && name == secretsName {
		if err := d.refusePlainKeys(found); err != nil {
			return err
		}
	}
	return d.change(name, digestOf(name, data), func() error { return d.put(name, data) })
}

// put stores a file without signing it.
func (d *Dir) put(name string, data []byte) error {
	if d.shares(name) {
		version, err := d.Shared.Write(name, data, d.decided[name])
		if err != nil {
			return err
		}
		d.wrote(name, version)
		return nil
	}
	if err := d.make(); err != nil {
		return err
	}
	path := d.file(name)
	if d.isLoose(name) { // replaced anyway, but reported
		if err := d.tighten(path, fileMode); err != nil {
			return fmt.Errorf("cannot write %s: %w", path, err)
		}
	}
	if err := os.MkdirAll(filepath.Dir(path), dirMode); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	if err := file.Write(path, data, fileMode); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	d.wrote(name, versionOf(data))
	return nil
}

// shares reports whether a file belongs to the store.
func (d *Dir) shares(name string) bool { return d.Shared != nil && common(name) }

// mayBeOpen says whether a file holds no secret and may be in Git, which keeps no modes.
func (d *Dir) mayBeOpen(name string) bool {
	return d.Sealed.on() && slices.Contains(committed, name) || slices.Contains(ofProvider, name)
}

// isLoose says whether a file of the directory is open to others.
func (d *Dir) isLoose(name string) bool {
	if d.shares(name) || d.mayBeOpen(name) {
		return false
	}
	info, err := os.Stat(d.file(name))
	if err != nil {
		return false
	}
	return loose(info)
}

// openPrivate opens a file that is written in place, and creates it with mode 0600 whatever the
// umask is.
func (d *Dir) openPrivate(name string, flag int) (*os.File, error) {
	path := d.file(name)
	if !d.mayBeOpen(name) {
		if err := d.tighten(path, fileMode); err != nil {
			return nil, err
		}
	}
	f, err := os.OpenFile(path, flag|os.O_CREATE, fileMode)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && info.Mode().Perm() != fileMode { // the umask took bits away
		err = f.Chmod(fileMode)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// read returns a file's bytes; false when it is not there. It returns a signed file only if the whole state is authentic.
func (d *Dir) read(name string) ([]byte, bool, error) {
	if data, ok := d.borrowed[name]; ok {
		return data, data != nil, nil
	}
	if slices.Contains(signedNames, name) {
		if err := d.authenticate(); err != nil {
			return nil, false, err
		}
	}
	data, found, err := d.fetch(name)
	for _, s := range d.covering(name) { // A store chooses its versions, so they do not prove that the content is the same.
		if want := s.digests[name]; err == nil && (found != (want != missing) || found && digestOf(name, data) != want) {
			return nil, false, &ChangedError{d.where(name)}
		}
	}
	return data, found, err
}

// fetch is read without authentication.
func (d *Dir) fetch(name string) ([]byte, bool, error) {
	data, version, err := d.load(name)
	if err == nil {
		err = d.decide(name, version)
	}
	if err != nil {
		return nil, false, err
	}
	return data, version != "", nil
}

// load returns a file and its version as they are now.
func (d *Dir) load(name string) ([]byte, string, error) {
	if d.shares(name) {
		return d.Shared.Read(name)
	}
	data, err := os.ReadFile(d.file(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, "", nil
	}
	if err != nil {
		return nil, "", fmt.Errorf("cannot read state: %w", err)
	}
	return data, versionOf(data), nil
}

func (d *Dir) writeJSON(name string, v any) error {
	data, err := encode(v)
	if err != nil {
		return fmt.Errorf("cannot encode %s: %w", name, err)
	}
	return d.write(name, data)
}

func encode(v any) ([]byte, error) {
	data, err := json.MarshalIndent(v, "", "  ")
	return append(data, '\n'), err
}

// readJSON fills v; false when the file is not there.
func (d *Dir) readJSON(name string, v any) (bool, error) {
	data, ok, err := d.read(name)
	if err != nil || !ok {
		return false, err
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	err = dec.Decode(v)
	if err == nil {
		if _, more := dec.Token(); more != io.EOF {
			err = errors.New("unexpected trailing data")
		}
	}
	if err != nil {
		return false, remedy.With(fmt.Errorf("%s is damaged: %w", d.file(name), err), remedy.Do("restore it from a backup"))
	}
	return true, nil
}

// ChangedError says that another run has written a file of the state since this one planned by it.
type ChangedError struct {
	File string // for people: a path, or an address in a bucket
}

func (e *ChangedError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *ChangedError) Explain() remedy.Problems {
	return remedy.Problems{remedy.Problemf("another clusterctl process changed %s while this command was running", e.File).
		With(remedy.Do("run the same command again"))}
}

// ExitCode is what the program ends with: the same as for a lock that another run holds.
func (e *ChangedError) ExitCode() int { return 5 }

// decide remembers the version of a file that was read first: the run plans by it, so any other one is a
// *ChangedError from then on.
func (d *Dir) decide(name, version string) error {
	if first, ok := d.decided[name]; ok && first != version {
		return &ChangedError{d.where(name)}
	}
	d.wrote(name, version)
	return nil
}

// wrote remembers the version that this run itself has made of a file.
func (d *Dir) wrote(name, version string) {
	if !common(name) {
		return
	}
	if d.decided == nil {
		d.decided = map[string]string{}
	}
	d.decided[name] = version
}

// Unchanged returns a *ChangedError when another run has written a file since it was read here. It is for
// the moment when a lock was taken: the plan is older, by as long as it took to answer a question.
func (d *Dir) Unchanged() error {
	for _, name := range slices.Sorted(maps.Keys(d.decided)) {
		if _, _, err := d.read(name); err != nil {
			return err
		}
	}
	return nil
}

// common reports whether runs plan by a file. Kubeconfigs are written wherever they are needed, backups
// are as big as etcd, and providers read their SSH files from the directory.
func common(name string) bool {
	return !strings.HasSuffix(name, kubeconfigSuffix) && !strings.HasPrefix(name, backupsName+"/") && !strings.HasPrefix(name, sshName+"/")
}

// versionOf is the version of a file in the directory.
func versionOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}
