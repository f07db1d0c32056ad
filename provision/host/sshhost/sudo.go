package sshhost

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"

	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// secret is text that must not be seen: whatever prints it prints ***. It is held by a
// function, because fmt looks into fields without asking for their String.
type secret struct{ reveal func() string }

func newSecret(text string) secret { return secret{reveal: func() string { return text }} }

func (s secret) isSet() bool { return s.reveal != nil }

func (secret) String() string               { return "***" }
func (s secret) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(s.String())) }
func (s secret) LogValue() slog.Value       { return slog.StringValue(s.String()) }
func (secret) MarshalJSON() ([]byte, error) { return []byte(`"***"`), nil }

// sudoPassword asks for the password once.
type sudoPassword struct {
	mu    sync.Mutex
	asked bool
	value secret
	err   error
}

// password gives the password for sudo.
func (h *Host) password() (secret, error) {
	h.sudo.mu.Lock()
	defer h.sudo.mu.Unlock()
	if h.sudo.asked {
		return h.sudo.value, h.sudo.err
	}
	h.sudo.asked = true
	var value string
	var err error
	if h.o.SudoPassword != nil {
		value, err = h.o.SudoPassword(h.name)
	}
	switch {
	case err != nil:
		h.sudo.err = passwordError(err)
	case value == "":
		h.sudo.err = &privilegeError{reason: "sudo needs a password and none was given",
			next: remedy.Do("set CLUSTERCTL_SUDO_PASSWORD or run in a terminal to enter the password")}
	default:
		h.sudo.value = newSecret(value)
	}
	return h.sudo.value, h.sudo.err
}

// passwordError reports that the sudo password could not be obtained. It keeps the prompt's remedy separate from the cause.
func passwordError(err error) *privilegeError {
	if advised, ok := errors.AsType[*remedy.Error](err); ok {
		return &privilegeError{reason: advised.Err.Error(), next: advised.Remedy}
	}
	reason := fmt.Sprintf("cannot read the sudo password from the terminal: %v", err)
	if errors.Is(err, io.EOF) {
		reason = "no sudo password was entered at the prompt"
	}
	return &privilegeError{reason: reason, next: remedy.Do("try again and type the password, or set CLUSTERCTL_SUDO_PASSWORD")}
}

// privilegeError says why sudo did not make us root.
type privilegeError struct {
	reason string
	next   remedy.Steps
}

func (e *privilegeError) Error() string        { return e.reason }
func (e *privilegeError) Unwrap() error        { return host.ErrPrivilege }
func (e *privilegeError) remedy() remedy.Steps { return e.next }

// sudoRefusal explains why a command under sudo never began. stderr is what sudo said in the
// C locale.
func sudoRefusal(user string, askedAgain bool, stderr []byte) error {
	said := string(bytes.TrimSpace(stderr))
	switch {
	case askedAgain:
		return &privilegeError{reason: "sudo does not accept the password of " + user,
			next: remedy.Do("check CLUSTERCTL_SUDO_PASSWORD")}
	case bytes.Contains(stderr, []byte("you must have a tty")):
		return &privilegeError{reason: "sudo requires a terminal (requiretty)",
			next: remedy.Do("add to sudoers: Defaults:%s !requiretty", user)}
	case bytes.Contains(stderr, []byte("password is required")),
		bytes.Contains(stderr, []byte("interactive authentication is required")): // sudo-rs (src/common/error.rs)
		return &privilegeError{reason: "sudo needs a password",
			next: remedy.Do("set the host's sudoPassword to true in the spec and export CLUSTERCTL_SUDO_PASSWORD").
				Then("or add this line to sudoers: %s ALL=(ALL) NOPASSWD: ALL", user).
				Then("for a host that has left the spec, set spec.provider.ssh.sudoPassword")}
	case bytes.Contains(stderr, []byte("password is expired")), bytes.Contains(stderr, []byte("Password expired")):
		return &privilegeError{reason: "sudo refuses " + user + ", whose account or password has expired", next: renewPassword(user)}
	case said == "":
		said = "no reason given"
	}
	return &privilegeError{reason: fmt.Sprintf("sudo failed for user %s: %s", user, said),
		next: remedy.Do("check that sudo is installed and that sudoers lets the user run all commands")}
}

func renewPassword(user string) remedy.Steps {
	return remedy.Do("as root on the host, set a new password").Run("passwd", user).
		Then("or let this account and its password never expire").Run("chage", "--maxdays", "-1", "--expiredate", "-1", "--lastday", "-1", user)
}
