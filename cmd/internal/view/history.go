package view

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"clusterctl/phases/storage/state"
)

// History is the list of a cluster's runs, newest first.
type History struct {
	Cluster string `json:"cluster"`
	Runs    []Run  `json:"runs"`
}

// Run is the summary of one run.
type Run struct {
	ID      string    `json:"id"`
	Command string    `json:"command"`
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended,omitzero"`
	Result  string    `json:"result"` // done, failed, stopped, interrupted or unfinished
	Error   string    `json:"error,omitempty"`
	Changes int       `json:"changes"` // completed steps
	state.Origin
	Credential *state.Credential `json:"credential,omitempty"`
	Purpose    state.Purpose     `json:"intent,omitzero"`
}

// RunDetails is one run with its steps.
type RunDetails struct {
	Cluster string `json:"cluster"`
	Run
	Steps []RunStep `json:"steps"`
}

// RunStep is one step of a run.
type RunStep struct {
	Time   time.Time `json:"time"`
	Phase  string    `json:"phase"`
	Host   string    `json:"host"` // empty for the whole cluster
	Step   string    `json:"step"`
	Result string    `json:"result"`
}

// History writes a list of runs.
func (o Output) History(h History) error {
	return o.write(h, func() string {
		if len(h.Runs) == 0 {
			return "Cluster " + oneLine(h.Cluster) + " has no recorded runs.\n"
		}
		var rows [][]string
		for _, r := range h.Runs {
			rows = append(rows, []string{r.ID, r.Started.Format("2006-01-02 15:04"), r.Command, r.Result, r.changes(), cmp.Or(r.Who(), "-"), cmp.Or(r.shortCommit(), "-"), cmp.Or(r.Version, "-"), cmp.Or(r.CIJob, "-")})
		}
		o.Width = 0 // A shortened ID or URL is useless.
		return o.table([]string{"RUN", "STARTED (UTC)", "COMMAND", "RESULT", "CHANGES", "BY", "COMMIT", "VERSION", "CI JOB"}, rows)
	})
}

func (r Run) changes() string {
	if r.Credential != nil {
		return "issued to " + r.Credential.User
	}
	if r.Purpose.To != "" || len(r.Purpose.Keys) > 0 {
		return fmt.Sprintf("%d (%s)", r.Changes, r.intent())
	}
	return fmt.Sprint(r.Changes)
}

func (r Run) intent() string {
	var parts []string
	p := r.Purpose
	if p.To != "" {
		parts = append(parts, strings.Join(p.From, ", ")+" -> "+p.To)
	}
	if p.Leaked != "" {
		parts = append(parts, "leaked "+p.Leaked)
	}
	for _, k := range p.Keys {
		parts = append(parts, k.Key.Title()+" "+string(k.Stage))
	}
	if p.Certificates > 0 {
		parts = append(parts, plural(p.Certificates, "certificate"))
	}
	return strings.Join(parts, ", ")
}

func (r Run) shortCommit() string {
	short := r.Commit[:min(len(r.Commit), 8)]
	if r.Modified {
		short += "-dirty"
	}
	return short
}

// RunDetails writes one run.
func (o Output) RunDetails(d RunDetails) error {
	return o.write(d, func() string {
		var b strings.Builder
		for _, f := range d.fields() {
			if f[1] != "" {
				fmt.Fprintf(&b, "%-13s %s\n", f[0]+":", oneLine(f[1]))
			}
		}
		if d.Error != "" {
			// Anyone who can write the state can write this text.
			b.WriteString(o.cause("", "Error:\n"+d.Error))
		}
		var rows [][]string
		for _, s := range d.Steps {
			rows = append(rows, []string{s.Time.Format(time.TimeOnly), s.Phase, cmp.Or(s.Host, "-"), s.Result, s.Step})
		}
		if len(rows) > 0 {
			b.WriteString("\n" + o.table([]string{"TIME", "PHASE", "HOST", "RESULT", "STEP"}, rows))
		}
		return b.String()
	})
}

func (r Run) fields() [][2]string {
	result, commit := r.Result, r.Commit
	if r.Ended.After(r.Started) {
		result += " after " + humanDuration(r.Ended.Sub(r.Started))
	}
	if r.Modified {
		commit += " with uncommitted changes"
	}
	fields := [][2]string{
		{"Run", r.ID}, {"Command", r.Command}, {"Intent", r.intent()}, {"Saved plan", r.Purpose.Plan}, {"Started", r.Started.Format(time.RFC3339)}, {"By", r.Who()}, {"CI job", r.CIJob},
		{"Commit", commit}, {"Spec SHA-256", r.SpecSHA256}, {"Version", r.Version},
	}
	if c := r.Credential; c != nil {
		fields = append(fields, [][2]string{{"Issued to", c.User}, {"Groups", strings.Join(c.Groups, ", ")}, {"Serial", c.Serial}, {"Expires", c.Expires.Format(time.RFC3339)}}...)
	}
	return append(fields, [2]string{"Result", result})
}
