//go:build soak

package e2e

import (
	"strings"
	"testing"

	"filippo.io/age"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/standin"
)

// TestPipelineRepairsAFailedFirstUp runs each job of the generated script in a fresh clone. The cluster's state and
// Pulumi's are in a bucket.
//
//suite:make pulumi
func TestPipelineRepairsAFailedFirstUp(t *testing.T) {
	const name, endpoint = "e2e-pipeline", "127.0.0.1:18333"
	const bucket = `bucket: backups, region: us-east-1, endpoint: "http://` + endpoint + `"`
	d := harness.NewDatacenter(t, harness.AWS(), name)
	d.ServeLoadBalancer(t)
	startSeaweedFS(t, endpoint, "")
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	spec := cloudSpec(name, awsWithoutController+`
      keyPath: ~/.ssh/id_ed25519
      backend: "s3://backups/pulumi?region=us-east-1&endpoint=`+endpoint+`&disableSSL=true&s3ForcePathStyle=true"
      controlPlane: {instanceType: m6i.large}`) + `  addons: {metrics: none}
  host: {ignorePreflight: [offsite-backup]} # The hosts cannot reach the bucket.
  etcd: {backupBucket: {` + bucket + `}}
  state: {s3: {` + bucket + `, prefix: state}, ageRecipients: [` + key.Recipient().String() + "]}\n"
	env := append(d.Env(t), "AWS_ACCESS_KEY_ID=operator", "AWS_SECRET_ACCESS_KEY=secret", "CLUSTERCTL_AGE_IDENTITY="+key.String(), "PULUMI_CONFIG_PASSPHRASE=passphrase",
		"GIT_CONFIG_GLOBAL=/dev/null", "GIT_AUTHOR_NAME=jo", "GIT_COMMITTER_NAME=jo", "EMAIL=jo@example.com",
		"CLUSTERCTL_CACHE="+harness.Paths.Cache, "CLI="+harness.Paths.Program, "SPEC="+spec, "HOME="+t.TempDir())
	bash := func(script string) harness.Result {
		return harness.Command{Program: "bash", Args: []string{"-eo", "pipefail", "-c", script}, Env: env}.Run(t)
	}
	inClone := func(script string) harness.Result {
		return bash(`cd "$(mktemp -d -p ~)"; git clone --quiet ~/origin . 2>/dev/null; ` + script)
	}
	var plan string
	job := func(name string) harness.Result {
		return inClone(`code=0; PLAN=` + plan + ` SSH_PRIVATE_KEY=$(cat ~/key) ci/pipeline.sh ` + name + ` || code=$?; ci/pipeline.sh save-state; exit $code`)
	}
	const push = "; git add .; git commit --quiet --message change; git push --quiet origin HEAD:main"
	bash(`cd; git init --quiet --bare --initial-branch=main origin; ssh-keygen -q -t ed25519 -N '' -f key; install -D "$CLI" bin/clusterctl; tar -c bin | gzip -1 >release.tar.gz`).Exits(t, 0)
	inClone(`mkdir clusters; printf %s "$SPEC" >clusters/prod.yaml
		"$CLI" pipeline init github --url "file://$HOME/release.tar.gz" --sha256 "$(sha256sum <~/release.tar.gz | cut -c-64)"`+push).Exits(t, 0)

	// The load balancer's target is created after the control-plane machine.
	d.SetFaults(t, map[string]standin.Fault{"create aws:lb/targetGroupAttachment:TargetGroupAttachment::" + name + "-cp-1": standin.Fail})
	plan = planID(t, job("plan").Exits(t, 0))
	job("up").Exits(t, 1).Says(t, "InsufficientInstanceCapacity")
	unused := d.Instance(t, name+"-cp-1").ID

	d.SetFaults(t, nil)
	inClone("sed -i s/m6i.large/m6i.xlarge/ clusters/prod.yaml"+push).Exits(t, 0)
	plan = planID(t, job("plan").Exits(t, 0).Says(t, "after deleting its unused machine"))
	job("up").Exits(t, 0)
	if d.Instance(t, name+"-cp-1").ID == unused {
		t.Error("the control-plane machine was not replaced")
	}
	job("drift").Exits(t, 0)
	if files := inClone("git ls-files").Exits(t, 0).Stdout; strings.Contains(files, "first-run") {
		t.Errorf("the repository still has the marker of the first run:\n%s", files)
	}
}
