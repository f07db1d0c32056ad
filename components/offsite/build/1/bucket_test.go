package main

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"clusterctl/components/offsite/build/1/retention"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// objects is a bucket that responds without a socket. Like one with Object Lock, it requires Content-MD5.
type objects map[string][]byte

func (o objects) RoundTrip(r *http.Request) (*http.Response, error) {
	w, name := httptest.NewRecorder(), path.Base(r.URL.Path)
	switch r.Method {
	case http.MethodPut:
		data, err := io.ReadAll(r.Body)
		if sum := md5.Sum(data); err != nil || r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]) {
			w.WriteHeader(http.StatusBadRequest)
			break
		}
		o[name] = data
	case http.MethodDelete:
		delete(o, name)
		w.WriteHeader(http.StatusNoContent)
	default:
		list := ""
		for name := range o {
			list += fmt.Sprintf("<Contents><Key>dev/%s</Key></Contents>", name)
		}
		_, _ = w.WriteString("<ListBucketResult>" + list + "</ListBucketResult>")
	}
	return w.Result(), nil
}

func testConfig(endpoint string) config {
	return config{
		Endpoint: endpoint, Region: "us-east-1", Bucket: "backups", Prefix: "dev", AccessKeyID: "id", SecretAccessKey: "secret",
		Host: "cp-1", Record: record{ClusterUID: "0123abcd-0000"},
	}
}

func TestUploadHasTheRevisionAndWorksWithGoogleCloudStorage(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	must(t, err)
	for _, endpoint := range []string{"https://s3.example.com", "https://storage.googleapis.com"} {
		c, stored := testConfig(endpoint), objects{}
		c.Directory, c.Recipients = t.TempDir(), []string{key.Recipient().String()}
		must(t, os.WriteFile(filepath.Join(c.Directory, "etcd-20270110T120000Z.db"), []byte("snapshot"), 0o600))
		must(t, os.WriteFile(filepath.Join(c.Directory, "etcd-20270110T120000Z.db.revision"), []byte("6b90 852\n"), 0o600))
		b, err := openBucket(c, stored)
		must(t, err)
		_, err = b.uploadNewest(t.Context())
		must(t, err)
		const name = "etcd-20270110T120000Z-cp-1_6b90_r852-0123abcd.db"
		var r record
		must(t, json.Unmarshal(stored[name+".json"], &r))
		plain, err := age.Decrypt(bytes.NewReader(stored[name+".age"]), key)
		must(t, err)
		if data, err := io.ReadAll(plain); err != nil || string(data) != "snapshot" || r.Revision != 852 || r.ClusterID != "6b90" || r.Bytes != 8 {
			t.Errorf("%s: data %q, record %+v, error %v", endpoint, data, r, err)
		}
		if left, err := os.ReadDir(c.Directory); err != nil || len(left) != 2 {
			t.Errorf("%s: the directory has %v, error %v", endpoint, left, err)
		}
	}
}

func TestPruneKeepsTheHighestRevisionAndOtherClustersUploads(t *testing.T) {
	kept := []string{
		"etcd-20270110T080000Z.db.json",                      // from the CLI
		"etcd-20270110T080500Z-a-ffffffff.db.json",           // another cluster
		"etcd-20270110T081000Z-a_6b90_r852-0123abcd.db.json", // the best of its hour
		"etcd-20270110T085900Z-a_6b90_r999-0123abcd.db.age",  // incomplete
		"etcd-20270110T115000Z-stale_6b90_r846-0123abcd.db.json",
		"etcd-20261101T000000Z-a-0123abcd.db.json", // within 90 days
		"etcd-20261102T000000Z-a-0123abcd.db.json",
		"etcd-20260301T000000Z-a-0123abcd.db.json",
	}
	stored := objects{}
	for _, name := range append([]string{
		"etcd-20270110T085000Z-stale_6b90_r846-0123abcd.db.json", "etcd-20270110T085000Z-stale_6b90_r846-0123abcd.db.age",
		"etcd-20260101T000000Z-a-0123abcd.db.json",
	}, kept...) {
		stored[name] = nil
	}
	c := testConfig("https://s3.example.com")
	c.Retention = &retention.Policy{All: time.Hour, Hourly: 24 * time.Hour, Daily: 90 * 24 * time.Hour}
	b, err := openBucket(c, stored)
	must(t, err)
	must(t, b.prune(t.Context(), "6b90", time.Date(2027, 1, 10, 12, 0, 0, 0, time.UTC)))
	if got := slices.Sorted(maps.Keys(stored)); !slices.Equal(got, slices.Sorted(slices.Values(kept))) {
		t.Errorf("the bucket has %q", got)
	}
}

func TestUnknownAuthorityNamesCAPath(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	b, err := openBucket(testConfig(server.URL), nil)
	must(t, err)
	if err := b.put(t.Context(), "name", strings.NewReader("x"), 1); err == nil || !strings.Contains(err.Error(), "set spec.etcd.backupBucket.caPath") {
		t.Errorf("error %v", err)
	}
}
