package sshhost

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// advisedError gives an error the remedy that remedyOf returns.
type advisedError struct {
	err  error
	next remedy.Steps
}

func (e *advisedError) Error() string        { return e.err.Error() }
func (e *advisedError) Unwrap() error        { return e.err }
func (e *advisedError) remedy() remedy.Steps { return e.next }

// loginError says that the server took none of the keys.
type loginError struct {
	user    string
	offered []string
	invalid []string // why certificates among them are of no use
	err     error
}

func (e *loginError) Error() string {
	if len(e.invalid) > 0 {
		return fmt.Sprintf("login as %s refused: %s", e.user, strings.Join(e.invalid, "; "))
	}
	if len(e.offered) == 1 {
		return fmt.Sprintf("login as %s refused (key offered: %s)", e.user, e.offered[0])
	}
	// The cause can be that the server disconnected after too many keys.
	return fmt.Sprintf("login as %s refused (keys offered: %s); %v", e.user, strings.Join(e.offered, ", "), e.err)
}

func (e *loginError) Unwrap() error        { return e.err }
func (e *loginError) Is(target error) bool { return target == host.ErrKeysRefused }

func (e *loginError) remedy() remedy.Steps {
	if len(e.invalid) > 0 {
		return remedy.Do("request a new certificate from your SSH CA")
	}
	if len(e.offered) > 1 {
		return remedy.Do("set keyPath to the correct key, or add one of the offered keys to the user's authorized_keys").Then("also check the spec's user")
	}
	return remedy.Do("add the key to %s's authorized_keys on the host, or set keyPath to another key", e.user).Then("also check the spec's user")
}

// credentials is what one connecting may offer. Keys are offered in order, over several logins
// if the server hangs up in between; none is offered twice.
type credentials struct {
	keys  []ssh.Signer
	tried []bool
	last  ssh.PublicKey // the last one that was offered
	err   error         // a key that could not sign
	agent net.Conn
	order func([]ssh.Signer) []ssh.Signer // the most promising first

	began   time.Time    // of the login
	extend  func()       // begins the time of a login again: somebody has answered
	waiting bool         // for a person
	notice  func(string) // tells a person what is waited for
}

// credentials gathers the keys for this host: the one that the inventory names, or else the
// agent's and then its identities, or the user's default files.
func (h *Host) credentials() (*credentials, error) {
	c := &credentials{notice: func(text string) { h.o.Notice(h.name, text) }}
	held, agentErr := c.openAgent(h.agentSocket())
	var err error
	if h.ssh.KeyPath != "" {
		c.keys, err = h.keys.named(h.ssh.KeyPath, h.ssh.Certificates, held, agentErr)
		c.keys = append(c.keys, h.keys.revoked(h.ssh.KeyPath)...)
	} else {
		c.keys, err = h.keys.several(h.ssh, held, agentErr)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	// What is good may be found out on the bastion, while this waits.
	c.order = func(keys []ssh.Signer) []ssh.Signer { return h.keys.goodFirst(h.ssh.User, keys) }
	c.tried = make([]bool, len(c.keys))
	return c, nil
}

// agentSocket is where the agent for this host listens; empty: there is none (ssh_config(5), IdentityAgent).
func (h *Host) agentSocket() string {
	switch a := h.ssh.Agent; a {
	case "", "SSH_AUTH_SOCK":
		return h.o.AgentSocket
	case "none":
		return ""
	default:
		return h.o.expand(os.ExpandEnv(a))
	}
}

// remember lets the key that was accepted be the first to be offered from now on.
func (h *Host) remember(key ssh.PublicKey) {
	if key != nil {
		h.keys.setGood(h.ssh.User, ssh.FingerprintSHA256(key))
	}
}

// openAgent gives the agent's keys. They sign as long as the credentials are not closed.
func (c *credentials) openAgent(socket string) ([]ssh.Signer, error) {
	if socket == "" {
		return nil, errors.New("no SSH agent is configured")
	}
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to the SSH agent: %w", err)
	}
	signers, err := agent.NewClient(conn).Signers()
	if err != nil {
		_ = conn.Close() // the agent is of no use
		return nil, fmt.Errorf("cannot list the SSH agent's keys: %w", err)
	}
	c.agent = conn
	return signers, nil
}

func (c *credentials) close() {
	if c.agent != nil {
		_ = c.agent.Close() // nothing is under way
	}
}

