package inputs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/components/bundle"
	"clusterctl/components/network"
	"clusterctl/components/release"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Sources is what a cluster value is prepared from.
type Sources struct {
	Spec      *spec.Cluster
	Inventory inventory.Inventory
	State     *state.Dir
	Bundle    *bundle.Bundle // nil: nothing will be installed
	Now       time.Time
	Rand      io.Reader
	Turn      Turn                // what a rotation changes of the keys before certificates are issued; nil: nothing
	Backup    *cluster.Backup     // takes the place of etcd's data; nil: none
	OwnAddons OwnAddons           // reads the add-ons that the spec brings; nil: nothing is installed, so nobody asks for them
	Getenv    func(string) string // environment variables, for passwords that the spec names
	Keep      bool                // passwords that the environment lacks stay as they are on hosts

	// Placeholders are used instead of the files and variables that they stand for, and are not validated.
	Placeholders components.Texts

	Request cluster.Request
	Bundles *cluster.Bundles // that an earlier survey of the same run loaded; may be nil
	Import  *cluster.Import  // the running cluster that a new state describes; nil for a new cluster
	Salvage *cluster.Salvage // the running cluster whose lost state is rebuilt; may be nil

	// StoredKeys uses the keys in the state even if the spec asks for other CAs or another KMS plugin.
	StoredKeys bool
	// PresentCertificates keeps the set of certificates and their names, whatever the spec asks for.
	PresentCertificates bool
}

// Turn changes the keys of a cluster that exists. Its result is planned by, and stored before a host sees a part of it.
type Turn func(*pki.Secrets, Sources) error

// KeyChange is what one run changes in the keys before it plans.
type KeyChange struct {
	Apply Turn     // nil: nothing
	Notes []string // for the plan
}

// OwnAddons returns the add-ons that a spec brings, behind those that come with the bundle.
type OwnAddons func(context.Context, *spec.Cluster, []addon.Addon) ([]addon.Addon, error)

// Prepared is a cluster value, and what making it changed in the state.
type Prepared struct {
	Cluster  *cluster.Model // provisional, until the run replaces it with the result of Resolve
	Fresh    bool           // there was no state: this run founds the cluster
	Creates  bool           // likewise, and it imports no running cluster
	Issued   []pki.Change   // certificates that were issued, with their reasons
	Turns    int            // key rotations before Sources.Turn; see cluster.Older
	outdated *pki.Secrets   // the stored keys, if a recovery replaces them
	identity state.Identity
}

