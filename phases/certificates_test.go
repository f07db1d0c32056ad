package phases_test

import (
	"slices"
	"testing"

	"filippo.io/age"

	"clusterctl/components/etcd"
	"clusterctl/components/offsite"
	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/phasetest"
	"clusterctl/phases/plan"
	"clusterctl/pki"
)

func TestCertificateRotationUpdatesOnlyTheUploadersRecord(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	for bucket, updated := range map[string]bool{"one": true, "two": false} {
		c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 0, "  state: {ageRecipients: ["+key.Recipient().String()+"]}\n"+
			"  etcd: {backupBucket: {bucket: one, region: eu-west-1}, backupUpload: {accessKeyID: A, secretAccessKeyPath: secret}}\n"), phasetest.NewSecrets(t))
		before, err := offsite.Config(c.Node(c.Inventory.Hosts[0]), etcd.BackupDir, c.Secrets.Turns())
		if err != nil {
			t.Fatal(err)
		}
		c.Facts = resource.Facts{before.Key(): {Exists: true, Digest: before.Digest()}}
		c.Spec.Spec.Etcd.BackupBucket.Bucket = bucket
		c.Secrets.Renew(func(pki.Leaf) bool { return true })
		steps := phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Certificates(), c.Facts))
		if got := slices.ContainsFunc(steps, func(s plan.Step) bool { return s.Key == before.Key() }); got != updated {
			t.Errorf("bucket %s: the uploader's configuration is updated: %t", bucket, got)
		}
	}
}
