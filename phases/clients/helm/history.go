package helm

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"helm.sh/helm/v4/pkg/release/common"
	release "helm.sh/helm/v4/pkg/release/v1"
	releaseutil "helm.sh/helm/v4/pkg/release/v1/util"
	"helm.sh/helm/v4/pkg/storage"
	"helm.sh/helm/v4/pkg/storage/driver"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/remedy"
)

// Labels of the revisions that clusterctl writes. The Helm CLI copies labels to later revisions, so they count only if
// revisionLabel names the revision that carries them.
const (
	revisionLabel = "clusterctl/revision"
	chartLabel    = "clusterctl/chart" // the start of the chart's digest, or unknownChart

	// migratedLabel is on the first revision of a migrated release. Helm copies it to all later ones.
	migratedLabel = "clusterctl/migrated"

	// unknownChart marks a migrated revision whose objects came from another chart version or other values.
	unknownChart = "unknown"
)

// maxHistory is the default of the Helm CLI.
const maxHistory = 10

func store(api *kube.Client, namespace string) *storage.Storage {
	secrets := driver.NewSecrets(api.CoreV1().Secrets(namespace))
	secrets.SetLogger(slog.DiscardHandler)
	out := storage.Init(secrets)
	out.MaxHistory = maxHistory
	return out
}

// history has the revisions of a release, newest first.
type history []*release.Release

func readHistory(api *kube.Client, r resource.Release) (history, error) {
	stored, err := store(api, r.Namespace).History(r.Name)
	if err != nil && !errors.Is(err, driver.ErrReleaseNotFound) {
		return nil, fmt.Errorf("cannot read the history of release %s: %w", r.Title(), err)
	}
	var out history
	for _, s := range stored {
		revision, ok := s.(*release.Release)
		if !ok || revision.Info == nil || revision.Chart == nil || revision.Chart.Metadata == nil {
			return nil, fmt.Errorf("cannot read the history of Helm release %s: unsupported format", r.Title())
		}
		out = append(out, revision)
	}
	releaseutil.Reverse(out, releaseutil.SortByRevision)
	return out, nil
}

// installed returns the newest revision that succeeded, or nil if the release needs an install.
func (h history) installed() *release.Release {
	i := slices.IndexFunc(h, func(r *release.Release) bool {
		return r.Info.Status != common.StatusFailed && !r.Info.Status.IsPending()
	})
	if i < 0 || h[i].Info.Status != common.StatusDeployed && h[i].Info.Status != common.StatusSuperseded {
		return nil
	}
	return h[i]
}

func (h history) nextRevision() int {
	if len(h) == 0 {
		return 1
	}
	return h[0].Version + 1
}

// outdated returns why r needs a new revision, or nothing if it does not.
func (h history) outdated(r resource.Release) string {
	if len(h) == 0 {
		return "install chart " + r.Chart
	}
	last := h[0]
	deployed := last.Chart.Name() + "-" + last.Chart.Metadata.Version
	switch {
	case last.Info.Status != common.StatusDeployed:
		return fmt.Sprintf("revision %d has status %s", last.Version, last.Info.Status)
	case !ours(last) && deployed == r.Chart:
		return fmt.Sprintf("Helm revision %d was deployed outside clusterctl and will be replaced by a new revision of %s", last.Version, r.Chart)
	case !ours(last):
		return fmt.Sprintf("Helm revision %d was deployed outside clusterctl and will be upgraded from %s to %s", last.Version, deployed, r.Chart)
	case deployed != r.Chart:
		return fmt.Sprintf("upgrade from %s to %s", deployed, r.Chart)
	case last.Labels[chartLabel] != revisionLabels(r, 0)[chartLabel]:
		return "chart files changed"
	case r.Missing == nil && !sameValues(last, r):
		return "values changed"
	}
	return ""
}

func sameValues(last *release.Release, r resource.Release) bool {
	if len(last.Config) == 0 {
		return string(r.Values) == "{}"
	}
	deployed, err := json.Marshal(last.Config)
	return err == nil && bytes.Equal(deployed, r.Values)
}

func ours(r *release.Release) bool { return r.Labels[revisionLabel] == strconv.Itoa(r.Version) }

func revisionLabels(r resource.Release, revision int) map[string]string {
	return map[string]string{revisionLabel: strconv.Itoa(revision), chartLabel: r.Digest()[:40], secretPathsLabel: secretPathsDigest(revision, secretPaths(r))}
}

// closeInterrupted marks an interrupted revision as failed, so that Helm accepts a new one. The cluster lock proves
// that no other clusterctl run is at work. Another tool gets the release's timeout to finish.
func (h history) closeInterrupted(api *kube.Client, r resource.Release, now time.Time) error {
	if len(h) == 0 || !h[0].Info.Status.IsPending() && h[0].Info.Status != common.StatusUninstalling {
		return nil
	}
	last := h[0]
	if until := last.Info.LastDeployed.Add(r.Timeout); !ours(last) && now.Before(until) {
		return remedy.With(fmt.Errorf("another tool is deploying revision %d of this Helm release", last.Version),
			remedy.Do("wait for that tool to finish").Then("if that tool was interrupted, run the same command again after %s", until.UTC().Format(time.RFC3339)))
	}
	status := common.StatusFailed
	if last.Info.Status == common.StatusUninstalling { // its delete hooks have run, so the install hooks must run again
		status = common.StatusUninstalled
	}
	last.SetStatus(status, "Interrupted")
	return store(api, r.Namespace).Update(last)
}

// Revision returns the number of a release's newest revision, or 0.
func Revision(api *kube.Client, r resource.Release) (int, error) {
	h, err := readHistory(api, r)
	return h.nextRevision() - 1, err
}

// DiscardAfter makes an earlier revision the newest one again. The caller has restored its objects.
func DiscardAfter(api *kube.Client, r resource.Release, revision int) error {
	h, err := readHistory(api, r)
	kept := slices.IndexFunc(h, func(r *release.Release) bool { return r.Version == revision })
	if err != nil || kept <= 0 {
		return err
	}
	stored := store(api, r.Namespace)
	if previous := h[kept:].installed(); previous != nil {
		previous.SetStatus(common.StatusDeployed, "Restored after a failed change of the pod network")
		err = stored.Update(previous)
	}
	for i := kept - 1; i >= 0 && err == nil; i-- {
		_, err = stored.Delete(r.Name, h[i].Version)
	}
	return err
}
