package harness

import (
	"slices"
	"strings"
)

// The answers of "-o json", as a program that reads them would write them down.

// PlanOutput is what plan prints.
type PlanOutput struct {
	Cluster  string
	Provider []struct{ Verb, Kind, Name string }
	Phases   []struct {
		Name  string
		Hosts []struct {
			Host  string
			Steps []PlanStep
		}
	}
	Notes   []string
	Summary struct{ Total, Hosts int }
}

// PlanStep is one step on one host.
type PlanStep struct{ Verb, Kind, Title, Why string }

// Steps gives the steps of all phases by host.
func (p PlanOutput) Steps() map[string][]PlanStep {
	out := map[string][]PlanStep{}
	for _, phase := range p.Phases {
		for _, h := range phase.Hosts {
			out[h.Host] = append(out[h.Host], h.Steps...)
		}
	}
	return out
}

// StatusOutput is what status prints.
type StatusOutput struct {
	Cluster, KubernetesVersion, UnfinishedRun string

	Hosts []struct{ Name, Role, Address, Reachable, Node, OnDisk, Running, CertName string }
	Etcd  []struct {
		Name            string
		Leader, Healthy bool
		RaftIndex       uint64
		DBSize          int64
		Version         string
		Alarms          []string
	}
	API      []struct{ Host, Readyz string }
	Problems []string
}

// DoctorOutput is what doctor prints.
type DoctorOutput struct {
	Hosts []struct {
		Name, TimeSync string
		OffsetSeconds  float64
	}
	Findings []Finding
}

type Finding struct{ Host, Check, Severity, Message, Remedy string }

// ErrorsOf gives the findings of a check that need somebody.
func (c DoctorOutput) ErrorsOf(check string) []Finding {
	return slices.DeleteFunc(c.Errors(), func(f Finding) bool { return f.Check != check })
}

// Errors gives the findings that need somebody. Warnings depend on the machine: cgroup v1 is one.
func (c DoctorOutput) Errors() []Finding {
	return slices.DeleteFunc(slices.Clone(c.Findings), func(f Finding) bool { return f.Severity != "error" })
}

// Leaders gives the names of the etcd members that lead.
func (s StatusOutput) Leaders() []string {
	var out []string
	for _, m := range s.Etcd {
		if m.Leader {
			out = append(out, m.Name)
		}
	}
	return out
}

// Healthy tells whether everything is as it should be.
func (s StatusOutput) Healthy() bool {
	for _, h := range s.Hosts {
		if h.Reachable != "yes" || h.Node != "Ready" || !slices.Contains(strings.Split(h.OnDisk, ", "), s.KubernetesVersion) || h.Running != s.KubernetesVersion {
			return false
		}
	}
	for _, m := range s.Etcd {
		if !m.Healthy || len(m.Alarms) > 0 {
			return false
		}
	}
	return len(s.Problems) == 0 && len(s.Leaders()) == 1 && !slices.ContainsFunc(s.API, func(a struct{ Host, Readyz string }) bool { return a.Readyz != "ok" })
}

// EtcdStatusOutput is what "etcd status -o json" says.
type EtcdStatusOutput struct {
	Quorum  string
	Members []struct {
		Name, Role, Version string
		Revision            int64
		SyncSeconds         float64
	}
	Findings []Finding
}

type BackupsOutput struct {
	Backups []struct {
		Path     string
		Revision int64
	}
}
