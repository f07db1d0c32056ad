package view

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"clusterctl/phases/diagnostics/status"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// ClusterResult is how a command went for one of several clusters.
type ClusterResult struct {
	Cluster    string          `json:"cluster"`
	Spec       string          `json:"spec"` // path
	ExitCode   int             `json:"exitCode"`
	NotStarted bool            `json:"notStarted,omitempty"` // --fail-fast stopped before this cluster
	Error      string          `json:"error,omitempty"`
	Problems   remedy.Problems `json:"-"`                // of Error
	Result     json.RawMessage `json:"result,omitempty"` // what the command answers for this one alone
	Text       string          `json:"-"`                // the same as it was written, when it is no JSON
}

// ClusterTable is how the answers of a command for several clusters become one table.
type ClusterTable struct {
	Reads  bool // the rows are made of the answers; else these are shown as they are
	Header []string
	Row    func(result json.RawMessage) []string
	// Problems returns the messages that follow the table. It may be nil.
	Problems func(result json.RawMessage) []string
}

// Clusters writes the answer for several clusters: a table; as JSON
// {"schema":"v1","clusters":[...]}; as Markdown one after the other.
func (o Output) Clusters(t ClusterTable, results []ClusterResult) error {
	if o.Format == Markdown {
		o.filter = nil // Each result's text and error are filtered already.
		return o.print(clustersMarkdown(results))
	}
	answer := struct {
		Clusters []ClusterResult `json:"clusters"`
	}{results}
	return o.write(answer, func() string { return o.clustersText(t, results) })
}

// clustersMarkdown is one comment: where the steps of all clusters do not fit, those of some are omitted.
func clustersMarkdown(results []ClusterResult) string {
	heads, steps, room := make([]string, len(results)), make([]string, len(results)), markdownSize
	for i, r := range results {
		if r.Text == "" {
			r.Text = fmt.Sprintf("### Cluster %s: not planned\n\n> **Error:** %s\n", markdownText(r.Cluster), markdownText(r.Error))
		}
		heads[i], steps[i], _ = strings.Cut(r.Text, markdownSteps)
		room -= len(heads[i])
	}
	var b strings.Builder
	for i, head := range heads {
		b.WriteString(head)
		switch {
		case steps[i] == "":
		case len(steps[i]) > room:
			fmt.Fprintf(&b, "\nThis plan's steps were omitted to fit in a pull request comment; %s\n", markdownRest)
		default:
			b.WriteString(markdownSteps + steps[i])
			room -= len(steps[i])
		}
		b.WriteString("\n")
	}
	return b.String()
}

func (o Output) clustersText(t ClusterTable, results []ClusterResult) string {
	var rows [][]string
	var errors strings.Builder
	paint := palette(o.Color)
	for _, r := range results {
		row := []string{r.Cluster, r.Spec}
		if t.Row != nil && r.Result != nil {
			row = append(row, t.Row(r.Result)...)
		}
		for len(row) < len(t.Header)+2 {
			row = append(row, "-")
		}
		rows = append(rows, append(row, outcomeCell(r)))
		label := paint.red("!") + " " + paint.bold(oneLine(r.Cluster)) + ": "
		errors.WriteString(o.problems(label, r.Problems...))
		if t.Problems != nil && r.Result != nil {
			for _, problem := range prose.Abridge(mostProblems, t.Problems(r.Result)) {
				errors.WriteString(o.cause(label, problem))
			}
		}
	}
	text := o.table(append(append([]string{"CLUSTER", "SPEC"}, t.Header...), "OUTCOME"), rows)
	if errors.Len() > 0 {
		text += "\n" + errors.String()
	}
	return text
}

// outcomeCell is the exit code in a word.
func outcomeCell(r ClusterResult) string {
	if r.NotStarted {
		return "not started"
	}
	switch r.ExitCode {
	case 0:
		return "ok"
	case 2:
		return "changes"
	}
	return fmt.Sprintf("error (%d)", r.ExitCode)
}

// decoded adapts a function of a result to that result's JSON. Invalid JSON gives no cells.
func decoded[T any](cells func(T) []string) func(json.RawMessage) []string {
	return func(text json.RawMessage) []string {
		var result T
		if json.Unmarshal(text, &result) != nil {
			return nil
		}
		return cells(result)
	}
}

// PlanTable is the table of several plans.
func PlanTable() ClusterTable {
	return ClusterTable{Reads: true, Header: []string{"CHANGES"}, Row: decoded(func(p struct{ Summary Summary }) []string {
		if p.Summary.Total == 0 {
			return []string{"none"}
		}
		return []string{p.Summary.text()}
	})}
}

// mostProblems is how many problems of each cluster follow a table.
const mostProblems = 4

