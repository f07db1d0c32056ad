package troubleshoot

import (
	"fmt"

	"clusterctl/components/bundle"
	"clusterctl/phases/backup"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// readiness warns of what this machine could not do in an emergency.
func readiness(r *run.Run) (out []finding.Finding) {
	warn := func(code string, do remedy.Steps, format string, args ...any) {
		out = append(out, finding.Finding{Check: finding.Readiness, Code: code, Severity: finding.SeverityWarning, Message: fmt.Sprintf(format, args...), Remedy: do})
	}
	for _, secret := range r.Model().MissingSecrets {
		effect := "could not set up a new host"
		if secret.Without != "" {
			effect = "could not let a new host " + secret.Without
		}
		warn(finding.MissingSecret, remedy.Do("get the secret from its owner, and save it in that file"), "this machine %s, because it lacks %s (%s)", effect, secret.From.Path, secret.Field)
	}
	for _, b := range r.Bundles.Opened() {
		if b.Digest() != "" || b.Remote() {
			continue
		}
		if limit, do := bundleLimit(r, b); limit != "" {
			warn(finding.MissingBundle, do, "this machine lacks the Kubernetes %s bundle for %s, so it could not %s", b.Kubernetes, b.Arch, limit)
		}
	}
	return out
}

// bundleLimit returns what cannot be done with a bundle that is known only from the state, or "".
func bundleLimit(r *run.Run, b *bundle.Bundle) (string, remedy.Steps) {
	build := remedy.Do("build it").Run(b.BuildCommand()...)
	share := remedy.Do("on a machine that has the bundle, run").Run("clusterctl", "up", r.Spec.Path).Then("or build it").Run(b.BuildCommand()...)
	const install, restore = "set up a new host or read a backup", "restore the cluster after the loss of all hosts"
	switch {
	case len(r.State.Sealed.Recipients) == 0 || r.Spec.Spec.Provider.Local != nil:
		return install, build
	case !b.HasCopies():
		return install, share
	case r.Copies == nil:
		return restore, build
	}
	lacking, err := backup.LackingArtifacts(r.Copies, b)
	if err != nil {
		return restore, remedy.Do("check your access to the backup bucket: %v", err)
	}
	if len(lacking) > 0 {
		return restore, share
	}
	return "", nil
}
