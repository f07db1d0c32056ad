package host

import (
	"errors"
	"fmt"
	"io"
	"testing"
)

func TestAtNamesTheHostOnce(t *testing.T) {
	exit := &ExitError{Host: "cp-1", Code: 1, Stderr: "no such unit"}
	for want, err := range map[string]error{
		"cp-1: EOF":                       io.EOF,
		"cp-1: exit code 1: no such unit": exit,
		"cannot start etcd: cp-1: exit code 1: no such unit": fmt.Errorf("cannot start etcd: %w", exit),
		"cp-1 (192.0.2.1:22): EOF":                           &UnreachableError{Host: "cp-1", Addr: "192.0.2.1:22", Err: io.EOF},
		"cp-1: cp-10 (192.0.2.10:22): EOF":                   &UnreachableError{Host: "cp-10", Addr: "192.0.2.10:22", Err: io.EOF},
	} {
		if got := At("cp-1", err); got.Error() != want || !errors.Is(got, err) {
			t.Errorf("got %q, want %q with its cause", got, want)
		}
	}
}
