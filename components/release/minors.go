package release

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-version"
)

// KubernetesModule is the Go module that Kubernetes is built from.
const KubernetesModule = "k8s.io/kubernetes"

// series is a supported Kubernetes minor version.
type series struct {
	pinned, date      string // the patch that the recipes pin, and its release time in RFC 3339
	etcd, aws, ginkgo string
	endOfLife         string // the day of upstream's last patch release; empty until upstream announces it
}

// allSeries lists the newest minor version first. A row is never removed, because clusters may still run its version.
var allSeries = []series{
	// A cloud controller may be one minor version older than the API server.
	{pinned: "v1.38.0", date: "2026-12-16T13:24:43Z", etcd: "v3.7.5", aws: "v1.38.0", ginkgo: "v2.33.0"},
	{pinned: "v1.37.4", date: "2026-12-08T22:08:35Z", etcd: "v3.7.5", aws: "v1.37.1", ginkgo: "v2.32.0", endOfLife: "2027-10-28"},
	{pinned: "v1.36.8", date: "2026-12-08T22:09:26Z", etcd: "v3.6.18", aws: "v1.36.2", ginkgo: "v2.28.1", endOfLife: "2027-06-28"},
	{pinned: "v1.35.12", date: "2026-12-08T22:10:19Z", etcd: "v3.6.18", aws: "v1.35.3", ginkgo: "v2.27.2", endOfLife: "2027-02-28"},
	{pinned: "v1.34.5", date: "2026-02-26T20:03:29Z", etcd: "v3.6.18", aws: "v1.34.4", ginkgo: "v2.21.0", endOfLife: "2026-10-27"},
}

// Pinned returns the version that each minor version's recipes pin, newest first. The first may be a pre-release.
func Pinned() []string {
	var out []string
	for _, s := range allSeries {
		out = append(out, s.pinned)
	}
	return out
}

// Supported returns the pinned versions without pre-releases, so the first is the default. For accepts their other patches too.
func Supported() []string { return slices.DeleteFunc(Pinned(), IsPrerelease) }

// IsPrerelease reports whether a version is an alpha, a beta or a release candidate.
func IsPrerelease(kubernetes string) bool { return strings.Contains(kubernetes, "-") }

// EndOfLife returns the day on which upstream stopped patching a version's minor version, if that was before now.
func EndOfLife(kubernetes string, now time.Time) (day string, passed bool) {
	for _, s := range allSeries {
		if strings.HasPrefix(kubernetes, "v"+minorName(s.pinned)+".") {
			return s.endOfLife, s.endOfLife != "" && s.endOfLife < now.UTC().Format(time.DateOnly)
		}
	}
	return "", false
}

// Before reports whether a Kubernetes version has an older minor version than 1.minor.
func Before(kubernetes string, minor int) bool {
	v, err := version.NewSemver(kubernetes)
	return err == nil && Minor(v) < 1000+minor
}

// Minors returns the supported minor versions, such as 1.37, newest first.
func Minors() []string {
	var out []string
	for _, s := range allSeries {
		out = append(out, minorName(s.pinned))
	}
	return out
}

// Tested reports whether this clusterctl was tested with exactly that Kubernetes version, which is a pinned patch.
func Tested(kubernetes string) bool {
	return slices.ContainsFunc(allSeries, func(s series) bool { return s.pinned == kubernetes })
}

// For returns the release of any patch of a supported minor version, written with or without v.
// It works offline, so it cannot tell whether that patch exists.
func For(kubernetes string) (Release, error) {
	r, err := Nearest(kubernetes)
	if err == nil && minorName(r.Kubernetes) != minorName(r.Pinned) {
		return Release{}, unsupported(kubernetes)
	}
	return r, err
}

// Nearest is For, but describes an unsupported minor version with the components of the closest supported one.
// That is enough to inspect, back up or delete a cluster, but not to install one.
func Nearest(kubernetes string) (Release, error) {
	text := "v" + strings.TrimPrefix(kubernetes, "v")
	v, err := version.NewSemver(text)
	if err != nil || "v"+v.String() != text || len(v.Segments()) != 3 || v.Metadata() != "" {
		return Release{}, fmt.Errorf("invalid Kubernetes version %q: expected a full version such as %s", kubernetes, strings.Join(Supported(), ", "))
	}
	var s series
	for _, s = range allSeries {
		if Minor(version.Must(version.NewSemver(s.pinned))) <= Minor(v) {
			break
		}
	}
	if text != s.pinned {
		s.date = ""
	}
	specific := []Component{kubernetesOf(text, s.date), etcdOf(s.etcd), awsCloud(s.aws), conformance(text), ginkgo(s.ginkgo, minorName(s.pinned))}
	return Release{Kubernetes: text, Pinned: s.pinned, Components: append(specific, sharedComponents()...)}, nil
}

func unsupported(kubernetes string) error {
	return fmt.Errorf("unsupported Kubernetes version %q: use %s or another patch release of these minor versions",
		kubernetes, strings.Join(Pinned(), ", "))
}

func minorName(text string) string {
	major, minor := majorMinor(text)
	return major + "." + minor
}

// WithDate returns the release with the build date that Kubernetes reports, in RFC 3339.
// For a patch that is not pinned, only its module knows the date.
func (r Release) WithDate(date string) Release {
	r.Components = slices.Clone(r.Components)
	for i, c := range r.Components {
		if c.Name == "kubernetes" {
			r.Components[i] = kubernetesOf(c.Version, date)
		}
	}
	return r
}

// WithVersions returns the release with the component versions of a bundle, which another clusterctl may have built.
// versionOf returns "" for an artifact that the bundle lacks.
func (r Release) WithVersions(versionOf func(artifact string) string) Release {
	r.Components = slices.Clone(r.Components)
	for i, c := range r.Components {
		for _, a := range c.Artifacts {
			if v := versionOf(a.Name); v != "" {
				r.Components[i].Version = v
			}
		}
	}
	return r
}

// Essential returns the artifacts that the bundles of all clusterctl releases contain. The list must never grow.
func Essential() []string {
	return []string{"kubernetes", "etcd", "containerd", "containerd-shim-runc-v2", "runc", "cni-bridge", "cni-loopback", "cni-host-local",
		"cni-portmap", "cni-flannel", "flanneld", "crictl", "coredns-image", "pause-image", "clusterctl-balancer"}
}
