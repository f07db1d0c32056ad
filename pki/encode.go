package pki

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/provision/fanout"
	"clusterctl/provision/remedy"
)

// The versions of the stored form. The first says all of a cluster where nothing was ever rotated; it is written for
// such a one, so that programs which know no other can continue with it.
const (
	formatPlain   = 1
	formatRotated = 2
)

const encryptionKeySize = 32

// The stored form. It is the only place where secrets are plain text in a struct, and none of
// these types leaves this file.
type (
	storedSecrets struct {
		Format         int                `json:"format"`
		ClusterUID     string             `json:"clusterUID"`
		EtcdToken      string             `json:"etcdToken"`
		Authorities    []storedPair       `json:"authorities"` // those that sign
		ServiceAccount string             `json:"serviceAccountKey"`
		Encryption     storedEncryption   `json:"encryptionKey"`
		Others         []storedGeneration `json:"otherGenerations,omitempty"`
		Ending         []Material         `json:"endingRotations,omitempty"` // at stage Dropped
		TakenBack      []Material         `json:"takenBack,omitempty"`       // of these, those whose way back that was
		Turns          int                `json:"turns,omitempty"`
		TokensSince    time.Time          `json:"tokensSince,omitzero"`
		Announced      bool               `json:"announced,omitempty"`
		KeyAnnounced   bool               `json:"serviceAccountKeyAnnounced,omitempty"`
		Leaves         []storedPair       `json:"leaves"`
	}
	storedPair struct {
		Host  string `json:"host,omitempty"`
		Name  string `json:"name,omitempty"`
		Cert  string `json:"cert"`
		Key   string `json:"key"`
		Renew bool   `json:"renew,omitempty"`
		// Voucher is what an authority got from the one before it.
		Voucher string `json:"voucher,omitempty"`
		// Next are the certificates that follow it, without host and name.
		Next []storedPair `json:"next,omitempty"`
	}
	storedEncryption struct {
		Name   string `json:"name"`
		Key    []byte `json:"key"`
		Socket string `json:"socket,omitempty"`
	}
	// storedGeneration is one that does not sign.
	storedGeneration struct {
		Of     Material `json:"of"`
		Is     string   `json:"is"`             // next, previous or dropped
		Name   string   `json:"name,omitempty"` // of an encryption key
		Cert   []byte   `json:"cert,omitempty"` // PEM
		Key    []byte   `json:"key,omitempty"`  // PEM, or an encryption key
		Socket string   `json:"socket,omitempty"`
		// Voucher is what an authority got from the one before it.
		Voucher []byte `json:"voucher,omitempty"`
	}
)

// store gives what there is beside the generation that signs, each in the form that one gets.
func (g *generations[T]) store(of Material, form func(T) storedGeneration) []storedGeneration {
	var out []storedGeneration
	for _, part := range []struct {
		is  string
		all []T
	}{{"dropped", g.dropped}, {"previous", g.previous}, {"next", g.next}} {
		for _, v := range part.all {
			stored := form(v)
			stored.Of, stored.Is = of, part.is
			out = append(out, stored)
		}
	}
	return out
}

// restore takes what store gave out of the stored form.
func (g *generations[T]) restore(of Material, in storedSecrets, read func(storedGeneration) (T, error)) error {
	for _, stored := range in.Others {
		if stored.Of != of {
			continue
		}
		v, err := read(stored)
		if err != nil {
			return fmt.Errorf("%s generation: %w", stored.Is, err)
		}
		switch {
		case stored.Is == "dropped":
			g.dropped = append(g.dropped, v)
		case stored.Is == "previous":
			g.previous = append(g.previous, v)
		case stored.Is == "next" && g.next == nil:
			g.next = []T{v}
		default:
			return fmt.Errorf("the rotation record of the %s has a duplicate or unknown entry", of.Title())
		}
	}
	g.ending, g.back = slices.Contains(in.Ending, of), slices.Contains(in.TakenBack, of)
	return nil
}

