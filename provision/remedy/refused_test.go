package remedy

import (
	"errors"
	"io"
	"testing"
)

func TestRefusalAfterAChangeIsAFailure(t *testing.T) {
	err := AfterChange("the data is restored", errors.Join(Refuse("cp-2 has lost its data"), io.EOF))
	if errors.As(err, new(*RefusedError)) || err.Error() != "the data is restored; cp-2 has lost its data\nEOF" {
		t.Errorf("got %#v", err)
	}
	if err := AfterChange("the data is restored", io.EOF); !errors.Is(err, io.EOF) || AfterChange("the data is restored", nil) != nil {
		t.Errorf("another result has changed: %v", err)
	}
}
