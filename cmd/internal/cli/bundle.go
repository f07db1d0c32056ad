package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/bundle"
	"clusterctl/components/bundle/recipes"
	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// newBundleCommand makes "clusterctl bundle" and its commands.
func newBundleCommand(s Streams) *cobra.Command {
	o := &bundleOptions{streams: s, arch: release.ArchitecturesFrom(runtime.GOARCH)[0], kubernetes: release.Supported()[0]}
	cmd := &cobra.Command{
		Use:   "bundle",
		Short: "Build, verify and distribute bundles",
		Long: "A bundle contains the binaries and images for one Kubernetes version and architecture. It is built\n" +
			"from pinned Go modules. Building requires Go and, for runc, a C compiler and libseccomp.",
	}
	cmd.PersistentFlags().StringVar(&o.dir, "bundle-dir", "", "bundle directory (default $CLUSTERCTL_CACHE/bundles or the user cache)")
	cmd.AddCommand(o.buildCommand(), o.verifyCommand(), o.listCommand(), o.diffCommand(),
		o.pushCommand(), o.pullCommand(), o.exportCommand(), o.importCommand(), o.licensesCommand(), o.pulumiCommand())
	return cmd
}

type bundleOptions struct {
	streams    Streams
	dir        string
	source     string
	kubernetes string
	arch       string
	with       []string
	components map[string]string
	libraries  map[string]string
	parallel   int
	format     view.Format
}

func (o *bundleOptions) buildCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "build",
		Short: "Build a bundle from source",
		Long: "Builds each component, checks the version that it reports, and stores the bundle in the local cache.\n" +
			"Unchanged components are not rebuilt. The first build takes about ten minutes on two cores.\n\n" +
			"--component selects another patch of a component, and --library raises a Go module wherever it is\n" +
			"older. Later builds keep both choices. The version \"pinned\" removes a choice.",
		Example: "  clusterctl bundle build\n" +
			"  clusterctl bundle build --with aws\n" +
			"  clusterctl bundle build --component runc=v1.6.1 --library golang.org/x/net=v0.65.0\n" +
			"  clusterctl bundle build --kubernetes " + release.Supported()[1] + " -o json",
		RunE: func(cmd *cobra.Command, _ []string) error { return o.build(cmd.Context()) },
	}
	o.addTarget(cmd)
	o.addSource(cmd)
	cmd.Flags().StringSliceVar(&o.with, "with", nil, "optional `parts` to add:\n"+strings.Join(release.Parts(), ", "))
	cmd.Flags().StringToStringVar(&o.components, "component", nil, "build this patch of a component, as `NAME=VER`")
	cmd.Flags().StringToStringVar(&o.libraries, "library", nil, "use at least this version of a Go module, as `PATH=VER`")
	cmd.Flags().IntVar(&o.parallel, "parallel", 1, "number of components to build in parallel")
	return cmd
}

func (o *bundleOptions) verifyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Verify the digests and binaries of a bundle",
		Long: "Verifies the digest of every file and the version that every binary reports. Prints any problems to\n" +
			"stdout and exits with 1 if there are any.",
		Example: "  clusterctl bundle verify --kubernetes " + release.Supported()[0],
		RunE:    func(cmd *cobra.Command, _ []string) error { return o.verify(cmd.Context()) },
	}
	o.addTarget(cmd)
	return cmd
}

func (o *bundleOptions) listCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the bundles in the local cache",
		Example: "  clusterctl bundle list -o json",
		RunE:    func(*cobra.Command, []string) error { return o.list() },
	}
	addOutputFlag(cmd, &o.format)
	return cmd
}

func (o *bundleOptions) addSource(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.source, "source", "", "build from the clusterctl source code in this `directory`")
}

func (o *bundleOptions) addTarget(cmd *cobra.Command) {
	minors := release.Minors()
	cmd.Flags().StringVar(&o.kubernetes, "kubernetes", o.kubernetes, "Kubernetes `version`: any patch of "+minors[len(minors)-1]+" to "+minors[0])
	o.addArch(cmd)
}

func (o *bundleOptions) addArch(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.arch, "arch", o.arch, "`architecture` of the hosts: "+strings.Join(release.Architectures(), " or "))
	addOutputFlag(cmd, &o.format)
}

// checkTarget makes what a person mistyped a usage error.
func (o *bundleOptions) checkTarget() error {
	if _, err := release.Nearest(o.kubernetes); err != nil {
		return &UsageError{err}
	}
	if !slices.Contains(release.Architectures(), o.arch) {
		return usagef("invalid --arch %q: supported architectures are %s", o.arch, strings.Join(release.Architectures(), " and "))
	}
	return nil
}

