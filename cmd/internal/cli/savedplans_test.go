package cli

import (
	"os"
	"strings"
	"testing"

	"clusterctl/components/resource"
)

func TestSavedPlanCoversEveryCommand(t *testing.T) {
	r := newRequest(t)
	proxy := "user: root, proxyCommand: [touch, " + r.marker + "]"
	r.expect("plan clusters --out plan.json", exitDone, "")
	r.write("clusters/dev.yaml", strings.Replace(r.spec, "user: root", proxy, 1))
	r.expect("up clusters --yes --plan plan.json", exitUsage, "it creates the cluster, and the spec has changed since")
	r.write("clusters/dev.yaml", r.spec)
	r.expect("up clusters --yes --plan plan.json", exitDone, "")

	const hook, check = "hooks: {beforeDrain: {command: ['true']}}, ", ", {name: b, command: ['true']}"
	reviewed := r.spec + "  host: {files: [{path: /etc/motd, content: hello}]}\n  upgradePolicy: {" + hook + "checks: [{name: a, command: ['true']}" + check + "]}\n"
	r.write("clusters/dev.yaml", reviewed)
	r.expect("plan clusters --out plan.json", exitDone, "")
	for _, c := range []struct{ from, to, field string }{
		{"content: hello", "content: hello, validate: 'true %s'", "these fields have changed since: spec.host.files.validate"},
		{"user: root", proxy, "spec.provider.ssh.proxyCommand"},
		{hook, "", "spec.upgradePolicy.hooks.beforeDrain.command"},
		{check, "", "spec.upgradePolicy.checks"},
	} {
		r.write("clusters/dev.yaml", strings.Replace(reviewed, c.from, c.to, 1))
		r.expect("up clusters --yes --plan plan.json", exitUsage, c.field)
	}
}

func TestSpecHashTestsNoGuessOfAnInlineSecret(t *testing.T) {
	r := newRequest(t)
	withSecret := func(text, secret string) string {
		return text + "  host: {files: [{path: /etc/license, content: " + secret + ", secret: true}]}\n"
	}
	saved := func(text string) string {
		r.write("clusters/dev.yaml", text)
		r.expect("plan clusters --out plan.json", exitDone, "")
		plan, err := os.ReadFile("plan.json")
		noError(t, err)
		return string(plan)
	}
	if !strings.Contains(saved(r.spec), resource.Sum([]byte(r.spec))) {
		t.Error("the plan of a spec without secrets lacks the hash of its file")
	}
	small := strings.Replace(r.spec, r.hosts.Hosts("worker-1", "worker-2"), r.hosts.Hosts("worker-1"), 1)
	if saved(withSecret(small, "barracuda")) != saved(withSecret(small, "swordfish")) {
		t.Error("the plan of a new cluster depends on its secret")
	}
	r.expect("up clusters --yes --plan plan.json", exitDone, "")
	fileHash := resource.Sum([]byte(withSecret(small, "swordfish")))
	if said := r.expect("history clusters/dev.yaml -o json", exitDone, "specSHA256"); strings.Contains(said, fileHash) {
		t.Errorf("the history has the hash of the file:\n%s", said)
	}

	saved(withSecret(r.spec, "swordfish"))
	r.write("clusters/dev.yaml", withSecret(r.spec, "barracuda"))
	r.expect("up clusters --yes --plan plan.json", exitUsage, "it changes machines or adds hosts, and the spec has changed since")
}
