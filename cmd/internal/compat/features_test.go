package compat

import (
	"context"
	"encoding/pem"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/backup"
	"clusterctl/phases/clients/helm"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/workflows/reboot"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

// eachFormat2Release skips the releases that had no Helm releases, off-site backups or reboot progress.
func eachFormat2Release(t *testing.T, test func(t *testing.T)) {
	eachRelease(t, func(t *testing.T, name string) {
		if createdFormat[name] >= release.Format2 {
			test(t)
		}
	})
}

// offSiteObjects serves the objects that a release wrote to a backup bucket.
type offSiteObjects struct{ backup.Copies }

func (offSiteObjects) String() string { return "s3://backups/" }

func (offSiteObjects) List(prefix string) ([]string, error) {
	return fs.Glob(os.DirFS("offsite"), prefix+"*")
}

func (offSiteObjects) Read(name string) ([]byte, string, error) {
	data, err := os.ReadFile(filepath.Join("offsite", name))
	return data, "1", err
}

func (o offSiteObjects) Download(name, path string) error {
	data, _, err := o.Read(name)
	if err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o600)
}

func TestReleasedOffSiteBackupsRecoverALostState(t *testing.T) {
	eachFormat2Release(t, func(t *testing.T) {
		s, err := spec.Load("cluster.yaml")
		must(t, err)
		for from, want := range map[string]string{
			"s3://latest": "uploaded placeholder\n", // written by a host, without a state
			"s3://backups/etcd-20261226T180000Z.db.age": "placeholder\n",
		} {
			store := backup.Store{Spec: s, State: state.Open(filepath.Join(t.TempDir(), "cluster.yaml"), "dev"), Copies: offSiteObjects{}}
			store.State.Sealed = openState(t, "sealed").Sealed
			path, err := store.Locate(from)
			must(t, err)
			if got := string(read(t, path)); got != want {
				t.Errorf("%s: the snapshot is %q, want %q", from, got, want)
			}
			kept, err := backup.Read(path)
			must(t, err)
			keepsAll(t, "offsite/"+filepath.Base(path)+".json", kept.Record)
			release, err := store.BorrowState(path)
			must(t, err)
			must(t, store.State.Accept())
			release()
			id, _, err := store.State.Identity()
			must(t, err)
			keepsAll(t, "plain/identity.json", id)
		}
	})
}

func TestReleasedRebootProgressIsResumed(t *testing.T) {
	eachFormat2Release(t, func(t *testing.T) {
		s, err := spec.Load("cluster.yaml")
		must(t, err)
		for _, form := range []string{"plain", "sealed", "bucket"} {
			dir := openState(t, form)
			progress, err := dir.Reboot()
			must(t, err)
			keepsAll(t, "plain/reboot.json", progress)
			r := &reboot.Rollout{
				Request: reboot.Request{Command: "apt-get -y upgrade", IfNeeded: true}, State: dir, Parallel: 1,
				Env: &engine.Env{Clients: &access.Clients{Cluster: &cluster.Model{Desired: cluster.Desired{Spec: s}}}},
			}
			must(t, r.Load(t.Context(), event.Discard))
			plan, err := r.Plan(t.Context(), cluster.Snapshot{})
			if err != nil || !strings.Contains(plan.Notes.Error(), "resuming the rolling reboot") {
				t.Errorf("%s: notes %q, error %v", form, plan.Notes, err)
			}
		}
	})
}

// helmStorage returns a client of an API server that has only the Secrets in which a release stored a Helm revision.
func helmStorage(t *testing.T) *kube.Client {
	secrets := read(t, "helm/secrets.json")
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/namespaces/shop/secrets", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(secrets)
	})
	server := httptest.NewTLSServer(mux)
	t.Cleanup(server.Close)
	api, err := kube.New(func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}, kube.Credentials{CA: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})})
	must(t, err)
	return api
}

func TestReleasedHelmRevisionIsUpToDate(t *testing.T) {
	eachRelease(t, func(t *testing.T, name string) {
		if name != "427cb431" && name != "3c9427d3" { // 44ac0d1c stores revisions with the same code as 3c9427d3.
			return
		}
		s, err := spec.Load("helm/cluster.yaml")
		must(t, err)
		version := s.Spec.Kubernetes.Version
		addons, err := addon.Own(t.Context(), s, source.Reader{Dir: "helm", Kubernetes: version}, nil)
		must(t, err)
		addons, facts, err := helm.Plan(t.Context(), helm.Target{Kubernetes: version, API: helmStorage(t)}, addons)
		must(t, err)
		var titles []string
		for _, o := range addons[0].Objects {
			titles = append(titles, o.Title())
			if r, ok := o.(resource.Release); ok && facts[r.Key()].Digest != r.Digest() {
				t.Errorf("release %s needs a new revision: %s", r.Title(), facts[r.Key()].Detail)
			}
		}
		if want := []string{"Namespace shop", "shop/shop", "ConfigMap shop/shop"}; !slices.Equal(titles, want) {
			t.Errorf("planned %q, want %q", titles, want)
		}
	})
}
