package simulation

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"

	"clusterctl/e2e/history"
	"clusterctl/phases/storage/state"
)

const (
	monthlyJob   = "certs rotate --certificates-only --yes"
	notAuthentic = "cannot authenticate the cluster state"
)

// trust reviews and signs the state as an operator without a terminal does.
func (s *site) trust(says ...string) {
	s.t.Helper()
	review := s.exits(3, "state trust", append(says, "if the CA and the hosts are yours, run the command again with --digest")...)
	s.exits(0, "state trust --digest "+regexp.MustCompile(`--digest\s+([0-9a-f]{64})`).FindStringSubmatch(review.Stderr)[1], "Signed the state of cluster sim")
}

func (s *site) openState(sealed state.Sealed) *state.Dir {
	dir := state.Open(filepath.Join(s.dir, "cluster.yaml"), "sim")
	dir.Sealed = sealed
	return dir
}

func (s *site) readState(name string) []byte {
	data, err := os.ReadFile(s.stateFile(name))
	must(s.t, err)
	return data
}

// writeState replaces a file of the state, or deletes it for nil.
func (s *site) writeState(name string, data []byte) {
	if data == nil {
		must(s.t, os.Remove(s.stateFile(name)))
		return
	}
	must(s.t, os.WriteFile(s.stateFile(name), data, 0o600))
}

// alterations yields the path of each field in a JSON value, with a copy of the value in which only that field differs.
func alterations(value any) iter.Seq2[string, any] {
	return func(yield func(string, any) bool) {
		switch value := value.(type) {
		case map[string]any:
			for _, key := range slices.Sorted(maps.Keys(value)) {
				for path, altered := range alterations(value[key]) {
					out := maps.Clone(value)
					if out[key] = altered; !yield("."+key+path, out) {
						return
					}
				}
			}
		case []any:
			for i := range value {
				for path, altered := range alterations(value[i]) {
					out := slices.Clone(value)
					if out[i] = altered; !yield(fmt.Sprintf("[%d]%s", i, path), out) {
						return
					}
				}
			}
		case float64:
			yield("", value+1)
		case bool:
			yield("", !value)
		default:
			yield("", fmt.Sprint(value, "1"))
		}
	}
}

// alteredDocuments is alterations for the text of a JSON document.
func alteredDocuments(t *testing.T, text []byte) map[string][]byte {
	var value any
	must(t, json.Unmarshal(text, &value))
	out := map[string][]byte{}
	for path, altered := range alterations(value) {
		var err error
		out[path], err = json.Marshal(altered)
		must(t, err)
	}
	return out
}

func TestEveryAlteredFieldOfTheStateIsRefused(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		sealed := s.encryptState()
		s.reach("cp-1 w-1")
		dir := s.openState(sealed)
		must(t, dir.SaveMade([]string{"volume data"}))
		must(t, dir.SaveReboot(state.Reboot{Request: "all", Hosts: map[string]state.HostReboot{"w-1": {Boot: "1", Done: true}}}))
		must(t, dir.SaveReplacement(state.Replacement{Host: "w-1", Unhealthy: true}))
		must(t, dir.SaveKnownHosts([]byte("# no hosts\n")))
		files, _ := filepath.Glob(s.stateFile("*"))
		sshFiles, _ := filepath.Glob(s.stateFile("ssh/*"))
		changes, fields := s.record("."), 0
		for _, path := range append(files, sshFiles...) {
			name := strings.TrimPrefix(path, s.stateFile("")+"/")
			if slices.Contains([]string{"admin.kubeconfig", "backups", "lock", "ssh", "journal.jsonl"}, name) { // Only the journal is shared.
				continue
			}
			genuine := s.readState(name)
			cases := map[string][]byte{"one more line": append(slices.Clone(genuine), "1\n"...)}
			if filepath.Ext(name) == ".json" {
				cases = alteredDocuments(t, genuine)
			}
			cases["deleted"] = nil
			for field, altered := range cases {
				s.writeState(name, altered)
				if r := s.run(monthlyJob, nil); r.Code != 3 || !strings.Contains(r.Stderr, notAuthentic) || len(*changes) > 0 {
					t.Fatalf("%s, %s: exit code %d, changes %q:\n%s", name, field, r.Code, *changes, tail(r))
				}
				s.writeState(name, genuine)
				fields++
			}
		}
		if t.Logf("%d alterations", fields); fields < 50 {
			t.Errorf("only %d alterations were tested", fields)
		}
		s.exits(0, "kubeconfig")
	})
}