// Encode gives the stored form, with all secrets in plain text: for a file that only its owner
// may read. Equal secrets give equal bytes.
func (s *Secrets) Encode() ([]byte, error) {
	out := storedSecrets{
		Format:         formatPlain,
		ClusterUID:     s.uid,
		EtcdToken:      s.etcdToken,
		ServiceAccount: string(s.serviceAccount.current.KeyPEM.Reveal()),
		Encryption:     storedEncryption{s.encryption.current.Name, s.encryption.current.Key.Reveal(), s.encryption.current.Socket},
		Turns:          s.turns,
		TokensSince:    s.tokensSince,
		Announced:      s.announced,
		KeyAnnounced:   s.ServiceAccountKeyAnnounced(),
		Leaves:         make([]storedPair, 0, len(s.leaves)),
	}
	for _, name := range Authorities() {
		ca := s.Signer(name)
		out.Authorities = append(out.Authorities, storedPair{
			Name: string(name), Cert: string(ca.CertPEM), Key: string(ca.KeyPEM.Reveal()), Voucher: string(ca.voucher),
		})
		out.Others = append(out.Others, s.authorities[name].store(Material(name), func(c CA) storedGeneration {
			return storedGeneration{Cert: c.CertPEM, Key: c.KeyPEM.Reveal(), Voucher: c.voucher}
		})...)
	}
	out.Others = append(out.Others, s.serviceAccount.store(ServiceAccountKeys, func(k ServiceAccount) storedGeneration {
		return storedGeneration{Key: k.KeyPEM.Reveal()}
	})...)
	out.Others = append(out.Others, s.encryption.store(EncryptionKeys, func(k EncryptionKey) storedGeneration {
		return storedGeneration{Name: k.Name, Key: k.Key.Reveal(), Socket: k.Socket}
	})...)
	for _, key := range s.sortedKeys() {
		l := s.leaves[key]
		stored := storedPair{Host: l.Host, Name: l.Name, Cert: string(l.CertPEM), Key: string(l.KeyPEM.Reveal()), Renew: l.renew}
		for _, next := range l.next {
			stored.Next = append(stored.Next, storedPair{Cert: string(next.CertPEM), Key: string(next.KeyPEM.Reveal())})
		}
		out.Leaves = append(out.Leaves, stored)
	}
	for _, m := range Materials() {
		if s.Stage(m) == Dropped {
			out.Ending = append(out.Ending, m)
		}
		if s.TakenBack(m) {
			out.TakenBack = append(out.TakenBack, m)
		}
	}
	if len(out.Others)+len(out.Ending)+out.Turns > 0 {
		out.Format = formatRotated
	}
	data, err := json.MarshalIndent(out, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("cannot encode secrets: %w", err)
	}
	return append(data, '\n'), nil
}

// NewerError is a stored form that only a later program reads. Nothing is wrong with it.
type NewerError struct{ Format int }

func (e *NewerError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *NewerError) Explain() remedy.Problems {
	return remedy.Problems{remedy.Problemf("written by a newer clusterctl (file format version %d; the newest supported is %d)", e.Format, formatRotated).
		With(remedy.Do("use a newer release of clusterctl"))}
}

// Decode reads what Encode wrote and refuses anything that is damaged or incomplete, and with a *NewerError what a
// later program wrote. Its errors hold no part of the data.
func Decode(data []byte) (*Secrets, error) {
	var in storedSecrets
	if err := json.Unmarshal(data, &in); err != nil {
		return nil, fmt.Errorf("cannot decode secrets: %w", withoutValue(err))
	}
	if in.Format > formatRotated {
		return nil, &NewerError{in.Format}
	}
	if in.Format < formatPlain {
		return nil, errors.New("decode secrets: the format version is missing")
	}
	s, err := in.secrets()
	if err != nil {
		return nil, fmt.Errorf("cannot decode secrets: %w", err)
	}
	return s, nil
}

// withoutValue takes the offending value out of a JSON error: it may be a part of a key.
func withoutValue(err error) error {
	var wrongType *json.UnmarshalTypeError
	if errors.As(err, &wrongType) {
		return fmt.Errorf("field %s has the wrong type", wrongType.Field)
	}
	var syntax *json.SyntaxError
	if errors.As(err, &syntax) {
		return fmt.Errorf("invalid JSON at byte %d", syntax.Offset)
	}
	return errors.New("unexpected JSON structure")
}

