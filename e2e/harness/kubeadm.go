package harness

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"

	"clusterctl/e2e/kubeadm"
	"clusterctl/e2e/tenant"
)

// Kubeadm is a cluster that kubeadm created. Its methods fail the test on an error; those of Cluster return it.
type Kubeadm struct{ *kubeadm.Cluster }

// NewKubeadm creates a cluster and deletes it at the end of the test. It sets the options Dir, Cache and Log.
// The default version is FormerVersion.
func NewKubeadm(t *testing.T, o kubeadm.Options) Kubeadm {
	t.Helper()
	o.Dir, o.Cache, o.Version = filepath.Join(Paths.Work, o.Name+"-hosts"), Paths.Cache, cmp.Or(o.Version, FormerVersion)
	o.Log = slog.New(slog.NewTextHandler(t.Output(), nil))
	c, err := kubeadm.New(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			scripts := hostDiagnostics()
			scripts["pods"] = "ctr --namespace k8s.io containers list; tail -n 200 /root/kubeadm.log /var/log/pods/*/*/*.log"
			collectHosts(t, o.Name+"-hosts", c.Inventory, scripts, c.Shell)
		}
		if err := c.Destroy(context.Background()); err != nil {
			t.Errorf("the hosts of cluster %s are left behind: %v", o.Name, err)
		} else if err := os.RemoveAll(o.Dir); err != nil {
			t.Error(err)
		}
	})
	if err := c.Create(t.Context()); err != nil {
		t.Fatal(err)
	}
	return Kubeadm{c}
}

// Shell runs a script with "sh -e" as root on a host.
func (k Kubeadm) Shell(t *testing.T, name, script string) string {
	t.Helper()
	out, err := k.Cluster.Shell(t.Context(), name, script)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// Kubectl runs kubectl with kubeadm's admin kubeconfig.
func (k Kubeadm) Kubectl(t *testing.T, args ...string) string {
	t.Helper()
	out, err := k.Cluster.Kubectl(t.Context(), args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// Client uses kubeadm's admin kubeconfig. It suits StartClient and WatchNodes.
func (k Kubeadm) Client(t *testing.T) kubernetes.Interface {
	t.Helper()
	api, err := k.Cluster.Client()
	if err != nil {
		t.Fatal(err)
	}
	return api
}

// StartTenant deploys the tenant. Its client writes until the end of the test.
func (k Kubeadm) StartTenant(t *testing.T) *tenant.Client {
	t.Helper()
	writer, err := k.DeployTenant(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(writer.Start(t.Context()))
	return writer
}

// VerifyTenantData waits until every member of the tenant responds, and fails if one lacks an acknowledged write.
func VerifyTenantData(t *testing.T, writer *tenant.Client) {
	t.Helper()
	Eventually(t, 3*time.Minute, "every member of the tenant responds", func(ctx context.Context) error {
		lost, err := writer.Lost(ctx)
		if lost > 0 {
			t.Fatalf("the tenant lost %d acknowledged writes", lost)
		}
		return err
	})
}
