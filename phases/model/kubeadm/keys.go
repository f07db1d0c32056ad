package kubeadm

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	apiserverv1 "k8s.io/apiserver/pkg/apis/apiserver/v1"
	certutil "k8s.io/client-go/util/cert"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// certificates imports the CAs and the service account key, and keeps every name of the API servers' certificates.
func (t *translation) certificates() {
	first := t.cluster.Machines[0]
	shared := []string{components.ServiceKeyPath}
	for _, name := range pki.Authorities() {
		base := components.PKIDir + map[pki.Authority]string{pki.ClusterCA: "/ca", pki.EtcdCA: "/etcd/ca", pki.FrontProxyCA: "/front-proxy-ca"}[name]
		if name != pki.EtcdCA || t.out.Etcd.External == nil {
			t.authority(first, name, base)
			shared = append(shared, base+".crt")
		}
	}
	var err error
	t.Import.Keys.ServiceAccount, err = pki.OwnServiceAccount(first.Files[components.ServiceKeyPath])
	if err == nil && bytes.Count(first.Files[components.ServicePubPath], []byte("-----BEGIN")) > 1 {
		err = fmt.Errorf("%s has several keys", components.ServicePubPath)
	}
	if err != nil {
		t.block(first, remedy.Do("leave exactly one key pair in sa.key and sa.pub"), "cannot import the service account key: %v", err)
	}
	for _, m := range t.controlPlanes() {
		for _, file := range shared {
			if !bytes.Equal(bytes.TrimSpace(m.Files[file]), bytes.TrimSpace(first.Files[file])) {
				t.block(m, remedy.Do("finish the key rotation, so that all control-plane hosts have the same files"), "%s differs from that on %s", file, first.Node.Name)
			}
		}
	}
	t.endpoint()
	for _, m := range t.machines() {
		t.expiry(m)
	}
}

func (t *translation) authority(m *Machine, name pki.Authority, base string) {
	certPEM, keyPEM := m.Files[base+".crt"], m.Files[base+".key"]
	if keyPEM == nil {
		t.block(m, remedy.Do("copy the key to that path on the control-plane hosts"), "the key of the %s is missing: %s.key", name.Title(), base)
		return
	}
	ca, err := pki.OwnCA(name, certPEM, keyPEM, t.Now)
	chain, _ := certutil.ParseCertsPEM(certPEM)
	for i := 1; err == nil && i < len(chain); i++ {
		if chain[i-1].CheckSignatureFrom(chain[i]) != nil {
			err = errors.New("the file has several unrelated CAs")
		}
	}
	if err == nil {
		err = ca.Apart(t.Import.Keys.Authorities...)
	}
	if err != nil {
		t.block(m, remedy.Do("replace the CA with kubeadm first, and leave only the new one in the file"), "cannot import %s.crt: %v", base, err)
		return
	}
	if len(chain) > 1 {
		t.warn(nil, remedy.Do("reissue such certificates with the CA itself"), "certificates that a CA above the %s has signed will no longer authenticate clients", name.Title())
	}
	t.Import.Keys.Authorities = append(t.Import.Keys.Authorities, ca)
}

// endpoint finds the address that clients use, and the other names of the API servers.
func (t *translation) endpoint() {
	cp, first := &t.out.ControlPlane, t.cluster.Machines[0]
	implied := []string{"kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc." + t.clusterDomain(), "localhost", "127.0.0.1", "::1"}
	if ranges := spec.ParseCIDRs(t.out.Network.ServiceCIDR); len(ranges) > 0 {
		implied = append(implied, spec.NthAddress(ranges[0], 1).String())
	}
	cluster, _ := kubeconfig(first.Files[adminConf])
	if server, err := url.Parse(cluster.Server); err == nil && server.Host != "" && cluster.Server != components.URL("https", first.address(), components.APIServerPort) {
		cp.Endpoint, implied = server.Host, append(implied, server.Hostname())
	}
	names := map[string]bool{}
	for _, m := range t.controlPlanes() {
		certs, _ := certutil.ParseCertsPEM(m.Files[components.PKIDir+"/apiserver.crt"])
		for _, name := range sans(certs) {
			if !slices.Contains(implied, name) && name != m.Node.Name && name != m.address() {
				names[name] = true
			}
		}
	}
	cp.CertSANs = slices.Sorted(maps.Keys(names))
}

