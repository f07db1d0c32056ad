package host

import "errors"

// Cause says why a connection to a host failed.
type Cause string

// Values of Cause. Only NoAnswer is a sign that the machine may be down.
const (
	OtherCause     Cause = ""                 // such as a lost connection, or no route from this machine
	NoAnswer       Cause = "no answer"        // nothing responds at the address
	PortRefused    Cause = "port refused"     // a machine responds, but not on the SSH port
	LoginRefused   Cause = "login refused"    // sshd rejects the user or the key, or the key is unusable
	UnknownHostKey Cause = "unknown host key" // known_hosts has no entry for the host
	ChangedHostKey Cause = "changed host key" // the address may belong to another machine now
	SudoRefused    Cause = "sudo"
	ProxyFailed    Cause = "proxy" // a bastion or a proxy command failed, so the host was never contacted
)

// CauseOf returns the cause of an *UnreachableError in err's tree, or OtherCause.
func CauseOf(err error) Cause {
	if failed, ok := errors.AsType[*UnreachableError](err); ok {
		return failed.Cause
	}
	return OtherCause
}

// Rejected reports whether the expected machine is running and only the login is missing.
func (c Cause) Rejected() bool { return c == LoginRefused || c == UnknownHostKey || c == SudoRefused }

// SSHFailure marks the error for packages that only receive a dial function.
func (*UnreachableError) SSHFailure() {}
