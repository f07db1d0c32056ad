package resource

import (
	"strings"
	"time"
)

// Kinds of the steps that Helm carries out.
const (
	KindRelease Kind = "release"
	KindHook    Kind = "hook"
)

// releasePrefix starts the name of a release in the cluster's inventory, which lists releases like API objects.
const releasePrefix = "Release.helm.sh/"

// Release is a Helm release: a chart with its values, under a name in a namespace.
type Release struct {
	Name, Namespace string
	Source          string            // the chart as the spec names it
	Chart           string            // name-version
	Files           []ChartFile       // sorted by name
	Values          []byte            // JSON, including secret values
	Redacted        []byte            // Values with $VARIABLE in place of each secret value
	Secrets         []string          // the secret values
	Missing         error             // set if a secret value is unavailable; the release can then only be inspected
	Timeout         time.Duration     // for each hook
	PodSecurity     map[string]string // levels that the spec sets, by namespace
	CRDs            []string          // names of the CRDs in the crds/ directories of the chart and its subcharts

	// The remaining fields are set when the release is planned. They hold object names as in a Manifest's key.

	Retained []string // belong to the release although the plan does not list them, such as hooks
	Adopted  []string // belong to a revision that the Helm CLI installed, and may be missing from the inventory
	// Provisional lists the objects whose dry run is not conclusive: a hook may delete the live object first, or the
	// chart looks up something that an earlier step creates.
	Provisional []string

	// Changes lists the values that differ from those of the installed revision.
	Changes []Change

	// Sensitive is set if the rendered objects may contain values from the cluster, such as a kept password.
	Sensitive bool

	// Unrendered is set if the chart cannot be rendered yet. Any object in the inventory may then belong to it.
	Unrendered bool
}

// ChartFile is a file of a chart or of one of its subcharts.
type ChartFile struct {
	Name string
	Data []byte
}

func (r Release) Key() Key { return Key{"", KindRelease, releasePrefix + r.Title()} }

// Digest covers the chart's files. Values are compared with those of the deployed revision, so that no hash of a
// secret is published.
func (r Release) Digest() string {
	var parts []string
	for _, f := range r.Files {
		parts = append(parts, f.Name, Sum(f.Data))
	}
	return SumStrings(parts...)
}
func (r Release) Title() string { return r.Namespace + "/" + r.Name }
func (Release) resource()       {}

// String keeps secret values out of formatted output.
func (r Release) String() string { return r.Title() }

// IsRelease reports whether n stands for a Helm release that must be uninstalled.
func (n NoObject) IsRelease() bool { return strings.HasPrefix(n.Name, releasePrefix) }

// Hook is an object that Helm creates while it installs or upgrades a release.
type Hook struct {
	Event  string // such as pre-upgrade
	Object Manifest
}

func (h Hook) Key() Key       { return Key{"", KindHook, h.Event + "/" + h.Object.Key().Name} }
func (h Hook) Digest() string { return h.Event }
func (h Hook) Title() string  { return h.Object.Title() }
func (Hook) resource()        {}
