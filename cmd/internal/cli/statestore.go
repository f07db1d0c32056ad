package cli

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"time"

	"filippo.io/age"
	"filippo.io/age/armor"
	"golang.org/x/crypto/ssh"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/backup"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/storage/state/bucket"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// ageVariable holds a private key that opens encrypted secrets, or the name of a file with some.
const ageVariable = "CLUSTERCTL_AGE_IDENTITY"

// openState opens the state where the spec says that it is. It reads and changes nothing.
func (o *clusterOptions) openState(ctx context.Context, c *spec.Cluster) (*state.Dir, error) {
	d := state.Open(c.File, c.Metadata.Name)
	d.Events = view.Notes(o.streams.Err, o.format)
	d.Earlier = specCheckout{ctx, c}.versions
	d.Sealed.Identities = sync.OnceValues(o.identities) // A key with a passphrase prompts once.
	if resumed := o.streams.resumed; resumed != nil {
		d.Sealed.Identities = resumed.identities
	}
	d.Sealed.Unencrypted = c.Spec.State.Unencrypted
	var err error
	if d.Sealed, err = sealedFor(c, d.Sealed, c.Spec.State.AgeRecipients); err != nil {
		return nil, err
	}
	if d, err = stateAt(ctx, c, d, c.Spec.State.S3); err != nil {
		return nil, err
	}
	return d, unmixRecipients(c, d)
}

// stateAt returns the state of d's cluster in a bucket, or in the directory if the bucket is nil.
func stateAt(ctx context.Context, c *spec.Cluster, d *state.Dir, b *spec.Bucket) (*state.Dir, error) {
	d = d.Local()
	if b == nil {
		return d, nil
	}
	store, err := bucket.Open(ctx, placeOf(c, b))
	if err != nil {
		return nil, err
	}
	store.Grace = 10 * time.Second // An interrupted run still has to save its state and its history.
	store.Warn = func(text string) { d.Events.Emit(event.Event{Kind: event.Warning, Text: text}) }
	d.Shared, d.URL = store, b.URL()
	return d, nil
}

// openCopies opens where backups go beside this machine; nil: nowhere. Nobody is asked yet.
func (o *clusterOptions) openCopies(c *spec.Cluster) (backup.Copies, error) {
	if c.Spec.Etcd.BackupBucket == nil {
		return nil, nil
	}
	return bucket.Open(o.ctx, placeOf(c, c.Spec.Etcd.BackupBucket))
}

func placeOf(c *spec.Cluster, b *spec.Bucket) bucket.Place {
	p := bucket.Place{Endpoint: b.Endpoint, Region: b.Region, Bucket: b.Bucket, Prefix: b.Prefix, ReadFile: spec.ReadText}
	if b.CAPath != "" {
		p.CAPath = c.Beside(b.CAPath)
	}
	return p
}

// identities reads the private keys from the environment.
func (o *clusterOptions) identities() ([]age.Identity, error) {
	value := strings.TrimSpace(os.Getenv(ageVariable))
	if value == "" {
		return nil, errors.New(ageVariable + " is not set")
	}
	text, from := []byte(value), ageVariable
	if !strings.HasPrefix(value, "AGE-SECRET-KEY-") && !strings.HasPrefix(value, "-----BEGIN ") && !strings.HasPrefix(value, "#") {
		var err error
		if text, err = spec.ReadFile(value, spec.MaxTextSize); err == nil && !isAgeFile(text) {
			text, err = spec.DecodeText(text)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", ageVariable, err)
		}
		from = value
	}
	if isAgeFile(text) {
		return nil, remedy.With(fmt.Errorf("the key file %s is encrypted with a passphrase, which is supported only for SSH keys", from),
			remedy.Do("set %s to the decrypted key, which this command prints", ageVariable).Run("age", "--decrypt", "FILE"))
	}
	var ids []age.Identity
	var err error
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("-----BEGIN ")) {
		if text, err = unlocked(text, from, o.secret); err != nil {
			return nil, err
		}
		var id age.Identity
		id, err = state.ParseSSHIdentity(text)
		ids = []age.Identity{id}
	} else {
		ids, err = age.ParseIdentities(bytes.NewReader(text))
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not a private key in SSH or \"age\" format: %w", from, hideKey(err))
	}
	return ids, nil
}

// isAgeFile reports whether age has encrypted a file, in its binary or its text format.
func isAgeFile(content []byte) bool {
	content = bytes.TrimSpace(content)
	return bytes.HasPrefix(content, []byte("age-encryption.org/")) || bytes.HasPrefix(content, []byte(armor.Header))
}

// unlocked returns an SSH private key without its passphrase, for which it asks. An agent is of no use: it signs, and does
// not decrypt.
func unlocked(text []byte, from string, ask func(prompt string) (string, error)) ([]byte, error) {
	_, err := ssh.ParseRawPrivateKey(text)
	if _, locked := errors.AsType[*ssh.PassphraseMissingError](err); !locked {
		return text, nil // what is wrong with it is said by who reads it
	}
	passphrase, err := ask(fmt.Sprintf("passphrase of %s: ", from))
	if errors.Is(err, errNoTerminal) {
		return nil, remedy.With(fmt.Errorf("the decryption key %s requires a passphrase, but no terminal is available for a prompt", from), remedy.Do("set %s to a key without a passphrase", ageVariable))
	}
	if err != nil {
		return nil, err
	}
	key, err := ssh.ParseRawPrivateKeyWithPassphrase(text, []byte(passphrase))
	if err != nil {
		return nil, remedy.With(fmt.Errorf("%s cannot be decrypted with this passphrase: %w", from, err), remedy.Do("run the command again with the correct passphrase"))
	}
	block, err := ssh.MarshalPrivateKey(key, "")
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(block), nil
}

// hideKey keeps the text of a damaged key out of messages: age quotes it.
func hideKey(err error) error {
	text := err.Error()
	if i := strings.IndexByte(text, '"'); i >= 0 {
		text = strings.TrimRight(text[:i], ": ")
	}
	return errors.New(strings.NewReplacer("error at line", "line", ": unknown identity type", " is not a recognized key").Replace(text))
}

// withStateOwner adds a remedy if err is about a state directory of another user.
func withStateOwner(err error) error {
	if denied, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(denied, fs.ErrPermission) && strings.Contains("/"+denied.Path+"/", "/.clusterctl/") {
		return remedy.With(err, remedy.Do("run the command as the user who owns the state directory, which is root for a local cluster"))
	}
	return err
}
