package check

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

// loginTimeout is for all questions to one service: API servers wait as long for a webhook.
const loginTimeout = 10 * time.Second

// JudgeLogins warns of login providers and webhooks of the spec that a control plane gets no answer from, or not the one
// that its API server needs; seen are descriptions of the hosts that answered. An API server with a web proxy of its own has
// another way there, and is not judged.
func JudgeLogins(ctx context.Context, e *engine.Env, seen map[string]observe.Report) []finding.Finding {
	services := loginServices(e.Cluster)
	planes := slices.DeleteFunc(e.Cluster.Inventory.ControlPlanes(), func(h inventory.Host) bool {
		r, answered := seen[h.Name]
		return !answered || !e.Cluster.Hosts[h.Name].Online() || hasOwnProxy(r)
	})
	found := make([][]finding.Finding, len(planes))
	_ = fanout.Each(ctx, len(planes), planes, func(i int, h inventory.Host) error {
		for _, s := range services {
			ctx, cancel := timescale.WithTimeout(ctx, loginTimeout)
			defer cancel()
			handle, err := e.Hosts.Get(h.Name)
			if err == nil {
				err = s.ask(ctx, handle)
			}
			if host.IsTransport(err) {
				found[i] = append(found[i], Unchecked(h.Name, s.name, err)...)
			} else if err != nil {
				found[i] = append(found[i], finding.Finding{Host: h.Name, Check: "logins", Severity: finding.SeverityWarning,
					Message: fmt.Sprintf("the API server cannot use %s: %v", s.name, err),
					Remedy:  loginRemedy(err, s.from, e.Cluster.Spec.Path)})
			}
		}
		return nil
	})
	return slices.Concat(found...)
}

var errNoAuthorities = errors.New("the host has no trusted CA certificates")

var errNoSigningKeys = errors.New("the issuer publishes no signing keys")

// wrongService is a response from a different service than the configured one.
type wrongService struct{ error }

func loginRemedy(err error, from, specPath string) remedy.Steps {
	if errors.Is(err, errNoAuthorities) {
		return remedy.Do("install the ca-certificates package on the host, then run there as root").Run("systemctl", "restart", "kube-apiserver")
	}
	if errors.Is(err, errNoSigningKeys) {
		return remedy.Do("configure a signing key in your identity provider")
	}
	if _, wrong := errors.AsType[wrongService](err); wrong {
		return remedy.Do("make sure that %s has the correct URL, then run", from).Run("clusterctl", "up", specPath)
	}
	return remedy.Do("check that the host can reach the service, or correct %s and run", from).Run("clusterctl", "up", specPath)
}

// hasOwnProxy reports whether somebody has given the API server a web proxy (docs/guides/networking.md).
func hasOwnProxy(r observe.Report) bool {
	return slices.ContainsFunc(r.DropIns, func(d observe.DropIn) bool {
		return slices.Contains(d.Units, "kube-apiserver.service") && slices.ContainsFunc(d.Settings, r.SetsProxy)
	})
}

// loginService is one that API servers ask who somebody is, or what somebody may do.
type loginService struct {
	name, from string
	ask        func(context.Context, host.Host) error
}

func loginServices(c *cluster.Model) []loginService {
	var out []loginService
	for i, j := range c.Spec.Spec.Authentication.JWT {
		authority := []byte(j.Issuer.CertificateAuthority)
		if path := j.Issuer.CAFile(); path != "" {
			authority = c.Texts.File(path)
		}
		out = append(out, loginService{"the OIDC issuer " + j.Issuer.URL, fmt.Sprintf("spec.authentication.jwt[%d].issuer", i),
			func(ctx context.Context, h host.Host) error { return askIssuer(ctx, h, j.Issuer, authority) }})
	}
	if w := c.Spec.Spec.Authentication.Webhook; w != nil {
		review := authenticationv1.TokenReview{
			TypeMeta: metav1.TypeMeta{APIVersion: authenticationv1.SchemeGroupVersion.String(), Kind: "TokenReview"},
			Spec:     authenticationv1.TokenReviewSpec{Token: "nobodys"},
		}
		out = append(out, loginService{"the authentication webhook", w.ConfigPath,
			func(ctx context.Context, h host.Host) error {
				config, err := c.TextsOf(h.Name()).WebhookConfig(w.ConfigPath, w.CAPath)
				if err != nil {
					return err
				}
				return askWebhook(ctx, h, config, review.Kind, review)
			}})
	}
	for _, w := range c.Spec.Spec.Authorization.Webhooks {
		review := authorizationv1.SubjectAccessReview{
			TypeMeta: metav1.TypeMeta{APIVersion: authorizationv1.SchemeGroupVersion.String(), Kind: "SubjectAccessReview"},
			Spec: authorizationv1.SubjectAccessReviewSpec{User: "nobody",
				NonResourceAttributes: &authorizationv1.NonResourceAttributes{Path: "/version", Verb: "get"}},
		}
		out = append(out, loginService{"the authorization webhook " + w.Name, w.ConfigPath,
			func(ctx context.Context, h host.Host) error {
				config, err := c.TextsOf(h.Name()).WebhookConfig(w.ConfigPath, w.CAPath)
				if err != nil {
					return err
				}
				return askWebhook(ctx, h, config, review.Kind, review)
			}})
	}
	return out
}