// Prepare makes the cluster value: secrets are read, or made when there are none, and every
// certificate of the table is issued. It writes nothing; Save does.
func Prepare(ctx context.Context, src Sources) (Prepared, error) {
	rel, err := releaseOf(src)
	if err != nil {
		return Prepared{}, err
	}
	secrets, found, err := src.State.Secrets()
	if err != nil {
		return Prepared{}, err
	}
	var outdated *pki.Secrets
	if found && src.Salvage != nil && (src.Salvage.Keys.Outdated != nil || secrets.Turns() < src.Salvage.Keys.Turns) {
		outdated, found = secrets, false // The recovered keys replace the outdated ones.
	}
	if !found {
		own, err := ownAll(src.Spec, src.Now)
		if err != nil {
			return Prepared{}, err
		}
		opts := pki.Options{Cluster: src.Spec.Metadata.Name, Algorithm: pki.Algorithm(src.Spec.Spec.PKI.Algorithm), Own: own, KMS: KMS(src.Spec)}
		if secrets, err = pki.New(opts, src.Now, src.Rand); err != nil {
			return Prepared{}, err
		}
		if src.Import != nil {
			secrets.Import(src.Import.Keys)
		}
		if src.Salvage != nil {
			if err := secrets.Recover(src.Salvage.Keys); err != nil {
				return Prepared{}, err
			}
		}
	}
	if src.Turn == nil && !src.StoredKeys {
		if err := errors.Join(keepsAuthorities(src.Spec, secrets), keepsEncryption(src.Spec, secrets)); err != nil {
			return Prepared{}, err
		}
	}
	table := network.Certificates(src.Spec, src.Inventory)
	if src.PresentCertificates {
		table = secrets.Present(table)
	}
	turns := secrets.Turns()
	if src.Turn != nil {
		secrets.Prune(table) // of hosts that are gone, which would keep an old authority
		if err := src.Turn(secrets, src); err != nil {
			return Prepared{}, err
		}
	}
	Reach(ctx, src.Spec, secrets)
	issued, err := secrets.Ensure(table, src.Now, src.Rand)
	if _, away := errors.AsType[*pki.RemoteError](err); away && found && src.Bundle == nil && src.Turn == nil {
		err = nil // who installs nothing goes on with the certificates that there are
	}
	if err != nil {
		return Prepared{}, err
	}
	id, err := identity(src, secrets)
	if err != nil {
		return Prepared{}, err
	}
	src.Spec = withPendingDefaults(src.Spec, id.Format.Pending&^src.Request.Defaults)
	var restore *cluster.Restore
	var begun state.Restore
	if src.Backup != nil {
		id = restoring(id, src, secrets.EtcdToken())
		if id.Adoption != nil && src.State.Unpacked() { // The hosts may be new, or finalized since the backup.
			id.Adoption = id.Adoption.At(state.Finalizing)
		}
		restore = &cluster.Restore{Backup: *src.Backup, Restore: *id.Restore}
	}
	if id.Restore != nil {
		begun = *id.Restore
	}
	before, err := lastRun(src)
	if err != nil {
		return Prepared{}, err
	}
	src.Spec = withPresentValues(src.Spec, id, before)
	cloud, err := cloudObjects(src.Spec)
	if err != nil {
		return Prepared{}, err
	}
	var addons []addon.Addon
	if src.Bundle != nil { // else nothing is installed, and reading them would be for nothing
		if addons, err = addon.Of(src.Spec, len(src.Inventory.Nodes())); err != nil {
			return Prepared{}, err
		}
		policies, err := addon.WorkloadIdentity(src.Spec, src.Inventory.OIDCProvider)
		if err != nil {
			return Prepared{}, err
		}
		addons = append(policies, addons...) // A policy affects only the pods that are created after it.
	}
	if src.OwnAddons != nil && !src.Request.KeepsAddons && (src.Bundle != nil || src.Import != nil) {
		own, err := src.OwnAddons(ctx, src.Spec, addons)
		if value, ok := errors.AsType[*network.ValueError](err); ok {
			return Prepared{}, remedy.Refuse("%s: %v", src.Spec.Origin(value.Field()), err)
		}
		if entry, ok := errors.AsType[*spec.AddonError](err); ok {
			return Prepared{}, remedy.Refuse("%s: spec.addons: %v", src.Spec.Origin(entry.Field()), err)
		}
		if err != nil {
			return Prepared{}, remedy.Refuse("%s: spec.addons: %v", src.Spec.Path, err)
		}
		addons = append(addons, own...)
	}
	var texts components.Texts
	var missing []components.HostSecret
	if found || src.Salvage != nil { // The hosts of a new cluster have nothing to keep.
		missing = missingSecrets(src.Spec, src.Placeholders)
	}
	if src.Bundle != nil || src.Import != nil {
		roles, err := addon.Access(src.Spec, addons)
		if err != nil {
			return Prepared{}, err
		}
		if !src.Request.KeepsAddons { // The roles may need namespaces of the add-ons.
			addons = append(addons, roles...)
		}
		if texts, err = textsOf(src.Spec, src.Getenv, src.Keep, src.Placeholders, missing...); err != nil {
			return Prepared{}, err
		}
		if err := addon.SetCredentials(addons, src.Spec, texts); err != nil {
			return Prepared{}, err
		}
	}
	if texts == nil {
		texts = etcdTexts(src.Spec)
	}
	programs := components.Programs{"": cluster.Unbuilt(rel)}
	if src.Bundle != nil {
		programs = components.Programs{src.Bundle.Arch: cluster.Binaries(src.Bundle)}
	}
	c, err := cluster.Provisional(cluster.Desired{
		Spec: src.Spec, Inventory: src.Inventory, Release: rel, Secrets: secrets, Identity: cluster.EtcdIdentity(id),
		Programs: programs, CloudObjects: cloud, Addons: addons, Restore: restore, Texts: texts, MissingSecrets: missing, Format: id.Format,
		Recorded: cluster.Recorded{Before: before, EtcdRan: id.EtcdRan, Begun: begun, RestoredAt: id.RestoredAt, Adoption: id.Adoption, Uncleaned: id.Uncleaned, Leaked: id.Leaked, Applied: id.Bundles},
	}, cluster.Snapshot{Bundles: src.Bundles}, src.Request)
	return Prepared{Cluster: c, Fresh: !found, Creates: !found && src.Import == nil, Issued: issued, Turns: turns, identity: id, outdated: outdated}, err
}

