package restore

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/e2e/sim"
	"clusterctl/e2e/standin/buckettest"
	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/backup"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/storage/state/bucket"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/pki"
	"clusterctl/provision"
	"clusterctl/provision/spec"
)

func TestUnsuitableBackupIsRefusedBeforePlanning(t *testing.T) {
	for want, spoil := range map[string]func(t *testing.T, o session.Session, path string, r backup.Record) (from string){
		"specify a snapshot file: --from FILE": func(*testing.T, session.Session, string, backup.Record) string { return backup.Latest },
		"list the available backups: clusterctl etcd backups ": func(t *testing.T, _ session.Session, path string, r backup.Record) string {
			workflowtest.WriteSnapshot(t, path, &r)
			if err := os.Truncate(path, 4000); err != nil {
				t.Fatal(err)
			}
			return path
		},
		"if the file is a copy of a member's database, restore it as follows: clusterctl etcd restore ": func(t *testing.T, _ session.Session, path string, r backup.Record) string {
			workflowtest.WriteSnapshot(t, path, &r)
			if err := os.Truncate(path, 4096); err != nil {
				t.Fatal(err)
			}
			return path
		},
		"to restore this backup, use the spec and state of the cluster that it came from; or choose another backup: clusterctl etcd backups ": func(t *testing.T, _ session.Session, path string, r backup.Record) string {
			r.ClusterUID = "another"
			workflowtest.WriteSnapshot(t, path, &r)
			return path
		},
		"set spec.kubernetes.version to v1.99.0 before restoring": func(t *testing.T, _ session.Session, path string, r backup.Record) string {
			r.Kubernetes = "v1.99.0"
			workflowtest.WriteSnapshot(t, path, &r)
			return backup.Latest
		},
		"x.db contains no Kubernetes data": func(t *testing.T, _ session.Session, path string, _ backup.Record) string {
			return workflowtest.WriteDatabase(t, filepath.Dir(path)+"/x.db", map[string]string{"/notes": "see /registry/pods"})
		},
		"x.db is not a readable etcd database": func(t *testing.T, _ session.Session, path string, _ backup.Record) string {
			page := make([]byte, 4096)
			sum := sha256.Sum256(page)
			workflowtest.WriteSnapshot(t, path, nil)
			workflowtest.NoError(t, os.WriteFile(filepath.Dir(path)+"/x.db", append(page, sum[:]...), 0o600))
			return filepath.Dir(path) + "/x.db"
		},
		`encryption key "key-other" is not in the cluster state or in another backup`: func(t *testing.T, _ session.Session, path string, _ backup.Record) string {
			return workflowtest.WriteBareSnapshot(t, filepath.Dir(path), pki.EncryptionKey{Name: "key-other"})
		},
		"in the cluster state does not decrypt them; use a copy of the cluster state from the time of the backup, or choose another backup: clusterctl etcd backups ": func(t *testing.T, o session.Session, path string, r backup.Record) string {
			stored, err := o.Keys()
			workflowtest.NoError(t, err)
			r.Encryption = stored.EncryptionNames()
			workflowtest.WriteSnapshot(t, path, &r)
			return workflowtest.WriteDatabase(t, path, map[string]string{"/registry/secrets/shop/db": workflowtest.EncryptedWith(pki.EncryptionKey{Name: r.Encryption[0]})})
		},
	} {
		o, p, hosts := workflowtest.Living(t)
		stored, _, err := o.State.Secrets()
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(o.State.Path(), "backups", "etcd-20261201T120000Z.db")
		from := spoil(t, o, path, backup.Record{Cluster: "dev", ClusterUID: stored.ClusterUID(), Taken: time.Now()})
		_, err = Restore(t.Context(), o, Options{Source: etcdsnapshot.Source{From: from}})
		if c, ok := errors.AsType[workflowtest.Coded](err); !ok || c.ExitCode() != 3 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v", want, err)
		}
		if _, err := etcdsnapshot.Verify(t.Context(), o, etcdsnapshot.Source{From: from}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("to prove it: %v, want %s", err, want)
		}
		if len(p.Asked)+len(hosts.Done()) > 0 {
			t.Errorf("%s: asked %q, done %q", want, p.Asked, hosts.Done())
		}
	}
}