func (o *bundleOptions) build(ctx context.Context) error {
	if err := o.checkTarget(); err != nil {
		return err
	}
	if _, err := release.For(o.kubernetes); err != nil {
		return &UsageError{err}
	}
	for _, part := range o.with {
		if !slices.Contains(release.Parts(), part) {
			return usagef("invalid --with %q: valid values are %s", part, strings.Join(release.Parts(), ", "))
		}
	}
	dir, err := bundleDir(o.dir)
	if err != nil {
		return err
	}
	source, err := sourceRoot(o.source, dir)
	if err != nil {
		return err
	}
	if text := caveat(o.tag()); text != "" {
		fmt.Fprintln(o.streams.Err, text)
	}
	b, err := bundle.Build(ctx, bundle.Options{
		Root: source, Dir: dir, Kubernetes: o.kubernetes, OS: "linux", Arch: o.arch,
		With: o.with, Components: o.components, Libraries: o.libraries, Parallel: o.parallel, Progress: progressLines(o.streams),
		Warn: func(text string) { fmt.Fprintln(o.streams.Err, "warning: "+text) },
	})
	if err != nil {
		return err
	}
	if components, libraries := b.Choices(); len(components)+len(libraries) > 0 {
		fmt.Fprintln(o.streams.Err, "selected versions, which are untested with this version of clusterctl: "+strings.Join(append(components, libraries...), ", "))
	}
	if o.format == view.JSON {
		return view.NewOutput(o.streams.Out, o.format).JSON(b.Manifest)
	}
	rows := [][]string{}
	for _, a := range b.Artifacts() {
		rows = append(rows, []string{a.Name, a.Version, megabytes(a.Size), megabytes(a.CompressedSize), a.SHA256[:12]})
	}
	raw, compressed := b.Size()
	rows = append(rows, []string{"total", b.Kubernetes, megabytes(raw), megabytes(compressed), b.Digest()[:12]})
	return view.Table(o.streams.Out, []string{"ARTIFACT", "VERSION", "SIZE", "COMPRESSED", "SHA256"}, rows)
}

// open opens the local bundle that the flags select.
func (o *bundleOptions) open() (*bundle.Bundle, error) {
	if err := o.checkTarget(); err != nil {
		return nil, err
	}
	dir, err := bundleDir(o.dir)
	if err != nil {
		return nil, err
	}
	return bundle.Open(dir, o.kubernetes, "linux", o.arch)
}

func (o *bundleOptions) verify(ctx context.Context) error {
	b, err := o.open()
	if err != nil {
		return err
	}
	findings := bundle.Verify(ctx, b)
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := o.writeFindings(b, findings); err != nil {
		return err
	}
	if len(findings) > 0 {
		return remedy.With(fmt.Errorf("bundle verification failed (problems found: %d)", len(findings)), remedy.Do("build the bundle again").Run(b.BuildCommand()...))
	}
	return nil
}

func (o *bundleOptions) writeFindings(b *bundle.Bundle, findings []bundle.Finding) error {
	unchecked := bundle.Unchecked(b)
	if o.format == view.JSON {
		return view.NewOutput(o.streams.Out, o.format).JSON(struct {
			Digest    string           `json:"digest"`
			Findings  []bundle.Finding `json:"findings"`
			Unchecked []bundle.Finding `json:"unchecked,omitempty"`
		}{b.Digest(), findings, unchecked})
	}
	for _, f := range unchecked {
		fmt.Fprintf(o.streams.Err, "%s: version not checked: %s\n", f.Artifact, f.Problem)
	}
	if len(findings) == 0 {
		_, err := fmt.Fprintf(o.streams.Out, "%s %s/%s: %d artifacts match the manifest.\n", b.Kubernetes, b.OS, b.Arch, len(b.Artifacts()))
		return err
	}
	for _, f := range findings {
		if _, err := fmt.Fprintf(o.streams.Out, "%s: %s\n", f.Artifact, f.Problem); err != nil {
			return err
		}
	}
	return nil
}

func (o *bundleOptions) list() error {
	dir, err := bundleDir(o.dir)
	if err != nil {
		return err
	}
	bundles, broken := bundle.List(dir) // told after the good ones
	rows, items := [][]string{}, []bundleItem{}
	for _, b := range bundles {
		raw, compressed := b.Size()
		rows = append(rows, []string{b.Kubernetes, b.OS + "/" + b.Arch, megabytes(raw), megabytes(compressed), b.Digest()[:12], support(b.Kubernetes)})
		items = append(items, bundleItem{b.Kubernetes, b.OS, b.Arch, raw, compressed, b.Digest(), support(b.Kubernetes)})
	}
	if o.format == view.JSON {
		err = view.NewOutput(o.streams.Out, o.format).JSON(struct {
			Bundles []bundleItem `json:"bundles"`
		}{items})
	} else {
		err = view.Table(o.streams.Out, []string{"KUBERNETES", "PLATFORM", "SIZE", "COMPRESSED", "DIGEST", "SUPPORT"}, rows)
	}
	return errors.Join(err, broken)
}