// Found stores the keys of a new cluster, before anything is made for it. Of runs that found the same
// cluster one gets here, and the others a *state.ChangedError. Everything else is derived from the keys, so
// a run that was cut off after this is resumed with them, by whichever run comes next.
func (p Prepared) Found(dir *state.Dir) error {
	if !p.Fresh {
		return nil
	}
	if p.outdated != nil {
		if err := dir.KeepCopy(p.outdated.Turns()); err != nil {
			return err
		}
	}
	return dir.SaveSecrets(p.Cluster.Secrets)
}

// Save stores secrets, inventory and identity: all before the first host sees a part of them. Hosts
// that leave stay in the inventory until Left. The keys come first, see Found; the name that the identity has says whose
// hosts the inventory names, see lastRun.
func (p Prepared) Save(dir *state.Dir) error {
	if err := dir.SaveSecrets(p.Cluster.Secrets); err != nil {
		return err
	}
	if err := dir.SaveInventory(p.Cluster.Known()); err != nil {
		return err
	}
	stored, _, err := dir.Identity()
	if err != nil {
		return err
	}
	id, now := p.identity, p.Cluster.Identity // as it was seen on the hosts since
	id.LoginKey = stored.LoginKey             // The run may have replaced it since.
	id.Verified, id.Departed = stored.Verified, stored.Departed
	id.EtcdToken, id.EtcdMembers, id.EtcdClusterID, id.EtcdPrefix = now.EtcdToken, cluster.Founders(now), now.EtcdClusterID, now.EtcdPrefix
	if p.Cluster.Begun.ID == "" {
		id.Restore, id.RestoredAt = nil, p.Cluster.RestoredAt
	}
	id.Format, id.Adoption = p.Cluster.Format, p.Cluster.NextAdoption()
	id.Uncleaned = p.Cluster.StillUncleaned()
	id.CloudWithBackend = cloudWithBackend(p.Cluster.Spec, id.CloudWithBackend)
	id.Schedulable = new(p.Cluster.Spec.PlanesSchedulable())
	if what := p.Cluster.Revokes; what != "" {
		id.StartRevocation(what, p.Cluster.RevokedKeys)
	}
	if records := p.Cluster.BundleRecords(); records != nil {
		id.Bundles = records
	}
	id.EtcdRan = id.EtcdRan || p.Cluster.Etcd.Members.Alive() > 0
	return dir.SaveIdentity(id)
}

// UsedPlans returns the IDs of the saved plans that earlier runs have used up.
func (p Prepared) UsedPlans() []string { return p.identity.UsedPlans }

