package simulation

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestDeadlineIsNoFailure(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		s.version = versions[1]
		s.layOut("cp-1 w-1 w-2")
		s.result("upgrade --yes --deadline 1s", "stopped", "deadline")
		s.exits(0, "history -o json --limit 1", `"result": "stopped"`)
		if r := s.Run(s.dir, []string{"status", s.dir}, nil); !strings.Contains(r.Stdout, `"clusterctl upgrade" was stopped`) {
			t.Errorf("status prints:\n%s", tail(r))
		}
	})
}

func TestStatusNamesTheNextStepOfARotation(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.exits(0, "certs rotate --ca cluster --yes")
		s.exits(0, "certs rotate --ca cluster --restart-pods --yes")
		if r := s.exits(0, "status", "--drop-previous", "--rollback"); strings.Contains(r.Stdout, "to switch to the new CA") {
			t.Errorf("status asks for a switch that is done:\n%s", tail(r))
		}
	})
}

func TestTablesOfSeveralClustersShowRunsAndBackups(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.exits(0, "etcd backup")
		s.matchesSchema(s.exits(0, "status -o json", `"newestBackup"`), "status")
		must(t, os.WriteFile(filepath.Join(s.dir, "other.yaml"), []byte("apiVersion: clusterctl/v1alpha1\nkind: Cluster\n"+"metadata: {name: other}\n"), 0o600))
		for command, row := range map[string]string{"history": `sim .* up .* done`, "etcd backups": `sim .* 2 +\d{4}-`} {
			r := s.Run(s.dir, append(strings.Fields(command), s.dir), nil)
			if !regexp.MustCompile(row).MatchString(r.Stdout) {
				t.Errorf("%s prints:\n%s", command, tail(r))
			}
		}
	})
}
