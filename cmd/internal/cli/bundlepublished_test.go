package cli

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"clusterctl/components"
	"clusterctl/components/bundle"
	"clusterctl/components/bundle/transport"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/storage/state"
)

// publishBundle pushes a bundle in which every artifact contains the repository's name, and returns its digest.
func publishBundle(t *testing.T, repository string, key ed25519.PrivateKey) string {
	t.Helper()
	m := tinyBundle(t).Manifest
	for i := range m.Artifacts {
		m.Artifacts[i].SHA256, m.Artifacts[i].Size = resource.Sum([]byte(repository)), int64(len(repository))
	}
	text, err := json.Marshal(m)
	noError(t, err)
	b, err := bundle.Receive(t.Context(), t.TempDir(), text, []byte("{}"), func(bundle.Artifact) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(repository)), nil })
	noError(t, err)
	at, err := transport.At(repository, m.Kubernetes)
	noError(t, err)
	root, err := transport.Store(t.Context(), b, at, at.Reference, key)
	noError(t, err)
	return root.String()
}

func TestReleasePullsItsSignedBundle(t *testing.T) {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(server.Close)
	prefix := transport.Scheme + server.Listener.Addr().String() + "/"
	key, stranger := ed25519.NewKeyFromSeed(make([]byte, 32)), ed25519.NewKeyFromSeed([]byte(strings.Repeat("x", 32)))
	der, err := x509.MarshalPKIXPublicKey(key.Public())
	noError(t, err)
	publishBundle(t, prefix+"first", key)
	publishBundle(t, prefix+"second", key)
	own := publishBundle(t, prefix+"own", stranger)

	c, cache := newOfflineCluster(t), t.TempDir()
	open := func(stamp string) (*bundle.Bundle, error) {
		o := &clusterOptions{ctx: t.Context(), bundleDir: cache, streams: Streams{Err: io.Discard},
			publisher: release.Publisher{Repository: prefix + stamp, Key: base64.StdEncoding.EncodeToString(der)}}
		s, err := o.openUnchecked(c.path)
		noError(t, err)
		return s.Bundles.Source("v1.37.4", "amd64")
	}
	expect := func(situation, stamp, want string) *bundle.Bundle {
		t.Helper()
		b, err := open(stamp)
		if err != nil || b.Artifacts()[0].SHA256 != resource.Sum([]byte(prefix+want)) {
			t.Fatalf("%s: did not get the bundle %q: %v", situation, want, err)
		}
		return b
	}
	refuse := func(stamp, want string, mayBuild bool) {
		t.Helper()
		_, err := open(stamp)
		if _, builds := errors.AsType[*bundle.NotBuiltError](err); builds != mayBuild || !strings.Contains(fmt.Sprint(err), want) {
			t.Fatalf("%s: got %v, want %s", stamp, err, want)
		}
	}
	record := func(bundles []state.BundleRecord) {
		noError(t, c.state().SaveIdentity(state.Identity{ClusterUID: "a", Name: "dev", Format: release.Format{Version: release.NewestFormat}, Bundles: bundles}))
	}
	record(nil)
	refuse("own", "; choose another source with spec.bundle, or build the bundle: clusterctl bundle build --kubernetes v1.37.4", false)
	refuse("unpublished", "not found", true)
	var model cluster.Model
	model.Release.Kubernetes, model.Programs = "v1.37.4", components.Programs{"amd64": cluster.Binaries(expect("a new cluster", "first", "first"))}
	expect("a new cluster after an update of clusterctl", "second", "second")

	installed := model.BundleRecords()
	record(installed)
	expect("an existing cluster that shares the cache", "second", "first")
	cache = t.TempDir()
	expect("an existing cluster without a cache", "second", "first")

	cache, installed[0].Publisher = t.TempDir(), ""
	record(installed)
	refuse("second", "the cluster runs other binaries", true)

	c.edit(fmt.Sprintf("bundle: {registry: %q, digest: %s}", prefix+"own", own))
	expect("a spec with a bundle", "second", "own")
	c.edit("")
	expect("a bundle that the user put into the cache", "second", "own")
}
