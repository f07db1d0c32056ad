//go:build !linux

package isolation

import (
	"context"
	"errors"
	"io"
	"os"
)

// Start fails, because only Linux has namespaces.
func Start(context.Context, Root, *os.File) (*Sandbox, error) {
	return nil, unavailable(errors.ErrUnsupported)
}

// Supervise fails, because only Linux has namespaces.
func Supervise(io.Reader, io.Writer) int { return 1 }
