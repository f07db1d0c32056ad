package release

// offsite has the programs that upload and prune a host's etcd snapshots.
func offsite() Component {
	const version = "v1.1.0"
	c, prune := ownAt("offsite", version), ownAt("prune", version).Artifacts[0]
	prune.Package = "./prune"
	c.Artifacts = append(c.Artifacts, prune)
	return c
}
