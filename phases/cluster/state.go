package cluster

import (
	"os"
	"path/filepath"

	"clusterctl/phases/state"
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
		return remedy.Refuse("%s: the state in %v is that of cluster %s; %s", c.Path, dir, id.Name,
			remedy.Textf("if it is that cluster set metadata.name: %s, else give it a spec.state.s3.prefix of its own", id.Name))
	}
	owner := ownerOf(id, c)
	if owner == c.File {
		return nil
	}
	return remedy.Refuse("%s: cluster %s belongs to %s, which is beside it and names the same cluster; %s", c.Path, c.Metadata.Name, owner,
		remedy.Text("change that file, or give this one another metadata.name; if this file is to take its place, remove the other one"))
}

// checkName refuses another name for the cluster that was brought up with this file, and has its state beside it.
func checkName(c *spec.Cluster, dir *state.Dir) error {
	all, _ := os.ReadDir(filepath.Dir(dir.Path())) // there is none where no cluster was made
	for _, d := range all {
		was, found, _ := state.Open(c.File, d.Name()).Identity()
		if found && was.Name == d.Name() && filepath.Base(was.SpecPath) == filepath.Base(c.File) { // a copy has another name
			return remedy.Refuse("%s: this file's cluster is called %s, and %s would be a second one; %s", c.Path, d.Name(), c.Metadata.Name,
				remedy.Textf("a cluster keeps its name: set metadata.name: %s; a second cluster needs a file of another name", d.Name()))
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
