// Package certs looks at every certificate of a cluster where it is used: in the files of hosts, in what programs
// show who connects, and in kubeconfigs. It needs SSH alone, so it answers also where etcd and the API are down.
package certs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// Input is what certificates are looked for and judged by.
type Input struct {
	Cluster    *cluster.Model // as the spec wants it: certificates that the state lacks are issued in it
	Stored     *pki.Secrets   // what hosts were given
	Wanted     []pki.Change   // what the spec wants otherwise than it was issued
	Hosts      *host.Pool
	Kubeconfig string // path of the administrator's on this machine
	Now        time.Time
	Warn       time.Duration // so long before its end a certificate is a warning
	Parallel   int           // hosts asked at the same time
}

// Report is all certificates of a cluster, and what is wrong with them.
type Report struct {
	At           time.Time
	Cluster      string
	Certificates []Certificate
	Common       []Common
	Findings     []finding.Finding

	unreachable error
}

// Certificate is one that a program or a person has.
type Certificate struct {
	Host   string `json:"host"` // empty for this machine
	Name   string `json:"name"` // in the table of package pki
	Path   string `json:"path"`
	File   *Seen  `json:"file,omitempty"`   // nil if it is missing or damaged
	UsedAt string `json:"usedAt,omitempty"` // the address or file that shows the certificate in use
	Used   *Seen  `json:"used,omitempty"`   // nil if none was seen there
}

// Seen is a certificate that was seen.
type Seen struct {
	Serial string    `json:"serial"` // lower-case hex
	End    time.Time `json:"end"`    // the CA's expiry, if that is earlier
}

// Common is a file that must be the same on several hosts.
type Common struct {
	Path   string   `json:"path"`
	SHA256 string   `json:"sha256"` // of its content, lower-case hex
	Hosts  []string `json:"hosts"`  // that have this content
}

// Problem says that certificates are not as they should be.
type Problem struct{ Count int }

func (p *Problem) Error() string { return fmt.Sprintf("certificate problems found: %d", p.Count) }

// Warning says that nothing is wrong yet.
type Warning struct{ Count int }

func (w *Warning) Error() string { return fmt.Sprintf("%d warnings about certificates", w.Count) }

// ExitCode tells scripts a warning from a problem.
func (*Warning) ExitCode() int { return 2 }

// Verdict is nil when all is well, a *Problem when something ended or differs, else the transport's error when a host
// could not be asked, and else a *Warning.
func (r Report) Verdict() error {
	wrong := 0
	for _, f := range r.Findings {
		if f.Severity == finding.SeverityError && f.Check != checkReached {
			wrong++
		}
	}
	switch {
	case wrong > 0:
		return &Problem{wrong}
	case r.unreachable != nil:
		return r.unreachable
	case len(r.Findings) > 0:
		return &Warning{len(r.Findings)}
	}
	return nil
}

// Taken is nil when no program shows another certificate than its file has.
func (r Report) Taken() error {
	for _, f := range r.Findings {
		if f.Check == checkUsed && f.Severity == finding.SeverityError {
			return errors.New(f.Host + ": " + f.Message)
		}
	}
	return nil
}

// Check asks every host once for its files, and beside it every program for the certificate that it shows.
func Check(ctx context.Context, in Input) (Report, error) {
	places, err := placesOf(in)
	if err != nil {
		return Report{}, err
	}
	hosts := in.Cluster.Awake(in.Cluster.Inventory.Hosts)
	all := make([]answer, len(hosts))
	if err := fanout.Each(ctx, in.Parallel, hosts, func(i int, h inventory.Host) error {
		all[i] = ask(ctx, in, h, places[h.Name])
		return ctx.Err()
	}); err != nil {
		return Report{}, err
	}
	j := judge{Input: in, present: in.Stored.At(in.Now), report: Report{At: in.Now, Cluster: in.Cluster.Spec.Metadata.Name}}
	for i, h := range hosts {
		j.host(h.Name, places[h.Name], all[i])
	}
	j.common(places, all)
	j.drift("")
	return j.report, j.kubeconfig()
}
