package inputs

import (
	"context"
	"crypto"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"clusterctl/pki"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// authority is where the spec names the files of an authority, and how the command line calls it.
type authority struct {
	field, flag string
	files       *spec.Authority // nil: it is made
}

func authorityOf(s *spec.Cluster, name pki.Authority) authority {
	all := s.Spec.PKI.Authorities
	return map[pki.Authority]authority{
		pki.ClusterCA:    {"cluster", "cluster", all.Cluster},
		pki.EtcdCA:       {"etcd", "etcd", all.Etcd},
		pki.FrontProxyCA: {"frontProxy", "front-proxy", all.FrontProxy},
	}[name]
}

// refuse says what is wrong with the spec's authority.
func (a authority) refuse(s *spec.Cluster, err error) error {
	return s.Refuse("spec.pki.authorities."+a.field, err)
}

// Own reads the authority that the spec names, with its key; nil where it names none.
func Own(s *spec.Cluster, name pki.Authority, now time.Time) (*pki.CA, error) {
	a := authorityOf(s, name)
	if a.files == nil {
		return nil, nil
	}
	cert, err := spec.ReadText(s.Beside(a.files.CertPath))
	if err != nil {
		return nil, a.refuse(s, err)
	}
	var ca pki.CA
	if len(a.files.SignCommand) > 0 {
		ca, err = pki.RemoteCA(name, cert, now)
	} else {
		var key []byte
		if key, err = spec.ReadText(s.Beside(a.files.KeyPath)); err == nil {
			ca, err = pki.OwnCA(name, cert, key, now)
		}
	}
	if err != nil {
		return nil, a.refuse(s, err)
	}
	return &ca, nil
}

// Reach has the commands that the spec names sign for authorities whose keys are remote, until ctx ends.
func Reach(ctx context.Context, s *spec.Cluster, secrets *pki.Secrets) {
	alone := new(sync.Mutex)
	for _, name := range pki.Authorities() {
		if a := authorityOf(s, name); a.files != nil && len(a.files.SignCommand) > 0 {
			secrets.Reach(name, func(public crypto.PublicKey) crypto.Signer {
				return commandKey{ctx: ctx, public: public, command: a.files.SignCommand, dir: filepath.Dir(s.File), alone: alone}
			})
		}
	}
}

// ownAll reads all authorities that the spec names.
func ownAll(s *spec.Cluster, now time.Time) ([]pki.CA, error) {
	var out []pki.CA
	for _, name := range pki.Authorities() {
		ca, err := Own(s, name, now)
		if err != nil {
			return nil, err
		}
		if ca == nil {
			continue
		}
		if err := ca.Apart(out...); err != nil {
			return nil, authorityOf(s, name).refuse(s, err)
		}
		out = append(out, *ca)
	}
	return out, nil
}

// keepsAuthorities refuses a spec that names another authority than the cluster has, while none is rotated. The files may
// be gone: the state has what is needed.
func keepsAuthorities(s *spec.Cluster, secrets *pki.Secrets) error {
	for _, name := range pki.Authorities() {
		a := authorityOf(s, name)
		if a.files == nil || secrets.Stage(pki.Material(name)) != pki.Idle {
			continue
		}
		cert, err := spec.ReadText(s.Beside(a.files.CertPath))
		if now := secrets.Signer(name); err == nil && (!now.Is(cert) || now.Remote() != (len(a.files.SignCommand) > 0)) {
			return a.refuse(s, remedy.With(fmt.Errorf("the CA in the spec differs from the one the cluster uses"), remedy.Do("to switch to the CA in the spec").Run("clusterctl", "certs", "rotate", s.Path, "--ca", a.flag)))
		}
	}
	return nil
}

// KMS is the key service that the spec names for Secrets; nil where it names none.
func KMS(s *spec.Cluster) *pki.EncryptionKey {
	if k := s.Spec.Kubernetes.KMS; k != nil {
		return &pki.EncryptionKey{Name: k.Name, Socket: k.SocketPath}
	}
	return nil
}

// keepsEncryption refuses a spec that wants Secrets encrypted by another service than they are, while no key is rotated. A
// service whose plugin listens elsewhere is the same.
func keepsEncryption(s *spec.Cluster, secrets *pki.Secrets) error {
	want, have := KMS(s), secrets.Encryption()[0]
	if want != nil {
		secrets.AskKMS(*want)
	} else {
		secrets.WithdrawKMS()
	}
	switch {
	case secrets.Stage(pki.EncryptionKeys) != pki.Idle, want == nil && have.Socket == "", want != nil && want.Name == have.Name:
		return nil
	}
	by, selected := "a key from the cluster state", "no KMS provider"
	if want != nil {
		selected = "the KMS provider " + want.Name
	}
	if have.Socket != "" {
		by = "the KMS provider " + have.Name
	}
	return s.Refuse("spec.kubernetes.kms", remedy.With(fmt.Errorf("the spec selects %s, but Secrets are still encrypted with %s", selected, by),
		remedy.Do("to re-encrypt them").Run("clusterctl", "certs", "rotate", s.Path, "--encryption-key")))
}
