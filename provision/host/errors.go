package host

import (
	"errors"
	"fmt"

	"clusterctl/provision/remedy"
)

// ErrPrivilege says that the login user may not run commands as root: sudo is missing, wants a
// password or a terminal, or got a wrong password. It is found in an *UnreachableError.
var ErrPrivilege = errors.New("no root privilege")

// ErrKeysRefused says that sshd has refused each key that was offered. It is found in an *UnreachableError. The cause
// LoginRefused is wider: it includes an accepted key that lacks its second factor.
var ErrKeysRefused = errors.New("login refused")

// ErrForwarding says that the host's sshd may not open connections for the login user. It is found in what
// Host.Dial returns.
var ErrForwarding = errors.New("sshd does not allow TCP forwarding")

// NoSpaceError says that a file did not fit on the host. The file that was there is as it was.
type NoSpaceError struct {
	Host, Path string
	Free, Need int64 // bytes
}

func (e *NoSpaceError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *NoSpaceError) Explain() remedy.Problems {
	return remedy.Problems{remedy.Problemf("%s: no space left for %s: %d MB free, %d MB needed",
		e.Host, e.Path, e.Free/1e6, (e.Need+1e6-1)/1e6).With(remedy.Do("free some space and run the same command again"))}
}

// UploadError says why the host did not take a file. The file that was there is as it was.
type UploadError struct {
	Host, Path string
	Reason     string
}

func (e *UploadError) Error() string {
	return fmt.Sprintf("%s: cannot write %s: %s", e.Host, e.Path, e.Reason)
}

// IsTransport reports whether a command or connection failed in SSH, so that the error says nothing about its target.
func IsTransport(err error) bool {
	_, unreachable := errors.AsType[*UnreachableError](err)
	return unreachable || errors.Is(err, ErrForwarding)
}
