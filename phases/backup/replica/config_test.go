package replica

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components/bundle"
	"clusterctl/components/kubernetes"
	"clusterctl/phases/backup"
	"clusterctl/phases/backup/isolation"
	"clusterctl/pki"
	"clusterctl/provision/spec"
)

func TestCopyAdaptsTheSpecWithoutChangingIt(t *testing.T) {
	s, err := spec.Load("../../../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	s.Spec.Kubernetes.APIServerArgs = map[string]string{"event-ttl": "2h", "tracing-config-file": "/etc/tracing.yaml", "enable-admission-plugins": "ImagePolicyWebhook"}
	c, err := newConfig(Options{Spec: s, Args: SpecArgs(s), Kubernetes: bundle.Describe("", bundle.Manifest{Kubernetes: s.Spec.Kubernetes.Version}),
		Snapshot: &backup.Index{Keys: []pki.EncryptionKey{{Name: "rotated", Key: pki.NewSecret(make([]byte, 32))}}}})
	if err != nil {
		t.Fatal(err)
	}
	args := ParseArgs(c.args[spec.APIServer])
	if args["event-ttl"] != "2h" || args["tracing-config-file"] != "" || strings.Contains(args["enable-admission-plugins"], "Webhook") {
		t.Errorf("arguments: %v", args)
	}
	if !slices.Equal(c.omitted, []string{"kube-apiserver --tracing-config-file"}) || len(s.Spec.Kubernetes.APIServerArgs) != 3 {
		t.Errorf("omitted %v; the spec has %v", c.omitted, s.Spec.Kubernetes.APIServerArgs)
	}
	if !strings.Contains(string(c.files[kubernetes.EncryptionPath]), "name: rotated") {
		t.Error("the snapshot's encryption key is missing")
	}
}

func TestCopyExplainsAnExit(t *testing.T) {
	for output, want := range map[string]string{
		"I0101 starting\nE0101 run.go:72] \"command failed\" err=\"bad flag\"\n": `exit status 1: "bad flag"`,
		"F0101 1 hooks.go:204] hook failed\ngoroutine 1\n":                       "exit status 1: hook failed",
		"flag provided but not defined: -x\nUsage:\n":                            "not defined: -x",
		"first\nlast\n": "exit status 1: last",
	} {
		if got := exited("etcd", &isolation.ExitError{Status: "exit status 1", Output: output}); !strings.HasSuffix(got.Error(), want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