func TestAlteredJournalChangesNoPlanAndSuggestsNoCommand(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.encryptState()
		s.reach("cp-1")
		s.writeState("journal.jsonl", nil)
		if r := s.run("up --yes --parallel 7", nil); r.Code != 0 {
			t.Fatal(tail(r))
		}
		begun, _, _ := bytes.Cut(s.readState("journal.jsonl"), []byte("\n")) // The run now seems interrupted.
		s.writeState("journal.jsonl", begun)
		s.exits(0, "plan --detailed-exitcode")
		resume := regexp.MustCompile(`--parallel.7\d*`)
		if r := s.run("doctor -o json", nil); resume.FindString(r.Stdout) == "" {
			t.Fatalf("the genuine command is not suggested:\n%s", r.Stdout)
		}
		for field, altered := range alteredDocuments(t, begun) {
			s.writeState("journal.jsonl", altered)
			s.exits(0, "plan --detailed-exitcode")
			if !strings.HasPrefix(field, ".rollout") {
				continue
			}
			if r := s.run("doctor -o json", nil); resume.MatchString(r.Stdout) {
				t.Errorf("%s: an altered command is suggested:\n%s", field, r.Stdout)
			}
		}
	})
}

func TestStateOfAStrangerIsRefused(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		plain := s.readState("secrets")
		sealed := s.encryptState()
		s.layOut("cp-1")
		s.trust()
		s.reach("cp-1")
		must(t, history.Copy(s.dir+".genuine", s.stateDir()))
		stranger, err := age.GenerateX25519Identity()
		must(t, err)
		changes := s.record(".")
		for name, forge := range map[string]func(){
			"plain keys beside the encrypted ones": func() { s.writeState("secrets", plain) },
			"plain keys without a signature": func() {
				s.writeState("secrets", plain)
				for _, name := range []string{"secrets.age", "recipients.txt", "signature.json"} {
					s.writeState(name, nil)
				}
			},
			"a whole state, encrypted for the recipients and signed by the stranger": func() {
				keys, forger := s.keys(sealed), sealed
				forger.Identities = func() ([]age.Identity, error) { return []age.Identity{stranger}, nil }
				must(t, os.RemoveAll(s.stateDir()))
				must(t, s.openState(forger).SaveSecrets(keys))
			},
		} {
			t.Log(name)
			forge()
			for _, command := range []string{monthlyJob, "up --yes", "plan", "status", "etcd backup", "replace --unhealthy --yes", "state migrate --yes", "down --yes"} {
				s.exits(3, command, notAuthentic, "if you have upgraded clusterctl, changed spec.state.ageRecipients or edited the state, "+
					"review and sign it: clusterctl state trust cluster.yaml; otherwise check who has written the state, and restore a trusted copy")
			}
			must(t, history.Copy(s.stateDir(), s.dir+".genuine"))
		}
		if len(*changes) > 0 {
			t.Errorf("changes on hosts: %q", *changes)
		}
	})
}

