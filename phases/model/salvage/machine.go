package salvage

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	apiserverv1 "k8s.io/apiserver/pkg/apis/apiserver/v1"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/balancer"
	"clusterctl/components/kubernetes"
	"clusterctl/components/linux"
	"clusterctl/components/renewal"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// savedManifest exists while an adoption is open.
const savedManifest = adoption.SavedDir + "/kube-apiserver.yaml"

const apiServerUnitPath = components.UnitDir + "/kube-apiserver.service"

// readScript prints each file, followed by a NUL byte. A missing file is empty.
const readScript = `for path; do [ ! -f "$path" ] || head -c 4194304 -- "$path" || exit 1; printf '\000'; done`

// machine is one host of the cluster. It is zero for a host that has yet to join, and for a worker that could not be read.
type machine struct {
	inventory.Host
	identity linux.IdentityFile
	files    map[string][]byte
}

func readMachine(ctx context.Context, handle host.Host, h inventory.Host, clusterName string) (machine, error) {
	paths := []string{
		components.IdentityPath, components.ClusterCAPath, components.ClusterCAKeyPath, components.EtcdCAPath, components.FrontProxyCAPath,
		components.ServiceKeyPath, components.ServicePubPath, kubernetes.ChainsPath, kubernetes.EncryptionPath, renewal.StorePath, adoption.MarkerPath, savedManifest,
		linux.RemovedHostsPath, balancer.ConfigPath, balancer.EtcdConfigPath, apiServerUnitPath,
	}
	for _, certificate := range components.Certificates {
		paths = append(paths, certificate.Path)
	}
	var printed bytes.Buffer
	_, err := handle.Run(ctx, host.Cmd{Args: append([]string{"sh", "-c", readScript, "read"}, paths...), Stdout: &printed, Root: true})
	if exit, ok := errors.AsType[*host.ExitError](err); ok {
		exit.Stdout = "" // It has private keys.
	}
	if err != nil {
		return machine{}, err
	}
	if bytes.Equal(printed.Bytes(), make([]byte, len(paths))) {
		return machine{}, nil
	}
	contents := bytes.Split(printed.Bytes(), []byte{0})
	if len(contents) != len(paths)+1 {
		return machine{}, fmt.Errorf("%s: a file in %s is damaged", h.Name, components.KubernetesDir)
	}
	m := machine{Host: h, files: map[string][]byte{}}
	for i, name := range paths {
		m.files[name] = contents[i]
	}
	if json.Unmarshal(m.files[components.IdentityPath], &m.identity) != nil || m.identity.UID == "" {
		return machine{}, remedy.Refuse("%s is not a host of a cluster: %s is missing or damaged", h.Name, components.IdentityPath)
	}
	if m.identity.Cluster != clusterName || m.identity.Host != h.Name {
		return machine{}, remedy.Refuse("the machine at the address of %s is host %s of cluster %s", h.Name, m.identity.Host, m.identity.Cluster)
	}
	return m, nil
}

// unlistedMembers returns the etcd hosts that a control plane uses and an inventory lacks. A single dedicated member has no
// load balancer, so only its address is known.
func (m machine) unlistedMembers(inv inventory.Inventory) []string {
	if len(m.files[balancer.EtcdConfigPath]) > 0 {
		return m.unlistedBackends(balancer.EtcdConfigPath, inv)
	}
	if inv.RunsEtcd(m.Host) { // Earlier releases had no balancer for etcd.
		return m.unlistedBackends(balancer.ConfigPath, inv)
	}
	var out []string
	_, flag, _ := strings.Cut(string(m.files[apiServerUnitPath]), "--etcd-servers=")
	if end := strings.IndexAny(flag, "\" \n"); end >= 0 {
		flag = flag[:end]
	}
	for endpoint := range strings.SplitSeq(flag, ",") {
		member, err := netip.ParseAddrPort(strings.TrimPrefix(endpoint, "https://"))
		if err == nil && !slices.ContainsFunc(inv.Hosts, func(h inventory.Host) bool { return h.Address == member.Addr() }) {
			out = append(out, member.Addr().String())
		}
	}
	return out
}

