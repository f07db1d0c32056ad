// Package supportbundle collects diagnostics for a bug report in an archive that holds no secrets.
package supportbundle

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"clusterctl/phases/report/redact"
)

// Archive is a tar.gz file that redacts everything added to it. It is safe for concurrent use.
type Archive struct {
	root    string
	filter  *redact.Filter
	created time.Time

	mu      sync.Mutex
	gzip    *gzip.Writer
	tar     *tar.Writer
	files   int
	missing []string
	err     error // the first write error
}

// NewArchive starts an archive whose files are in the directory root.
func NewArchive(w io.Writer, root string, filter *redact.Filter) *Archive {
	compressed := gzip.NewWriter(w)
	return &Archive{root: root, filter: filter, created: time.Now(), gzip: compressed, tar: tar.NewWriter(compressed)}
}

// Add stores a file. If collecting it failed, it stores any partial content and records the error.
func (a *Archive) Add(name string, content []byte, failure error) {
	text := a.filter.Text(string(content))
	a.mu.Lock()
	defer a.mu.Unlock()
	if failure != nil {
		a.missing = append(a.missing, name+": "+strings.Join(strings.Fields(a.filter.Text(failure.Error())), " "))
	}
	if failure == nil || text != "" {
		a.write(name, text)
	}
}

func (a *Archive) write(name, text string) {
	if a.err == nil {
		a.err = a.tar.WriteHeader(&tar.Header{Name: path.Join(a.root, path.Clean("/"+name)), Mode: 0o600, Size: int64(len(text)), ModTime: a.created})
	}
	if a.err == nil {
		_, a.err = io.WriteString(a.tar, text)
	}
	a.files++
}

// Summary describes a finished archive.
type Summary struct {
	Files   int
	Missing []string // what could not be collected, and why
}

// Close adds the list of what is missing, and finishes the archive.
func (a *Archive) Close() (Summary, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	slices.Sort(a.missing)
	if len(a.missing) > 0 {
		a.write("missing.txt", strings.Join(a.missing, "\n")+"\n")
	}
	if err := errors.Join(a.err, a.tar.Close(), a.gzip.Close()); err != nil {
		return Summary{}, fmt.Errorf("cannot write the support bundle: %w", err)
	}
	return Summary{a.files, a.missing}, nil
}