func TestUnsignedStateNeedsOneReview(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.layOut("cp-1")
		s.exits(3, "state trust", "a state without recipients cannot be signed; set spec.state.ageRecipients (docs/guides/state.md)")
		sealed := s.encryptState()
		s.reach("cp-1")
		want := fingerprint(s.keys(sealed))
		s.writeState("signature.json", nil) // as an earlier release left it
		s.exits(3, "up --yes", "signature.json is missing or has no signature")
		s.exits(3, "state trust --yes", "unknown flag")
		s.exits(3, "state trust --digest "+strings.Repeat("0", 64), "review it again without --digest")
		s.trust(want, `host "cp-1"`, "root@"+s.Address("cp-1").String())
		s.exits(0, "plan --detailed-exitcode")
		s.exits(0, "history", "state trust")
	})
}

func TestEmergenciesShowAnUnsignedStateAndContinue(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		sealed := s.encryptState()
		s.reach("cp-1")
		from := s.backUp()
		for _, command := range []string{"etcd restore --yes --from " + from, "certs recover --yes", "certs revoke --leaked kubeconfig --yes", "state recover --yes"} {
			want := fingerprint(s.keys(sealed))
			if s.writeState("signature.json", nil); command == "state recover --yes" {
				s.writeState("identity.json", nil)
				s.writeState("secrets.age", nil)
				want = "the state has no keys"
			}
			s.exits(0, command, "this command uses the state anyway", want, `host "cp-1"`)
			s.exits(0, "plan --detailed-exitcode")
		}
	})
}

func TestRestoreTellsWhetherARecipientSignedTheBackup(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		sealed := s.encryptState()
		s.reach("cp-1")
		from := s.backUp()
		must(t, os.RemoveAll(s.stateDir()))
		const warning = "no key in spec.state.ageRecipients has signed the backup's state"
		requireUnsaid(t, s.exits(3, "etcd restore --from "+from, "a key in spec.state.ageRecipients has signed the state"), warning)

		s.repack(from, sealed, func(packed map[string]any) { delete(packed["files"].(map[string]any), "inventory.json") })
		s.exits(0, "etcd restore --yes --from "+from, warning)
		s.exits(0, "plan --detailed-exitcode")
	})
}

func TestBackupOfAnotherClusterIsRestoredOnlyByName(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.encryptState()
		s.reach("cp-1")
		from := s.backUp()
		record, err := os.ReadFile(from + ".json")
		must(t, errors.Join(err, os.WriteFile(from+".json", bytes.ReplaceAll(record, []byte(`"sim"`), []byte(`"prod"`)), 0o600), os.RemoveAll(s.stateDir())))
		must(t, os.CopyFS(filepath.Join(s.stateDir(), "prod", "backups"), os.DirFS(filepath.Dir(from))))
		s.edit("name: sim", "name: prod")
		const owner = `belongs to cluster "sim"`
		s.exits(3, "etcd restore --yes --from latest", owner, "check who has written it, and name a backup with --from; to list them: clusterctl etcd backups cluster.yaml")
		s.layOut("cp-2")
		s.edit("name: sim", "name: prod")
		s.exits(0, "etcd restore --dry-run --from "+from, owner)
	})
}

// repack edits the state that is saved with a backup, and encrypts it again.
func (s *site) repack(backup string, sealed state.Sealed, edit func(packed map[string]any)) {
	text, err := os.ReadFile(backup + state.PackedSuffix)
	must(s.t, err)
	ids, err := sealed.Identities()
	must(s.t, err)
	plain, err := age.Decrypt(armor.NewReader(bytes.NewReader(text)), ids...)
	must(s.t, err)
	var packed map[string]any
	must(s.t, json.NewDecoder(plain).Decode(&packed))
	edit(packed)
	var out bytes.Buffer
	armored := armor.NewWriter(&out)
	w, err := age.Encrypt(armored, sealed.Recipients...)
	must(s.t, err)
	must(s.t, errors.Join(json.NewEncoder(w).Encode(packed), w.Close(), armored.Close()))
	must(s.t, os.WriteFile(backup+state.PackedSuffix, out.Bytes(), 0o600))
}
