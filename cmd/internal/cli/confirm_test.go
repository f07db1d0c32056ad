package cli

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"io"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
)

// terminalIn and terminalOut say that they are terminals.
type (
	terminalIn  struct{ io.Reader }
	terminalOut struct{ bytes.Buffer }
)

func (terminalIn) IsTerminal() bool   { return true }
func (*terminalOut) IsTerminal() bool { return true }

func onTerminal(in io.Reader) (Streams, *terminalOut) {
	errOut := new(terminalOut)
	return Streams{In: terminalIn{in}, Out: io.Discard, Err: errOut}, errOut
}

func TestConfirmOnTerminal(t *testing.T) {
	for answer, want := range map[string]error{
		"y\n": nil, "Yes\n": nil, " yes \n": nil, "y": nil,
		"n\n": errDeclined, "\n": errDeclined, "": errDeclined, "yeah\n": errDeclined,
	} {
		s, errOut := onTerminal(strings.NewReader(answer))
		if err := confirm(t.Context(), s, "Change 3 hosts?", false); !errors.Is(err, want) {
			t.Errorf("answer %q: error %v, want %v", answer, err, want)
		}
		if got := errOut.String(); got != "Change 3 hosts? [y/N] " {
			t.Errorf("question = %q", got)
		}
	}
}

func TestConfirmNameTakesOnlyTheExactName(t *testing.T) {
	for answer, want := range map[string]error{"dev\n": nil, "Dev\n": errDeclined, "yes\n": errDeclined, "\n": errDeclined} {
		s, errOut := onTerminal(strings.NewReader(answer))
		if err := confirmName(t.Context(), s, "Destroy it?", "dev", false); !errors.Is(err, want) {
			t.Errorf("answer %q: error %v, want %v", answer, err, want)
		}
		if !strings.Contains(errOut.String(), "dev") {
			t.Errorf("question %q does not tell the name", errOut.String())
		}
	}
}

func TestConfirmWithoutTerminalNeedsYes(t *testing.T) {
	var errOut bytes.Buffer
	s := Streams{In: strings.NewReader("y\n"), Out: io.Discard, Err: &errOut}
	err := confirm(t.Context(), s, "Change?", false)
	if _, ok := errors.AsType[*UsageError](err); !ok || !strings.HasSuffix(err.Error(), "; review the plan, then pass --yes to apply it") {
		t.Errorf("error %v, want a UsageError that tells of --yes", err)
	}
	if err := confirm(t.Context(), s, "Change?", true); err != nil {
		t.Errorf("with --yes: %v", err)
	}
	if errOut.Len() > 0 {
		t.Errorf("asked %q where nobody can answer", errOut.String())
	}
}

func TestSecretsThatNobodyCanTypeAreTakenFromElsewhere(t *testing.T) {
	t.Setenv("CLUSTERCTL_SUDO_PASSWORD", "")
	o := &clusterOptions{ctx: t.Context(), streams: Streams{In: strings.NewReader("secret\n"), Out: io.Discard, Err: io.Discard}}
	if _, err := o.sudoPassword("cp-1"); err == nil || !strings.HasSuffix(err.Error(), "; set CLUSTERCTL_SUDO_PASSWORD") {
		t.Errorf("sudo's password: %v", err)
	}
	if _, err := o.passphrase("/home/jo/.ssh/id"); err == nil || !strings.HasSuffix(err.Error(), "; add the key to an SSH agent: ssh-add /home/jo/.ssh/id") {
		t.Errorf("a key's passphrase: %v", err)
	}
}

// TestAKeyForTheStateIsOpenedWithItsPassphrase, and what is wrong with that is not taken for a damaged state.
func TestAKeyForTheStateIsOpenedWithItsPassphrase(t *testing.T) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	block, err := ssh.MarshalPrivateKeyWithPassphrase(private, "", []byte("right"))
	if err != nil {
		t.Fatal(err)
	}
	for typed, want := range map[string]string{
		"right": "", "wrong": "; run the command again with the correct passphrase", "": "; set CLUSTERCTL_AGE_IDENTITY to a key without a passphrase",
	} {
		text, err := unlocked(pem.EncodeToMemory(block), "id", func(string) (string, error) {
			if typed == "" {
				return "", errNoTerminal
			}
			return typed, nil
		})
		if want != "" {
			if err == nil || !strings.HasSuffix(err.Error(), want) {
				t.Errorf("%q: error %v, want %q", typed, err, want)
			}
			continue
		}
		key, err := ssh.ParseRawPrivateKey(text)
		if k, ok := key.(*ed25519.PrivateKey); !ok || err != nil || !public.Equal(k.Public()) {
			t.Errorf("key %T, error %v", key, err)
		}
	}
}

func TestConfirmEndsWhenInterrupted(t *testing.T) {
	in, keep := io.Pipe() // nobody types
	defer keep.Close()
	s, _ := onTerminal(in)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := confirm(ctx, s, "Change?", false); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v, want Canceled", err)
	}
}

func TestChooseHasNoDefault(t *testing.T) {
	for answer, want := range map[string]int{"1\n": 0, " 2 \n": 1, "\n": -1, "y\n": -1, "0\n": -1, "3\n": -1} {
		s, errOut := onTerminal(strings.NewReader(answer))
		got, err := choose(t.Context(), s, "Which?", []string{"new", "old"})
		if errors.Is(err, errDeclined) {
			got = -1
		}
		if got != want || errOut.String() != "Which?\n  1. new\n  2. old\nType a number to continue: " {
			t.Errorf("answer %q to %q: choice %d, error %v", answer, errOut.String(), got, err)
		}
	}
}
