// Package notices collects the licence texts of third-party code that is linked into a binary.
package notices

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"golang.org/x/mod/module"
)

// Notice is the text of all licence and notice files of one Go module or system package.
type Notice struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Text    string `json:"text"`
}

// MozillaRoots is the notice of the CA certificates in images.
var MozillaRoots = Notice{Name: "mozilla-ca-certificates", Version: "nss", Text: "The CA certificates in images come from Mozilla's NSS root store, " +
	"through golang.org/x/crypto/x509roots.\nThey are subject to the Mozilla Public License 2.0: https://mozilla.org/MPL/2.0/\n"}

// notFound makes a missing licence file visible to whoever redistributes the binary.
const notFound = "No licence file was found on the build machine. See the project's source distribution.\n"

var (
	noticeName    = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying|copyright|notice|patents)([-_.].*)?$`)
	commonLicence = regexp.MustCompile(`/usr/share/common-licenses/[\w.+-]*\w`)
)

// OfBinary returns the notices of the standard library and of every downloaded module in a Go binary.
// It reads Go's module cache, so the binary must have been built on this machine. toolchain is the GOTOOLCHAIN of that build.
func OfBinary(ctx context.Context, toolchain string, info *debug.BuildInfo) ([]Notice, error) {
	var env struct{ GOROOT, GOMODCACHE string }
	cmd := exec.CommandContext(ctx, "go", "env", "-json", "GOROOT", "GOMODCACHE")
	cmd.Env = append(os.Environ(), "GOTOOLCHAIN="+toolchain)
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &env)
	}
	if err != nil {
		return nil, fmt.Errorf("go env: %w", err)
	}
	std := readExisting(filepath.Join(env.GOROOT, "LICENSE"), filepath.Join(env.GOROOT, "PATENTS"))
	all := []Notice{{StandardLibrary, strings.TrimPrefix(info.GoVersion, "go"), cmp.Or(std, notFound)}}
	for _, m := range append([]*debug.Module{&info.Main}, info.Deps...) {
		if m = cmp.Or(m.Replace, m); m.Sum == "" { // our own code
			continue
		}
		text, err := ofModule(env.GOMODCACHE, m)
		if err != nil {
			return nil, fmt.Errorf("cannot read the license of %s: %w", m.Path, err)
		}
		all = append(all, Notice{m.Path, m.Version, cmp.Or(text, notFound)})
	}
	return all, nil
}

// ofModule includes subdirectories, because forked code keeps its own licence there.
func ofModule(cache string, m *debug.Module) (string, error) {
	path, err := module.EscapePath(m.Path)
	if err != nil {
		return "", err
	}
	version, err := module.EscapeVersion(m.Version)
	if err != nil {
		return "", err
	}
	tree, text := os.DirFS(filepath.Join(cache, path+"@"+version)), ""
	err = fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == "vendor" || entry.Name() == "testdata"):
			return fs.SkipDir
		case entry.IsDir() || !noticeName.MatchString(entry.Name()) || strings.HasSuffix(name, ".go"):
			return nil
		}
		data, err := fs.ReadFile(tree, name)
		text += section(name, data)
		return err
	})
	return text, err
}

// OfPackage returns the notice of a system library, from the locations that Debian and RPM distributions use.
func OfPackage(name, version string) Notice {
	debian := name
	if name == "glibc" {
		debian = "libc6"
	}
	rpm, _ := filepath.Glob("/usr/share/licenses/" + name + "/*") // package names are valid patterns
	text := cmp.Or(readExisting("/usr/share/doc/"+debian+"/copyright"), readExisting("/usr/share/doc/"+debian+"-dev/copyright"), readExisting(rpm...))
	referenced := commonLicence.FindAllString(text, -1)
	slices.Sort(referenced)
	return Notice{name, version, cmp.Or(text+readExisting(slices.Compact(referenced)...), notFound)}
}

func readExisting(paths ...string) string {
	text := ""
	for _, path := range paths {
		if data, err := os.ReadFile(path); err == nil {
			text += section(filepath.Base(path), data)
		}
	}
	return text
}

func section(name string, data []byte) string {
	return "--- " + name + "\n" + strings.ToValidUTF8(string(data), "?") + "\n"
}

// Render returns notices as one document. Projects with the same text share an entry.
func Render(all []Notice) string {
	var texts []string
	headings := map[string]string{}
	for _, n := range all {
		if headings[n.Text] == "" {
			texts = append(texts, n.Text)
		}
		headings[n.Text] += "=== " + n.Name + " " + n.Version + "\n"
	}
	var out strings.Builder
	for _, text := range texts {
		out.WriteString(headings[text] + "\n" + text + "\n")
	}
	return out.String()
}

// StandardLibrary is the name of Go's own notice, and of the standard library in the SBOMs of earlier releases.
const StandardLibrary = "std"
