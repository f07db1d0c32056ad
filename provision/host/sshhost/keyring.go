package sshhost

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"

	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// KeyError says why a key cannot be used. It is final: nothing was sent to the host.
type KeyError struct {
	Path   string
	Reason string
	Remedy remedy.Steps
	Err    error
}

func (e *KeyError) Error() string {
	if e.Path == "" {
		return e.Reason
	}
	return fmt.Sprintf("key %s: %s", e.Path, e.Reason)
}

func (e *KeyError) Unwrap() error        { return e.Err }
func (e *KeyError) remedy() remedy.Steps { return e.Remedy }

// keyring reads key files. It asks for the passphrase of each once, and knows which key was
// last good for a login user.
type keyring struct {
	o Options

	opening sync.Mutex // one question at a time
	opened  map[string]ssh.Signer

	mu   sync.Mutex
	good map[string]string // user -> fingerprint
}

func newKeyring(o Options) *keyring {
	return &keyring{o: o, opened: make(map[string]ssh.Signer), good: make(map[string]string)}
}

func (r *keyring) setGood(user, fingerprint string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.good[user] = fingerprint
}

// goodFirst puts the key that was last good for the user in front.
func (r *keyring) goodFirst(user string, keys []ssh.Signer) []ssh.Signer {
	r.mu.Lock()
	good := r.good[user]
	r.mu.Unlock()
	i := slices.IndexFunc(keys, func(k ssh.Signer) bool { return fingerprint(k) == good })
	if i <= 0 {
		return keys
	}
	return slices.Concat(keys[i:i+1], keys[:i], keys[i+1:])
}

// fingerprint does not count as offering the key.
func fingerprint(k ssh.Signer) string {
	if o, ok := k.(*offeredKey); ok {
		k = o.Signer
	}
	return ssh.FingerprintSHA256(k.PublicKey())
}

// named gives the key that path names, behind its certificates: path is a private file, or a public one whose
// other half the agent has. held is what the agent holds, agentErr why it holds nothing.
func (r *keyring) named(path string, certificates []string, held []ssh.Signer, agentErr error) ([]ssh.Signer, error) {
	full := r.o.expand(path)
	key, err := r.key(path, full, held, agentErr)
	if err != nil {
		return nil, err
	}
	return r.certified(key, append([]string{certificateOf(full)}, certificates...), held), nil
}

func (r *keyring) key(path, full string, held []ssh.Signer, agentErr error) (ssh.Signer, error) {
	content, err := r.o.readFile(full)
	if err != nil {
		if pub := r.publicHalf(full); pub != nil && errors.Is(err, fs.ErrNotExist) {
			return agents(path, pub, held, agentErr) // the private half is in a token, or was moved into the agent
		}
		reason := err
		if cause, ok := errors.AsType[*fs.PathError](err); ok && cause.Path == path { // KeyError already names the file
			reason = cause.Err
		}
		return nil, &KeyError{Path: path, Reason: reason.Error(), Remedy: remedy.Do("check keyPath"), Err: err}
	}
	if pub, _, _, _, err := ssh.ParseAuthorizedKey(content); err == nil {
		if cert, ok := pub.(*ssh.Certificate); ok {
			pub = cert.Key
		}
		return agents(path, pub, held, agentErr)
	}
	return r.private(path, full, content, held, agentErr)
}

// agents gives the agent's key with that public half.
func agents(path string, pub ssh.PublicKey, held []ssh.Signer, agentErr error) (ssh.Signer, error) {
	if key := find(held, pub); key != nil {
		return key, nil
	}
	return nil, &KeyError{Path: path, Err: agentErr,
		Reason: "the private key is not available" + because(agentErr),
		Remedy: remedy.Do("add the private key with ssh-add, or set keyPath to the private key file")}
}

func (r *keyring) private(path, full string, content []byte, held []ssh.Signer, agentErr error) (ssh.Signer, error) {
	key, err := ssh.ParsePrivateKey(content)
	if err == nil {
		return key, nil
	}
	pub := r.publicHalf(full) // old PEM formats hold no public part in clear
	locked, isLocked := errors.AsType[*ssh.PassphraseMissingError](err)
	if isLocked && locked.PublicKey != nil {
		pub = locked.PublicKey
	}
	if pub != nil && (!isLocked || strings.HasPrefix(pub.Type(), "sk-")) {
		return agents(path, pub, held, agentErr) // a token's key, or of a kind that only ssh-agent knows
	}
	if !isLocked {
		return nil, &KeyError{Path: path, Reason: "unsupported or invalid key format (" + err.Error() + ")", Err: err,
			Remedy: remedy.Do("set keyPath to a private key in OpenSSH or PEM format").Then("for a hardware key, use its .pub file and an SSH agent")}
	}
	if key := find(held, pub); key != nil {
		return key, nil
	}
	if r.o.Passphrase == nil {
		return nil, &KeyError{Path: path, Err: err,
			Reason: "the key is encrypted and needs an SSH agent" + because(agentErr),
			Remedy: remedy.Do("start ssh-agent and run").Run("ssh-add", full)}
	}
	if pub == nil {
		return r.unlock(full, content)
	}
	return &lockedKey{pub: pub, unlock: func() (ssh.Signer, error) { return r.unlock(full, content) }}, nil
}

