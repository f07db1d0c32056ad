// Package kubeconfig issues the kubeconfigs of the administrator and of other users.
package kubeconfig

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"clusterctl/phases/checks/preflight"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Issue returns a kubeconfig for a user, or for the administrator if the user has no name. It records the certificate
// in the history. A state that is read-only does not block emergency access.
func Issue(ctx context.Context, s session.Session, user pki.Request, life time.Duration) ([]byte, error) {
	text, leaf, err := sign(ctx, s, user, life)
	if err != nil {
		return nil, err
	}
	issued := &state.Credential{User: leaf.User(), Groups: user.Organization, Serial: leaf.Serial(), Expires: leaf.NotAfter().UTC(), Issuer: leaf.Issuer()}
	if user.Name == "" {
		issued.Groups = []string{pki.AdminsGroup}
	}
	if slices.Contains(issued.Groups, pki.MastersGroup) {
		s.Warnf("kubeconfig", "this kubeconfig bypasses RBAC until %s, because it has the group %s; only a new cluster CA can revoke it", issued.Expires.Format(time.RFC3339), pki.MastersGroup)
	}
	if err := s.RecordAction(issued); err != nil {
		s.Warnf("kubeconfig", "the kubeconfig was not recorded in the history: %v", err)
	}
	return text, nil
}

// Path returns the location of the administrator's kubeconfig.
func Path(s session.Session) string { return filepath.Join(s.State.Path(), "admin.kubeconfig") }

// Admin returns Path after updating the file, because another machine may have changed the keys in Git or in a bucket.
func Admin(ctx context.Context, s session.Session) (string, error) {
	keys, err := s.Keys()
	if err != nil {
		return "", err
	}
	leaf, ok := keys.Leaf("", pki.Admin)
	if text, err := spec.ReadFile(Path(s), spec.MaxTextSize); ok && err == nil && hasOnly(text, leaf, keys.Chains(pki.ClusterCA)) && time.Now().Before(leaf.NotAfter()) {
		return Path(s), nil
	}
	text, _, err := sign(ctx, s, pki.Request{}, 0)
	if err != nil {
		return "", err
	}
	return s.State.WriteKubeconfig("admin", text)
}

// hasOnly reports whether a kubeconfig logs in with a certificate and trusts a CA, and has no other way to do either.
// The file is not signed, and a credential plugin in it would run with the operator's rights.
func hasOnly(text []byte, leaf pki.Leaf, ca []byte) bool {
	config, err := clientcmd.Load(text)
	if err != nil || len(config.AuthInfos) == 0 || len(config.Clusters) == 0 {
		return false
	}
	for _, user := range config.AuthInfos {
		if !equality.Semantic.DeepEqual(user, loginWith(leaf)) {
			return false
		}
	}
	for _, server := range config.Clusters {
		if server.InsecureSkipTLSVerify || server.CertificateAuthority != "" || !bytes.Equal(server.CertificateAuthorityData, ca) {
			return false
		}
	}
	return true
}

func loginWith(leaf pki.Leaf) *clientcmdapi.AuthInfo {
	return &clientcmdapi.AuthInfo{ClientCertificateData: leaf.CertPEM, ClientKeyData: leaf.KeyPEM.Reveal()}
}

// Write stores the administrator's kubeconfig for a model, and returns its path.
func Write(ctx context.Context, s session.Session, c *cluster.Model) (string, error) {
	leaf, ok := c.Secrets.Leaf("", pki.Admin)
	if !ok {
		return "", errors.New("internal error: cannot write admin.kubeconfig, because its client certificate is missing from the cluster state")
	}
	return s.State.WriteKubeconfig("admin", pki.Kubeconfig(s.Name(), reachableServers(ctx, s, c), c.Secrets.Chains(pki.ClusterCA), leaf))
}

// Renew puts the administrator's certificate into this machine's kubeconfig, if it has one. The servers stay, because the
// spec may name an endpoint that does not work yet.
func Renew(s session.Session, keys *pki.Secrets) error {
	config, err := clientcmd.LoadFromFile(Path(s))
	leaf, issued := keys.Leaf("", pki.Admin)
	if errors.Is(err, fs.ErrNotExist) || !issued {
		return nil
	} else if err != nil {
		return err
	}
	for name := range config.AuthInfos {
		config.AuthInfos[name] = loginWith(leaf)
	}
	text, err := clientcmd.Write(*config)
	if err == nil {
		_, err = s.State.WriteKubeconfig("admin", text)
	}
	return err
}

