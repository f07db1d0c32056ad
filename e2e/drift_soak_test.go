//go:build soak

package e2e

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/e2e/harness"
	"clusterctl/pki"
)

// strangeKeysAreReplaced has a control plane run with keys of its own, as one that was set up by itself
// would: its tokens are refused by the others, and they cannot read the Secrets that it writes.
func strangeKeysAreReplaced(t *testing.T, c *harness.Cluster) {
	plane := harness.HAPlanes[2]
	ours := c.Secrets(t)
	strange, err := pki.New(pki.Options{Cluster: "strange"}, time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	text := func(s *pki.Secrets) string { return base64.StdEncoding.EncodeToString(s.Encryption()[0].Key.Reveal()) }
	encryption := c.Shell(t, plane, "cat "+kubernetes.EncryptionPath)
	for path, content := range map[string]string{
		kubernetes.EncryptionPath: strings.ReplaceAll(encryption, text(ours), text(strange)) + "\n",
		components.ServiceKeyPath: string(strange.ServiceAccount().KeyPEM.Reveal()),
		components.ServicePubPath: string(strange.ServiceAccount().PublicPEM),
	} {
		c.ShellInput(t, plane, "cat >"+path, content)
	}
	c.Shell(t, plane, "systemctl restart kube-apiserver")

	found := harness.Decode[harness.DoctorOutput](t, c.CLI(t, "doctor", c.Spec, "-o", "json").Exits(t, 1)).ErrorsOf("keys")
	steps := harness.Decode[harness.PlanOutput](t, c.CLI(t, "plan", c.Spec, "--detailed-exitcode", "-o", "json").Exits(t, 2)).Steps()
	for _, path := range []string{kubernetes.EncryptionPath, components.ServiceKeyPath, components.ServicePubPath} {
		if !slices.ContainsFunc(steps[plane], func(s harness.PlanStep) bool { return s.Title == path }) {
			t.Errorf("the plan for %s says nothing of %s: %+v", plane, path, steps[plane])
		}
		if !slices.ContainsFunc(found, func(f harness.Finding) bool { return f.Host == plane && strings.HasPrefix(f.Message, path+" ") }) {
			t.Errorf("doctor says nothing of %s on %s: %+v", path, plane, found)
		}
	}
	if len(found) != 3 {
		t.Errorf("doctor found %+v", found)
	}

	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	for path, want := range map[string]string{
		kubernetes.EncryptionPath: encryption, components.ServiceKeyPath: strings.TrimSpace(string(ours.ServiceAccount().KeyPEM.Reveal())),
	} {
		if c.Shell(t, plane, "cat "+path) != want {
			t.Errorf("%s on %s is not the cluster's own again", path, plane)
		}
	}
	now := c.Secrets(t)
	if !bytes.Equal(now.ServiceAccount().KeyPEM.Reveal(), ours.ServiceAccount().KeyPEM.Reveal()) || text(now) != text(ours) {
		t.Error("the cluster has new keys")
	}
	c.CLI(t, "doctor", c.Spec).Exits(t, 0).Says(t, plane)
	harness.VerifyNoSecrets(t, harness.CommandLog(), append(harness.Canaries(t, c, harness.HAHosts), append(harness.KeyFragments(strange.ServiceAccount().KeyPEM), text(strange))...))
}
