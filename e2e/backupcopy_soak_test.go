//go:build soak

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"clusterctl/components"
	"clusterctl/e2e/harness"
)

// TestBackupCopyVariants covers the other findings of a rehearsal, and the other sources of a backup.
//
//suite:make older-bundle
//suite:make former-bundle
func TestBackupCopyVariants(t *testing.T) {
	const host = "e2e-copies-cp-1"
	c := harness.NewRehearsalCluster(t, "e2e-copies", "10.89.84.0/24")
	args := harness.AlphaSchedulingArgs
	rehearse := func(t *testing.T, with string) harness.Result {
		c.Edit(t, args, with)
		defer c.Edit(t, with, args)
		return c.CLI(t, "upgrade", "plan", c.Spec, "--to", harness.FormerVersion, "--rehearse")
	}
	t.Run("RehearsalContinuesAfterAFailedComponent", func(t *testing.T) {
		rehearse(t, "    apiServerArgs: {max-requests-inflight: '-1'}\n").Exits(t, 7).
			Says(t, "component-failed: kube-apiserver", "can not be negative", "object-not-served: Workload default/training")
	})
	t.Run("RehearsalNamesAnUndecodableObject", func(t *testing.T) {
		rehearse(t, "    apiServerArgs: {feature-gates: GenericWorkload=true, runtime-config: scheduling.k8s.io/v1beta1=true}\n").Exits(t, 7).
			Says(t, "object-unreadable: Workload default/training")
	})
	t.Run("RehearsalSubtractsPendingRollouts", func(t *testing.T) {
		c.Kubectl(t, "delete", "workloads.scheduling.k8s.io", "training")
		c.Shell(t, host, "systemctl stop kube-controller-manager")
		defer c.Shell(t, host, "systemctl start kube-controller-manager")
		c.Kubectl(t, "rollout", "restart", "statefulset/database", "daemonset/agent")
		c.Kubectl(t, "-n", "kube-system", "rollout", "restart", "deployment/coredns")
		webhook := "apiVersion: v1\nkind: Config\ncurrent-context: a\ncontexts: [{name: a, context: {cluster: a}}]\nclusters: [{name: a, cluster: {server: 'https://127.0.0.1:1'}}]\n"
		if err := os.WriteFile(filepath.Join(filepath.Dir(c.Spec), "webhook.yaml"), []byte(webhook), 0o600); err != nil {
			t.Fatal(err)
		}
		rehearse(t, `    auditWebhook: {configPath: webhook.yaml}
    apiServerArgs: {audit-webhook-mode: blocking-strict, tracing-config-file: /etc/tracing.yaml}
  authorization: {webhooks: [{name: policy, configPath: webhook.yaml, failurePolicy: Deny}]}
  authentication: {jwt: [{issuer: {url: "https://127.0.0.1:1", audiences: [a]}, claimMappings: {username: {claim: sub, prefix: "a:"}}}]}
  upgradePolicy: {emulate: true}
`).Exits(t, 0).Says(t, "findings: 0", "workload-restart: StatefulSet default/database", "workload-restart: DaemonSet default/agent",
			"workload-restart: Deployment kube-system/coredns", "--tracing-config-file, which names a file")
	})
	t.Run("BackupsOfThePreviousEtcdVersionRestore", func(t *testing.T) {
		c.Shell(t, host, "systemctl start etcd-backup.service && systemctl start etcd-drill.service")
		c.CLI(t, "etcd", "restore", c.Spec, "--from", host+":latest", "--verify-only").Exits(t, 0).Says(t, "The backup can be restored")
		c.CLI(t, "etcd", "restore", c.Spec, "--from", host+":latest", "--yes").Exits(t, 0)
	})
	t.Run("OffSiteBackupsOpenAfterARotationAndWithoutState", func(t *testing.T) { offSiteBackupsOpen(t, c) })
	t.Run("BackupsOnHostsOpenWhileTheClusterIsDown", func(t *testing.T) {
		c.Kubectl(t, "create", "secret", "generic", "plain", "--from-literal=a=b")
		c.Shell(t, host, components.Etcdctl+" put /registry/secrets/default/vaulted k8s:enc:kms:v2:vault:data && systemctl start etcd-backup.service && systemctl stop kube-apiserver etcd")
		for _, from := range []string{host + ":latest", "members"} {
			c.CLI(t, "kubectl", c.Spec, "--from", from, "--", "get", "secrets").Exits(t, 0).Says(t, "plain", "KMS-encrypted Secrets (default/vaulted)")
		}
		c.CLI(t, "etcd", "extract", c.Spec, "--from", "latest", "--kind", "secrets", "--to", filepath.Join(t.TempDir(), "secrets.yaml")).
			Exits(t, 1).Says(t, "Unreadable: Secret default/vaulted", "Wrote ")
	})
}

func offSiteBackupsOpen(t *testing.T, c *harness.Cluster) {
	const endpoint = "10.89.84.1:18333"
	const bucket = "\n  etcd: {backupBucket: {bucket: backups, region: us-east-1, endpoint: 'http://" + endpoint + "'}}"
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	startSeaweedFS(t, endpoint, "")
	c.Env = append(c.Env, "CLUSTERCTL_AGE_IDENTITY="+key.String(), "AWS_ACCESS_KEY_ID=operator", "AWS_SECRET_ACCESS_KEY=secret")
	c.Edit(t, "\nspec:", "\nspec:\n  state: {ageRecipients: ["+key.Recipient().String()+"]}"+bucket)
	defer c.Edit(t, bucket, "")
	c.TrustState(t)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "create", "secret", "generic", "old", "--from-literal=a=1")
	uploaded := harness.Decode[harness.BackupsOutput](t, c.CLI(t, "etcd", "backup", c.Spec, "-o", "json").Exits(t, 0)).Backups[1].Path
	c.CLI(t, "certs", "rotate", c.Spec, "--encryption-key", "--yes").Exits(t, 0)
	text, err := os.ReadFile(c.Spec)
	stateless := filepath.Join(t.TempDir(), "cluster.yaml")
	if err := errors.Join(err, os.WriteFile(stateless, text, 0o600)); err != nil {
		t.Fatal(err)
	}
	for path, from := range map[string]string{c.Spec: uploaded, stateless: "s3://latest"} {
		c.CLI(t, "kubectl", path, "--from", from, "--", "get", "secret", "old", "-o", "yaml").Exits(t, 0).Says(t, "a: MQ==")
	}
}