// WithLogin returns a kubeconfig without a key, for the users of an OIDC issuer. The issuer may be empty if the spec has
// only one. Users log in through kubelogin (github.com/int128/kubelogin), which requests the scopes in addition to openid.
func WithLogin(ctx context.Context, s session.Session, issuer string, scopes []string) ([]byte, error) {
	var known []string
	var chosen *spec.Issuer
	for _, j := range s.Spec.Spec.Authentication.JWT {
		known = append(known, j.Issuer.URL)
		if issuer == "" || issuer == j.Issuer.URL {
			chosen = &j.Issuer
		}
	}
	switch {
	case len(known) == 0:
		return nil, remedy.With(remedy.Refuse("%s has no OIDC issuer", s.Spec.Path), remedy.Do("set spec.authentication.jwt"))
	case chosen == nil, issuer == "" && len(known) > 1:
		return nil, remedy.Refuse("select an issuer: --issuer %s", strings.Join(known, ", or "))
	}
	keys, servers, err := load(ctx, s)
	if err != nil {
		return nil, err
	}
	login := []string{"kubectl", "oidc-login", "get-token", "--oidc-issuer-url=" + chosen.URL, "--oidc-client-id=" + chosen.Audiences[0]}
	for _, scope := range scopes {
		login = append(login, "--oidc-extra-scope="+scope)
	}
	ca := []byte(chosen.CertificateAuthority)
	if path := chosen.CAFile(); path != "" {
		if ca, err = inputs.TextOf(s.Spec, spec.Elsewhere{Path: path}, s.Getenv); err != nil {
			return nil, err
		}
	}
	if len(ca) > 0 {
		login = append(login, "--certificate-authority-data="+base64.StdEncoding.EncodeToString(ca))
	}
	return pki.KubeconfigWithLogin(s.Name(), servers, keys.Chains(pki.ClusterCA), login), nil
}

func sign(ctx context.Context, s session.Session, user pki.Request, life time.Duration) ([]byte, pki.Leaf, error) {
	keys, servers, err := load(ctx, s)
	if err != nil {
		return nil, pki.Leaf{}, err
	}
	leaf, ok := keys.Leaf("", pki.Admin)
	switch {
	case user.Name != "":
	case !ok:
		return nil, leaf, notCreated(s)
	case time.Now().After(leaf.NotAfter()), keys.Announced(): // The stored certificate has expired, or its CA is being replaced.
		user = pki.Request{Name: pki.Admin, CommonName: pki.AdminUser, Organization: []string{pki.AdminsGroup}, CA: pki.ClusterCA, Usage: pki.Client}
		life = s.Spec.CertificateValidityPeriod()
	}
	if user.Name != "" {
		if err := requireClock(ctx, s, life); err != nil {
			return nil, leaf, err
		}
		inputs.Reach(ctx, s.Spec, keys)
		if leaf, err = keys.Sign(user, life, time.Now(), s.Rand); err != nil {
			return nil, leaf, err
		}
	}
	return pki.Kubeconfig(s.Name(), servers, keys.Chains(pki.ClusterCA), leaf), leaf, nil
}

// requireClock compares this machine's clock with the control planes of the last run. It passes if none is reachable.
func requireClock(ctx context.Context, s session.Session, life time.Duration) error {
	inv, found, err := s.LastHosts(ctx)
	if err != nil || !found {
		return nil // A certificate needs only the state.
	}
	pool := host.NewPool(inv, s.Login)
	defer func() { _ = pool.Close() }()
	return preflight.RequireLocalClock(ctx, s.Spec, pool, inv.ControlPlanes(), life)
}

// load returns the cluster's keys and the addresses of its API servers.
func load(ctx context.Context, s session.Session) (*pki.Secrets, []pki.APIEndpoint, error) {
	keys, err := s.Keys()
	if err != nil {
		return nil, nil, err
	}
	if s.Endpoint != nil && s.Spec.Spec.ControlPlane.Endpoint == "" {
		if _, err := s.Inventory(ctx); err != nil { // It finds the load balancer.
			return nil, nil, err
		}
	}
	inv, _, err := s.State.Inventory()
	if err == nil && len(inv.ControlPlanes()) == 0 {
		err = notCreated(s)
	}
	return keys, reachableServers(ctx, s, &cluster.Model{Desired: cluster.Desired{Spec: s.SpecWithEndpoint(), Inventory: inv, Secrets: keys}}), err
}

func notCreated(s session.Session) error {
	return remedy.With(fmt.Errorf("cluster %q has not been fully created", s.Name()), remedy.Do("run").Run("clusterctl", "up", s.Spec.Path))
}
