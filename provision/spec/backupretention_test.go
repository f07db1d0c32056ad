package spec_test

import (
	"maps"
	"testing"
	"time"

	"clusterctl/provision/spec"
)

func TestBackupRetentionPeriods(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]spec.RetentionPeriods{
		"{}":                      {time.Hour, day, 7 * day, 28 * day},
		"{daily: 90d}":            {time.Hour, day, 90 * day, 28 * day},
		"{all: 0h, weekly: 1y2w}": {0, day, 7 * day, 379 * day},
	} {
		c, err := spec.Parse("dev.yaml", []byte(local("  etcd: {backupRetention: "+text+"}\n")))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := c.Spec.Etcd.BackupRetention.Periods(); err != nil || got != want {
			t.Errorf("%s: got %v, error %v, want %v", text, got, err, want)
		}
	}
	for _, age := range []string{"3m", "-1d", "90 days", "forever", "999y"} {
		expectProblem(t, local("  etcd: {backupRetention: {daily: "+age+"}}\n"), "must be a whole number of hours, days, weeks or years")
		if _, err := (spec.BackupRetention{Daily: age}).Periods(); err == nil {
			t.Errorf("%s is accepted", age)
		}
	}
}

func TestBucketCAPathNeedsHTTPS(t *testing.T) {
	expectProblem(t, local("  etcd: {backupBucket: {bucket: abc, endpoint: \"http://s3.example.com\", caPath: ca.crt}}\n"), "requires an https endpoint")
}

func TestBucketCAPathIsReadWithoutUploads(t *testing.T) {
	c, err := spec.Parse("dev.yaml", []byte(local("  etcd: {backupBucket: {bucket: abc, endpoint: \"https://s3.example.com\", caPath: ca.crt}}\n")))
	if err != nil {
		t.Fatal(err)
	}
	if field := maps.Collect(c.NeededTexts())[spec.Elsewhere{Path: "ca.crt"}]; field.String() != "spec.etcd.backupBucket.caPath" {
		t.Errorf("the file belongs to the field %s", field)
	}
}