func TestRestoreRefusesAnUpgrade(t *testing.T) {
	v := run.Run{Path: upgrade.Path{Stops: []string{"v1.37.4"}}}
	v.Prepared.Cluster = &cluster.Model{Running: cluster.Versions{workflowtest.CP: {"kube-apiserver": "v1.36.8"}}}
	if err := refuseUpgrade(&v); err == nil || !strings.Contains(err.Error(), "set spec.kubernetes.version to the running version, v1.36.8, for the restore") {
		t.Errorf("error %v", err)
	}
}

func TestDeclinedRestoreChangesNothing(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	hosts.Store(workflowtest.CP, &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "deny"}})
	p.Answer = func(string) error { return workflowtest.ErrNo }
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "copy.db")
	workflowtest.WriteSnapshot(t, path, &backup.Record{Cluster: "dev", ClusterUID: stored.ClusterUID(), Taken: time.Now().Add(-2 * time.Hour), Encryption: []string{stored.Encryption()[0].Name}})
	if _, err := Restore(t.Context(), o, Options{Source: etcdsnapshot.Source{From: path}}); !errors.Is(err, workflowtest.ErrNo) || len(hosts.Done()) > 0 {
		t.Errorf("error %v, done %q", err, hosts.Done())
	}
	if len(p.Plans) != 1 || !strings.Contains(p.Plans[0].Notes.Error(), "2h0m0s ago: all later changes will be lost") {
		t.Errorf("plans %+v", p.Plans)
	}
	if id, _, err := o.State.Identity(); err != nil || id.Restore != nil {
		t.Errorf("the state has %+v, %v", id.Restore, err)
	}
}

func TestRestoreNamesTheLostObjects(t *testing.T) {
	before := map[string]sets.Set[string]{"namespaces": sets.New("default", "later"), "secrets": sets.New("a/1", "a/2", "a/3", "a/4", "a/5", "a/6"), "nodes": sets.New("cp-1")}
	after := map[string]sets.Set[string]{"namespaces": sets.New("default"), "nodes": sets.New("cp-1", "cp-2")}
	o, p := workflowtest.Empty(t, "local"), new(workflowtest.Operator)
	o.Operator = p
	warnOfLostObjects(o, after, after)
	warnOfLostObjects(o, nil, after)
	warnOfLostObjects(o, before, nil)
	warnOfLostObjects(o, before, after)
	if len(p.Events) != 1 || !p.Warned("lost; namespaces: later; secrets: a/1, a/2, a/3, a/4, a/5, and 1 more") {
		t.Errorf("warnings: %v", p.Events)
	}
}

func TestBackupSuppliesALostState(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	identities := func() ([]age.Identity, error) { return []age.Identity{key}, nil }
	seal := func(o session.Session) {
		o.State.Sealed.Names, o.State.Sealed.Recipients = []string{key.Recipient().String()}, []age.Recipient{key.Recipient()}
	}
	o, _, _ := workflowtest.Living(t)
	seal(o)
	o.State.AllowUnverified = true // The cluster was created without recipients.
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "backups")
	workflowtest.WriteSnapshot(t, filepath.Join(dir, "copy.db"), &backup.Record{Cluster: "dev", ClusterUID: stored.ClusterUID(), Taken: time.Now()})
	sealed, err := o.State.Pack()
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "copy.db")+state.PackedSuffix, sealed, 0o600)
	}
	if err == nil {
		err = errors.Join(os.RemoveAll(o.State.Path()), os.Mkdir(o.State.Path(), 0o700), os.Rename(dir, filepath.Join(o.State.Path(), "backups")))
	}
	if err != nil {
		t.Fatal(err)
	}
	o, p := workflowtest.Open(t, o.Spec.Path)
	seal(o)
	if _, err := Restore(t.Context(), o, Options{Source: etcdsnapshot.Source{From: filepath.Join(o.State.Path(), "backups", "copy.db")}}); err == nil || !strings.Contains(err.Error(), "set CLUSTERCTL_AGE_IDENTITY to an age private key (or key file) that matches a public key in spec.state.ageRecipients") {
		t.Errorf("without the private key: %v", err)
	}
	if _, err := etcdsnapshot.Verify(t.Context(), o, etcdsnapshot.Source{From: backup.Latest}); err == nil {
		t.Error("a backup is proven without the keys that it needs")
	}
	p.Answer = func(string) error { return workflowtest.ErrNo }
	o.State.Sealed.Identities = identities
	if _, err := etcdsnapshot.Verify(t.Context(), o, etcdsnapshot.Source{From: backup.Latest}); err != nil && strings.Contains(err.Error(), "state") {
		t.Errorf("the restore test does not use the state of the backup: %v", err)
	}
	if files, _ := os.ReadDir(o.State.Path()); len(files) != 1 {
		t.Errorf("the restore test has left %v", files)
	}
	if _, err := Restore(t.Context(), o, Options{Source: etcdsnapshot.Source{From: backup.Latest}}); !errors.Is(err, workflowtest.ErrNo) {
		t.Errorf("error %v", err)
	}
	if files, _ := os.ReadDir(o.State.Path()); len(files) != 1 {
		t.Errorf("the declined restore has left %v", files)
	}
}

