package state

import (
	"cmp"

	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

const (
	// movedName remains where a state used to be, so that a spec that still points there cannot create a second cluster.
	movedName = "moved.json"
	// migrationName exists at the destination until a migration has finished.
	migrationName = "migration.json"
)

// forwarding is the content of movedName. It has no effect while its location holds keys.
type forwarding struct {
	To string `json:"to"` // a Dir.URL
}

// migrationRecord is the content of migrationName.
type migrationRecord struct {
	ID         string `json:"id"`   // random; reveals a source that is the destination under another address
	From       string `json:"from"` // a Dir.URL
	ClusterUID string `json:"clusterUID"`
	// Verified is the digest of the source once its copy has been verified. The destination may change after that.
	Verified string `json:"verified,omitempty"`
}

// Local returns the state in d's directory, even if d uses a store.
func (d *Dir) Local() *Dir {
	return &Dir{Events: d.Events, Sealed: d.Sealed, AllowUnverified: d.AllowUnverified, Earlier: d.Earlier, path: d.path}
}

// HasKeys reports whether this location holds a cluster's keys. It does not decrypt them.
func (d *Dir) HasKeys() (bool, error) {
	for _, name := range []string{sealedName, secretsName} {
		if _, version, err := d.load(name); err != nil || version != "" {
			return err == nil, err
		}
	}
	return false, nil
}

// hasLocalKeys reports whether the directory holds keys although the state belongs in a store.
func (d *Dir) hasLocalKeys() (bool, error) {
	if d.Shared == nil {
		return false, nil
	}
	return d.Local().HasKeys()
}

// CheckLocation returns an error if the state is known to be somewhere else. It warns about a second copy in the directory.
func (d *Dir) CheckLocation() error {
	found, err := d.HasKeys()
	if err != nil {
		return err
	}
	if !found {
		return d.misplaced()
	}
	duplicate, err := d.hasLocalKeys()
	if duplicate {
		d.Events.Emit(event.About(event.Warning, "", remedy.Problemf("%s holds cluster keys, but clusterctl uses the state in %v",
			d.path, d).With(remedy.Do("compare the two and delete the local copy").Run("clusterctl", "state", "migrate", "SPEC"))))
	}
	return err
}

// misplaced explains why this location has no keys. It returns nil if the cluster does not seem to exist.
func (d *Dir) misplaced() error {
	from, found, err := d.PreviousLocation()
	if err != nil {
		return err
	}
	var moved forwarding
	if d.Shared != nil && !found {
		if found, err := d.reopened().readJSON(movedName, &moved); err != nil || !found {
			return err
		}
		return remedy.With(remedy.Refuse("the cluster state was moved from %v to %q", d, cmp.Or(moved.To, "a local state directory")),
			remedy.Do("update spec.state to the new location").Then("if that cluster no longer exists, delete %s", d.where(movedName)))
	}
	if !found {
		return nil
	}
	advice := remedy.Do("move it").Run("clusterctl", "state", "migrate", "SPEC")
	if forwarded, _ := d.Local().readJSON(movedName, &moved); forwarded && moved.To == from {
		advice = advice.Then("if that state no longer exists, delete %s", d.file(movedName))
	}
	return remedy.With(remedy.Refuse("the spec stores the cluster state in %v, but the state is still in %s", d, cmp.Or(from, d.path)), advice)
}

// PreviousLocation returns the URL of a state that has yet to move here, or whose move has not finished. The URL of the
// directory is empty.
func (d *Dir) PreviousLocation() (url string, found bool, err error) {
	var unfinished migrationRecord
	if found, err := d.reopened().readJSON(migrationName, &unfinished); err != nil || found {
		return unfinished.From, found, err
	}
	if found, err := d.hasLocalKeys(); err != nil || found {
		return "", found, err
	}
	if arrived, err := d.HasKeys(); err != nil || arrived {
		return "", false, err
	}
	var moved forwarding
	found, err = d.Local().readJSON(movedName, &moved)
	return moved.To, found && moved.To != d.URL, err
}

// reopened returns the same location without the versions and keys that d has read.
func (d *Dir) reopened() *Dir {
	out := d.Local()
	out.Shared, out.URL = d.Shared, d.URL
	return out
}