// signers is the ssh.PublicKeysCallback: the keys not yet offered.
func (c *credentials) signers() ([]ssh.Signer, error) {
	var out []ssh.Signer
	for i, k := range c.keys {
		if !c.tried[i] {
			out = append(out, &offeredKey{Signer: k, creds: c, index: i})
		}
	}
	return c.order(out), nil
}

func (c *credentials) left() int {
	n := 0
	for _, t := range c.tried {
		if !t {
			n++
		}
	}
	return n
}

// refused is the error of a login that none of the offered keys opened.
func (c *credentials) refused(user string, err error) *loginError {
	out := &loginError{user: user, err: err}
	for i, k := range c.keys {
		if !c.tried[i] {
			continue
		}
		out.offered = append(out.offered, describe(k.PublicKey()))
		if why := invalid(k, user, time.Now()); why != "" {
			out.invalid = append(out.invalid, why)
		}
	}
	if out.offered == nil {
		out.offered = []string{"none"}
	}
	return out
}

// offeredKey notes that it was offered, and why it could not sign.
type offeredKey struct {
	ssh.Signer
	creds *credentials
	index int
}

// PublicKey is first called when the key is about to be offered.
func (k *offeredKey) PublicKey() ssh.PublicKey {
	k.creds.tried[k.index] = true
	k.creds.last = k.Signer.PublicKey()
	return k.creds.last
}

// SignWithAlgorithm may take long: a token wants to be touched, an agent asks.
func (k *offeredKey) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	name := describe(k.Signer.PublicKey())
	shown := make(chan struct{})
	notice := time.AfterFunc(noticeAfter, func() {
		defer close(shown)
		k.creds.notice("waiting for a signature with key " + name + ": touch the security key or approve the request in your SSH agent")
	})
	defer func() {
		if !notice.Stop() {
			<-shown
		}
	}()
	k.creds.waitForPerson()
	sig, err := sign(k.Signer, rand, data, algorithm)
	if err != nil {
		k.creds.err = fmt.Errorf("cannot sign the SSH login request with key %s: %w", name, err)
		if _, fromFile := errors.AsType[*KeyError](err); !fromFile {
			k.creds.err = &advisedError{err: k.creds.err, next: remedy.Do("unlock your SSH agent or security key and approve the login, or set keyPath to another key")}
		}
		return nil, err
	}
	k.creds.waitForServer()
	return sig, nil
}

// waitForPerson begins the time that somebody has to touch a token or to type a code.
func (c *credentials) waitForPerson() {
	c.waiting = true
	c.extend()
}

// waitForServer begins the time that a server has to answer.
func (c *credentials) waitForServer() {
	c.waiting = false
	c.extend()
}

// secondFactor answers what a server asks after it took a key (RFC 4256). Before that nobody is asked: a
// password would not be the remedy.
func (h *Host) secondFactor(creds *credentials) func(*ssh.ClientAuthContext) (ssh.AuthMethod, error) {
	const method = "keyboard-interactive"
	return func(at *ssh.ClientAuthContext) (ssh.AuthMethod, error) {
		if !slices.Contains(at.PartialSuccessMethods, "publickey") || !slices.Contains(at.AllowedMethods, method) || slices.Contains(at.TriedMethods, method) {
			return nil, nil
		}
		creds.waitForPerson() // also where nothing is asked: the question may be on somebody's phone
		return ssh.KeyboardInteractive(func(_, instruction string, questions []string, echos []bool) ([]string, error) {
			answers := make([]string, len(questions))
			for i, q := range questions {
				if h.o.Answer == nil {
					creds.err = &factorError{question: q, err: errors.New("cannot prompt for input")}
					return nil, creds.err
				}
				var err error
				if answers[i], err = h.o.Answer(h.name, strings.TrimSpace(instruction+" "+q)); err != nil {
					creds.err = &factorError{question: q, err: err}
					return nil, creds.err
				}
			}
			return answers, nil
		}), nil
	}
}

// factorError says that a server wants more than a key, and does not get it.
type factorError struct {
	question string
	err      error
}

func (e *factorError) Error() string {
	return fmt.Sprintf("the server accepted the key but requires a second factor (%q): %v", strings.TrimSpace(e.question), e.err)
}
func (e *factorError) Unwrap() error { return e.err }
func (e *factorError) remedy() remedy.Steps {
	return remedy.Do("run in a terminal, or use an account that requires only a key")
}
