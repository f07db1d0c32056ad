// Package kube talks to the cluster's API through a host: no address of the cluster needs to be
// reachable from where the tool runs.
package kube

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"

	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

// FieldManager owns the fields that we apply.
const FieldManager = "clusterctl"

// Dial opens a connection to an API server; addr is ignored: the caller has chosen the host.
type Dial func(ctx context.Context, network, addr string) (net.Conn, error)

// Credentials are what a client shows and trusts, as PEM.
type Credentials struct {
	CA, Cert, Key []byte
	ServerName    string // that the server's certificate must have; empty: 127.0.0.1
}

// Client is the cluster's API.
type Client struct {
	kubernetes.Interface
	dynamic  dynamic.Interface
	metadata metadata.Interface
	mapper   meta.ResettableRESTMapper
	config   *rest.Config
}

// New gives a client whose connections are opened by dial.
func New(dial Dial, cred Credentials) (*Client, error) {
	return NewWithTimeout(dial, cred, RequestTimeout)
}

// RequestTimeout is the default time limit of one request.
const RequestTimeout = 30 * time.Second

// NewWithTimeout is New with another time limit for each request.
func NewWithTimeout(dial Dial, cred Credentials, timeout time.Duration) (*Client, error) {
	cfg := &rest.Config{
		Host: "https://127.0.0.1:6443", Dial: dial, Timeout: timeout,
		QPS:             -1, // Callers bound their concurrency, and the server has its own flow control.
		TLSClientConfig: rest.TLSClientConfig{CAData: cred.CA, CertData: cred.Cert, KeyData: cred.Key, ServerName: cred.ServerName},
		UserAgent:       FieldManager,
		// A proxy function keeps the transport out of client-go's global cache, whose keys would retain dial and all that it refers to.
		Proxy:          http.ProxyURL(nil),
		WarningHandler: rest.NoWarnings{},
		WrapTransport:  func(next http.RoundTripper) http.RoundTripper { return operatorTransport{next} },
	}
	shared, err := rest.HTTPClientFor(cfg) // a second connection would cost four more round trips
	if err != nil {
		return nil, fmt.Errorf("kubernetes client: %w", err)
	}
	set, err := kubernetes.NewForConfigAndClient(cfg, shared)
	if err != nil {
		return nil, fmt.Errorf("kubernetes client: %w", err)
	}
	dyn, err := dynamic.NewForConfigAndClient(cfg, shared)
	if err != nil {
		return nil, fmt.Errorf("kubernetes client: %w", err)
	}
	partial, err := metadata.NewForConfigAndClient(cfg, shared)
	if err != nil {
		return nil, fmt.Errorf("kubernetes client: %w", err)
	}
	return &Client{Interface: set, config: cfg, dynamic: dyn, metadata: partial, mapper: &queuedMapper{ResettableRESTMapper: restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(set.Discovery()))}}, nil
}

// Preload connects and fills the discovery cache. A failure is not cached: the next request tries again and reports it.
func (c *Client) Preload() { _, _ = c.mapper.RESTMapping(schema.GroupKind{Kind: "Node"}) }

// Apply applies an object on the server. It is ours from then on, unless it was there before. One that is made once stays
// as it is. The work of a Job cannot be changed, nor begun again: one of ours is deleted, and made again.
func (c *Client) Apply(ctx context.Context, m resource.Manifest) error {
	live, err := c.Get(ctx, m.Object)
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	if live != nil && (m.Once || !yields(m, live).IsZero()) {
		return nil
	}
	o, err := c.Prepare(ctx, m, live)
	if err != nil {
		return err
	}
	if live, err = c.apply(ctx, o, managerOf(m, nil), nil); err != nil || !m.Helm {
		return err
	}
	return c.PinLabel(ctx, live)
}

// Prepare makes way for an object that is about to be applied, and returns what to send. live is nil if it is new.
func (c *Client) Prepare(ctx context.Context, m resource.Manifest, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	o := marked(m.Object, live)
	markApplied(o, m)
	if live == nil {
		return o, nil
	}
	if ownJob(live) {
		if _, err := c.apply(ctx, o, managerOf(m, live), []string{metav1.DryRunAll}); apierrors.IsInvalid(err) || hasFailed(live) {
			if err := c.CheckRecreation(ctx, live); err != nil {
				return nil, err
			}
			options := Only(live.GetUID())
			options.PropagationPolicy = new(metav1.DeletePropagationBackground)
			return o, Deleted(c.BatchV1().Jobs(live.GetNamespace()).Delete(ctx, live.GetName(), options))
		}
	}
	if err := c.migrateManagedFields(ctx, o, live, managerOf(m, live)); err != nil {
		return nil, err
	}
	if m.Helm && managerOf(m, live) != HelmManager {
		return o, c.handToHelm(ctx, live)
	}
	return o, nil
}

