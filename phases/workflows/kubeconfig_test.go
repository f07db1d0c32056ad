package workflows

import (
	"bytes"
	"context"
	"crypto/rand"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/pipeline/kubeconfig"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestKubeconfigDefaultsToAnAddressThatResponds(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	err := run.Read(t.Context(), o, func(e *engine.Env) error {
		open, notice := "127.0.0.1:6443", ""
		o.Notice = func(_, text string) { notice = text }
		o.Dial = func(ctx context.Context, _, address string) (net.Conn, error) {
			if address != open {
				return nil, workflowtest.ErrNo
			}
			return e.DialAPI(ctx)
		}
		c := *e.Cluster
		down := inventory.Host{Name: "cp-0", Role: inventory.ControlPlane, Address: netip.MustParseAddr("198.18.0.9"), SSH: inventory.SSH{Address: "198.18.0.9"}}
		c.Inventory.Hosts = append([]inventory.Host{down}, c.Inventory.Hosts...)
		defaultServer := func(c *cluster.Model) string {
			path, err := kubeconfig.Write(t.Context(), o, c)
			workflowtest.NoError(t, err)
			config, err := clientcmd.BuildConfigFromFlags("", path)
			workflowtest.NoError(t, err)
			return config.Host
		}
		if got := defaultServer(&c); got != "https://127.0.0.1:6443" || notice != "" {
			t.Errorf("first node down: server %v, notice %q", got, notice)
		}
		if got := kubeconfig.Servers(&c); !slices.Equal(got, []pki.APIEndpoint{{Host: "cp-0", URL: "https://198.18.0.9:6443"}, {Host: workflowtest.CP, URL: "https://198.18.0.1:6443"}}) {
			t.Errorf("servers %v", got)
		}
		open = ""
		if got := defaultServer(e.Cluster); got != "https://198.18.0.1:6443" {
			t.Errorf("port closed: server %v", got)
		}
		workflowtest.RequireAdvice(t, o, notice, "from outside the cluster's private network, use this command instead, which tunnels through SSH: clusterctl kubectl SPEC -- get nodes")
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestLoginKubeconfigNeedsAnIssuer(t *testing.T) {
	issuer := func(url string) spec.JWT { return spec.JWT{Issuer: spec.Issuer{URL: url, Audiences: []string{"k8s"}}} }
	for want, issuers := range map[string][]spec.JWT{
		"set spec.authentication.jwt":                      nil,
		"--issuer https://a.example, or https://b.example": {issuer("https://a.example"), issuer("https://b.example")},
	} {
		o := session.Session{Spec: &spec.Cluster{Path: "dev.yaml", Spec: spec.Spec{Authentication: spec.Authentication{JWT: issuers}}}}
		if _, err := kubeconfig.WithLogin(t.Context(), o, "", nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

func TestAdminKubeconfigFollowsTheState(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	if _, err := o.State.WriteKubeconfig("admin", []byte("of the former authority")); err != nil {
		t.Fatal(err)
	}
	o.Endpoint = func() string { return "balancer.example" } // of a cloud's provider
	want, err := kubeconfig.Issue(t.Context(), o, pki.Request{}, 0)
	if err != nil || !bytes.Contains(want, []byte("https://balancer.example:6443")) {
		t.Fatalf("%s, %v", want, err)
	}
	path, err := kubeconfig.Admin(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s, %v", got, err)
	}
}

func TestAlteredAdminKubeconfigRunsNoProgram(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	o.Endpoint = func() string { return "balancer.example" }
	issued, err := kubeconfig.Issue(t.Context(), o, pki.Request{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		after, added string
		kept         bool
	}{
		{"  user:\n", "    exec: {apiVersion: client.authentication.k8s.io/v1, command: touch}\n", false},
		{"  user:\n", "    tokenFile: /etc/shadow\n", false},
		{"- cluster:\n", "    insecure-skip-tls-verify: true\n", false},
		{"- context:\n", "    namespace: shop\n", true},
	} {
		altered := bytes.Replace(issued, []byte(c.after), []byte(c.after+c.added), 1)
		if _, err := o.State.WriteKubeconfig("admin", altered); err != nil || bytes.Equal(altered, issued) {
			t.Fatalf("cannot add %q: %v", c.added, err)
		}
		path, err := kubeconfig.Admin(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); err != nil || bytes.Contains(got, []byte(c.added)) != c.kept {
			t.Errorf("%q is kept: %t, want %t; %v", c.added, !c.kept, c.kept, err)
		}
	}
}

func TestKubeconfigBehindABastionIsInternal(t *testing.T) {
	for _, c := range []struct {
		endpoint string
		bastion  *inventory.SSH
		want     bool
	}{{"", nil, false}, {"", &inventory.SSH{}, true}, {"k8s.example.com", &inventory.SSH{}, false}} {
		s := &spec.Cluster{}
		s.Spec.ControlPlane.Endpoint = c.endpoint
		inv := inventory.Inventory{Hosts: []inventory.Host{{Name: workflowtest.CP, Role: inventory.ControlPlane, SSH: inventory.SSH{Bastion: c.bastion}}}}
		if got := kubeconfig.IsInternal(&cluster.Model{Desired: cluster.Desired{Spec: s, Inventory: inv}}); got != c.want {
			t.Errorf("endpoint %q, bastion %v: %t", c.endpoint, c.bastion, got)
		}
	}
}

func TestKubeconfigOfAClusterThatNeverCameUp(t *testing.T) {
	o := workflowtest.Empty(t, "local")
	_, err := kubeconfig.Issue(t.Context(), o, pki.Request{}, 0)
	if err == nil {
		t.Fatal("there is a kubeconfig without keys")
	}
	workflowtest.RequireAdvice(t, o, err.Error(), "; if the cluster exists, restore the state from a copy or rebuild it: clusterctl state recover SPEC; otherwise run: clusterctl up SPEC")
	keys, err := pki.New(pki.Options{Cluster: "dev"}, time.Now(), rand.Reader)
	if err == nil {
		err = o.State.SaveSecrets(keys)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err = kubeconfig.Issue(t.Context(), o, pki.Request{}, 0); err == nil {
		t.Fatal("there is a kubeconfig without control planes")
	}
	workflowtest.RequireAdvice(t, o, err.Error(), "has not been fully created; run: clusterctl up SPEC")
}