// FindingsTable is the table of several results that have findings.
func FindingsTable() ClusterTable {
	messages := func(result json.RawMessage, severity string) (out []string) {
		var r struct{ Findings []Finding }
		_ = json.Unmarshal(result, &r) // Another result has no findings.
		for _, f := range r.Findings {
			if f.Severity == severity {
				out = append(out, oneLine(joinHost(f.Host, f.Message)))
			}
		}
		return out
	}
	return ClusterTable{Reads: true, Header: []string{"ERRORS", "WARNINGS"},
		Row: func(result json.RawMessage) []string {
			return []string{fmt.Sprint(len(messages(result, "error"))), fmt.Sprint(len(messages(result, "warning")))}
		},
		Problems: func(result json.RawMessage) []string {
			return append(messages(result, "error"), messages(result, "warning")...)
		},
	}
}

func statusProblems(s Status) (out []string) {
	if s.Running != nil {
		out = append(out, "running: "+ActiveRunText(*s.Running))
	}
	for _, op := range s.Unfinished {
		out = append(out, oneLine(op.Message))
	}
	for _, problem := range s.Problems {
		out = append(out, oneLine(problem.String()))
	}
	return out
}

// StatusTable is the table of several clusters' status.
func StatusTable() ClusterTable {
	return ClusterTable{Reads: true, Header: []string{"KUBERNETES", "HOSTS", "NODES READY", "ETCD", "API", "CERTS UNTIL", "BACKUP AGE", "PROBLEMS"}, Problems: decoded(statusProblems), Row: decoded(func(s Status) []string {
		certificates, backup := "-", "-"
		if !s.UnattendedUntil.IsZero() {
			certificates = s.UnattendedUntil.Format(time.DateOnly)
		}
		if !s.NewestBackup.IsZero() {
			backup = humanSpan(s.At.Sub(s.NewestBackup))
		}
		return []string{
			s.KubernetesVersion,
			share(s.Hosts, func(h HostStatus) bool { return h.Reachable == "yes" }),
			share(s.Hosts, func(h HostStatus) bool { return h.Node == "Ready" }) + unchecked(s.Hosts, func(h HostStatus) string { return h.Node }),
			share(s.Etcd, func(m status.Member) bool { return m.Healthy }) + unchecked(s.Etcd, func(m status.Member) string { return string(m.Health) }),
			share(s.API, func(a status.Server) bool { return a.Readyz == "ok" }) + unchecked(s.API, func(a status.Server) string { return string(a.Health) }),
			certificates, backup, fmt.Sprint(len(s.Problems)),
		}
	})}
}

// HistoryTable is the table of several clusters' latest runs.
func HistoryTable() ClusterTable {
	return ClusterTable{Reads: true, Header: []string{"LAST RUN", "STARTED", "RESULT"}, Row: decoded(func(h History) []string {
		if len(h.Runs) == 0 {
			return nil
		}
		return []string{h.Runs[0].Command, h.Runs[0].Started.Format(time.DateTime), h.Runs[0].Result}
	})}
}

// BackupsTable is the table of several clusters' backups.
func BackupsTable() ClusterTable {
	return ClusterTable{Reads: true, Header: []string{"BACKUPS", "NEWEST"}, Row: decoded(func(b Backups) []string {
		row := []string{fmt.Sprint(len(b.Backups))}
		if len(b.Backups) > 0 {
			if newest := slices.MaxFunc(b.Backups, func(a, b Backup) int { return a.Taken.Compare(b.Taken) }); !newest.Taken.IsZero() {
				row = append(row, newest.Taken.Format(time.DateTime))
			}
		}
		return row
	})}
}

// share is how many of all are good: 2/3.
func share[T any](list []T, good func(T) bool) string {
	n := 0
	for _, item := range list {
		if good(item) {
			n++
		}
	}
	return fmt.Sprintf("%d/%d", n, len(list))
}

// unchecked is the suffix of a share that says how many items have an unknown state.
func unchecked[T any](list []T, state func(T) string) string {
	n := 0
	for _, item := range list {
		if state(item) == unknown {
			n++
		}
	}
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d unknown)", n)
}

// Labelled gives a writer whose lines say which cluster they are about: text begins with its name,
// JSON objects have the field cluster. Lines of several clusters, which share mu, never mix.
func Labelled(w io.Writer, mu *sync.Mutex, cluster string) io.Writer {
	name, _ := json.Marshal(cluster) // a string: cannot fail
	return &labelled{w: w, mu: mu, text: cluster + ": ", object: append(append([]byte(`{"cluster":`), name...), ',')}
}

type labelled struct {
	w      io.Writer
	mu     *sync.Mutex
	text   string
	object []byte

	rest []byte // of a line that is not whole yet
}

// Write writes the lines that are whole.
func (l *labelled) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rest = append(l.rest, p...)
	for {
		line, rest, found := bytes.Cut(l.rest, []byte("\n"))
		if !found {
			return len(p), nil
		}
		l.rest = rest
		out := append([]byte(l.text), line...)
		if object, is := bytes.CutPrefix(line, []byte("{")); is {
			out = append(bytes.Clone(l.object), object...)
		}
		if _, err := l.w.Write(append(out, '\n')); err != nil {
			return 0, err
		}
	}
}
