package bundle

import (
	"context"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"clusterctl/components/bundle/notices"
	"clusterctl/components/release"
	"clusterctl/provision/file"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sync/errgroup"
)

// Options say what Build makes, and where.
type Options struct {
	Root       string       // checkout or extracted recipes: the directory that holds components/
	Dir        string       // the bundle store
	Kubernetes string       // version, see release.Supported
	OS, Arch   string       // as GOOS and GOARCH
	Progress   func(Event)  // called from several goroutines; may be nil
	Warn       func(string) // may be nil
	With       []string     // parts that only some clusters need, see release.Parts; what the bundle has of them stays
	Extend     bool         // only add the parts in With to the existing bundle, and keep its artifacts
	Parallel   int          // artifacts built at the same time; go build is parallel itself. 0 is 1

	// Components selects patches by component name, and Libraries raises Go modules by path. Later builds keep both.
	Components, Libraries map[string]string
}

// Build makes the bundle of a Kubernetes version. What was built before from
// the same inputs is taken from the store. Every program
// is asked for its version; a wrong answer is a *VersionError, and the
// bundle stays as it was. Several builders may share a store, and a killed one
// leaves nothing that a later one takes for finished.
func Build(ctx context.Context, o Options) (*Bundle, error) {
	r, err := release.For(o.Kubernetes)
	if err != nil {
		return nil, err
	}
	return build(ctx, r, o)
}

func build(ctx context.Context, r release.Release, o Options) (*Bundle, error) {
	b, err := newBuilder(ctx, r, o)
	if err != nil {
		return nil, err
	}
	if o.Warn != nil {
		for _, warning := range append(b.notes, b.toolchainWarnings(ctx)...) {
			o.Warn(warning)
		}
	}
	r = b.release
	var records []*record
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(max(1, o.Parallel))
	for _, c := range r.Components {
		for _, a := range c.Artifacts {
			done := new(record)
			records = append(records, done)
			group.Go(func() (err error) {
				*done, err = b.artifact(groupCtx, c, a)
				return err
			})
		}
	}
	if err := group.Wait(); err != nil {
		return nil, fmt.Errorf("cannot build the Kubernetes %s bundle: %w", r.Kubernetes, err)
	}
	return b.finish(ctx, r, records)
}

// wanted are the components of a bundle: those that all have, those of the parts that are asked for, and
// those of parts that it has already.
func (b *builder) wanted(r release.Release) []release.Component {
	before, err := read(b.store, bundleName(r.Kubernetes, b.tools.goos, b.tools.goarch))
	return slices.DeleteFunc(slices.Clone(r.Components), func(c release.Component) bool {
		had := err == nil && slices.ContainsFunc(before.Components, func(old Component) bool { return old.Name == c.Name })
		return c.Part != "" && !had && !slices.Contains(b.options.With, c.Part) || !canPackage(c)
	})
}

type builder struct {
	store   store
	tools   toolchain
	options Options
	release release.Release   // with only the components to build
	base    *Bundle           // the bundle to extend, or nil
	pins    map[string]string // the version in each component's recipe
	chosen  choices
	notes   []string // warnings about the choices
}

// record is what a finished build leaves beside its blob, under its key.
type record struct {
	Artifact  Artifact         `json:"artifact"`
	Go        string           `json:"go"`
	Modules   []*debug.Module  `json:"modules"`             // linked into the program, with their checksums
	Libraries []library        `json:"libraries,omitempty"` // so are these, in C
	Notices   []notices.Notice `json:"notices,omitempty"`
}

// artifact gives the record of a, from the store or by building it.
func (b *builder) artifact(ctx context.Context, c release.Component, a release.Artifact) (record, error) {
	t := &track{event: Event{Component: c.Name, Artifact: a.Name}, started: time.Now(), report: b.options.Progress}
	inputs, linked, err := b.tools.inputs(ctx, a)
	if err != nil {
		return record{}, err
	}
	dir := b.recipe(c)
	raises, err := b.raises(c)
	if err != nil {
		return record{}, err
	}
	if b.unpinned(c) || len(raises) > 0 {
		t.step(StepResolve)
		err := t.long(ctx, func(ctx context.Context) (err error) {
			dir, err = b.retarget(ctx, c, raises, dir)
			return err
		})
		if err != nil {
			return record{}, err
		}
	}
	if hasBaseFiles(a) {
		inputs = append(inputs, sha256Hex(publicRoots()))
	}
	key, err := buildKey(dir, a, append(inputs, c.Name, c.Version), b.tools.goos, b.tools.goarch)
	if err != nil {
		return record{}, err
	}
	t.step(StepWait)
	unlock, err := b.store.lock(ctx, key)
	if err != nil {
		return record{}, err
	}
	defer unlock()
	r, ok := b.built(key)
	if ok && r.Notices != nil {
		t.step(StepReuse)
		return r, nil
	}
	if !ok || r.describe(ctx, b.tools, b.store.blob(r.Artifact.SHA256)) != nil { // an earlier release's binary lacks only its notices
		if r, err = b.make(ctx, t, c, a, dir, b.store.scratch(key)); err != nil {
			return record{}, err
		}
	}
	if r.Libraries = linked; hasBaseFiles(a) {
		r.Libraries = append(r.Libraries, library{notices.MozillaRoots.Name, notices.MozillaRoots.Version})
		r.Notices = append(r.Notices, notices.MozillaRoots)
	}
	for _, l := range linked {
		r.Notices = append(r.Notices, notices.OfPackage(l.Name, l.Version))
	}
	data, err := encode(r)
	if err != nil {
		return record{}, err
	}
	if err := writeFile(b.store.record(key), data); err != nil {
		return record{}, err
	}
	t.step(StepDone)
	return r, nil
}

