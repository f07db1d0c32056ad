package helm

import (
	"encoding/json"
	"slices"
	"strconv"

	release "helm.sh/helm/v4/pkg/release/v1"

	"clusterctl/components/resource"
	"clusterctl/components/resource/diff"
)

// secretPathsLabel tells which values of a revision came from secretValues. It is a digest of their paths and of the
// revision number, so a copy on a later revision matches nothing.
const secretPathsLabel = "clusterctl/secret-paths"

func secretPaths(r resource.Release) []string { return diff.Paths(r.Redacted, r.Values) }

func secretPathsDigest(revision int, paths []string) string {
	return resource.SumStrings(append([]string{strconv.Itoa(revision)}, paths...)...)[:40]
}

// valueChanges compares the values of a release with those of its installed revision, which may be nil. An old value is
// shown only if that revision proves that the value was not secret.
func valueChanges(installed *release.Release, r resource.Release) []resource.Change {
	if installed == nil || r.Missing != nil {
		return nil
	}
	deployed, err := json.Marshal(installed.Config)
	if err != nil {
		return nil
	}
	paths, recorded := secretPaths(r), installed.Labels[secretPathsLabel]
	known := recorded == secretPathsDigest(installed.Version, paths) || recorded == secretPathsDigest(installed.Version, nil)
	isSecret := func(path string, _ bool) bool { return slices.Contains(paths, path) }
	wasSecret := func(path string, isText bool) bool { // secretValues are always strings.
		return !ours(installed) || isText && !known || isSecret(path, isText)
	}
	return diff.ChartValues(diff.Values{JSON: deployed, Secret: wasSecret}, diff.Values{JSON: r.Values, Secret: isSecret})
}
