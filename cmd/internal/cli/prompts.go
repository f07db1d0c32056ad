package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"golang.org/x/term"

	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/provision/remedy"
)

// prompts are the questions that were asked, for all clusters of a command.
type prompts struct {
	streams   Streams    // the command's own, whatever a cluster's are
	asking    sync.Mutex // one question at a time
	passwords map[string]string
}

func (o *clusterOptions) prompts() *prompts {
	if o.asked == nil {
		o.asked = &prompts{streams: o.streams, passwords: map[string]string{}}
	}
	return o.asked
}

// sudoPasswordVariable holds the password for sudo, where the spec says that one is needed.
const sudoPasswordVariable = "CLUSTERCTL_SUDO_PASSWORD"

func (o *clusterOptions) sudoPassword(name string) (string, error) {
	if p := os.Getenv(sudoPasswordVariable); p != "" {
		return p, nil
	}
	asked := o.prompts()
	asked.asking.Lock()
	defer asked.asking.Unlock()
	if p, ok := asked.passwords[o.whose+name]; ok {
		return p, nil
	}
	p, err := readSecret(o.ctx, asked.streams, fmt.Sprintf("%ssudo password on %s: ", o.whose, name))
	if errors.Is(err, errNoTerminal) {
		return "", remedy.With(errors.New("sudo requires a password, but no terminal is available for a prompt"), remedy.Do("set %s", sudoPasswordVariable))
	}
	if err == nil {
		asked.passwords[o.whose+name] = p
	}
	return p, err
}

func (o *clusterOptions) passphrase(path string) ([]byte, error) {
	p, err := o.secret(fmt.Sprintf("passphrase of %s: ", path))
	if errors.Is(err, errNoTerminal) {
		return nil, remedy.With(errors.New("the key is encrypted, but no terminal is available for a passphrase prompt"), remedy.Do("add the key to an SSH agent").Run("ssh-add", path))
	}
	return []byte(p), err
}

// secondFactor asks what a server wants to know beside a key. Codes are good once: none is kept.
func (o *clusterOptions) secondFactor(name, question string) (string, error) {
	return o.secret(fmt.Sprintf("%s: %s ", name, question))
}

// secret asks for what is not shown and not kept.
func (o *clusterOptions) secret(prompt string) (string, error) {
	asked := o.prompts()
	asked.asking.Lock()
	defer asked.asking.Unlock()
	return readSecret(o.ctx, asked.streams, o.whose+prompt)
}

// errDeclined says that a person answered no.
var errDeclined = workflow.WithCode("declined", errors.New("not confirmed; nothing was changed"))

// confirm asks question, and returns nil when the answer is yes or assumeYes (--yes) is given.
// Without a terminal nobody can answer: then --yes is needed, and its absence is a UsageError.
func confirm(ctx context.Context, s Streams, question string, assumeYes bool) error {
	return ask(ctx, s, question+" [y/N] ", assumeYes, func(answer string) bool {
		answer = strings.ToLower(answer)
		return answer == "y" || answer == "yes"
	})
}

// confirmName is confirm for what cannot be undone: the answer is the cluster's name.
func confirmName(ctx context.Context, s Streams, question, name string, assumeYes bool) error {
	prompt := fmt.Sprintf("%s\nType the cluster's name, %s, to continue: ", question, name)
	return ask(ctx, s, prompt, assumeYes, func(answer string) bool { return answer == name })
}

func ask(ctx context.Context, s Streams, prompt string, assumeYes bool, good func(string) bool) error {
	if assumeYes {
		return nil
	}
	if !s.IsTerminal() {
		return workflow.WithCode("confirmation-required", &UsageError{remedy.With(errors.New("this change requires confirmation, but no terminal is available"),
			remedy.Do("review the plan, then pass --yes to apply it"))})
	}
	if _, err := io.WriteString(s.Err, prompt); err != nil {
		return err
	}
	answer, err := readLine(ctx, s.In)
	if err != nil {
		return err
	}
	if !good(strings.TrimSpace(answer)) {
		return errDeclined
	}
	return nil
}

// readLine reads a line or gives up when ctx is cancelled; the end of input is an empty line.
// A read from a terminal cannot be cancelled, so the goroutine stays until the process ends.
func readLine(ctx context.Context, in io.Reader) (string, error) {
	type result struct {
		line string
		err  error
	}
	done := make(chan result, 1)
	go func() {
		line, err := bufio.NewReader(in).ReadString('\n')
		if errors.Is(err, io.EOF) {
			err = nil
		}
		done <- result{line, err}
	}()
	select {
	case r := <-done:
		return r.line, r.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// errNoTerminal says that there is nobody to ask.
var errNoTerminal = errors.New("no terminal is available")

// readSecret asks for a line that is not shown. When ctx is cancelled the terminal shows again what is
// typed; the read itself ends with the process.
func readSecret(ctx context.Context, s Streams, prompt string) (string, error) {
	in, ok := s.In.(*os.File)
	if !ok || !s.IsTerminal() {
		return "", errNoTerminal
	}
	before, err := term.GetState(int(in.Fd()))
	if err != nil {
		return "", fmt.Errorf("cannot prompt for input on this terminal: %w", err)
	}
	if _, err := io.WriteString(s.Err, prompt); err != nil {
		return "", err
	}
	type result struct {
		text []byte
		err  error
	}
	done := make(chan result, 1)
	go func() {
		b, err := term.ReadPassword(int(in.Fd()))
		done <- result{b, err}
	}()
	select {
	case r := <-done:
		fmt.Fprintln(s.Err)
		return string(r.text), r.err
	case <-ctx.Done():
		fmt.Fprintln(s.Err)
		return "", errors.Join(ctx.Err(), term.Restore(int(in.Fd()), before))
	}
}
