package cli

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"

	"clusterctl/e2e/phasetest"
)

func TestSpecThatCannotWorkIsInvalid(t *testing.T) {
	classic, err := age.GenerateX25519Identity()
	noError(t, err)
	postQuantum, err := age.GenerateHybridIdentity()
	noError(t, err)
	onHosts := func(line string) string { return phasetest.SSHSpec("v1.38.0", 1, 0, "  "+line+"\n") }
	inCloud := func(provider string) string {
		return "{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: dev}, spec: {kubernetes: {version: v1.38.0}, controlPlane: {replicas: 1},\n" +
			"provider: {" + provider + ", access: {sshFrom: [198.51.100.0/24]}}}}}"
	}
	inNetwork := func(project string) string {
		return inCloud("gcp: {project: my-project, region: europe-west3, zones: [europe-west3-a], network: {name: projects/" + project +
			"/global/networks/net, subnetwork: nodes, hostCIDR: 10.0.0.0/24}")
	}
	for text, want := range map[string]string{
		onHosts("state: {ageRecipients: [" + classic.Recipient().String() + ", " + postQuantum.Recipient().String() + "]}"): "use only post-quantum keys, or replace each of them with a new key: age-keygen -pq=false",
		onHosts("state: {ageRecipients: [" + postQuantum.Recipient().String() + "]}"):                                       "",
		onHosts("addons: {manifests: [{name: a, path: 'https://example.com/a.yaml'}]}"):                                     "download the file, and name its path",
		onHosts("allowRemove: ['*']"):         "list the name of each removed host",
		onHosts("allowRemove: [192.0.2.9]"):   "list the name of each removed host",
		onHosts("allowRemove: [old.example]"): "",
		strings.Replace(onHosts(""), "controlPlane:\n", "controlPlane:\n    taints: []\n", 1): "to keep workloads off the control planes or to allow them there, set spec.controlPlane.schedulable",
		inCloud("aws: {region: eusc-de-east-1, zones: [eusc-de-east-1a]"):                     "use a commercial, GovCloud or China region, or list your machines under the ssh provider",
		inCloud("aws: {region: us-gov-west-1, zones: [us-gov-west-1a]"):                       "",
		inNetwork("host-project"): "use a network in the cluster's project, or list your machines under the ssh provider",
		inNetwork("my-project"):   "",
	} {
		path := filepath.Join(t.TempDir(), "spec.yaml")
		noError(t, os.WriteFile(path, []byte(text), 0o600))
		code, _, stderr := runCLI(t, "spec", "validate", path)
		if said := strings.Join(strings.Fields(stderr), " "); (code == 3) != (want != "") || !containsWords(said, want) {
			t.Errorf("%.400s\nexit code %d, want %q in:\n%s", text, code, want, stderr)
		}
	}
}

// containsWords ignores the colons that the text output replaces with line breaks.
func containsWords(text, words string) bool {
	return strings.Contains(strings.ReplaceAll(text, ":", ""), strings.ReplaceAll(words, ":", ""))
}

func TestKeyFileWithAPassphraseIsNamed(t *testing.T) {
	passphrase, err := age.NewScryptRecipient("secret")
	noError(t, err)
	passphrase.SetWorkFactor(1)
	var binary, text bytes.Buffer
	armored := armor.NewWriter(&text)
	w, err := age.Encrypt(io.MultiWriter(&binary, armored), passphrase)
	noError(t, err)
	noError(t, w.Close())
	noError(t, armored.Close())
	for _, content := range [][]byte{binary.Bytes(), text.Bytes()} {
		path := filepath.Join(t.TempDir(), "key.age")
		noError(t, os.WriteFile(path, content, 0o600))
		t.Setenv(ageVariable, path)
		if _, err := new(clusterOptions).identities(); err == nil || !strings.Contains(err.Error(), "to the decrypted key, which this command prints: age --decrypt FILE") {
			t.Errorf("got %v", err)
		}
	}
}
