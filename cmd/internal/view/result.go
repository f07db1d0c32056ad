package view

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"
	"time"

	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/remedy"
)

// Result is the JSON result of every command that changes a cluster. Each command adds its own fields.
type Result struct {
	Schema         string    `json:"schema" jsonschema:"enum=v1"`
	Cluster        string    `json:"cluster,omitempty"` // empty if the spec cannot be read
	Command        string    `json:"command"`
	Outcome        string    `json:"outcome" jsonschema:"enum=changed,enum=unchanged,enum=paused,enum=stopped,enum=refused,enum=failed,enum=interrupted"`
	ExitCode       int       `json:"exitCode"`
	Run            string    `json:"run,omitempty"` // the last of Runs
	Runs           []string  `json:"runs"`
	Seconds        int       `json:"seconds"`
	Changes        Changes   `json:"changes"`
	RemainingHosts []string  `json:"remainingHosts"`
	Findings       []Finding `json:"findings"`
	Error          *Failure  `json:"error,omitempty"`
	Resume         []string  `json:"resume,omitempty"`
}

// Changes counts what a command has done.
type Changes struct {
	Total        int            `json:"total"`
	Phases       map[string]int `json:"phases,omitempty"`
	Hosts        []string       `json:"hosts"`
	Certificates *int           `json:"certificates,omitempty"` // that a rotation has reissued
}

// Failure is the error with which a command has ended.
type Failure struct {
	Code    string       `json:"code"`
	Message string       `json:"message"`
	Steps   []RemedyStep `json:"steps,omitempty"`
}

// NewFailure describes an error.
func NewFailure(code string, err error) *Failure {
	return &Failure{Code: code, Message: err.Error(), Steps: RemedySteps(remedy.Explain(err).Merge().Steps)}
}

// Result writes a result together with the command's own fields, which are a JSON object or empty.
func (o Output) Result(r Result, own []byte) error {
	r.Schema = schema
	common, err := json.Marshal(r, jsonOptions)
	fields := map[string]jsontext.Value{}
	for _, object := range [][]byte{own, common} {
		if err == nil && len(object) > 0 {
			err = json.Unmarshal(object, &fields)
		}
	}
	if err != nil {
		return err
	}
	return o.JSON(fields)
}

// TotalTime describes how much a command has done, and in what time.
func TotalTime(steps int, took time.Duration) string {
	return fmt.Sprintf("completed %s in %s", plural(steps, "step"), humanDuration(took))
}

// ActiveRunText describes the run that holds the cluster lock on one line.
func ActiveRunText(r session.ActiveRun) string {
	parts := []string{fmt.Sprintf("%q by %s@%s", r.Command, r.User, r.Machine)}
	if r.Phase != "" {
		parts = append(parts, fmt.Sprintf("phase %s, %s done, %d left", r.Phase, plural(r.HostsDone, "host"), r.HostsLeft))
	}
	parts = append(parts, r.Current...)
	if r.Waiting != "" {
		parts = append(parts, fmt.Sprintf("waiting for %q", r.Waiting))
	}
	if r.Pausing {
		parts = append(parts, "pausing")
	}
	return oneLine(strings.Join(parts, ", "))
}

// Pausing writes which run has accepted a pause. run is nil if there is none.
func (o Output) Pausing(cluster string, run *session.ActiveRun) error {
	return o.write(struct {
		Cluster string             `json:"cluster"`
		Running *session.ActiveRun `json:"running,omitempty"`
	}{cluster, run}, func() string {
		if run == nil {
			return "No run holds the lock of cluster " + oneLine(cluster) + ".\n"
		}
		return o.paragraph("", "This run starts no further host: "+ActiveRunText(*run))
	})
}
