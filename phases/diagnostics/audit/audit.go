// Package audit matches the Go binaries of a bundle or a cluster against Go's vulnerability database.
package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// ExitFindings is the exit code of an audit that found an advisory in linked code or in a component's own module.
const ExitFindings = 6

// Binary is one program to audit.
type Binary struct {
	Component, Version string // Version is empty if it is unknown
	Name, SHA256       string
	Arch               string
	Hosts              []string // empty in a bundle
	// Replaced is set if a process still runs the binary, although its hosts have another one installed.
	Replaced bool

	read func(context.Context) ([]byte, error)
}

// Request describes an audit.
type Request struct {
	Binaries   []Binary
	Unchecked  []error // why other binaries are missing
	Kubernetes string
	Spec       string // path of the cluster's spec; empty for a bundle
	BundleDir  string // empty for the default

	Database string        // URL or directory
	MaxAge   time.Duration // of the database's last change
	Ignore   []Exception
	Now      time.Time
}

// Finding is one advisory in one version of a component.
type Finding struct {
	ID               string     `json:"id"`
	Aliases          []string   `json:"aliases"`
	Summary          string     `json:"summary"`
	Component        string     `json:"component"`
	ComponentVersion string     `json:"componentVersion"`
	Module           string     `json:"module"`
	Version          string     `json:"version"`
	Fixed            string     `json:"fixedVersion"` // empty if no fix is known
	Linked           bool       `json:"linked"`       // false if only the module's version matches
	Own              bool       `json:"ownModule"`    // the module is released with the component
	Replaced         bool       `json:"replaced"`
	Hosts            []string   `json:"hosts"`
	Fix              string     `json:"fix"` // a command, or empty if none installs the fix
	Ignored          *Exception `json:"ignored,omitempty"`

	change change
}

// Open reports whether the finding makes the audit fail. The symbols in a component's own advisories are unreliable.
func (f Finding) Open() bool { return (f.Linked || f.Own) && f.Ignored == nil }

// Report is the result of an audit.
type Report struct {
	Database  string    `json:"database"`
	Modified  time.Time `json:"databaseModified"`
	Complete  bool      `json:"complete"` // the database is current, and every binary was checked
	Binaries  int       `json:"binaries"`
	Findings  []Finding `json:"findings"`
	Commands  []string  `json:"commands"` // fix all open findings that have a fix
	Warnings  []string  `json:"warnings"`
	Unchecked []string  `json:"unchecked"`

	incomplete error
}

// Run audits the binaries. It returns an error only if it cannot use the database.
func Run(ctx context.Context, r Request) (Report, error) {
	db, err := openDatabase(ctx, r.Database)
	if err != nil {
		return Report{}, err
	}
	report := Report{Database: db.name, Modified: db.modified, Findings: []Finding{}, Unchecked: []string{}}
	unchecked := slices.Clone(r.Unchecked)
	if db.modified.IsZero() {
		unchecked = append(unchecked, errors.New("the vulnerability database is empty or has no date"))
	} else if r.Now.Sub(db.modified) > r.MaxAge {
		unchecked = append(unchecked, remedy.With(fmt.Errorf("the vulnerability database has no advisories after %s", db.modified.Format(time.DateOnly)),
			remedy.Do("download a current copy, or accept its age with --max-db-age")))
	}
	var skipped []string
	for _, b := range r.Binaries {
		c := r.component(b)
		matches, err := db.scanBinary(ctx, b, c)
		if ctx.Err() != nil {
			return Report{}, context.Cause(ctx)
		}
		switch {
		case errors.Is(err, errNotGo) && len(b.Hosts) > 0 && (b.Component == "pause" || b.Component == release.Netfilter().Name): // These are written in C upstream.
			skipped = append(skipped, fmt.Sprintf("%s on %s was not checked: %v", b.Name, b.Hosts[0], errNotGo))
		case err != nil:
			unchecked = append(unchecked, fmt.Errorf("cannot check %s: %w", b.Name, err))
		default:
			report.Binaries++
		}
		for _, f := range matches {
			f.Own = r.isOwn(c, f)
			report.add(r, b, f)
		}
	}
	slices.SortStableFunc(report.Findings, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Module, b.Module), cmp.Compare(a.Component, b.Component), cmp.Compare(a.Version, b.Version))
	})
	for _, err := range unchecked {
		report.Unchecked = append(report.Unchecked, err.Error())
	}
	report.Commands, report.Warnings = commands(r, report.Findings), append(unused(r.Ignore, report.Findings, r.Now), skipped...)
	report.Complete, report.incomplete = len(unchecked) == 0, errors.Join(unchecked...)
	return report, nil
}

// add merges a match into the finding of the same component, if there is one.
func (report *Report) add(r Request, b Binary, f Finding) {
	f.Component, f.ComponentVersion, f.Replaced = b.Component, b.Version, b.Replaced
	f.change = changeFor(r, b, f)
	i := slices.IndexFunc(report.Findings, func(o Finding) bool {
		return o.ID == f.ID && o.Module == f.Module && o.Version == f.Version && o.Component == f.Component &&
			o.ComponentVersion == f.ComponentVersion && o.Replaced == f.Replaced && o.change == f.change
	})
	if i < 0 {
		f.Hosts, f.Fix, f.Ignored = []string{}, command(r, f.change), exceptionFor(r.Ignore, f, r.Now)
		i, report.Findings = len(report.Findings), append(report.Findings, f)
	}
	merged := &report.Findings[i]
	merged.Linked = merged.Linked || f.Linked
	merged.Hosts = append(merged.Hosts, b.Hosts...)
	slices.Sort(merged.Hosts)
	merged.Hosts = slices.Compact(merged.Hosts)
}

// Advisories returns how many distinct advisories the selected findings have.
func (report Report) Advisories(selected func(Finding) bool) int {
	ids := map[string]bool{}
	for _, f := range report.Findings {
		if selected(f) {
			ids[f.ID] = true
		}
	}
	return len(ids)
}

// Verdict returns nil only if the audit is complete and has no open finding.
func (report Report) Verdict() error {
	if n := report.Advisories(Finding.Open); n > 0 {
		return &findingsError{n}
	}
	if report.incomplete != nil {
		return fmt.Errorf("the audit is incomplete: %w", report.incomplete)
	}
	return nil
}

type findingsError struct{ advisories int }

func (e *findingsError) Error() string {
	return fmt.Sprintf("the audit failed (advisories in linked code: %d)", e.advisories)
}

func (e *findingsError) ExitCode() int { return ExitFindings }
