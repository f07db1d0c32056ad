package simulation

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/offsite"
	"clusterctl/e2e/history"
	"clusterctl/phases/report/finding"
)

// loseBundles empties the cache, as on a colleague's machine.
func (s *site) loseBundles() {
	must(s.t, os.RemoveAll(filepath.Join(filepath.Dir(s.dir), "bundles")))
}

// requireFindings runs a command with JSON output, and requires which of some codes it reports.
func (s *site) requireFindings(exit int, command string, among []string, want ...string) {
	s.t.Helper()
	var result struct{ Findings []struct{ Code string } }
	r := s.exits(exit, command+" -o json")
	must(s.t, json.Unmarshal([]byte(r.Stdout), &result))
	var got []string
	for _, f := range result.Findings {
		if slices.Contains(among, f.Code) && !slices.Contains(got, f.Code) {
			got = append(got, f.Code)
		}
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("%s reports %q, want %q:\n%s", command, got, want, tail(r))
	}
}

var readinessCodes = []string{finding.MissingSecret, finding.MissingBundle}

func TestBundleComesFromTheHosts(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.encryptState()
		s.reach("cp-1 w-1")
		s.requireFindings(0, "doctor", readinessCodes)
		s.loseBundles()
		s.requireFindings(0, "doctor", readinessCodes, finding.MissingBundle) // There is no bucket.
		s.exits(0, "up --yes")

		const plugin = components.CNIBinDir + "/loopback"
		genuine := s.Read("cp-1", plugin)
		if genuine == "" {
			t.Fatal("cp-1 lacks " + plugin)
		}
		s.Write("cp-1", plugin, strings.Repeat("x", len(genuine)), 0o755)
		s.reach("cp-1 w-1 w-2") // Only the copy on w-1 has the recorded checksum.
		if s.Read("w-2", plugin) != genuine {
			t.Error("the new worker has got the damaged copy")
		}
	})
}

func TestBundleSurvivesTheLossOfAllHosts(t *testing.T) {
	scenarioWithBucket(t, func(t *testing.T, s *site, b *objectStore) {
		s.uploadTo(b)
		s.reach("cp-1")
		s.loseBundles()
		s.requireFindings(0, "doctor", readinessCodes)
		must(t, os.Remove(filepath.Join(s.dir, "secret")))
		s.requireFindings(0, "doctor", readinessCodes, finding.MissingSecret)

		s.Inflict(history.Destroy, "cp-1")
		s.Inflict(history.Recreate, "cp-1")
		must(t, os.RemoveAll(s.stateDir()))
		s.requireFindings(0, "etcd restore --yes --from s3://latest", readinessCodes, finding.MissingSecret)
		s.requireMembers("cp-1")
	})
}

func TestUnsignedChecksumsFetchNoBundle(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.encryptState()
		s.reach("cp-1")
		bundles := filepath.Join(filepath.Dir(s.dir), "bundles")
		must(t, os.Rename(bundles, bundles+".kept"))
		must(t, os.Remove(s.stateFile("signature.json")))
		s.exits(0, revokeKubeconfig) // It signs the state.
		s.layOut("cp-1 w-1")
		s.exits(1, "plan")

		s.layOut("cp-1")
		s.loseBundles()
		must(t, os.Rename(bundles+".kept", bundles))
		s.exits(0, "up --yes")
		s.loseBundles()
		s.reach("cp-1 w-1")
	})
}

func TestEachHostKeepsItsOwnSecret(t *testing.T) {
	scenarioWithBucket(t, func(t *testing.T, s *site, b *objectStore) {
		const planes = "cp-1 cp-2 cp-3"
		s.uploadTo(b)
		s.reach(planes)
		s.Write("cp-2", offsite.ConfigPath, strings.Replace(s.Read("cp-2", offsite.ConfigPath), "made up", "of cp-2", 1), 0o600)
		must(t, os.Remove(filepath.Join(s.dir, "secret")))
		s.exits(0, "plan --detailed-exitcode", "secretAccessKeyPath")

		added, _ := s.newKey()
		s.edit("ageRecipients: [", "ageRecipients: ["+added+", ")
		if r := s.exits(0, "up --yes"); strings.Contains(r.Stdout+r.Stderr, "made up") {
			t.Error("the output has the secret")
		}
		for name, secret := range map[string]string{"cp-1": "made up", "cp-2": "of cp-2", "cp-3": "made up"} {
			if config := s.Read(name, offsite.ConfigPath); !strings.Contains(config, secret) || !strings.Contains(config, added) {
				t.Errorf("%s lacks its secret or the new recipient:\n%s", name, config)
			}
		}

		changes := s.record(".")
		s.edit("accessKeyID: valid", "accessKeyID: other") // The hosts have no secret for this one.
		s.exits(3, "up --yes", "secretAccessKeyPath")
		if len(*changes) > 0 {
			t.Errorf("a refused run has made the changes %q", *changes)
		}
	})
}

func TestNewHostGetsNoSecretFromAnother(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		files := map[string]string{"a": "made up\n", "b": "also made up", "license": "binary\x00data", "audit.kubeconfig": `{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c}}],
			clusters: [{name: c, cluster: {server: "https://audit.example.com"}}]}`}
		for name, text := range files {
			must(t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
		}
		s.more = `registries: [{name: a.example.com, servers: [{url: "https://a.example.com", credentials: {username: ci, passwordPath: a}}]},
			{name: b.example.com, serversOnly: true, servers: [{url: "https://b.example.com/", credentials: {username: ci, passwordPath: b}}]}],`
		s.more += "host: {files: [{path: /etc/license, source: license, secret: true}]},"
		s.version += ", auditWebhook: {configPath: audit.kubeconfig}"
		s.reach("cp-1 w-1")
		for name := range files {
			must(t, os.Remove(filepath.Join(s.dir, name)))
		}
		s.exits(0, "plan --detailed-exitcode", "spec.registries[0]", "spec.registries[1]", "spec.kubernetes.auditWebhook", "spec.host.files[0]")
		s.exits(0, revokeKubeconfig)

		s.layOut("cp-1 w-1 w-2")
		s.exits(3, "up --yes", "w-2")
		s.layOut("cp-1 w-1")
		s.edit(`url: "https://a.example.com"`, `url: "https://c.example.com"`) // Another server must not get the password.
		s.exits(3, "up --yes")
		s.requireInstalledOnly("cp-1 w-1")
	})
}