// bundleItem is one bundle in the JSON form of "bundle list".
type bundleItem struct {
	Kubernetes     string `json:"kubernetes"`
	OS             string `json:"os"`
	Arch           string `json:"arch"`
	Size           int64  `json:"size"`
	CompressedSize int64  `json:"compressedSize"`
	Digest         string `json:"digest"`
	Support        string `json:"support"`
}

// support labels a Kubernetes version as tested, untested, pre-release or unsupported.
func support(kubernetes string) string {
	if _, err := release.For(kubernetes); err != nil {
		return "unsupported"
	}
	if release.IsPrerelease(kubernetes) {
		return "pre-release"
	}
	if release.Tested(kubernetes) {
		return "tested"
	}
	return "untested"
}

func progressLine(e bundle.Event) string {
	return fmt.Sprintf("%-24s %-7s %6s", e.Artifact, e.Step, e.Elapsed.Round(time.Second/10))
}

// progressLines writes one line for each artifact that was built, and one a minute during a long build.
func progressLines(s Streams) func(bundle.Event) {
	var mu sync.Mutex
	var printed time.Time
	return func(e bundle.Event) {
		mu.Lock()
		defer mu.Unlock()
		if e.Step != bundle.StepDone && (!e.Heartbeat || time.Since(printed) < time.Minute) {
			return
		}
		printed = time.Now()
		fmt.Fprintln(s.Err, progressLine(e))
	}
}

// bundleDir is the bundle store: the flag, else a place in the cache.
func bundleDir(flag string) (string, error) {
	if flag != "" {
		return flag, nil
	}
	if cache := os.Getenv("CLUSTERCTL_CACHE"); cache != "" {
		return filepath.Join(cache, "bundles"), nil
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", remedy.With(fmt.Errorf("cannot determine the cache directory: %w", err), remedy.Do("set CLUSTERCTL_CACHE to a directory"))
	}
	return filepath.Join(cache, "clusterctl", "bundles"), nil
}

// sourceRoot is the directory that holds the component modules: the flag, else the recipes in this binary,
// extracted into the bundle store, else the nearest one at or above the working directory.
func sourceRoot(flag, store string) (string, error) {
	holds := func(dir string) bool {
		info, err := os.Stat(filepath.Join(dir, "components", "kubernetes", "build"))
		return err == nil && info.IsDir()
	}
	if flag != "" {
		if !holds(flag) {
			return "", usagef("--source %s: not a clusterctl checkout (components/kubernetes/build is missing)", flag)
		}
		return filepath.Abs(flag)
	}
	if archive := recipes.Embedded(); archive != nil {
		root, err := recipes.Unpack(archive, bundle.RecipeDir(store))
		if err != nil {
			return "", err
		}
		return filepath.Abs(root)
	}
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for !holds(dir) {
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", &UsageError{remedy.With(errors.New("this clusterctl binary does not include the source files for building bundles"),
				remedy.Do("change to a source checkout and try again").Then("or reinstall from a checkout to include the files").Run("make", "install"))}
		}
		dir = parent
	}
	return dir, nil
}

func megabytes(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }

func (o *bundleOptions) diffCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "diff FROM TO",
		Short:   "Compare the bundles of two Kubernetes versions",
		Long:    "Lists the binaries and images that differ between two bundles. Upgrades upload only these.",
		Example: "  clusterctl bundle diff v1.37.4 v1.38.0",
		Args:    cobra.ExactArgs(2),
		RunE:    func(_ *cobra.Command, args []string) error { return o.diff(args[0], args[1]) },
	}
	o.addArch(cmd)
	return cmd
}

func (o *bundleOptions) diff(from, to string) error {
	var bundles []*bundle.Bundle
	for _, version := range []string{from, to} {
		o.kubernetes = version
		b, err := o.open()
		if err != nil {
			return err
		}
		bundles = append(bundles, b)
	}
	return view.NewOutput(o.streams.Out, o.format).BundleDiff(bundleDiff(bundles[0], bundles[1]))
}

// bundleDiff lists what two bundles do not share, in the order of the second.
func bundleDiff(from, to *bundle.Bundle) view.BundleDiff {
	out := view.BundleDiff{From: from.Manifest.Kubernetes, To: to.Manifest.Kubernetes}
	for _, a := range to.Artifacts() {
		before, there := from.Artifact(a.Name)
		if there && before.SHA256 == a.SHA256 {
			continue
		}
		out.Artifacts = append(out.Artifacts, view.ArtifactChange{Name: a.Name, From: before.Version, To: a.Version, Size: a.Size})
		out.Bytes += a.Size
	}
	for _, a := range from.Artifacts() {
		if _, there := to.Artifact(a.Name); !there {
			out.Artifacts = append(out.Artifacts, view.ArtifactChange{Name: a.Name, From: a.Version})
		}
	}
	return out
}
