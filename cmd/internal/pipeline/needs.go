// Package pipeline generates the CI configuration of a repository from its specs.
package pipeline

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// SpecDir is the directory of the specs, relative to the root of the repository.
const SpecDir = "clusters"

// Secret is a CI secret that the jobs need.
type Secret struct {
	Name, Content string
	File          string // where a job writes it, relative to the repository or to ~; empty if it stays in the environment
}

// Needs is what a pipeline for some specs requires.
type Needs struct {
	Secrets  []Secret
	Warnings []string
	Pulumi   bool // the runner needs the Pulumi CLI
}

const defaultSSHKey = "~/.ssh/id_ed25519"

// NeedsOf returns the needs of specs, or the reasons why a pipeline cannot manage them.
func NeedsOf(specs []*spec.Cluster, stateInGit bool) (Needs, error) {
	n := Needs{Secrets: []Secret{{Name: "CLUSTERCTL_AGE_IDENTITY", Content: "the private key of one of state.ageRecipients"}}}
	var reasons remedy.Problems
	for _, c := range specs {
		for _, problem := range problems(c, stateInGit) {
			problem.Context = c.Path + ": "
			reasons = append(reasons, problem)
		}
		n.addCredentials(c)
		for _, input := range c.SecretInputs() {
			n.addInput(c, input)
		}
		n.Pulumi = n.Pulumi || c.Spec.Provider.Cloud() != nil
	}
	if len(reasons) > 0 {
		return n, &remedy.RefusedError{Reasons: reasons}
	}
	return n, nil
}

// problems returns what a job would lose or lack, because it keeps no file of its own.
func problems(c *spec.Cluster, stateInGit bool) (out remedy.Problems) {
	add := func(applies bool, fact string, do remedy.Steps) {
		if applies {
			out = append(out, remedy.Problem{Cause: fact, Steps: do})
		}
	}
	s, cloud := c.Spec, c.Spec.Provider.Cloud()
	if s.Provider.Local != nil {
		return remedy.Problems{{Cause: "a pipeline cannot manage a local cluster"}}
	}
	add(s.State.S3 == nil && !stateInGit, "the state is not in a bucket", remedy.Do("set spec.state.s3, or add --state-in-git"))
	add(len(s.State.AgeRecipients) == 0, "the state is not encrypted", remedy.Do("create a key with age-keygen, and list its public key in spec.state.ageRecipients"))
	add(s.Etcd.BackupBucket == nil && s.Etcd.External == nil, "the jobs' etcd snapshots have no bucket", remedy.Do("set spec.etcd.backupBucket"))
	for _, in := range c.SecretInputs() {
		add(slices.Contains(ownVariables(), in.Variable), fmt.Sprintf("%s names %s, which the pipeline uses itself", in.Field, in.Variable), remedy.Do("choose another variable"))
	}
	add(cloud != nil && (cloud.Backend == "" || strings.HasPrefix(cloud.Backend, "file:")), "a job would lose the Pulumi state", remedy.Do("set the provider's backend to a bucket or a Pulumi service"))
	add(cloud != nil && cloud.KeyPath == "", "a job would lose the generated SSH key", remedy.Do("set the provider's keyPath to ~/.ssh/id_ed25519"))
	return out
}

// ownVariables are the variables that the pipeline sets, or hides from clusterctl.
func ownVariables() []string {
	return []string{"PUSH_TOKEN", "PUSH_URL", "JOB", "PLAN", "BASE", "DEADLINE_MINUTES"}
}

// addCredentials adds the secrets that no field of the spec names.
func (n *Needs) addCredentials(c *spec.Cluster) {
	s, backend := c.Spec, ""
	if cloud := c.Spec.Provider.Cloud(); cloud != nil {
		backend = cloud.Backend
	}
	aws := s.Provider.AWS != nil || s.State.S3 != nil || s.Etcd.BackupBucket != nil || strings.HasPrefix(backend, "s3:")
	for _, row := range []struct {
		needed bool
		Secret
	}{
		{s.Provider.SSH != nil && s.Provider.SSH.KeyPath == "", Secret{"SSH_PRIVATE_KEY", "the SSH key for the hosts, without a passphrase", defaultSSHKey}},
		{aws, Secret{"AWS_ACCESS_KEY_ID", "an access key for the buckets and for AWS, or an HMAC key for Cloud Storage; omit it if the runner has an AWS role", ""}},
		{aws, Secret{"AWS_SECRET_ACCESS_KEY", "the secret of that access key", ""}},
		{s.Provider.GCP != nil || strings.HasPrefix(backend, "gs:"), Secret{"GOOGLE_CREDENTIALS_JSON", "the JSON key of a service account", "~/.config/gcloud/application_default_credentials.json"}},
		{s.Provider.VSphere != nil, Secret{"VSPHERE_USER", "the vCenter user", ""}},
		{s.Provider.VSphere != nil, Secret{"VSPHERE_PASSWORD", "the password of that user", ""}},
		{backend != "", Secret{"PULUMI_CONFIG_PASSPHRASE", "a passphrase that you choose; for an existing cluster, the one in .clusterctl/NAME/pulumi/", ""}},
		{strings.HasPrefix(backend, "https:"), Secret{"PULUMI_ACCESS_TOKEN", "a token for the Pulumi service", ""}},
		{s.Bundle != nil, Secret{"REGISTRY_CONFIG", "a Docker config.json; omit it if the bundle's registry needs no login", ""}},
	} {
		if row.needed {
			n.add(row.Secret)
		}
	}
	if ssh := s.Provider.SSH; ssh != nil && ssh.KnownHostsPath == "" && !ssh.InsecureHostKey {
		if _, err := os.Stat(SpecDir + "/known_hosts"); err != nil {
			n.warn("jobs cannot verify the hosts; %s", remedy.Do("save their SSH host keys as clusters/known_hosts"))
		}
	}
}

var (
	variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	separators   = regexp.MustCompile(`[^A-Z0-9]+`)
)

func (n *Needs) addInput(c *spec.Cluster, in spec.SecretInput) {
	file := in.Path
	if !strings.HasPrefix(file, "~/") {
		file = spec.JoinPath(SpecDir, file)
	}
	switch {
	case variableName.MatchString(in.Variable):
		n.add(Secret{Name: in.Variable, Content: "the value for " + in.Field})
	case in.Variable != "" || !filepath.IsLocal(file) || strings.Contains(file, "\n"):
		n.warn("%s: the runner must provide %q for %s", c.Path, cmp.Or(in.Variable, in.Path), in.Field)
	case file == defaultSSHKey:
		n.add(Secret{"SSH_PRIVATE_KEY", "the SSH key for the hosts, without a passphrase", file})
	default:
		name := "FILE_" + strings.Trim(separators.ReplaceAllString(strings.ToUpper(in.Path), "_"), "_")
		n.add(Secret{name, fmt.Sprintf("the content of %s, for %s", file, in.Field), filepath.Clean(file)})
	}
}

// add gives a second file another name if both paths result in the same one.
func (n *Needs) add(s Secret) {
	switch i := slices.IndexFunc(n.Secrets, func(other Secret) bool { return other.Name == s.Name }); {
	case i < 0:
		n.Secrets = append(n.Secrets, s)
	case n.Secrets[i].File != s.File:
		s.Name += "_2"
		n.add(s)
	}
}

func (n *Needs) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(n.Warnings, text) {
		n.Warnings = append(n.Warnings, text)
	}
}
