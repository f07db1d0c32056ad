package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"clusterctl/cmd/internal/cli"
	"clusterctl/cmd/internal/view"
	"clusterctl/e2e/history"
	"clusterctl/e2e/world"
)

// matchesSchema requires that a command's output matches the published schema, or one of its definitions, and has no
// field that the schema lacks.
func (s *site) matchesSchema(r history.Result, definition string) {
	s.t.Helper()
	published, err := os.ReadFile("../../../docs/reference/result.schema.json")
	must(s.t, err)
	strict, err := jsonschema.UnmarshalJSON(strings.NewReader(strings.ReplaceAll(string(published), `"properties": {`, `"additionalProperties": false, "properties": {`)))
	must(s.t, err)
	compiler, location := jsonschema.NewCompiler(), "result.json"
	must(s.t, compiler.AddResource(location, strict))
	if definition != "" {
		location += "#/$defs/" + definition
	}
	schema, err := compiler.Compile(location)
	must(s.t, err)
	document, err := jsonschema.UnmarshalJSON(strings.NewReader(r.Stdout))
	if err == nil {
		err = schema.Validate(document)
	}
	if err != nil {
		s.t.Fatalf("%v:\n%s", err, tail(r))
	}
}

// decodeResult requires that a command has printed a result that matches the published schema.
func (s *site) decodeResult(r history.Result, outcome, errorCode string) (out view.Result) {
	s.t.Helper()
	s.matchesSchema(r, "")
	must(s.t, json.Unmarshal([]byte(r.Stdout), &out))
	if out.Outcome != outcome || out.ExitCode != r.Code || (out.Error == nil) != (errorCode == "") || out.Error != nil && out.Error.Code != errorCode {
		s.t.Fatalf("exit code %d, want the outcome %q and the error %q:\n%s", r.Code, outcome, errorCode, r.Stdout)
	}
	return out
}

func (s *site) result(command, outcome, errorCode string) view.Result {
	s.t.Helper()
	return s.decodeResult(s.run(command+" -o json", nil), outcome, errorCode)
}

func (s *site) resume(earlier view.Result, outcome string) view.Result {
	s.t.Helper()
	return s.decodeResult(s.Run(s.dir, earlier.Resume[1:], nil), outcome, "")
}

func TestResultOfAReviewedCanary(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		if r := s.result("up --yes", "unchanged", ""); r.Run == "" || r.Changes.Total > 0 || r.Resume != nil {
			t.Errorf("a run without changes: %+v", r)
		}
		s.exits(0, "plan --out "+s.planFile())
		s.version = versions[1]
		s.layOut("cp-1 w-1 w-2")
		upgrade := "upgrade --yes --plan " + s.planFile()
		s.result("upgrade", "refused", "confirmation-required")
		s.result(upgrade, "refused", "stale-plan")
		s.result(upgrade+".missing", "refused", "invalid-plan")
		s.result("up --yes --allow restarts", "refused", "impact-not-allowed")
		s.exits(0, "plan --out "+s.planFile())
		if r := s.result(upgrade+" --deadline 1999-01-01T00:00:00Z", "stopped", "deadline"); len(r.RemainingHosts) != 3 || !slices.Contains(r.Resume, "--plan="+s.planFile()) {
			t.Errorf("after a deadline: %+v", r)
		}
		canary := s.result(upgrade+" --pause-after w-1", "paused", "")
		if !slices.Equal(canary.RemainingHosts, []string{"w-2"}) || canary.Resume[1] != "resume" || canary.Changes.Phases["nodes"] == 0 {
			t.Errorf("after the canary: %+v", canary)
		}
		s.matchesSchema(s.exits(1, "status -o json --wait 12s", `"resumeArgs": [ "clusterctl", "resume",`, `"code": "drift"`, "waiting for the cluster to become healthy"), "status")
		s.matchesSchema(s.exits(0, "plan -o json", `"unfinished"`), "plan")
		if r := s.resume(canary, "changed"); len(r.RemainingHosts) > 0 || !slices.Contains(r.Changes.Hosts, "w-2") {
			t.Errorf("after the rest: %+v", r)
		}
		s.exits(0, "history SPEC "+canary.Run, "Intent: "+versions[0]+" -> "+versions[1], "Saved plan:")
		s.version = versions[0]
		s.layOut("cp-1 w-1 w-2")
		s.result("up --yes", "refused", "upgrade-path")
	})
}

