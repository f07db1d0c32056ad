package state

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
)

// Migration moves a state between the directory and a store, or between two stores. The caller holds the locks.
//
// A location is in use only while it has keys. The keys are therefore written to the destination last and deleted from the
// source first, so that an interruption never leaves a partial state in use.
type Migration struct {
	From, To *Dir
	// KeepDestination resolves a conflict between two versions of one cluster's state by deleting the source.
	KeepDestination bool
}

// Run copies the state, verifies the copy and deletes the source. It resumes an interrupted migration, and reports whether
// there was anything to do.
func (m Migration) Run(ctx context.Context) (bool, error) {
	if err := m.From.recordLeak(); err != nil {
		return false, err
	}
	source, err := m.From.contents()
	if err != nil {
		return false, err
	}
	if source.keys == nil {
		_, unfinished, err := m.To.read(migrationName)
		if err != nil {
			return false, err
		}
		return unfinished, m.finish()
	}
	if err := m.transfer(ctx, source); err != nil {
		return false, err
	}
	if err := errors.Join(context.Cause(ctx), m.From.Unchanged()); err != nil {
		return false, err
	}
	if err := m.retireKeys(source); err != nil {
		return false, err
	}
	return true, m.finish()
}

// transfer returns nil once the destination is verified to hold the source or a version that replaces it.
func (m Migration) transfer(ctx context.Context, source contents) error {
	var record migrationRecord
	if _, err := m.To.readJSON(migrationName, &record); err != nil {
		return err
	}
	target, err := m.To.contents()
	if err != nil {
		return err
	}
	if err := m.checkCluster(source, target, record); err != nil {
		return err
	}
	superseded := target.keys != nil && (m.KeepDestination || record.Verified == source.digest())
	if target.keys != nil && !superseded && !target.subsetOf(source) {
		return remedy.With(remedy.Refuse("%v and %v hold different versions of the cluster state, so neither was changed", m.From, m.To),
			remedy.Do("if the destination is current, delete the other version").Run("clusterctl", "state", "migrate", "SPEC", "--keep-destination").
				Then("otherwise migrate to an empty location"))
	}
	keys, err := m.To.storedKeys(source.keys)
	if err != nil {
		return err
	}
	record = migrationRecord{ID: rand.Text(), From: m.From.URL, ClusterUID: source.clusterUID}
	if superseded {
		record.Verified = source.digest()
	}
	if err := m.claim(record); err != nil {
		return err
	}
	if err := m.copyJournal(); err != nil || superseded {
		return err
	}
	if err := m.copyFiles(ctx, source); err != nil {
		return err
	}
	if target.keys == nil {
		if err := m.To.writeKeys(keys); err != nil {
			return err
		}
	}
	if err := m.verify(source, target); err != nil {
		return err
	}
	record.Verified = source.digest()
	return m.To.writeJSON(migrationName, record)
}

// checkCluster refuses a destination that holds any part of another cluster's state.
func (m Migration) checkCluster(source, target contents, record migrationRecord) error {
	owner := target.clusterUID
	if owner == "" {
		owner = record.ClusterUID
	}
	if owner == source.clusterUID || owner == "" && target.subsetOf(source) {
		return nil
	}
	return remedy.With(remedy.Refuse("%v already holds the state of another cluster, so nothing was changed", m.To),
		remedy.Do("choose a location that no other cluster uses, such as another spec.state.s3.prefix"))
}

// claim records the migration at the destination. If the record appears at the source too, both addresses lead to the
// same objects, and deleting the source would delete the only copy.
func (m Migration) claim(record migrationRecord) error {
	if err := m.To.writeJSON(migrationName, record); err != nil {
		return err
	}
	var seen migrationRecord
	if _, err := m.From.reopened().readJSON(migrationName, &seen); err != nil || seen.ID != record.ID {
		return err
	}
	return errors.Join(remedy.Refuse("the source and the destination are the same location: %v", m.To), m.To.remove(migrationName))
}

