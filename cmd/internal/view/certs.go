package view

import (
	"slices"
	"time"

	"clusterctl/phases/diagnostics/certs"
	"clusterctl/phases/model/pending"
)

// Certificates is every certificate of a cluster, and what is wrong with them.
type Certificates struct {
	At           time.Time           `json:"time"` // when they were looked at
	Cluster      string              `json:"cluster"`
	Certificates []certs.Certificate `json:"certificates"`
	Common       []certs.Common      `json:"common"`
	Findings     []Finding           `json:"findings"`
	// Unfinished is written only as a metric.
	Unfinished []pending.Operation `json:"-"`
}

// Certificates writes c: a table and the findings, the fields of [Certificates], or metrics.
func (o Output) Certificates(c Certificates) error {
	if o.Format == Prometheus {
		return c.gauges().write(o)
	}
	return o.write(c, func() string { return o.certificatesText(c) })
}

func (o Output) certificatesText(c Certificates) string {
	var rows [][]string
	for _, cert := range c.Certificates {
		host, end := cert.Host, "unreadable"
		if host == "" {
			host = "this machine"
		}
		if cert.File != nil {
			end = humanDate(cert.File.End, c.At)
		}
		rows = append(rows, []string{host, cert.Name, end, inUse(cert, c.At), cert.Path})
	}
	text := palette(o.Color).bold("Cluster "+oneLine(c.Cluster)) + "\n\n"
	if len(rows) > 0 {
		text += o.table([]string{"HOST", "CERTIFICATE", "EXPIRES", "IN USE", "FILE"}, rows) + "\n"
	}
	return text + o.findingsText(c.Findings)
}

// inUse says which certificate a program took: this one, or another with its end.
func inUse(c certs.Certificate, now time.Time) string {
	switch {
	case c.UsedAt == "":
		return "-"
	case c.Used == nil:
		return "not checked"
	case c.File != nil && c.Used.Serial == c.File.Serial:
		return "same as file"
	}
	return "different, expires " + humanDate(c.Used.End, now)
}

// gauges are the metrics of a check: the end of each certificate, and how many findings there are.
func (c Certificates) gauges() *gauges {
	g := &gauges{cluster: c.Cluster}
	ends := g.add("certificate_end_timestamp_seconds", "Expiration time of the certificate, or of its CA if that is earlier.")
	for _, cert := range c.Certificates {
		for i, seen := range []*certs.Seen{cert.File, cert.Used} {
			if seen != nil {
				ends(float64(seen.End.Unix()), "host", cert.Host, "name", cert.Name, "path", cert.Path,
					"serial", seen.Serial, "seen", []string{"file", "in-use"}[i])
			}
		}
	}
	g.findings("certificate_findings", "Number of certificate findings.", c.Findings)
	unfinished := g.add("unfinished_operations", "Number of operations that have begun and not ended.")
	for _, kind := range pending.Kinds() {
		ofKind := slices.DeleteFunc(slices.Clone(c.Unfinished), func(op pending.Operation) bool { return op.Kind != kind })
		unfinished(float64(len(ofKind)), "kind", string(kind))
	}
	g.add("certificate_check_timestamp_seconds", "Time of the last certificate check.")(float64(c.At.Unix()))
	return g
}
