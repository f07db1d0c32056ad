package simulation

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/phases/storage/state"

	"filippo.io/age"
)

func TestMixedRecipientsStopOnlyUp(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		sealed := s.encryptState()
		s.reach("cp-1")
		added, err := age.GenerateHybridIdentity()
		must(t, err)
		s.edit(sealed.Names[0], added.Recipient().String()+", "+sealed.Names[0])
		s.exits(3, "up --yes", "age-keygen -pq=false")
		backup := s.backUp("encrypts only for " + sealed.Names[0][:12])
		s.exits(0, "certs revoke --leaked kubeconfig --yes")
		s.exits(0, "etcd restore --yes --from "+s.backUp())
		must(t, os.RemoveAll(s.stateDir()))
		s.exits(0, "etcd restore --verify-only --from "+backup)
		s.exits(0, "state recover --yes")
		if recipients := strings.TrimSpace(string(s.readState("recipients.txt"))); recipients != sealed.Names[0] {
			t.Errorf("the keys are encrypted for %.100s", recipients)
		}
	})
}

func TestChangeOfProviderDoesNotOrphanMachines(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		stack := s.stateFile("pulumi/state/.pulumi/stacks/clusterctl/sim.json")
		must(t, os.MkdirAll(filepath.Dir(stack), 0o700))
		must(t, os.WriteFile(stack, []byte(`{"checkpoint": {"latest": {"resources": [{"type": "pulumi:pulumi:Stack"}, {"type": "aws:ec2/instance:Instance"}]}}}`), 0o600))
		for _, command := range []string{"up --yes", "down --yes"} {
			s.exits(3, command, "restore spec.provider.aws", "to manage the machines yourself, move", "out of the state directory")
		}
		s.exits(0, "etcd restore --yes --from "+s.backUp())
		must(t, os.RemoveAll(s.stateFile("pulumi")))
		s.exits(0, "up --yes")
	})
}

func TestChangeOfProviderDoesNotOrphanTheMachinesOfABackend(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		dir := state.Open(filepath.Join(s.dir, "cluster.yaml"), "sim")
		id, _, err := dir.Identity()
		must(t, err)
		id.CloudWithBackend = "gcp"
		must(t, dir.SaveIdentity(id))
		s.exits(0, revokeKubeconfig)
		for _, command := range []string{"up --yes", "down --yes"} {
			s.requireUnchanged(3, command, "spec.provider.gcp", "--skip-check provider")
		}
		s.exits(0, "up --yes --skip-check provider")
		s.exits(0, "up --yes")
	})
}