// unlistedBackends returns the hosts in the configuration of a load balancer that an inventory lacks.
func (m machine) unlistedBackends(path string, inv inventory.Inventory) (out []string) {
	var config balancer.Config
	_ = json.Unmarshal(m.files[path], &config) // A missing or damaged file names no host.
	for _, b := range config.Backends {
		if _, listed := inv.Get(b.Name); !listed {
			out = append(out, b.Name)
		}
	}
	return out
}

// hasKeys reports whether the machine is a control plane that has been set up.
func (m machine) hasKeys() bool {
	return m.Role == inventory.ControlPlane && len(m.files[components.ServiceKeyPath])+len(m.files[kubernetes.EncryptionPath]) > 0
}

// addKeys adds what a control plane trusts. After an interrupted rotation, the control planes can differ.
func (m machine) addKeys(to *pki.Salvage) error {
	for name, trustFile := range map[pki.Authority]string{pki.ClusterCA: components.ClusterCAPath, pki.EtcdCA: components.EtcdCAPath, pki.FrontProxyCA: components.FrontProxyCAPath} {
		to.Trusted[name] = append(to.Trusted[name], m.files[trustFile]...)
	}
	to.Keys = append(to.Keys, pki.NewSecret(m.files[components.ClusterCAKeyPath]))
	keys, ok := encryptionKeys(m.files[kubernetes.EncryptionPath])
	if !ok { // A parser's message may quote a key.
		return remedy.With(remedy.Refuse("%s: %s is missing or damaged", m.Name, kubernetes.EncryptionPath), remedy.Do("copy the correct file to all control-plane hosts"))
	}
	for _, key := range keys {
		i := slices.IndexFunc(to.Encryption, func(seen pki.EncryptionKey) bool { return seen.Name == key.Name })
		if i < 0 {
			to.Encryption = append(to.Encryption, key)
		} else if !bytes.Equal(to.Encryption[i].Key.Reveal(), key.Key.Reveal()) {
			return remedy.With(remedy.Refuse("the control-plane hosts have different keys named %s in %s", key.Name, kubernetes.EncryptionPath), remedy.Do("copy the correct file to all control-plane hosts"))
		}
	}
	return nil
}

// encryptionKeys returns the keys of an EncryptionConfiguration that clusterctl wrote, with the current one first.
func encryptionKeys(text []byte) (keys []pki.EncryptionKey, ok bool) {
	var config apiserverv1.EncryptionConfiguration
	if yaml.Unmarshal(text, &config) != nil || len(config.Resources) != 1 {
		return nil, false
	}
	var services []pki.EncryptionKey
	providers := config.Resources[0].Providers
	for _, p := range providers {
		if p.KMS != nil {
			services = append(services, pki.EncryptionKey{Name: p.KMS.Name, Socket: strings.TrimPrefix(p.KMS.Endpoint, "unix://")})
		}
		if p.Secretbox == nil { // aescbc lists the same keys.
			continue
		}
		for _, key := range p.Secretbox.Keys {
			secret, err := base64.StdEncoding.DecodeString(key.Secret)
			if err != nil || len(secret) != 32 {
				return nil, false
			}
			keys = append(keys, pki.EncryptionKey{Name: key.Name, Key: pki.NewSecret(secret)})
		}
	}
	if len(services) > 0 && providers[0].KMS != nil {
		return append(services, keys...), true
	}
	return append(keys, services...), len(keys) > 0
}

func (m machine) trustsSeveralKeys() bool {
	return bytes.Count(m.files[components.ServicePubPath], []byte("-----BEGIN")) > 1
}

// rotatesWith reports whether two control planes trust each other's service account keys, as in an interrupted rotation.
func (m machine) rotatesWith(other machine) bool {
	trusts := func(a, b machine) bool {
		account, err := pki.OwnServiceAccount(b.files[components.ServiceKeyPath])
		return err == nil && bytes.Contains(a.files[components.ServicePubPath], account.PublicPEM)
	}
	return trusts(m, other) && trusts(other, m)
}
