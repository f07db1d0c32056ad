// Package session holds what a command knows about one cluster before it contacts a host: the spec, the state, the
// provider, the logins and the operator. It also has the locks and the journal, which all workflows share.
package session

import (
	"context"
	"io"
	"log/slog"
	"time"

	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/phases/backup"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/report/redact"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Session is one command's access to one cluster. It is passed by value, and nothing writes to its spec. A workflow that
// needs another spec or state therefore changes only its own copy. Fields that a command does not need may be omitted.
type Session struct {
	Spec      *spec.Cluster
	SpecError error // invalid settings in Spec; they block only the runs that would apply them
	State     *state.Dir
	Copies    backup.Copies // the backup bucket; may be nil
	Bundles   *Bundles
	OwnAddons OwnAddons // may be nil
	Getenv    func(string) string

	Provider provision.Provider
	// Preload returns a provider whose new hosts have the given programs. It may be nil.
	Preload func([]provision.Program) provision.Provider
	// Endpoint returns the load balancer that the provider's last inventory has found. It is nil if the provider creates none.
	Endpoint func() string

	Login    func(inventory.Host) host.Host
	Dial     check.Dial       // from this machine; if it is nil, API addresses are not probed
	Tunnel   Tunnel           // for the checks and hooks of the spec
	LastDrop func() time.Time // when a proxy command last ended a connection; may be nil
	// HostKeys returns the verified SSH keys of hosts, for state.Verified. It may be nil.
	HostKeys func([]inventory.Host) map[string]string
	Parallel int // the number of hosts to work on at the same time

	Operator   Operator
	Notice     func(host, text string) // reports a wait outside the progress display; may be nil
	Unattended bool                    // --yes confirms every plan
	Deadline   engine.Deadline
	DryRun     bool         // see ErrDryRun
	Allow      []ImpactKind // limits the impact of the command; nil allows all
	Report     *Report      // may be nil
	Approval   *Approval    // if it is nil, a confirmation covers any impact of the later runs
	// LoginKey is shared by the runs of a command that replaces keys. It may be nil.
	LoginKey *rekey.LoginKeyChange

	// These fields describe the command in the locks and in the journal.
	Invocation string         // such as "up --phase os"
	Resume     remedy.Command // see state.Rollout
	Request    state.Request  // likewise
	Holder     state.Holder
	Origin     func() state.Origin // may be nil
	Checkout   Checkout            // may be nil, and needs Origin

	Log    *slog.Logger
	Filter *redact.Filter // knows the secrets of the spec; may be nil
	Rand   io.Reader

	runID    string    // set in the copy that holds the lock
	presence *presence // see StayVisible; may be nil
}

// OwnAddons returns the add-ons of a spec, which follow those of the bundle. With keep, a chart whose secret values are
// missing counts as unchanged.
type OwnAddons func(ctx context.Context, c *spec.Cluster, before []addon.Addon, keep bool) ([]addon.Addon, error)

// Name returns the name of the cluster.
func (s Session) Name() string { return s.Spec.Metadata.Name }

// SpecWithEndpoint returns the spec with the provider's load balancer as its endpoint, unless the spec names one.
func (s Session) SpecWithEndpoint() *spec.Cluster {
	if s.Endpoint == nil || s.Spec.Spec.ControlPlane.Endpoint != "" || s.Endpoint() == "" {
		return s.Spec
	}
	out := *s.Spec
	out.Spec.ControlPlane.Endpoint = components.HostPort(s.Endpoint(), spec.DefaultAPIPort)
	return &out
}

// Backups returns the backups in the state directory and in the bucket.
func (s Session) Backups() backup.Store {
	return backup.Store{Spec: s.Spec, State: s.State, Copies: s.Copies}
}

// RequiresOffSite reports whether a failure of the backup bucket fails a run.
func (s Session) RequiresOffSite() bool {
	return s.Copies != nil && s.Spec.Spec.Etcd.External == nil && !s.Spec.Skips(backup.OffSiteCheck, "")
}

// RequireOwnEtcd refuses a command that only works on the members that clusterctl runs.
func (s Session) RequireOwnEtcd() error {
	if s.Spec.Spec.Etcd.External == nil {
		return nil
	}
	return remedy.With(remedy.Refuse("this command does not support an external etcd, which other clusters might share"),
		remedy.Do("ask the etcd administrator to use etcdctl or etcdutl"))
}

// Checkout is the Git checkout of a spec. digest hashes a value with a key of the cluster.
type Checkout interface {
	// Content returns the files as they are now, or the zero value if they cannot be compared later.
	Content(digest func(string) string) state.Content
	// Lacks reports whether the checkout is known never to have had what a run applied.
	Lacks(applied state.Record, digest func(string) string) bool
}
