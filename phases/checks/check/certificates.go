package check

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

// authorityFiles is where hosts have the authorities.
var authorityFiles = map[pki.Authority]string{
	pki.ClusterCA: components.ClusterCAPath, pki.EtcdCA: components.EtcdCAPath, pki.FrontProxyCA: components.FrontProxyCAPath,
}

// Ending gives the certificates on hosts that end within the time of an upgrade. stored is the secrets
// as the hosts have them: those of c may be renewed already, in memory.
func Ending(c *cluster.Model, stored *pki.Secrets, now time.Time) ([]upgrade.Certificate, error) {
	files, err := c.ResourcesOn(c.Inventory.Hosts, nil, secrets)
	if err != nil {
		return nil, err
	}
	var out []upgrade.Certificate
	for _, e := range stored.Expiries() {
		if e.NotAfter.Sub(now) > upgrade.Soak {
			continue
		}
		found := upgrade.Certificate{Host: e.Host, Name: e.Name, End: e.NotAfter, LeftOut: !c.Hosts[e.Host].InScope() && !c.OnStandby(e.Host)}
		if path, ok := authorityFiles[pki.Authority(e.Name)]; ok && e.Host == "" {
			found.Authority, found.Files = true, []string{path}
		} else if leaf, ok := c.Secrets.Leaf(e.Host, e.Name); ok {
			found.Files = holding(files, leaf)
		}
		if len(found.Files) > 0 { // others are on no host
			out = append(out, found)
		}
	}
	return out, nil
}

// holding gives the paths of the files that hold a certificate, as PEM or in a kubeconfig.
func holding(files []resource.Resource, leaf pki.Leaf) []string {
	var out []string
	for _, r := range files {
		f, ok := r.(resource.File)
		if ok && leaf.In(f.Content) && !slices.Contains(out, f.Path) {
			out = append(out, f.Path)
		}
	}
	return out
}

func secrets(r resource.Resource) bool {
	f, ok := r.(resource.File)
	return ok && (f.Secret || strings.HasPrefix(f.Path, components.PKIDir+"/"))
}

// longerValidity warns that a shorter validity period applies only to the certificates that are issued from now on.
func longerValidity(_ context.Context, in Input) []finding.Finding {
	const day = 24 * time.Hour
	c := in.Cluster
	for _, h := range c.Inventory.ControlPlanes() {
		if leaf, ok := c.Secrets.Leaf(h.Name, pki.APIServer); ok && leaf.NotAfter().Sub(leaf.Begin()) > c.Spec.CertificateValidityPeriod()+day {
			return []finding.Finding{{Check: "certificates", Severity: finding.SeverityWarning,
				Message: fmt.Sprintf("the current certificates are valid for %d days, which is longer than spec.pki.certificateValidityPeriod", leaf.NotAfter().Sub(leaf.Begin()).Round(day)/day),
				Remedy:  remedy.Do("to issue new ones now").Run("clusterctl", "certs", "rotate", c.Spec.Path)}}
		}
	}
	return nil
}