func sans(chain []*x509.Certificate) (names []string) {
	if len(chain) == 0 {
		return nil
	}
	for _, ip := range chain[0].IPAddresses {
		names = append(names, ip.String())
	}
	return append(names, chain[0].DNSNames...)
}

// expiry finds the first expiration among the certificates that kubeadm's components need after a rollback.
func (t *translation) expiry(m *Machine) {
	record := &t.Import.Record
	files := adoption.Credentials(m.isControlPlane(), m.Files[adoption.Manifest(etcd)] != nil)
	if _, user := kubeconfig(m.Files[components.KubernetesDir+"/kubelet.conf"]); user.ClientCertificate == adoption.KubeletCertificate {
		files = append(files, "kubelet-certificate")
	}
	for _, file := range files {
		if expires := Expiration(m.Files[file]); expires.After(t.Now) && (record.Expires.IsZero() || expires.Before(record.Expires)) {
			record.Expires = expires
		}
	}
	_, admin := kubeconfig(m.Files[adminConf])
	certs, _ := certutil.ParseCertsPEM(admin.ClientCertificateData)
	for _, pod := range m.ownStaticPods() {
		if len(certs) > 0 && bytes.Contains(m.Files[pod], []byte("admin.conf")) {
			t.warn(m, remedy.Do("after the adoption is finalized, give the pod other credentials").Then("for kube-vip, use spec.controlPlane.virtualIP instead"),
				"%s uses kubeadm's admin kubeconfig, which expires on %s and will not be renewed", pod, certs[0].NotAfter.Format(time.DateOnly))
		}
	}
}

// encryption keeps the way in which Secrets are written, so that kubeadm's API servers can still read them.
func (t *translation) encryption(p *pod) {
	t.out.Kubernetes.Encryption = "none"
	text := t.configFile(p, "encryption-provider-config")
	if text == nil {
		return
	}
	var config apiserverv1.EncryptionConfiguration
	err := errors.New("the file cannot be parsed") // The parser's message may quote a key.
	if yaml.Unmarshal(text, &config) == nil {
		err = t.encryptionProviders(p, config)
	}
	if err != nil {
		t.block(p.machine, remedy.Do("re-encrypt so that only Secrets are encrypted, with KMS v2 or with 32-byte secretbox or aescbc keys").Then("see docs/guides/kubeadm.md"),
			"cannot import the encryption configuration: %v", err)
	}
}

func (t *translation) encryptionProviders(p *pod, config apiserverv1.EncryptionConfiguration) error {
	if len(config.Resources) != 1 || !slices.Equal(config.Resources[0].Resources, []string{"secrets"}) {
		return errors.New("it covers resources other than Secrets")
	}
	k, keys := &t.out.Kubernetes, &t.Import.Keys.Encryption
	for i, provider := range config.Resources[0].Providers {
		name, list := "none", []apiserverv1.Key(nil)
		switch {
		case provider.Secretbox != nil:
			name, list = "secretbox", provider.Secretbox.Keys
		case provider.AESCBC != nil:
			name, list = "aescbc", provider.AESCBC.Keys
		case provider.KMS != nil && provider.KMS.APIVersion == "v2" && i == 0:
			name, k.KMS = "", &spec.KMS{Name: provider.KMS.Name, SocketPath: p.onHost(strings.TrimPrefix(provider.KMS.Endpoint, "unix://"))}
			*keys = append(*keys, pki.EncryptionKey{Name: k.KMS.Name, Socket: k.KMS.SocketPath})
		case provider.Identity == nil:
			return errors.New("it uses aesgcm, KMS v1, or a KMS provider that is not the first")
		}
		if i == 0 {
			k.Encryption = name
		}
		for _, key := range list {
			secret, err := base64.StdEncoding.DecodeString(key.Secret)
			same := slices.IndexFunc(*keys, func(other pki.EncryptionKey) bool { return other.Name == key.Name })
			switch {
			case err != nil || len(secret) != 32:
				return fmt.Errorf("key %q does not have 32 bytes", key.Name)
			case same < 0:
				*keys = append(*keys, pki.EncryptionKey{Name: key.Name, Key: pki.NewSecret(secret)})
			case !bytes.Equal((*keys)[same].Key.Reveal(), secret):
				return fmt.Errorf("two different keys are named %q", key.Name)
			}
		}
	}
	return nil
}
