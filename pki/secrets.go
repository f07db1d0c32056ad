package pki

import (
	"crypto"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"time"
)

// Options are the choices that hold for the cluster's life.
type Options struct {
	Cluster   string         // name of the cluster
	Algorithm Algorithm      // of the authorities and the service-account key; empty: ecdsa
	Own       []CA           // authorities that somebody else made, see OwnCA; the others are made
	KMS       *EncryptionKey // a key service for Secrets; nil: a key is made
}

// Secrets is all key material of one cluster as one value. What New made changes by a rotation alone, see Introduce;
// leaves are issued by Ensure. It is printed as ***, and stored by Encode and Decode alone. It is safe for concurrent
// reading; what changes it must not run beside anything else.
type Secrets struct {
	uid            string
	etcdToken      string
	authorities    map[Authority]*generations[CA]
	serviceAccount generations[ServiceAccount]
	encryption     generations[EncryptionKey]
	renewal        renewal
	turns          int       // how often a rotation changed them
	tokensSince    time.Time // see TokensSince
	announced      bool      // see Announce
	keyAnnounced   bool      // see AnnounceServiceAccountKey
	leaves         map[leafKey]Leaf
}

type leafKey struct{ host, name string }

// ServiceAccount is the key that signs service-account tokens, and those that verify them. They are the same on all
// control planes, or tokens of one are refused by another.
type ServiceAccount struct {
	KeyPEM    Secret
	PublicPEM []byte // one block for each generation

	public crypto.PublicKey
}

// EncryptionKey encrypts Secrets in etcd; it is the same on all control planes. Its name is part
// of every value that is written with it, so another key must have another name.
type EncryptionKey struct {
	Name   string
	Key    Secret // 32 bytes: AES-256 for aescbc, and what secretbox takes
	Socket string // of a key service's plugin, which has the key; empty: Key is it
}

// New makes a cluster's secrets, without any leaf. It is called once in a cluster's life; the
// result must be stored before the first host sees a part of it.
func New(opts Options, now time.Time, rand io.Reader) (*Secrets, error) {
	alg := opts.Algorithm.orDefault()
	var b [16 + 8]byte
	if _, err := io.ReadFull(rand, b[:]); err != nil {
		return nil, fmt.Errorf("cannot read random data to generate the cluster's keys: %w", err)
	}
	s := &Secrets{
		uid:         uuid(b[:16]),
		etcdToken:   opts.Cluster + "-" + hex.EncodeToString(b[16:]),
		authorities: make(map[Authority]*generations[CA], 3),
		leaves:      make(map[leafKey]Leaf),
	}
	var err error
	if opts.KMS != nil {
		s.encryption.current = *opts.KMS
	} else if s.encryption.current, err = newEncryptionKey(rand); err != nil {
		return nil, err
	}
	for _, own := range opts.Own {
		s.authorities[own.Name] = &generations[CA]{current: own}
	}
	for _, name := range Authorities() {
		if s.authorities[name] != nil {
			continue
		}
		ca, err := newCA(name, alg, now, rand)
		if err != nil {
			return nil, fmt.Errorf("cannot generate the %s: %w", name.Title(), err)
		}
		s.authorities[name] = &generations[CA]{current: ca}
	}
	if s.serviceAccount.current, err = newServiceAccount(alg, rand); err != nil {
		return nil, err
	}
	return s, nil
}

func newEncryptionKey(rand io.Reader) (EncryptionKey, error) {
	var b [4 + encryptionKeySize]byte
	if _, err := io.ReadFull(rand, b[:]); err != nil {
		return EncryptionKey{}, fmt.Errorf("cannot read random data to generate an encryption key: %w", err)
	}
	return EncryptionKey{Name: "key-" + hex.EncodeToString(b[:4]), Key: NewSecret(b[4:])}, nil
}

func newServiceAccount(alg Algorithm, rand io.Reader) (ServiceAccount, error) {
	key, err := alg.generate(rand)
	if err != nil {
		return ServiceAccount{}, fmt.Errorf("cannot generate service-account key: %w", err)
	}
	keyPEM, err := encodeKey(key)
	if err != nil {
		return ServiceAccount{}, err
	}
	return readServiceAccount(keyPEM)
}

func readServiceAccount(keyPEM Secret) (ServiceAccount, error) {
	key, err := decodeKey(keyPEM)
	if err != nil {
		return ServiceAccount{}, fmt.Errorf("service-account key: %w", err)
	}
	public, err := encodePublic(key.Public())
	if err != nil {
		return ServiceAccount{}, err
	}
	return ServiceAccount{KeyPEM: keyPEM, PublicPEM: public, public: key.Public()}, nil
}