func (in storedSecrets) secrets() (*Secrets, error) {
	if in.ClusterUID == "" || in.EtcdToken == "" {
		return nil, errors.New("cluster identity is missing")
	}
	for _, g := range in.Others {
		if !slices.Contains(Materials(), g.Of) || g.Of == Leaves {
			return nil, errors.New("a stored key has an unknown type")
		}
	}
	s := &Secrets{uid: in.ClusterUID, etcdToken: in.EtcdToken, turns: in.Turns, tokensSince: in.TokensSince, announced: in.Announced, keyAnnounced: in.KeyAnnounced, renewal: renewal(slices.Contains(in.Ending, Leaves))}
	err := s.readEncryption(in)
	if err != nil {
		return nil, err
	}
	if s.serviceAccount.current, err = readServiceAccount(NewSecret(in.ServiceAccount)); err != nil {
		return nil, err
	}
	if err := s.serviceAccount.restore(ServiceAccountKeys, in, func(g storedGeneration) (ServiceAccount, error) {
		return readServiceAccount(NewSecret(g.Key))
	}); err != nil {
		return nil, err
	}
	if s.authorities, err = readAuthorities(in); err != nil {
		return nil, err
	}
	s.leaves, err = readLeaves(in.Leaves)
	return s, err
}

func (s *Secrets) readEncryption(in storedSecrets) (err error) {
	read := func(in storedEncryption) (EncryptionKey, error) {
		if in.Name == "" || in.Socket == "" && len(in.Key) != encryptionKeySize {
			return EncryptionKey{}, errors.New("the stored encryption key for Kubernetes Secrets is missing or damaged")
		}
		return EncryptionKey{Name: in.Name, Key: NewSecret(in.Key), Socket: in.Socket}, nil
	}
	if s.encryption.current, err = read(in.Encryption); err != nil {
		return err
	}
	return s.encryption.restore(EncryptionKeys, in, func(g storedGeneration) (EncryptionKey, error) {
		return read(storedEncryption{g.Name, g.Key, g.Socket})
	})
}

func readAuthorities(in storedSecrets) (map[Authority]*generations[CA], error) {
	read := func(name Authority, cert, key, voucher []byte, used bool) (CA, error) {
		ca, err := readCA(name, cert, NewSecret(key))
		ca.voucher = voucher
		if err == nil && used && ca.KeyPEM.Empty() {
			err = fmt.Errorf("%s: private key is missing", name)
		}
		return ca, err
	}
	out := make(map[Authority]*generations[CA], len(in.Authorities))
	for _, p := range in.Authorities {
		ca, err := read(Authority(p.Name), []byte(p.Cert), []byte(p.Key), []byte(p.Voucher), true)
		if err != nil {
			return nil, err
		}
		g := &generations[CA]{current: ca}
		if err := g.restore(Material(ca.Name), in, func(s storedGeneration) (CA, error) {
			return read(ca.Name, s.Cert, s.Key, s.Voucher, s.Is != "dropped")
		}); err != nil {
			return nil, err
		}
		out[ca.Name] = g
	}
	for _, name := range Authorities() {
		if _, ok := out[name]; !ok {
			return nil, fmt.Errorf("the %s is missing", name.Title())
		}
	}
	return out, nil
}

func readLeaves(pairs []storedPair) (map[leafKey]Leaf, error) {
	leaves := make([]Leaf, len(pairs))
	err := fanout.Compute(pairs, func(i int, p storedPair) error {
		l, err := readLeaf(p.Host, p.Name, []byte(p.Cert), NewSecret(p.Key))
		l.renew = p.Renew
		for _, n := range p.Next {
			next, nextErr := readLeaf(p.Host, p.Name, []byte(n.Cert), NewSecret(n.Key))
			l.next, err = append(l.next, next), errors.Join(err, nextErr)
		}
		leaves[i] = l
		return err
	})
	if err != nil {
		return nil, err
	}
	out := make(map[leafKey]Leaf, len(pairs))
	for _, l := range leaves {
		out[leafKey{l.Host, l.Name}] = l
	}
	return out, nil
}
