package inputs

import (
	"fmt"
	"os"
	"path/filepath"

	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// CheckOwner refuses a spec that names another cluster's place in a bucket, whose keys and hosts would be taken for its own;
// and one whose cluster belongs to another file beside it: with two files in turn each run would take away what the other
// one made. A file that was renamed is the owner still, and a backup may be restored under another name. A file whose
// cluster has got another name would found a second one, on the same machines or on as many more.
func CheckOwner(c *spec.Cluster, dir *state.Dir) error {
	id, found, err := dir.Identity()
	if err != nil {
		return err
	}
	if !found {
		return checkName(c, dir)
	}
	if c.Spec.State.S3 != nil && id.Name != c.Metadata.Name && !dir.Unpacked() {
		return remedy.With(remedy.Refuse("%s: the cluster state in %v belongs to cluster %s", c.Path, dir, id.Name),
			remedy.Do("to manage that cluster, set metadata.name: %s", id.Name).Then("otherwise use a different spec.state.s3.prefix"))
	}
	owner := ownerOf(id, c)
	if owner == c.File {
		return nil
	}
	return remedy.With(remedy.Refuse("%s: cluster %s is already defined in %s", c.Path, c.Metadata.Name, owner),
		remedy.Do("to manage that cluster, use that file, or delete the file if it is obsolete").Then("to create a second cluster, change metadata.name"))
}

// checkName refuses another name for the cluster that was brought up with this file, and has its state beside it.
func checkName(c *spec.Cluster, dir *state.Dir) error {
	all, _ := os.ReadDir(filepath.Dir(dir.Path())) // there is none where no cluster was made
	for _, d := range all {
		was, found, _ := state.Open(c.File, d.Name()).Identity()
		if found && d.Name() != c.Metadata.Name && was.Name == d.Name() && filepath.Base(was.SpecPath) == filepath.Base(c.File) { // a copy has another name
			return remedy.With(remedy.Refuse("%s: cluster %s cannot be renamed to %s", c.Path, d.Name(), c.Metadata.Name),
				remedy.Do("revert to metadata.name: %s", d.Name()).Then("to create a second cluster, use another spec file"))
		}
	}
	return nil
}

// ownerOf is the spec's own path, unless the file that the cluster was last brought up with is another
// one that is there still. The directory may have another path than it had then.
func ownerOf(id state.Identity, c *spec.Cluster) string {
	path := filepath.Join(filepath.Dir(c.File), filepath.Base(id.SpecPath))
	was, err := os.Stat(path)
	if err != nil {
		return c.File
	}
	if is, err := os.Stat(c.File); err == nil && os.SameFile(was, is) || spec.NameIn(path) != c.Metadata.Name {
		return c.File
	}
	return path
}

// CheckProvider refuses a spec with another provider than the cloud whose machines the state records. A run would orphan
// or delete those machines.
func CheckProvider(c *spec.Cluster, dir *state.Dir) error {
	cloud, err := dir.CloudOfStack(c.Metadata.Name)
	leave := remedy.Do("to manage the machines yourself, move %s out of the state directory", filepath.Join(dir.Path(), "pulumi"))
	if cloud == "" && !c.Skips("provider", "") {
		id, _, _ := dir.Identity() // The command reports a state that cannot be read.
		cloud, leave = id.CloudWithBackend, remedy.Do("to manage the machines yourself, run").Run("clusterctl", "up", c.Path, "--skip-check", "provider")
	}
	if err != nil || cloud == "" || cloud == c.Spec.Provider.Name() {
		return err
	}
	return remedy.With(remedy.Refuse("%s: spec.provider is %s, but the state has the cluster's machines on %s, which this command would no longer manage", c.Path, c.Spec.Provider.Name(), cloud),
		remedy.Join(remedy.Do("restore spec.provider.%s", cloud), leave))
}

// cloudWithBackend returns the value of state.Identity.CloudWithBackend after a run with a spec.
func cloudWithBackend(c *spec.Cluster, recorded string) string {
	switch cloud := c.Spec.Provider.Cloud(); {
	case cloud != nil && cloud.Backend != "":
		return c.Spec.Provider.Name()
	case recorded == c.Spec.Provider.Name(), c.Skips("provider", ""):
		return ""
	}
	return recorded // A restore or a revocation is not refused, and must not end the protection.
}

// CheckFormat returns an error if the state belongs to a cluster that is too new for this clusterctl to change.
func CheckFormat(dir *state.Dir) error {
	id, _, err := dir.Identity()
	if err != nil {
		return err
	}
	if err := id.Format.Check(); err != nil {
		return fmt.Errorf("%v: %w", dir, err)
	}
	return nil
}
