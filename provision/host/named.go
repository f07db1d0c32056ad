package host

import "errors"

// named is an error whose message has the name of a host.
type named interface {
	error
	hostName() string
}

func (e *ExitError) hostName() string        { return e.Host }
func (e *NoSpaceError) hostName() string     { return e.Host }
func (e *UnreachableError) hostName() string { return e.Host }
func (e *UploadError) hostName() string      { return e.Host }
func (e *Error) hostName() string            { return e.Host }

// Error is any other failure on a host.
type Error struct {
	Host string
	Err  error
}

func (e *Error) Error() string { return e.Host + ": " + e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// At adds the name of a host to an error, unless the error already has it. It returns nil if err is nil.
func At(name string, err error) error {
	if inner, ok := errors.AsType[named](err); err == nil || ok && inner.hostName() == name {
		return err
	}
	return &Error{name, err}
}
