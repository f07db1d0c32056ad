package audit

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/vuln/scan"

	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// PublicDatabase is the Go team's vulnerability database.
const PublicDatabase = "https://vuln.go.dev"

// database is a source of advisories that govulncheck can read.
type database struct {
	url      string
	name     string    // the URL without a password
	modified time.Time // zero if it is empty or its entries have no dates
}

// message is an entry of govulncheck's JSON stream (golang.org/x/vuln/internal/govulncheck).
type message struct {
	Config *struct {
		Modified *time.Time `json:"db_last_modified"`
	}
	OSV *struct {
		ID, Summary string
		Aliases     []string
	}
	Finding *struct {
		OSV   string
		Fixed string `json:"fixed_version"`
		Trace []struct{ Module, Version, Package, Function string }
	}
}

func openDatabase(ctx context.Context, source string) (database, error) {
	u, err := url.Parse(source)
	if err != nil || !strings.Contains(source, "://") {
		dir, err := filepath.Abs(source)
		if err != nil {
			return database{}, err
		}
		u = &url.URL{Scheme: "file", Path: filepath.ToSlash(dir)}
	}
	db := database{url: u.String(), name: u.Redacted()}
	messages, err := db.govulncheck(ctx, "-mode", "query", "example.invalid/none@v0.0.0") // This reads only the indexes.
	for _, m := range messages {
		if m.Config != nil && m.Config.Modified != nil {
			db.modified = m.Config.Modified.UTC()
			return db, nil
		}
	}
	return db, remedy.With(fmt.Errorf("cannot read the vulnerability database %s: %w", db.name, cmp.Or(err, errors.New("its index is missing"))),
		remedy.Do("without internet access, pass a local copy with --db (docs/guides/security-updates.md)"))
}

func (db database) govulncheck(ctx context.Context, args ...string) ([]message, error) {
	var out bytes.Buffer
	cmd := scan.Command(ctx, append([]string{"-db", db.url, "-format", "json"}, args...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(""), &out, io.Discard
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	if err := cmd.Wait(); err != nil {
		return nil, errors.New(strings.ReplaceAll(err.Error(), db.url, db.name))
	}
	var messages []message
	for decoder := json.NewDecoder(&out); decoder.More(); {
		var m message
		if err := decoder.Decode(&m); err != nil {
			return nil, err
		}
		messages = append(messages, m)
	}
	return messages, nil
}

// scanBinary returns a finding for each advisory that matches a module of the binary. With errNoVersion, it also returns
// those of the libraries.
func (db database) scanBinary(ctx context.Context, b Binary, c release.Component) ([]Finding, error) {
	program, err := b.read(ctx)
	if err != nil {
		return nil, err
	}
	description, err := describe(program, c, b.Version)
	if err != nil {
		return nil, err
	}
	f, err := os.CreateTemp("", "clusterctl-audit-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	if err := errors.Join(description.write(f), f.Close()); err != nil {
		return nil, err
	}
	messages, err := db.govulncheck(ctx, "-mode", "binary", f.Name())
	if err == nil && !description.versionKnown {
		err = errNoVersion
	}
	return slices.DeleteFunc(findingsOf(messages), predatesRootModule), err
}

// findingsOf merges govulncheck's messages, which report an advisory for its module first, and then for each linked function.
func findingsOf(messages []message) (out []Finding) {
	for _, m := range messages {
		if m.Finding == nil || len(m.Finding.Trace) == 0 {
			continue
		}
		switch frame := m.Finding.Trace[0]; {
		case frame.Package == "":
			out = append(out, Finding{ID: m.Finding.OSV, Module: frame.Module, Version: frame.Version, Fixed: m.Finding.Fixed})
		case frame.Function != "":
			markLinked(out, m.Finding.OSV, frame.Package)
		}
	}
	for _, m := range messages {
		for i := range out {
			if m.OSV != nil && m.OSV.ID == out[i].ID {
				out[i].Summary, out[i].Aliases = m.OSV.Summary, append([]string{}, m.OSV.Aliases...)
			}
		}
	}
	return out
}

// markLinked marks an advisory in the module that has a package. govulncheck may name the parent of a nested module
// instead. A package of the standard library, or of a module that a fork replaces, fits no module's path.
func markLinked(findings []Finding, id, pkg string) {
	module := ""
	for _, f := range findings {
		if f.ID == id && strings.HasPrefix(pkg+"/", f.Module+"/") && len(f.Module) > len(module) {
			module = f.Module
		}
	}
	isStandard := func(path string) bool { return !strings.Contains(strings.Split(path, "/")[0], ".") }
	for i, f := range findings {
		if f.ID == id && (f.Module == module || module == "" && isStandard(f.Module) == isStandard(pkg)) {
			findings[i].Linked = true
		}
	}
}