// uuid writes 16 random bytes as a version 4 UUID (RFC 9562 section 5.4).
func uuid(b []byte) string {
	u := [16]byte(b)
	u[6] = u[6]&0x0f | 0x40
	u[8] = u[8]&0x3f | 0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}

// ClusterUID tells this cluster from another of the same name.
func (s *Secrets) ClusterUID() string { return s.uid }

// Turns is how often a rotation has changed the keys: of two states of a cluster the one with more is newer.
func (s *Secrets) Turns() int { return s.turns }

// EtcdToken is etcd's --initial-cluster-token: members of two clusters never mix up. Not a secret.
func (s *Secrets) EtcdToken() string { return s.etcdToken }

// Signer gives the generation of an authority that signs: for what issues certificates. Whoever verifies them needs
// Trusted.
func (s *Secrets) Signer(name Authority) CA { return s.authorities[name].current }

// Trusted gives the certificates of all generations of an authority that are trusted, as PEM: for trust files and clients.
// Those above them are not among them: whoever else these vouch for would be let in, too. The order stays during a rotation.
func (s *Secrets) Trusted(name Authority) []byte { return certificates(s.authorities[name].trusted()) }

// Chains is Trusted with the certificates above each: for pods and people, whose programs may want them all to accept a server
// (OpenSSL, X509_V_FLAG_PARTIAL_CHAIN). Nobody is let in by them.
func (s *Secrets) Chains(name Authority) []byte {
	var out []byte
	for _, ca := range s.authorities[name].trusted() {
		out = append(out, ca.CertPEM...)
	}
	return out
}

// Roots gives what is in the trust files of those who read them only when they start, as PEM: Trusted, but for an authority
// that the one before it vouches for.
func (s *Secrets) Roots(name Authority) []byte {
	all := s.authorities[name].trusted()
	if len(all) > 1 && len(all[1].voucher) > 0 {
		all = all[:1]
	}
	return certificates(all)
}

// Known gives the certificates of all generations that an authority ever had, as PEM: a host that was off for long
// still has an old one, and is the cluster's.
func (s *Secrets) Known(name Authority) []byte {
	g := s.authorities[name]
	return certificates(slices.Concat(g.dropped, g.trusted()))
}

func certificates(authorities []CA) []byte {
	var out []byte
	for _, ca := range authorities {
		out = append(out, ca.Alone()...)
	}
	return out
}

// ServiceAccount gives the key that signs service-account tokens, and the public keys of all generations that verify
// them.
func (s *Secrets) ServiceAccount() ServiceAccount {
	out := s.serviceAccount.current
	out.PublicPEM = nil
	for _, k := range s.serviceAccount.trusted() {
		out.PublicPEM = append(out.PublicPEM, k.PublicPEM...)
	}
	return out
}

// Encryption gives the keys for Secrets in etcd: the first one writes, all of them read.
func (s *Secrets) Encryption() []EncryptionKey {
	return slices.Concat([]EncryptionKey{s.encryption.current}, s.encryption.next, s.encryption.previous)
}

// EncryptionNames are the names of all keys that Secrets in etcd were ever encrypted with: a backup may need any.
func (s *Secrets) EncryptionNames() []string {
	var out []string
	for _, k := range slices.Concat(s.Encryption(), s.encryption.dropped) {
		out = append(out, k.Name)
	}
	return out
}

// Leaf finds an issued certificate; host is empty for those that all hosts share.
func (s *Secrets) Leaf(host, name string) (Leaf, bool) {
	l, ok := s.leaves[leafKey{host, name}]
	return l, ok
}

// Clone gives a value that changes apart from s: a plan issues on a clone.
func (s *Secrets) Clone() *Secrets {
	c := *s
	c.leaves = maps.Clone(s.leaves)
	c.authorities = maps.Clone(s.authorities)
	for name, g := range c.authorities {
		own := *g
		c.authorities[name] = &own
	}
	return &c
}

func (Secrets) String() string               { return hidden }
func (Secrets) GoString() string             { return hidden }
func (Secrets) Format(f fmt.State, _ rune)   { io.WriteString(f, hidden) }
func (Secrets) LogValue() slog.Value         { return slog.StringValue(hidden) }
func (Secrets) MarshalJSON() ([]byte, error) { return []byte(`"` + hidden + `"`), nil }
