package inputs

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"clusterctl/provision/remedy"
)

// commandKey is a private key that a program signs with: nobody else sees it.
type commandKey struct {
	ctx     context.Context // of the run that signs: crypto.Signer is given none
	public  crypto.PublicKey
	command []string
	dir     string      // relative paths begin here
	alone   *sync.Mutex // tokens take one login at a time
}

// Public returns the public half.
func (k commandKey) Public() crypto.PublicKey { return k.public }

// sha256Info is what stands before a SHA-256 digest that an RSA key signs (RFC 8017 section 9.2, note 1).
var sha256Info = []byte{0x30, 0x31, 0x30, 0x0d, 0x06, 0x09, 0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, 0x02, 0x01, 0x05, 0x00, 0x04, 0x20}

// signTimeout is for a person who has to touch a token.
const signTimeout = time.Minute

func (k commandKey) signed(digest, signature []byte) bool {
	switch public := k.public.(type) {
	case *rsa.PublicKey:
		return rsa.VerifyPKCS1v15(public, crypto.SHA256, digest, signature) == nil
	case *ecdsa.PublicKey:
		return ecdsa.VerifyASN1(public, digest, signature)
	}
	return false
}

// Sign gives the program a digest, and returns the signature that it writes.
func (k commandKey) Sign(_ io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	input := digest
	if _, ok := k.public.(*rsa.PublicKey); ok {
		if opts.HashFunc() != crypto.SHA256 {
			return nil, fmt.Errorf("internal error: RSA signing needs a SHA-256 digest, but got %v", opts.HashFunc())
		}
		input = slices.Concat(sha256Info, digest)
	}
	k.alone.Lock()
	defer k.alone.Unlock()
	ctx, cancel := context.WithTimeout(k.ctx, signTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, k.command[0], k.command[1:]...)
	cmd.WaitDelay = time.Second // for what it has started
	cmd.Dir, cmd.Stdin = k.dir, bytes.NewReader(input)
	signature, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(string(failed.Stderr)))
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("no response within %s", signTimeout)
	}
	if err == nil && !k.signed(digest, signature) {
		return nil, remedy.With(fmt.Errorf("signCommand %s returned an invalid signature", k.command[0]),
			remedy.Do("make sure that the command signs with the private key of the certificate in certPath"))
	}
	if err != nil {
		return nil, fmt.Errorf("signCommand %s: %w", k.command[0], err)
	}
	return signature, nil
}