// askIssuer reads a provider's configuration and its keys as an API server does (OpenID Connect Discovery 1.0, section 4;
// RFC 7517, section 5).
func askIssuer(ctx context.Context, h host.Host, issuer spec.Issuer, authority []byte) error {
	if len(authority) == 0 {
		var err error
		if authority, err = systemAuthorities(ctx, h); err != nil {
			return err
		}
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	from := &http.Transport{DialContext: h.Dial, TLSClientConfig: &tls.Config{RootCAs: trusted, MinVersion: tls.VersionTLS12}}
	defer from.CloseIdleConnections()
	client := &http.Client{Transport: from}
	var has struct {
		Issuer string `json:"issuer"`
		Keys   string `json:"jwks_uri"`
	}
	at := cmp.Or(issuer.DiscoveryURL, strings.TrimSuffix(issuer.URL, "/")+"/.well-known/openid-configuration")
	if err := answer(ctx, client, http.MethodGet, at, nil, &has); err != nil {
		return err
	}
	if has.Issuer != issuer.URL {
		return wrongService{fmt.Errorf("the discovery document reports a different issuer, %q", has.Issuer)}
	}
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := answer(ctx, client, http.MethodGet, has.Keys, nil, &set); err != nil {
		return fmt.Errorf("cannot read the signing keys: %w", err)
	}
	if len(set.Keys) == 0 {
		return fmt.Errorf("%w at %s", errNoSigningKeys, has.Keys)
	}
	return nil
}

// systemAuthorities returns whom programs on a host trust, from the files in which Go looks (crypto/x509, root_linux.go).
func systemAuthorities(ctx context.Context, h host.Host) ([]byte, error) {
	out, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", `for f; do [ -s "$f" ] && exec cat "$f"; done; exit 0`, "authorities",
		"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/pki/tls/cacert.pem",
		"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/cert.pem"}})
	if err == nil && len(out.Stdout) == 0 {
		err = errNoAuthorities
	}
	return out.Stdout, err
}

// askWebhook sends a review, as the API server does with config, and wants one back. It skips a kubeconfig with a credential
// plugin, which is meant for the API server's host and must not run on this machine.
func askWebhook(ctx context.Context, h host.Host, config []byte, kind string, review any) error {
	to, err := clientcmd.RESTConfigFromKubeConfig(config)
	if err != nil || to.ExecProvider != nil || to.AuthProvider != nil {
		return err
	}
	to.Dial = h.Dial
	client, err := rest.HTTPClientFor(to)
	if err != nil {
		return err
	}
	defer client.CloseIdleConnections()
	text, err := json.Marshal(review)
	if err != nil {
		return err
	}
	var is metav1.TypeMeta
	if err := answer(ctx, client, http.MethodPost, to.Host, strings.NewReader(string(text)), &is); err != nil {
		return err
	}
	if !strings.HasSuffix(is.Kind, "Review") {
		return wrongService{fmt.Errorf("the response has kind %q instead of %q", is.Kind, kind)}
	}
	return nil
}

// answer reads a JSON document.
func answer(ctx context.Context, client *http.Client, method, url string, body io.Reader, into any) error {
	request, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("%s: %s", url, response.Status)
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(into); err != nil {
		return fmt.Errorf("%s: invalid JSON: %w", url, err)
	}
	return nil
}

// startsAPI reports whether up would start an API server.
func startsAPI(in Input) bool {
	for s := range engine.Each(in.Planned) {
		if s.Key.Name == "kube-apiserver.service" {
			return true
		}
	}
	return false
}