func TestResultOfEveryKindOfCommand(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.exits(0, "etcd backup")
		objects := filepath.Join(s.dir, "objects.yaml")
		must(t, os.WriteFile(objects, []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: saved, namespace: default}}"), 0o600))
		importObjects := "etcd import SPEC " + objects
		s.SetConditions(world.Conditions{EtcdBytes: 100e6})
		changes, runs := s.record(`.`), s.exits(0, "history -o json").Stdout
		for command, says := range map[string]string{
			"certs rotate": "to update", "certs rotate --ca etcd": "the only etcd member restarts", "certs revoke --leaked state": "Taken away", "certs rotate --before 1d": "No changes",
			"replace SPEC w-1 --force": "Hosts replaced", "etcd restore --from latest": "Data deleted", "up": "No changes", "reboot": "verify", "down": "delete",
			"etcd defrag": "defragment etcd database (98 MB of 100 MB unused)", importObjects: "import manifest ConfigMap default/saved",
		} {
			if r := s.exits(0, command+" --dry-run"); !strings.Contains(r.Stdout, says) {
				t.Errorf("the preview of %s lacks %q:\n%s", command, says, tail(r))
			}
			s.matchesSchema(s.exits(0, command+" --dry-run -o json"), cmp.Or(map[string]string{"reboot": "rebootPlan"}[command], "plan"))
		}
		if len(*changes) > 0 || s.exits(0, "history -o json").Stdout != runs {
			t.Errorf("the previews have made changes or recorded runs: %q", *changes)
		}
		for _, command := range []string{"certs rotate", "certs revoke --leaked state", "replace SPEC w-1 --force", "etcd restore --from latest", "reboot", "etcd defrag", importObjects, "down"} {
			s.result(command+" --deadline 1999-01-01T00:00:00Z", "stopped", "deadline")
		}
		if len(*changes) > 0 {
			t.Errorf("commands have made changes after their deadline: %q", *changes)
		}
		s.SetConditions(world.Conditions{})
		s.result("etcd defrag --yes", "unchanged", "")
		s.result(importObjects, "changed", "")
		s.result("up --yes --phase os", "unchanged", "")
		s.matchesSchema(s.exits(0, "certs check -o json"), "certificates")
		s.matchesSchema(s.exits(3, "up SPEC "+filepath.Join(s.dir, "missing.yaml")+" --yes -o json"), "clusters")
		for _, command := range []string{"replace SPEC w-1 --force", "etcd restore --from latest", "reboot"} {
			if r := s.result(command+" --yes", "changed", ""); len(r.RemainingHosts) > 0 {
				t.Errorf("%s leaves %q", command, r.RemainingHosts)
			}
		}
		none, all := s.result("certs rotate --yes --before 1d", "unchanged", ""), s.result("certs rotate --yes", "changed", "")
		if *none.Changes.Certificates != 0 || *all.Changes.Certificates < 10 || len(all.RemainingHosts) > 0 {
			t.Errorf("reissued %d and %d certificates, and left %q", *none.Changes.Certificates, *all.Changes.Certificates, all.RemainingHosts)
		}
		introduced := s.result("certs rotate --yes --ca cluster --restart-pods", "paused", "")
		s.exits(0, "history", "cluster CA introduced")
		s.resume(s.resume(introduced, "paused"), "changed")

		s.Inflict(history.LoseLogin, "w-1")
		s.edit("kubernetes: {", "kubernetes: {kubeletConfig: {maxPods: 50}, ")
		failed := s.result("up --yes", "failed", "unreachable")
		if !slices.Equal(failed.RemainingHosts, []string{"w-1"}) || !slices.ContainsFunc(failed.Findings, func(f view.Finding) bool { return f.Host == "w-1" && f.Code != "" }) {
			t.Errorf("after a failure: %+v", failed)
		}
		s.Inflict(history.RegainLogin, "w-1")
		s.resume(failed, "changed")
		s.result("down --yes", "changed", "")
	})
}