// because explains an agent that holds nothing.
func because(agentErr error) string {
	if agentErr == nil {
		return " (it is not loaded in the SSH agent)"
	}
	return " (" + agentErr.Error() + ")"
}

// publicHalf reads the .pub file beside a private one; nil when there is none.
func (r *keyring) publicHalf(path string) ssh.PublicKey {
	content, err := r.o.readFile(path + ".pub")
	if err != nil {
		return nil
	}
	pub, _, _, _, err := ssh.ParseAuthorizedKey(content)
	if err != nil {
		return nil
	}
	return pub
}

func find(held []ssh.Signer, pub ssh.PublicKey) ssh.Signer {
	if pub == nil {
		return nil
	}
	for _, k := range held {
		if bytes.Equal(k.PublicKey().Marshal(), pub.Marshal()) {
			return k
		}
	}
	return nil
}

// unlock decrypts a key file. It asks for the passphrase unless that was done before.
func (r *keyring) unlock(full string, content []byte) (ssh.Signer, error) {
	r.opening.Lock()
	defer r.opening.Unlock()
	if key, ok := r.opened[full]; ok {
		return key, nil
	}
	phrase, err := r.o.Passphrase(full)
	if advised, ok := errors.AsType[*remedy.Error](err); ok {
		return nil, &KeyError{Path: full, Reason: advised.Err.Error(), Err: err, Remedy: advised.Remedy}
	}
	if err != nil {
		return nil, &KeyError{Path: full, Reason: "read passphrase: " + err.Error(), Err: err}
	}
	key, err := ssh.ParsePrivateKeyWithPassphrase(content, phrase)
	if err != nil {
		return nil, &KeyError{Path: full, Reason: "decrypt: " + err.Error(), Err: err, Remedy: remedy.Do("enter the correct passphrase")}
	}
	r.opened[full] = key
	return key, nil
}

// defaultIdentities are what ssh offers of a user who names none (ssh_config(5), IdentityFile).
var defaultIdentities = []string{"~/.ssh/id_ed25519", "~/.ssh/id_ecdsa", "~/.ssh/id_rsa"}

// several gives the agent's keys and then those of the identities, or of the user's default files. Files
// that are not there are passed over.
func (r *keyring) several(s inventory.SSH, held []ssh.Signer, agentErr error) ([]ssh.Signer, error) {
	var keys []ssh.Signer
	if !s.IdentitiesOnly {
		keys = slices.Clone(held)
	}
	files := s.Identities
	var notes []string
	if agentErr != nil {
		notes = append(notes, agentErr.Error())
	}
	if len(files) == 0 {
		files = defaultIdentities
	}
	for _, file := range files {
		full := r.o.expand(file)
		found, err := r.named(full, s.Certificates, held, agentErr)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			notes = append(notes, err.Error())
		}
		for _, key := range found {
			if find(keys, key.PublicKey()) == nil {
				keys = append(keys, key)
			}
		}
	}
	slices.SortStableFunc(keys, func(a, b ssh.Signer) int { return cmp.Compare(place(a), place(b)) })
	if len(keys) == 0 {
		return nil, &KeyError{
			Reason: "no SSH key is available: " + strings.Join(append(notes, "no usable key file was found"), "; "),
			Remedy: remedy.Do("start ssh-agent and add a key with ssh-add, or set keyPath")}
	}
	return keys, nil
}

// place has certificates come before bare keys.
func place(k ssh.Signer) int {
	if certificateIn(k) != nil {
		return 0
	}
	return 1
}

// lockedKey is an encrypted key whose public half is known: it is decrypted only when the
// server would accept it.
type lockedKey struct {
	pub    ssh.PublicKey
	unlock func() (ssh.Signer, error)
}

func (k *lockedKey) PublicKey() ssh.PublicKey { return k.pub }

func (k *lockedKey) Sign(rand io.Reader, data []byte) (*ssh.Signature, error) {
	return k.SignWithAlgorithm(rand, data, "")
}

func (k *lockedKey) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	key, err := k.unlock()
	if err != nil {
		return nil, err
	}
	return sign(key, rand, data, algorithm)
}

// sign is what makes RSA keys sign with SHA-2 (RFC 8332).
func sign(key ssh.Signer, rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	if s, ok := key.(ssh.AlgorithmSigner); ok {
		return s.SignWithAlgorithm(rand, data, algorithm)
	}
	return key.Sign(rand, data)
}
