package access

import "strings"

// At returns an error that starts with the host's name and does not repeat it. It returns nil if err is nil.
func At(name string, err error) error {
	if err == nil {
		return nil
	}
	return &hostError{name, err}
}

// hostError is a failure on one host. Errors from the SSH transport already name the host.
type hostError struct {
	name string
	err  error
}

func (e *hostError) Error() string {
	text := e.err.Error()
	if strings.HasPrefix(text, e.name+": ") || strings.HasPrefix(text, e.name+" (") {
		return text
	}
	return e.name + ": " + strings.Replace(text, ": "+e.name+": ", ": ", 1)
}

func (e *hostError) Unwrap() error { return e.err }
