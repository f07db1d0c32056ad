package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/pki"
)

// Origin says who started a run, and from what. The client reports it, so it is not authenticated.
type Origin struct {
	User       string `json:"user,omitempty"`
	Machine    string `json:"machine,omitempty"`
	Actor      string `json:"actor,omitempty"` // the person behind sudo or a CI job
	Commit     string `json:"commit,omitempty"`
	CommitTime int64  `json:"commitTime,omitempty"` // Unix time
	Modified   bool   `json:"modified,omitempty"`   // the spec's directory differs from the commit
	CIJob      string `json:"ciJob,omitempty"`      // URL
	Version    string `json:"version,omitempty"`    // of clusterctl
	SpecSHA256 string `json:"specSHA256,omitempty"`
}

// Who returns the account, and the person behind it if that is another one.
func (o Origin) Who() string {
	account := strings.Trim(o.User+"@"+o.Machine, "@")
	if o.Actor != "" && o.Actor != o.User {
		return o.Actor + " as " + account
	}
	return account
}

// Content identifies the files that a run has applied. Its digests are keyed, because the files can hold secrets.
type Content struct {
	Key   string `json:"key"`   // identifies the key of the digests
	Place string `json:"place"` // of the user, the machine and the spec's path
	Files string `json:"files"` // of each file's Git object ID, separated by spaces
}

// Credential describes a client certificate that was handed out in a kubeconfig.
type Credential struct {
	User    string    `json:"user"`
	Groups  []string  `json:"groups,omitempty"`
	Serial  string    `json:"serial"`
	Expires time.Time `json:"expires"`
	Issuer  string    `json:"issuer,omitempty"` // the key ID of the CA
}

// Purpose is what a run was meant to do.
type Purpose struct {
	From         []string   `json:"fromVersions,omitempty"` // of Kubernetes, if the run changes it
	To           string     `json:"toVersion,omitempty"`
	Keys         []KeyStage `json:"keys,omitempty"`         // the rotations that are open during a run of a rotation
	Certificates int        `json:"certificates,omitempty"` // the number that the run issues
	Leaked       string     `json:"leaked,omitempty"`       // the credential that it revokes
	Plan         string     `json:"plan,omitempty"`         // the ID of the saved plan
}

// KeyStage is the stage to which a run brings the rotation of a CA or key.
type KeyStage struct {
	Key   pki.Material `json:"key"`
	Stage pki.Stage    `json:"stage"`
}

// Record is everything that the journal has about one run.
type Record struct {
	ID, Command string
	Started     time.Time
	Ended       time.Time // zero if the run was killed or is still running
	Result      string    // empty while Ended is zero
	Error       string
	Content     Content // zero outside Git, and for runs of earlier releases
	Origin      Origin  // zero for runs of earlier releases
	Purpose     Purpose
	Credential  *Credential
	Steps       []Entry
}

// History returns the newest runs, newest first. A limit of zero returns all.
func (d *Dir) History(limit int) ([]Record, error) {
	return d.records("", limit)
}

// FindRuns returns the runs whose ID starts with prefix, newest first.
func (d *Dir) FindRuns(prefix string) ([]Record, error) {
	return d.records(prefix, 0)
}

func (d *Dir) records(prefix string, limit int) ([]Record, error) {
	j, err := d.Journal()
	if err != nil {
		return nil, err
	}
	runs := map[string]*Record{}
	add := func(e Entry) bool {
		if e.Run != "" && strings.HasPrefix(e.Run, prefix) {
			runs[e.Run] = runs[e.Run].with(e)
		}
		return true
	}
	if d.Shared == nil {
		err = j.Read(add)
	} else {
		err = j.readNewest(prefix, limit, add)
	}
	var out []Record
	for _, run := range slices.SortedFunc(maps.Values(runs), newestFirst) {
		if limit == 0 || len(out) < limit {
			out = append(out, *run)
		}
	}
	return out, err
}

// newestFirst orders by time, because a Git merge can interleave the runs of two machines.
func newestFirst(a, b *Record) int {
	return cmp.Or(b.Started.Compare(a.Started), strings.Compare(b.ID, a.ID))
}

// readNewest downloads only the runs that are asked for.
func (j *Journal) readNewest(prefix string, limit int, each func(Entry) bool) error {
	names, err := j.sharedRuns()
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, journalPrefix+prefix) })
	if limit > 0 {
		names = names[max(0, len(names)-limit):]
	}
	return j.readFiles(names, each)
}

// with adds an entry to a record, which may be nil.
func (r *Record) with(e Entry) *Record {
	if r == nil {
		r = &Record{ID: e.Run, Command: e.Command, Started: e.Time, Purpose: e.Purpose, Content: e.Content}
	}
	r.Origin, r.Credential = cmp.Or(e.Origin, r.Origin), cmp.Or(e.Credential, r.Credential)
	switch {
	case !e.ofRun():
		r.Steps = append(r.Steps, e)
	case e.Result != Started:
		r.Ended, r.Result, r.Error = e.Time, e.Result, e.Error
	}
	return r
}