// FinishRotations stores that every host has what the keys say: rotations that have dropped the former ones are over.
func (p Prepared) FinishRotations(dir *state.Dir) error {
	s := p.Cluster.Secrets
	for _, m := range pki.Materials() {
		if s.Stage(m) != pki.Dropped || m == pki.Leaves && s.SignerLost() {
			continue
		}
		if err := s.Finish(m); err != nil {
			return err
		}
	}
	return dir.SaveSecrets(s)
}

// Left stores that the cluster is what the spec says: its etcd runs, and nothing is left on hosts that the spec does not
// name, whose certificates are dropped. The remaining hosts stay in the inventory, because a later run removes them.
func (p Prepared) Left(dir *state.Dir, remaining ...inventory.Host) error {
	id, _, err := dir.Identity()
	if err != nil {
		return err
	}
	id.EtcdRan, id.RestoredAt = true, time.Time{}
	hosts := p.Cluster.Inventory
	hosts.Hosts = slices.Concat(hosts.Hosts, remaining)
	if err := errors.Join(dir.SaveIdentity(id), dir.SaveInventory(hosts)); err != nil {
		return err
	}
	if s := p.Cluster.Secrets; len(s.Prune(network.Certificates(p.Cluster.Spec, p.Cluster.Inventory))) > 0 {
		return dir.SaveSecrets(s)
	}
	return nil
}

// identity reads the decision which etcd cluster this is, or makes it. It may change until etcd's first start;
// members that come and go later do not change it. The spec's file may have another name since.
func identity(src Sources, secrets *pki.Secrets) (state.Identity, error) {
	id, found, err := src.State.Identity()
	if err != nil {
		return id, err
	}
	if found && id.ClusterUID != secrets.ClusterUID() {
		return id, remedy.With(fmt.Errorf("the cluster state in %v is missing the cluster's keys (cluster UID %s)", src.State, id.ClusterUID), remedy.Do("restore the keys from a backup of the cluster state"))
	}
	if found {
		id.Name = src.Spec.Metadata.Name // a backup brought that of another one
		if filepath.Base(id.SpecPath) != filepath.Base(src.Spec.File) {
			id.SpecPath = src.Spec.File
		}
		if s := src.Salvage; s != nil {
			id.EtcdClusterID, id.Format = s.Identity.EtcdClusterID, s.Identity.Format
			if s.Uncleaned != nil {
				id.Uncleaned = s.Uncleaned
			}
		}
		return id, nil
	}
	now := cluster.Founding(secrets.EtcdToken(), src.Inventory)
	id = state.Identity{
		ClusterUID: secrets.ClusterUID(), Name: src.Spec.Metadata.Name, SpecPath: src.Spec.File, EtcdToken: now.EtcdToken,
		EtcdMembers: cluster.Founders(now), EtcdClusterID: now.EtcdClusterID, Format: release.NewFormat(),
	}
	if src.Import != nil {
		id = src.Import.Adopted(id)
	}
	if s := src.Salvage; s != nil {
		id.EtcdClusterID, id.EtcdRan, id.Format, id.AdoptionFinalized = s.Identity.EtcdClusterID, true, s.Identity.Format, s.Adopted
		id.Uncleaned = s.Uncleaned
	}
	return id, nil
}

// lastRun returns the hosts of the last run. A state that came with the backup of another cluster lists that cluster's
// hosts, so it has none.
func lastRun(src Sources) (inventory.Inventory, error) {
	id, found, err := src.State.Identity()
	if err != nil || found && id.Name != src.Spec.Metadata.Name {
		return inventory.Inventory{}, err
	}
	before, _, err := src.State.Inventory()
	return before, err
}

// releaseOf returns the spec's release with the versions in its bundle. Without a bundle nothing is installed, so an
// unsupported minor version is acceptable.
func releaseOf(src Sources) (release.Release, error) {
	if src.Bundle == nil {
		return release.Nearest(src.Spec.Spec.Kubernetes.Version)
	}
	r, err := release.For(src.Spec.Spec.Kubernetes.Version)
	return cluster.BundledRelease(r, cluster.Binaries(src.Bundle)), err
}
