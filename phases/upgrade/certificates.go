package upgrade

import (
	"fmt"
	"strings"
	"time"

	"clusterctl/phases/finding"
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
		f.Message += ", and this run renews it"
	case c.Authority:
		f.Severity = finding.SeverityError
		f.Message = "CA " + f.Message + "; all certificates that it signed expire with it, and CAs are not renewed automatically"
		f.Remedy = remedy.Textf("rotate the CA (cluster, etcd or front-proxy) before it expires: clusterctl certs rotate %s --ca NAME", spec)
	case c.LeftOut:
		f.Message += "; this run will not renew it, because the host is unreachable or excluded"
		f.Remedy = remedy.Textf("restore access to the host if it is unreachable; then renew the certificate before the upgrade, with the old Kubernetes version still in the spec: clusterctl up %s", spec)
	}
	return f
}
