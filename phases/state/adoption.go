package state

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"clusterctl/provision/file"
)

// AdoptionStage is the progress of an adoption.
type AdoptionStage string

// Values of AdoptionStage. A rollback is possible in all of them but Finalizing.
const (
	Converting  AdoptionStage = "converting"
	Converted   AdoptionStage = "converted"
	RollingBack AdoptionStage = "rolling-back"
	Finalizing  AdoptionStage = "finalizing"
)

// Adoption is the record of a cluster that was taken over from kubeadm. It is deleted when the adoption is finalized.
type Adoption struct {
	Stage AdoptionStage `json:"stage"`
	Since time.Time     `json:"since"`
	// Expires is when the first of kubeadm's certificates expires. Nothing renews them, and a rollback needs them.
	Expires time.Time `json:"expires"`
	// Settings are the spec fields that must not change while a rollback is possible, by field path.
	Settings map[string]string `json:"settings"`
	// WorkerRole lists the nodes that had the label node-role.kubernetes.io/worker before the adoption.
	WorkerRole []string `json:"workerRole,omitempty"`
}

// At returns a copy of the record with another stage.
func (a Adoption) At(stage AdoptionStage) *Adoption {
	a.Stage = stage
	return &a
}

// SaveAdoption replaces the adoption record in the identity. Nil deletes it.
func (d *Dir) SaveAdoption(a *Adoption) error {
	id, _, err := d.Identity()
	if err != nil {
		return err
	}
	id.Adoption = a
	return d.SaveIdentity(id)
}

// SetBackupsAside moves the backups next to the state directory, so that they outlive Remove. It returns their new
// directory, or "" if there are none.
func (d *Dir) SetBackupsAside(now time.Time) (string, error) {
	to := d.path + ".backups-" + now.UTC().Format("20060102T150405Z")
	err := os.Rename(d.file(backupsName), to)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("cannot keep the etcd backups: %w", err)
	}
	return to, file.Sync(d.path)
}