func TestAnotherOperatorWatchesAndPausesARun(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		s.exits(0, "pause", "No run holds the lock")
		other := s.dir + ".other"
		must(t, history.Copy(other, s.dir))
		operator := func(args ...string) history.Result {
			return s.Run(other, append(args, filepath.Join(other, "cluster.yaml")), nil)
		}
		s.edit("kubernetes: {", "kubernetes: {kubeletConfig: {maxPods: 50}, ")
		watched, started := make(chan history.Result, 1), false
		s.watch = func(change string) {
			if started || !strings.HasPrefix(change, "w-1: ") || !strings.Contains(change, "start kubelet") {
				return
			}
			started = true
			go func() { watched <- operator("status", "--watch") }()
			if r := operator("pause", "--reason", "error\nrate"); r.Code != 0 || !strings.Contains(r.Stdout, "phase nodes, 1 host done, 2 left, w-1 (changing), pausing") {
				t.Errorf("pause:\n%s", tail(r))
			}
			r := operator("status", "-o", "json")
			if s.matchesSchema(r, "status"); !strings.Contains(r.Stdout, `"hostsLeft": 2`) {
				t.Errorf("status:\n%s", r.Stdout)
			}
		}
		stopped := s.result("up --yes", "stopped", "pause-requested")
		if !slices.Equal(stopped.RemainingHosts, []string{"w-2"}) {
			t.Errorf("after the pause: %+v", stopped)
		}
		if r := <-watched; !strings.Contains(r.Stderr, "phase nodes") || !strings.Contains(r.Stdout, "Cluster sim") {
			t.Errorf("status --watch:\n%s", r.Stdout+r.Stderr)
		}
		s.exits(0, "history SPEC "+stopped.Run, "paused by", "(error rate)")
		s.resume(stopped, "changed")
	})
}

func TestAnotherOperatorPausesARotationBetweenItsStages(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.exits(0, "certs rotate --yes --ca cluster")
		other := s.dir + ".other"
		must(t, history.Copy(other, s.dir))
		operator := func(args ...string) history.Result {
			return s.Run(other, append(args, filepath.Join(other, "cluster.yaml")), nil)
		}
		watched, paused := make(chan history.Result, 1), make(chan history.Result, 1)
		var once sync.Once
		s.watch = func(change string) { // The rotation restarts workloads without the cluster lock.
			if strings.Contains(change, "PATCH /apis/apps/") && strings.Contains(operator("unlock").Stdout, "No lock is held") {
				once.Do(func() {
					go func() { watched <- operator("status", "--watch") }()
					if r := operator("status", "-o", "json"); !strings.Contains(r.Stdout, `"running": {`) {
						t.Errorf("status:\n%s", r.Stdout)
					}
					paused <- operator("pause")
				})
			}
		}
		stopped := s.result("certs rotate --yes --ca cluster --restart-pods", "stopped", "pause-requested")
		if r := <-paused; r.Code != 0 || !strings.Contains(r.Stdout, "phase pods") {
			t.Errorf("pause:\n%s", tail(r))
		}
		if r := <-watched; !strings.Contains(r.Stderr, "pausing") {
			t.Errorf("status --watch:\n%s", r.Stderr)
		}
		s.watch = nil
		s.exits(0, "pause", "No run holds the lock")
		s.resume(stopped, "paused")
	})
}

func TestInterruptSaysWhatItLeaves(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		session := s.Connect()
		session.Before = func(_, change string) {
			if change == "reboot" {
				interrupt()
			}
		}
		var stdout, stderr output
		args := []string{"reboot", filepath.Join(s.dir, "cluster.yaml"), "w-1", "--yes", "-o", "json"}
		code := cli.Execute(ctx, args, cli.Streams{In: strings.NewReader(""), Out: &stdout, Err: &stderr, Network: session})
		r := s.decodeResult(history.Result{Code: code, Stdout: stdout.String()}, "interrupted", "interrupted")
		for _, code := range []string{"host-in-progress", "left-cordoned"} {
			if !slices.ContainsFunc(r.Findings, func(f view.Finding) bool { return f.Code == code && strings.Contains(f.Message, "w-1") }) {
				t.Errorf("no finding %s names w-1: %+v", code, r.Findings)
			}
		}
		if !s.cordoned("w-1") || !strings.Contains(stderr.String(), "node w-1 stays cordoned") {
			t.Errorf("the node is not cordoned, or no warning says so:\n%s", stderr.String())
		}
	})
}