func TestMissingBackupOnAHostIsExplained(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	for from, want := range map[string]string{
		workflowtest.CP + ":latest":    "there is no backup on this host yet; use a backup from another etcd host, or list other backups: clusterctl etcd backups " + o.Spec.Path,
		workflowtest.CP + ":etcd-1.db": "list the host's backups: clusterctl ssh " + o.Spec.Path + " " + workflowtest.CP + " --root -- ls /var/lib/etcd/backups", "cp-9:latest": "--from cp-9:latest",
	} {
		if _, err := Restore(t.Context(), o, Options{Source: etcdsnapshot.Source{From: from}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v", from, err)
		}
	}
}

func TestBackupIsDownloadedFromABucket(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	o, _, _ := workflowtest.Living(t)
	place := bucket.Place{Endpoint: buckettest.Start(t, workflowtest.Root()+"/e2e/standin/s3"), Bucket: buckettest.Bucket, Prefix: "dev/backups", Region: "us-east-1"}
	store, err := bucket.Open(t.Context(), place)
	if err != nil {
		t.Fatal(err)
	}
	for from, want := range map[string]string{
		"s3://latest": "set spec.etcd.backupBucket", "s3://other/x.db": "list the available backups: clusterctl etcd backups " + o.Spec.Path,
	} {
		if o.Copies = nil; from != "s3://latest" {
			o.Copies = store
		}
		if _, err := Restore(t.Context(), o, Options{Source: etcdsnapshot.Source{From: from}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", from, err)
		}
	}
	o.Copies = store
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now().UTC()
	for _, age := range []time.Duration{40 * 24 * time.Hour, 35 * 24 * time.Hour, 10 * 24 * time.Hour, time.Minute} {
		path := filepath.Join(o.State.Path(), "backups", now.Add(-age).Format("etcd-20060102T150405Z.db"))
		workflowtest.WriteSnapshot(t, path, &backup.Record{Cluster: "dev", ClusterUID: stored.ClusterUID(), Taken: now.Add(-age)})
		if err := os.WriteFile(path+state.PackedSuffix, []byte(age.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := backup.CopyTo(store, path, state.Sealed{Unencrypted: true}); err != nil {
			t.Fatal(err)
		}
	}
	id, err := json.Marshal(state.Identity{ClusterUID: stored.ClusterUID(), Name: "dev"})
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string][]byte{"identity.json": id, "made.json": []byte("[]")} { // spec.state.s3 names the same place
		if _, err := store.Write(name, text, ""); err != nil {
			t.Fatal(err)
		}
	}
	if err := etcdsnapshot.Prune(o, 0); err != nil {
		t.Fatal(err)
	}
	if left, _, err := store.Read("identity.json"); err != nil || len(left) == 0 {
		t.Errorf("the cluster's identity is gone, %v", err)
	}
	if all, err := o.Backups().All(); err != nil || len(all) != 6 || !strings.HasPrefix(all[3].Path, "s3://states/dev/backups/etcd-") || !all[3].Record.Taken.Equal(now.Add(-time.Minute)) {
		t.Errorf("what is left: %+v, %v", all, err)
	}
	newer := filepath.Join(t.TempDir(), now.Format("etcd-20060102T150405Z.db"))
	workflowtest.WriteSnapshot(t, newer, &backup.Record{Cluster: "other", ClusterUID: "another", Taken: now})
	if _, err := backup.CopyTo(store, newer, state.Sealed{Unencrypted: true}); err != nil {
		t.Fatal(err)
	}
	o.State = state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev")
	path, err := o.Backups().Locate("s3://latest")
	if err != nil {
		t.Fatal(err)
	}
	kept, err := backup.Read(path)
	if err != nil || kept.Record == nil || kept.Record.Cluster != "dev" || kept.Size%4096 != 32 {
		t.Errorf("%+v, %v", kept, err)
	}
	if packed, err := os.ReadFile(path + state.PackedSuffix); string(packed) != "1m0s" {
		t.Errorf("beside it is %q, %v", packed, err)
	}
}

func TestBackupOfAnotherMinorVersionNeedsADecision(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	p.Answer = func(string) error { return workflowtest.ErrNo }
	keys, err := o.Keys()
	if err != nil {
		t.Fatal(err)
	}
	path, running := filepath.Join(t.TempDir(), "etcd.db"), o.Spec.Spec.Kubernetes.Version
	restore := func(kubernetes, storage string, options Options) error {
		workflowtest.WriteSnapshot(t, path, &backup.Record{Snapshot: etcdapi.Snapshot{Storage: storage}, ClusterUID: keys.ClusterUID(), Taken: time.Now(), Kubernetes: kubernetes})
		options.From = path
		_, err := Restore(t.Context(), o, options)
		return err
	}
	keep := "to restore only the data and stay on " + running + ": clusterctl etcd restore " + o.Spec.Path + " --from " + path + " --keep-version"
	workflowtest.RequireError(t, restore("v1.36.8", "3.6.0", Options{}), "; to return the cluster to v1.36.8, set spec.kubernetes.version to v1.36.8 and run the same command again; "+keep)
	workflowtest.RequireError(t, restore("v1.30.0", "3.5.0", Options{}), "but the spec sets "+running+"; "+keep)
	if len(p.Asked) > 0 {
		t.Errorf("asked %q before the refusal", p.Asked)
	}
	if err := restore("v1.36.8", "3.6.0", Options{KeepVersion: true}); !errors.Is(err, workflowtest.ErrNo) {
		t.Errorf("with --keep-version: %v", err)
	}
	o.Spec.Spec.Kubernetes.Version = "v1.36.8"
	workflowtest.RequireError(t, restore("v1.36.8", "3.7.0", Options{}), "choose an earlier backup, or set spec.kubernetes.version to "+running+" before restoring")
	if done := hosts.Done(); len(done) > 0 {
		t.Errorf("changed %q", done)
	}
}

// withMachine is a provider that has a machine which the spec does not name.
type withMachine struct {
	provision.Provider
	name string
}

func (p withMachine) Preview(ctx context.Context, c *spec.Cluster) ([]provision.Change, error) {
	changes, err := p.Provider.Preview(ctx, c)
	return append(changes, provision.Change{Verb: provision.Delete, Kind: "host", Name: p.name}), err
}

func TestOutdatedCheckoutDoesNotRestore(t *testing.T) {
	for name, add := range map[string]func(*session.Session, *sim.Cluster){
		"the API has the Node": func(_ *session.Session, hosts *sim.Cluster) {
			workflowtest.AddNode(hosts, "worker-2", corev1.ConditionTrue)
		},
		"the provider has the machine": func(o *session.Session, _ *sim.Cluster) { o.Provider = withMachine{o.Provider, "worker-2"} },
	} {
		o, p, hosts := workflowtest.Living(t)
		add(&o, hosts)
		p.Answer = func(string) error { return workflowtest.ErrNo }
		_, err := Restore(t.Context(), o, Options{Source: etcdsnapshot.Source{From: workflowtest.OwnBackup(t, o)}})
		if workflowtest.ExitCode(err) != 5 || len(p.Asked) > 0 {
			t.Fatalf("%s: error %v, prompts %q", name, err, p.Asked)
		}
		workflowtest.RequireAdvice(t, o, err.Error(), "get the updated spec and saved state from whoever added the host, or add the host to the spec")
	}
}

func TestNodesOfTheBackupDoNotBlockAnInterruptedRestore(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	workflowtest.AddNode(hosts, "removed-long-ago", corev1.ConditionTrue)
	id, _, err := o.State.Identity()
	id.Restore = &state.Restore{ID: "interrupted"}
	if err := errors.Join(err, o.State.SaveIdentity(id)); err != nil {
		t.Fatal(err)
	}
	p.Answer = func(string) error { return workflowtest.ErrNo }
	if _, err := Restore(t.Context(), o, Options{Source: etcdsnapshot.Source{From: workflowtest.OwnBackup(t, o)}}); !errors.Is(err, workflowtest.ErrNo) {
		t.Errorf("error %v, want the prompt", err)
	}
}
