package upgrade

import (
	"fmt"
	"strings"
	"time"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// Soak is how long an upgrade may take with all that people wait for in it: no certificate may end
// meanwhile.
const Soak = 30 * 24 * time.Hour

// Certificate is one that ends within Soak.
type Certificate struct {
	Host      string // empty: not of one host alone
	Name      string
	Files     []string // on hosts
	End       time.Time
	Authority bool
	LeftOut   bool // this run leaves its host as it is
}

func (c Certificate) finding(spec string) finding.Finding {
	f := finding.Finding{Host: c.Host, Check: "certificates", Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("certificate %s (%s) expires %s",
			c.Name, strings.Join(c.Files, ", "), c.End.UTC().Format("2006-01-02 15:04 MST"))}
	switch {
	default:
		f.Message = fmt.Sprintf("this run will renew certificate %s (%s), which expires %s",
			c.Name, strings.Join(c.Files, ", "), c.End.UTC().Format("2006-01-02 15:04 MST"))
	case c.Authority:
		f.Severity = finding.SeverityError
		f.Message = "CA " + f.Message + "; all certificates that it signed expire with it, and CAs are not renewed automatically"
		name := strings.TrimSuffix(c.Name, "-ca") // as --ca takes it
		if name == "ca" {
			name = "cluster"
		}
		f = f.With(remedy.Run(remedy.RotateKeys, remedy.Do("rotate the CA before it expires"), remedy.Clusterctl("certs rotate", spec, "--ca", name)))
	case c.LeftOut:
		f.Message += "; it will not be renewed, because the host is unreachable or excluded from this upgrade"
		f.Remedy = remedy.Do("to renew the certificate, make sure that the host is reachable, then upgrade without --control-plane-only or --workers")
	}
	return f
}
