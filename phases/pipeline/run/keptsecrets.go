package run

import (
	"fmt"
	"strings"

	"clusterctl/components"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// checkMissingSecrets notes each secret whose file this machine lacks. If a host has no value to keep, it refuses the run,
// unless that would block a repair and the host can work without the secret.
func (r *Run) checkMissingSecrets() (out []finding.Finding) {
	if r.Intent.Diagnostic || r.Intent.WithoutBundle {
		return nil
	}
	for _, secret := range r.Model().MissingSecrets {
		missing := fmt.Sprintf("%s: the file %s does not exist", secret.Field, secret.From.Path)
		lacking := r.hostsLacking(secret)
		if len(lacking) == 0 {
			r.Notef("%s, so the secret was not compared, and each host keeps its value", missing)
			continue
		}
		f := finding.Finding{Host: r.Spec.Path, Check: finding.Refused, Code: finding.MissingSecret, Severity: finding.SeverityError,
			Message: fmt.Sprintf("%s, and secrets are not copied between hosts; these hosts need it: %s", missing, prose.Few(lacking)),
			Remedy:  remedy.Do("create the file, then run").Run("clusterctl", "up", r.Spec.Path)}
		if secret.Without != "" && (r.emergency() || !r.Intent.Primary) {
			f.Host, f.Check, f.Severity = "", finding.Readiness, finding.SeverityWarning
			f.Message = fmt.Sprintf("%s, so %s cannot %s", missing, strings.Join(lacking, ", "), secret.Without)
		}
		out = append(out, f)
	}
	return out
}

// hostsLacking returns the hosts of the run that need a secret and are known not to have it, or to lose it with their disk.
func (r *Run) hostsLacking(secret components.HostSecret) (out []string) {
	c := r.Model()
	for _, h := range c.InScope(c.Inventory.Hosts) {
		_, surveyed := r.Observed.Reports[h.Name]
		empty := r.Condition(h.Name) == cluster.NotCreated || h.Name == c.MachineToDelete()
		if secret.On(c.Inventory, h) && (empty || surveyed && !c.Keeps(h.Name, secret)) {
			out = append(out, h.Name)
		}
	}
	return out
}