// CheckRecreation returns an error if deleting a Job or Pod in order to run it again would destroy data.
func (c *Client) CheckRecreation(ctx context.Context, live *unstructured.Unstructured) error {
	held, err := c.OwnedData(ctx, live)
	if err != nil || held == "" {
		return err
	}
	return remedy.With(fmt.Errorf("cannot recreate the %s; %s", live.GetKind(), held),
		remedy.Do("to keep the data, delete only the owner").Run("clusterctl", "kubectl", "SPEC", "--", "delete").Args(kubectlName(live)...).Args("--cascade=orphan"))
}

func ownJob(live *unstructured.Unstructured) bool {
	return live.GetAPIVersion() == "batch/v1" && live.GetKind() == "Job" && made(live)
}

// hasFailed reports whether a Job has given up.
func hasFailed(job *unstructured.Unstructured) bool {
	conditions, _, _ := unstructured.NestedSlice(job.Object, "status", "conditions")
	return slices.ContainsFunc(conditions, func(c any) bool {
		fields, _ := c.(map[string]any)
		return fields["type"] == "Failed" && fields["status"] == "True"
	})
}

// apply returns the object as it is then, or would be with dryRun.
func (c *Client) apply(ctx context.Context, o *unstructured.Unstructured, manager string, dryRun []string) (*unstructured.Unstructured, error) {
	r, err := c.resource(o)
	if err != nil {
		return nil, err
	}
	return r.Apply(ctx, o.GetName(), o, metav1.ApplyOptions{FieldManager: manager, Force: true, DryRun: dryRun})
}

// Get reads the live object of the same kind and name; nil with an error.
func (c *Client) Get(ctx context.Context, o *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	r, err := c.resource(o)
	if err != nil {
		return nil, err
	}
	return r.Get(ctx, o.GetName(), metav1.GetOptions{})
}

// Serves returns nil when the API has the kind of an object, or else why it is not known. A kind that was
// unknown is asked for again.
func (c *Client) Serves(o *unstructured.Unstructured) error {
	_, err := c.resource(o)
	if !meta.IsNoMatchError(err) {
		return err
	}
	c.mapper.Reset()
	_, err = c.resource(o)
	return err
}

func (c *Client) resource(o *unstructured.Unstructured) (dynamic.ResourceInterface, error) {
	gvk := o.GroupVersionKind()
	m, err := c.mapper.RESTMapping(gvk.GroupKind(), gvk.Version)
	if err != nil {
		return nil, fmt.Errorf("cannot find %s: %w", gvk, err)
	}
	if m.Scope.Name() == meta.RESTScopeNameNamespace {
		return c.dynamic.Resource(m.Resource).Namespace(o.GetNamespace()), nil
	}
	return c.dynamic.Resource(m.Resource), nil
}

// ReadyAt asks one API server for path (/readyz) through dial, without credentials.
func ReadyAt(ctx context.Context, dial Dial, ca []byte, port int, path string) error {
	return readyAs(ctx, dial, ca, pki.ServerName, port, path) // Under kubeadm, an API server has no certificate for localhost.
}

// ComponentReadyAt is ReadyAt for another control-plane component, whose certificate names localhost.
func ComponentReadyAt(ctx context.Context, dial Dial, ca []byte, port int, path string) error {
	return readyAs(ctx, dial, ca, "localhost", port, path)
}

func readyAs(ctx context.Context, dial Dial, ca []byte, name string, port int, path string) error {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca)
	tr := &http.Transport{
		DialContext: dial, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: pool, ServerName: name, MinVersion: tls.VersionTLS12},
	}
	defer tr.CloseIdleConnections()
	return get(ctx, tr, fmt.Sprintf("https://127.0.0.1:%d%s", port, path))
}

// PlainAt asks a health endpoint on the host's loopback that speaks plain HTTP.
func PlainAt(ctx context.Context, dial Dial, port int, path string) error {
	tr := &http.Transport{DialContext: dial, DisableKeepAlives: true}
	defer tr.CloseIdleConnections()
	return get(ctx, tr, fmt.Sprintf("http://127.0.0.1:%d%s", port, path))
}

func get(ctx context.Context, tr *http.Transport, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	res, err := tr.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, 4096))
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", res.Status, lastLine(body))
	}
	return nil
}

// lastLine is what a health endpoint says at the end; where it lists its checks, those that fail (/readyz marks them).
func lastLine(b []byte) string {
	var refusal metav1.Status
	if json.Unmarshal(b, &refusal) == nil && refusal.Message != "" {
		return refusal.Message
	}
	var bad []string
	for line := range strings.Lines(string(b)) {
		if strings.HasPrefix(line, "[-]") {
			bad = append(bad, strings.TrimSpace(line))
		}
	}
	if len(bad) > 0 {
		return strings.Join(bad, ", ")
	}
	const most = 300
	if len(b) > most {
		b = b[len(b)-most:]
	}
	return string(b)
}
