package bundle

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/components/bundle/notices"
	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// toolchain is the selected Go toolchain and the platform that it builds for.
type toolchain struct {
	goos, goarch string
	name         string // the value of GOTOOLCHAIN that selects it
	version      string // as go env GOVERSION reports it
}

// installedToolchain is the value of GOTOOLCHAIN that selects the go command on PATH.
const installedToolchain = "local"

// findToolchain selects the toolchain that GOTOOLCHAIN names, or else the installed one. If that is older than
// release.GoToolchain, it selects that version, which the go command downloads.
// Values without a version select nothing, because Go's container images and some distributions set "local" for everyone.
func findToolchain(ctx context.Context, goos, goarch string) (toolchain, error) {
	t := toolchain{goos: goos, goarch: goarch}
	if name, _, _ := strings.Cut(os.Getenv("GOTOOLCHAIN"), "+"); strings.HasPrefix(name, "go") {
		return t.named(ctx, name)
	}
	installed, err := t.named(ctx, installedToolchain)
	if err != nil || !release.GoLacksFixes(installed.version, release.GoToolchain()) {
		return installed, err
	}
	return t.named(ctx, release.GoToolchain())
}

// named returns the toolchain that a value of GOTOOLCHAIN selects.
func (t toolchain) named(ctx context.Context, name string) (toolchain, error) {
	t.name = name
	out, err := t.run(ctx, "/", "env", "GOVERSION")
	switch {
	case err == nil:
		t.version = strings.TrimSpace(string(out))
		return t, nil
	case errors.Is(err, exec.ErrNotFound) || name == installedToolchain:
		return t, &remedy.Error{Err: fmt.Errorf("building requires Go: %w", err), Remedy: installGo}
	}
	return t, &remedy.Error{Err: fmt.Errorf("the Go toolchain %s is not available: %w", name, err), Remedy: selectGo}
}

// keepToolchain selects the newer toolchain of an earlier build instead of the default one, so that a rebuild keeps its fixes.
// make names release.GoToolchain if the installed Go is older, so that name is no choice.
func (b *builder) keepToolchain(ctx context.Context) {
	if b.tools.name != installedToolchain && b.tools.name != release.GoToolchain() {
		return
	}
	kept := b.tools
	earlier, _ := b.earlierBundles(b.release.Kubernetes)
	for _, source := range earlier {
		if used := release.GoVersion(source.OldestGo()); release.GoLacksFixes(kept.version, used) {
			kept.name, kept.version = used, used
		}
	}
	if kept == b.tools {
		return
	}
	if _, err := kept.run(ctx, "/", "env", "GOVERSION"); err != nil {
		b.notes = append(b.notes, fmt.Sprintf("%s, which built the earlier bundle, is not available, so this bundle lacks its fixes", kept.name))
		return
	}
	b.tools, b.notes = kept, append(b.notes, "this build keeps the toolchain "+kept.name+" of the earlier bundle")
}

var (
	installGo = remedy.Do("install a current Go toolchain from https://go.dev/dl")
	selectGo  = remedy.Do("set GOTOOLCHAIN to a Go version that is installed or that your module proxy serves")
)

// checkGo refuses a toolchain that is older than the go line of a module.
func (t toolchain) checkGo(subject, need string) error {
	have := release.GoVersion(t.version)
	if !version.IsValid(have) || version.Compare(have, "go"+need) >= 0 {
		return nil
	}
	return &remedy.Error{Err: fmt.Errorf("%s requires Go %s or later, but the toolchain is %s", subject, need, have), Remedy: selectGo}
}

// toolchainWarnings says if the toolchain lacks security fixes of the Go version that upstream built this Kubernetes version with.
func (b *builder) toolchainWarnings(ctx context.Context) []string {
	i := slices.IndexFunc(b.release.Components, func(c release.Component) bool { return c.Module == release.KubernetesModule })
	if i < 0 {
		return nil
	}
	c, have := b.release.Components[i], release.GoVersion(b.tools.version)
	theirs, err := b.tools.upstreamGo(ctx, b.recipe(c), c)
	if err != nil || !release.GoLacksFixes(have, theirs) { // The build reports a failed download.
		return nil
	}
	return []string{fmt.Sprintf("%s lacks the latest fixes of %s, which upstream uses for Kubernetes %s; %s", have, theirs, c.Version,
		remedy.Do("to include them, set GOTOOLCHAIN to a newer patch of Go"))}
}

// upstreamGo returns the toolchain in the .go-version file of a component's module.
func (t toolchain) upstreamGo(ctx context.Context, recipe string, c release.Component) (string, error) {
	var source upstream
	out, err := t.run(ctx, recipe, "mod", "download", "-json", c.Module+"@"+c.Version)
	if err == nil {
		err = json.Unmarshal(out, &source)
	}
	if err != nil {
		return "", err
	}
	text, err := os.ReadFile(filepath.Join(source.Dir, ".go-version"))
	return "go" + strings.TrimSpace(string(text)), err
}

// OldestGo returns the oldest Go toolchain that built a part of the bundle, or "" if the SBOM is not on this machine.
func (b *Bundle) OldestGo() (oldest string) {
	content, _ := b.readSBOM()
	for _, c := range content.Components {
		if used := "go" + c.Version; (c.Name == stdlib || c.Name == notices.StandardLibrary) && (oldest == "" || release.GoLacksFixes(used, oldest)) {
			oldest = used
		}
	}
	return oldest
}