func (m Migration) copyFiles(ctx context.Context, source contents) error {
	for _, name := range plainFiles() {
		err := context.Cause(ctx)
		if data, found := source.files[name]; err == nil && found {
			err = m.To.write(name, data)
		} else if err == nil {
			err = m.To.drop(name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// verify reads the copy back. It takes a wrong copy out of use, unless the destination had keys before.
func (m Migration) verify(source, before contents) error {
	copied, err := m.To.reopened().contents()
	if err != nil || copied.digest() == source.digest() {
		return err
	}
	if before.keys == nil {
		err = m.To.remove(m.To.keysName())
	}
	return errors.Join(fmt.Errorf("the copy in %v differs from the original, so the state in %v was kept", m.To, m.From), err)
}

// retireKeys takes the source out of use. An interrupted change of encryption leaves two key files; the one in use goes last.
func (m Migration) retireKeys(source contents) error {
	if err := m.From.forwardTo(m.To.URL); err != nil {
		return err
	}
	unused := slices.DeleteFunc([]string{secretsName, sealedName}, func(name string) bool { return name == source.keysName })
	return m.From.drop(append(unused, source.keysName)...)
}

// finish deletes what remains of a source that has no keys, and then the record of the migration.
func (m Migration) finish() error {
	arrived, err := m.To.HasKeys()
	if err != nil {
		return err
	}
	if !arrived {
		return m.MissingSource()
	}
	var moved forwarding
	retired, err := m.From.reopened().readJSON(movedName, &moved)
	if err != nil {
		return err
	}
	if retired && moved.To == m.To.URL {
		if err := m.From.clear(); err != nil {
			return err
		}
	}
	if m.To.Shared != nil {
		if err := errors.Join(m.To.forgetInGit(), m.To.Local().forwardTo(m.To.URL)); err != nil {
			return err
		}
	}
	return m.To.drop(movedName, migrationName)
}

// MissingSource returns the error for a migration where neither location has keys.
func (m Migration) MissingSource() error {
	var moved forwarding
	if _, err := m.From.reopened().readJSON(movedName, &moved); err != nil {
		return err
	}
	missing := fmt.Errorf("there is no cluster state in %v", m.From)
	if moved.To != "" && moved.To != m.To.URL {
		return remedy.With(missing, remedy.Do("it was moved again, so name its new location").Run("clusterctl", "state", "migrate", "SPEC", "--from", moved.To))
	}
	return remedy.With(missing, remedy.Do("run the command on the machine that has the state, or name its bucket with --from"))
}

// forwardTo records where the state of this location went.
func (d *Dir) forwardTo(url string) error {
	if d.Shared != nil {
		return d.writeJSON(movedName, forwarding{url})
	}
	data, err := json.Marshal(forwarding{url})
	if err != nil {
		return err
	}
	return file.Write(d.file(movedName), append(data, '\n'), fileMode) // d.write would admit the state to Git again.
}

// clear deletes the files of a state whose keys are gone. Backups, kubeconfigs and the provider's files remain.
func (d *Dir) clear() error {
	runs, err := d.stored()
	if err != nil {
		return err
	}
	for _, name := range slices.DeleteFunc(runs, func(name string) bool { return !isRun(name) }) {
		if err := d.remove(name); err != nil {
			return err
		}
	}
	if err := d.drop(slices.Concat(plainFiles(), previousNames, []string{readersName, journalName, signatureName})...); err != nil || d.Shared != nil {
		return err
	}
	return file.Sync(d.path)
}

// plainFiles are the files that are copied byte for byte.
func plainFiles() []string {
	return slices.DeleteFunc(slices.Clone(committed), func(name string) bool {
		return name == sealedName || name == readersName || name == journalName || name == signatureName
	})
}

// contents is a state without its journal, independent of its location and encryption.
type contents struct {
	keys       []byte // decrypted; nil if there are none
	keysName   string
	files      map[string][]byte
	clusterUID string
}

func (d *Dir) contents() (contents, error) {
	out := contents{files: map[string][]byte{}}
	for _, name := range plainFiles() {
		data, found, err := d.read(name)
		if err != nil {
			return contents{}, err
		}
		if found {
			out.files[name] = data
		}
	}
	id, _, err := d.Identity()
	if err != nil {
		return contents{}, err
	}
	out.clusterUID = id.ClusterUID
	if found, err := d.HasKeys(); err != nil || !found {
		return out, err
	}
	secrets, _, err := d.Secrets()
	if err != nil {
		return contents{}, err
	}
	out.clusterUID = secrets.ClusterUID()
	out.keys, out.keysName, _, err = d.plainSecrets()
	return out, err
}

func (c contents) digest() string {
	text := versionOf(c.keys)
	for _, name := range slices.Sorted(maps.Keys(c.files)) {
		text += " " + name + " " + versionOf(c.files[name])
	}
	return versionOf([]byte(text))
}

// subsetOf reports whether other has every file of c, with the same content.
func (c contents) subsetOf(other contents) bool {
	for name, data := range c.files {
		if !bytes.Equal(data, other.files[name]) {
			return false
		}
	}
	return c.keys == nil || bytes.Equal(c.keys, other.keys)
}

func (d *Dir) keysName() string {
	if d.Sealed.on() {
		return sealedName
	}
	return secretsName
}

// storedKeys returns keys in the form that the spec asks for. It fails if this machine could not decrypt the result.
func (d *Dir) storedKeys(keys []byte) ([]byte, error) {
	if !d.Sealed.on() {
		return keys, d.Exposure().Err()
	}
	sealed, err := d.Sealed.seal(keys)
	if err != nil {
		return nil, err
	}
	if _, err := d.Sealed.open(sealed); err != nil {
		return nil, remedy.With(fmt.Errorf("cannot verify the encrypted state, so nothing was changed: %w", err),
			remedy.Do("set CLUSTERCTL_AGE_IDENTITY to the private key of a recipient in spec.state.ageRecipients"))
	}
	return sealed, nil
}

// writeKeys stores the result of storedKeys, which puts the location in use.
func (d *Dir) writeKeys(keys []byte) error {
	if !d.Sealed.on() {
		if err := d.drop(readersName); err != nil {
			return err
		}
	} else if err := d.write(readersName, d.Sealed.readers()); err != nil {
		return err
	}
	return d.write(d.keysName(), keys)
}