// built gives the record of an earlier build whose blob is still whole.
func (b *builder) built(key string) (record, bool) {
	data, err := os.ReadFile(b.store.record(key))
	if err != nil {
		return record{}, false
	}
	var r record
	if err := json.Unmarshal(data, &r); err != nil {
		return record{}, false
	}
	return r, b.store.fits(r.Artifact, b.tools.goos, b.tools.goarch) == nil
}

// make builds, checks, packs and stores a. The scratch directory is this
// builder's alone (it holds the key's lock); what a killed one left is removed.
func (b *builder) make(ctx context.Context, t *track, c release.Component, a release.Artifact, dir, scratch string) (r record, err error) {
	if err := errors.Join(file.RemoveTree(scratch), os.MkdirAll(scratch, 0o755)); err != nil {
		return record{}, fmt.Errorf("cannot create the build directory: %w", err)
	}
	defer file.RemoveTree(scratch)
	program := filepath.Join(scratch, "program")
	t.step(StepBuild)
	err = t.long(ctx, func(ctx context.Context) error { return b.tools.compile(ctx, dir, a, program) })
	if err != nil {
		return record{}, fmt.Errorf("component %s: cannot compile %s: %w", c.Name, a.Name, err)
	}
	t.step(StepCheck)
	if err := checkProgram(ctx, c.Name, a, program, b.tools.goos, b.tools.goarch); err != nil {
		return record{}, err
	}
	t.step(StepPack)
	if err := r.describe(ctx, b.tools, program); err != nil {
		return record{}, fmt.Errorf("binary %s: %w", a.Name, err)
	}
	r.Artifact, err = b.pack(ctx, c, a, program, filepath.Join(scratch, "image.tar"))
	if err != nil {
		return record{}, fmt.Errorf("artifact %s: %w", a.Name, err)
	}
	return r, nil
}

// describe records the modules that are linked into a binary, and their licence notices.
func (r *record) describe(ctx context.Context, tools toolchain, binary string) error {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return err
	}
	r.Go, r.Modules = info.GoVersion, info.Deps
	if info.Main.Sum != "" { // the main package is upstream's
		r.Modules = append(r.Modules, &info.Main)
	}
	r.Notices, err = notices.OfBinary(ctx, tools.name, info)
	return err
}

// pack stores a program, or the image made of it.
func (b *builder) pack(ctx context.Context, c release.Component, a release.Artifact, program, image string) (Artifact, error) {
	entry := Artifact{Name: a.Name, Component: c.Name, Version: c.Version, Kind: a.Kind, Links: a.Links, Reference: a.Image.Reference}
	file := program
	base, err := b.tools.baseFiles(ctx, a)
	if err != nil {
		return Artifact{}, err
	}
	if a.Kind == release.Image {
		file = image
		if entry.ImageDigest, err = packImage(program, a.Image, b.tools.goos, b.tools.goarch, image, base...); err != nil {
			return Artifact{}, err
		}
	} else if entry.CompressedSize, err = compressedSize(program); err != nil {
		return Artifact{}, err
	}
	if entry.SHA256, entry.Size, err = b.store.add(file, entry.mode()); err != nil {
		return Artifact{}, err
	}
	if a.Kind == release.Image {
		entry.CompressedSize = entry.Size
	}
	return entry, nil
}

// compressedSize is how many bytes a transfer of the file with zstd takes.
func compressedSize(path string) (int64, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var n counter
	z, err := zstd.NewWriter(&n, zstd.WithEncoderLevel(zstd.SpeedDefault), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return 0, err
	}
	_, err = io.Copy(z, f)
	return int64(n), errors.Join(err, z.Close())
}

type counter int64

func (c *counter) Write(p []byte) (int, error) {
	*c += counter(len(p))
	return len(p), nil
}

// finish writes SBOM and manifest. The manifest comes last: it makes the bundle.
func (b *builder) finish(ctx context.Context, r release.Release, records []*record) (*Bundle, error) {
	m := Manifest{Schema: Schema, Kubernetes: r.Kubernetes, OS: b.tools.goos, Arch: b.tools.goarch}
	var kept sbomContent
	if b.base != nil {
		var err error
		if kept, err = b.base.readSBOM(); err != nil {
			return nil, err
		}
		m = b.base.Manifest
	}
	b.recordChoices(&m)
	for _, rec := range records {
		m.Artifacts = append(m.Artifacts, rec.Artifact)
	}
	sbom, err := billOfMaterials(ctx, m, kept, records)
	if err != nil {
		return nil, fmt.Errorf("cannot generate the SBOM: %w", err)
	}
	m.SBOM = File{Name: sbomFile, SHA256: sha256Hex(sbom)}
	data, err := encode(m)
	if err != nil {
		return nil, err
	}
	dir := b.store.bundle(bundleName(m.Kubernetes, m.OS, m.Arch))
	if err := writeFile(filepath.Join(dir, sbomFile), sbom); err != nil {
		return nil, err
	}
	if err := writeFile(filepath.Join(dir, manifestFile), data); err != nil {
		return nil, err
	}
	return Open(string(b.store), m.Kubernetes, m.OS, m.Arch)
}
