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

// findToolchain selects the toolchain that GOTOOLCHAIN names, or else the pinned one. The go command downloads it.
// Values without a version select nothing, because Go's container images and some distributions set "local" for everyone.
// If the pinned toolchain cannot be downloaded, the installed one is used, so that air-gapped builds still work.
func findToolchain(ctx context.Context, goos, goarch string) (toolchain, error) {
	t := toolchain{goos: goos, goarch: goarch}
	candidates := []string{release.GoToolchain(), installedToolchain}
	if name, _, _ := strings.Cut(os.Getenv("GOTOOLCHAIN"), "+"); strings.HasPrefix(name, "go") {
		candidates = []string{name}
	}
	var err error
	for _, t.name = range candidates {
		var out []byte
		if out, err = t.run(ctx, "/", "env", "GOVERSION"); err == nil {
			t.version = strings.TrimSpace(string(out))
			return t, nil
		}
	}
	if errors.Is(err, exec.ErrNotFound) || t.name == installedToolchain {
		return t, &remedy.Error{Err: fmt.Errorf("building requires Go: %w", err), Remedy: installGo}
	}
	return t, &remedy.Error{Err: fmt.Errorf("the Go toolchain %s is not available: %w", t.name, err), Remedy: selectGo}
}

// keepToolchain selects the newer toolchain of an earlier build instead of the pinned one, so that a rebuild keeps its fixes.
// make names the pinned toolchain in every build, so that name is no choice.
func (b *builder) keepToolchain(ctx context.Context) {
	if b.tools.name != release.GoToolchain() {
		return
	}
	kept := b.tools
	earlier, _ := b.earlierBundles(b.release.Kubernetes)
	for _, source := range earlier {
		if used := release.GoVersion(source.OldestGo()); release.GoLacksFixes(kept.name, used) {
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

const (
	installGo remedy.Text = "install a current Go toolchain from https://go.dev/dl"
	selectGo  remedy.Text = "set GOTOOLCHAIN to a Go version that is installed or that your module proxy serves"
)

// checkGo refuses a toolchain that is older than the go line of a module.
func (t toolchain) checkGo(subject, need string) error {
	have := release.GoVersion(t.version)
	if !version.IsValid(have) || version.Compare(have, "go"+need) >= 0 {
		return nil
	}
	return &remedy.Error{Err: fmt.Errorf("%s requires Go %s or later, but the toolchain is %s", subject, need, have), Remedy: selectGo}
}

// toolchainWarnings says if the toolchain is a substitute for the pinned one, and if it lacks security fixes of the Go version
// that upstream built this Kubernetes version with.
func (b *builder) toolchainWarnings(ctx context.Context) []string {
	var out []string
	have := release.GoVersion(b.tools.version)
	if b.tools.name == installedToolchain {
		out = append(out, fmt.Sprintf("the pinned Go toolchain %s cannot be downloaded, so the installed %s is used", release.GoToolchain(), have))
	}
	i := slices.IndexFunc(b.release.Components, func(c release.Component) bool { return c.Module == release.KubernetesModule })
	if i < 0 {
		return out
	}
	c := b.release.Components[i]
	if theirs, err := b.tools.upstreamGo(ctx, b.recipe(c), c); err == nil && release.GoLacksFixes(have, theirs) { // The build reports a failed download.
		out = append(out, fmt.Sprintf("%s lacks the latest fixes of %s, which upstream uses for Kubernetes %s; %s", have, theirs, c.Version,
			remedy.Text("to include them, set GOTOOLCHAIN to a newer patch of Go")))
	}
	return out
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
