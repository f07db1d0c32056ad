package cli

import (
	"archive/tar"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/hosttest"
	"clusterctl/phases/storage/state"
)

// readSupportBundle returns the files of a support bundle by their path below its root directory.
func readSupportBundle(t *testing.T, path string) map[string]string {
	t.Helper()
	f, err := os.Open(path)
	noError(t, err)
	defer func() { _ = f.Close() }()
	unzipped, err := gzip.NewReader(f)
	noError(t, err)
	files, archive := map[string]string{}, tar.NewReader(unzipped)
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		noError(t, err)
		text, err := io.ReadAll(archive)
		noError(t, err)
		_, name, _ := strings.Cut(header.Name, "/")
		files[name] = string(text)
	}
}

func TestSupportBundleHasNoSecretAndSurvivesMissingHosts(t *testing.T) {
	c := newOfflineCluster(t)
	dir := filepath.Dir(c.path)
	for name, value := range map[string]string{"DB": "canary-chart", "MIRROR": "canary-mirror", sudoPasswordVariable: "canary-sudo", "AWS_SECRET_ACCESS_KEY": "canary-aws"} {
		t.Setenv(name, value)
	}
	noError(t, os.WriteFile(filepath.Join(dir, "password.txt"), []byte("canary-file\n"), 0o600))
	stored, err := os.ReadFile(filepath.Join(c.state().Path(), "secrets"))
	noError(t, err)
	var keys struct {
		ServiceAccountKey string
		EncryptionKey     struct{ Key string }
		Leaves            []struct{ Key string }
	}
	noError(t, json.Unmarshal(stored, &keys))
	canaries := []string{
		"canary-chart", "canary-mirror", "canary-sudo", "canary-aws", "canary-file", "canary-inline", base64.StdEncoding.EncodeToString([]byte("canary-chart")),
		keys.EncryptionKey.Key, strings.Split(keys.ServiceAccountKey, "\n")[1], strings.Split(keys.Leaves[0].Key, "\n")[1],
	}
	leak := "saw " + strings.Join(canaries, " and ")

	worker := hosttest.NewServer(t, hosttest.ServerOptions{NoForwarding: true, Exec: func(s hosttest.Session) int {
		s.Begin()
		_, _ = io.Copy(io.Discard, s.Stdin)
		answer := leak + "\n"
		if strings.Contains(s.Command, "/var/lib/clusterctl/installed") {
			answer = "/etc/systemd/system/kubelet.service\n/etc/kubernetes/kubelet.yaml\n"
		}
		_, _ = io.WriteString(s.Stdout, answer)
		return 0
	}})
	c.edit(fmt.Sprintf(`workers: [{name: web, hosts: [{name: web-1, address: 127.0.0.1, port: %d, privateAddress: 198.18.0.2}]}] # canary-comment
  upgradePolicy: {hooks: {beforeDrain: {command: [notify, canary-hook]}}}
  registries:
    - {name: a.example, servers: [{url: "https://a.example", credentials: {username: jo, passwordVariable: MIRROR}}]}
    - {name: b.example, servers: [{url: "https://b.example", credentials: {username: jo, passwordPath: password.txt}}]}
  addons:
    charts: [{name: db, chart: ./db, secretValues: {auth.root: DB}, values: {auth: {password: canary-inline}, dsn: canary-value, pin: 73737373}}]`, worker.Addr().Port))
	j, err := c.state().Journal()
	noError(t, err, j.Begin(time.Now(), "r1", "up"), j.End(time.Now(), "r1", "up", state.Failed, errors.New(leak)), j.Close())

	path := filepath.Join(dir, "bug.tar.gz")
	c.expect("support-bundle SPEC --hosts web-2 --file "+path, exitUsage, "no such host")
	c.expect("support-bundle SPEC --file "+path, 0, "Not collected: api/", "Not collected: hosts/cp-1/", "Wrote "+path)
	c.expect("support-bundle SPEC --file "+path, exitUsage, "already exists")
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, error %v", info, err)
	}
	files := readSupportBundle(t, path)
	for name, want := range map[string]string{
		"version.txt": "Kubernetes v1.38.0", "spec.yaml": "dsn: REDACTED", "history.json": `"id": "r1"`, "last-run.txt": "saw REDACTED", "status.txt": "cp-1",
		"hosts/web-1/facts.txt": "saw REDACTED", "hosts/web-1/kubelet.log": "saw REDACTED", "hosts/web-1/kernel.log": "saw REDACTED", "missing.txt": "doctor.txt: ",
	} {
		if !strings.Contains(files[name], want) {
			t.Errorf("%s lacks %q:\n%s", name, want, files[name])
		}
	}
	if !json.Valid([]byte(files["history.json"])) {
		t.Errorf("history.json is damaged:\n%s", files["history.json"])
	}
	secret := regexp.MustCompile("canary|73737373|" + strings.ReplaceAll(regexp.QuoteMeta(strings.Join(canaries, " ")), " ", "|"))
	for name, text := range files {
		if found := secret.FindString(text); found != "" {
			t.Errorf("%s holds %s", name, found)
		}
	}
}
