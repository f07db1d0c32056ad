package fileuse

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"clusterctl/provision/host"
)

//go:embed read.sh
var readScript string

// Files caches what was read from one host. It is not safe for concurrent use.
type Files struct {
	host     host.Host
	resolved map[string]string // of the paths that exist
	texts    map[string]string // of the paths that were read
}

// On returns an empty cache for a host.
func On(h host.Host) *Files {
	return &Files{host: h, resolved: map[string]string{}, texts: map[string]string{}}
}

// Stat finds out which of some paths and their directories exist, and where their links lead.
func (f *Files) Stat(ctx context.Context, paths ...string) error {
	var all []string
	for _, p := range paths {
		for ; len(p) > 1; p = path.Dir(p) {
			all = append(all, p)
		}
	}
	return f.query(ctx, "stat", slices.DeleteFunc(all, f.Exists))
}

// Read also reads the small text files among some paths.
func (f *Files) Read(ctx context.Context, paths ...string) error {
	var unread []string
	for _, p := range paths {
		if _, known := f.texts[p]; !known {
			unread, f.texts[p] = append(unread, p), ""
		}
	}
	return f.query(ctx, "read", unread)
}

func (f *Files) query(ctx context.Context, mode string, paths []string) error {
	const batch = 1000 // They become arguments on the host.
	paths = slices.DeleteFunc(unique(paths), func(p string) bool { return !path.IsAbs(p) || strings.Contains(p, "\n") })
	for some := range slices.Chunk(paths, batch) {
		var out strings.Builder
		_, err := f.host.Run(ctx, host.Cmd{Args: []string{"sh", "-c", readScript, "read-files", mode}, Stdin: strings.NewReader(strings.Join(some, "\n") + "\n"), Stdout: &out, Root: true})
		if exit, ok := errors.AsType[*host.ExitError](err); ok {
			exit.Args, exit.Stdout = nil, "" // The output can hold keys.
		}
		if err == nil && out.Len() > 0 {
			err = f.parse(out.String())
		}
		if err != nil {
			return fmt.Errorf("cannot read the files of %s: %w", f.host.Name(), err)
		}
	}
	return nil
}

func (f *Files) parse(output string) error {
	sections := strings.SplitN(output, "\n\n", 3)
	if len(sections) != 3 || strings.Count(sections[0], "\n") != strings.Count(sections[1], "\n") {
		return errors.New("the response is incomplete")
	}
	resolved := strings.Split(sections[1], "\n")
	for i, name := range strings.Split(sections[0], "\n") {
		f.resolved[name] = resolved[i]
	}
	lines := map[string][]string{}
	for line := range strings.Lines(sections[2]) {
		name, text, _ := strings.Cut(line, "\x00")
		lines[name] = append(lines[name], text)
	}
	for name, text := range lines {
		f.texts[name] = strings.Join(text, "")
	}
	return nil
}

// Assume sets the content that a file will have.
func (f *Files) Assume(file, text string) { f.texts[file] = text }

// Exists reports whether Stat or Read has found a path.
func (f *Files) Exists(file string) bool { return f.resolved[file] != "" }

// Text returns what Read has read of a file, without comments and empty lines.
func (f *Files) Text(file string) string { return f.texts[file] }

// Target returns a path with all links resolved.
func (f *Files) Target(file string) string {
	if f.Exists(file) || len(file) <= 1 {
		return cmp.Or(f.resolved[file], file)
	}
	return f.location(file)
}

// location resolves the links in a path's directory.
func (f *Files) location(file string) string {
	return path.Join(f.Target(path.Dir(file)), path.Base(file))
}

// Reaches reports whether a path leads to a file, or into a directory. Both must have been passed to Stat.
func (f *Files) Reaches(from, to string) bool {
	at := f.location(to)
	return Within(from, to) || Within(f.location(from), at) || Within(f.Target(from), at) || strings.HasPrefix(f.Target(from), f.Target(to)+"/")
}
