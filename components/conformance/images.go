// Package conformance makes the images whose containers Kubernetes' end-to-end suite starts. Upstream builds them upon Alpine
// and BusyBox and pulls them from its registry; here they hold the bundle's programs, of which agnhost, etcd and the sample API
// server are upstream's own, and conformance-tools in the place of a shell and its commands.
package conformance

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	imagespec "github.com/opencontainers/image-spec/specs-go/v1"
	"k8s.io/client-go/util/cert"
)

// Programs are what the images hold.
type Programs struct {
	Agnhost, Tools, Etcd, SampleAPIServer []byte
	ConntrackServer                       []byte   // nil in older bundles
	Names                                 []string // of the tools
	Arch                                  string   // as Go names it
}

// Registry begins the names of all images: under upstream's own a host would take them for the real ones, also for the pods
// of others. Hosts find it at an address of their own.
const Registry = "clusterctl.local"

// Registries has the suite look there for what would be in upstream's registries of test images, of pause and of etcd; it is
// the text of the file that KUBE_TEST_REPO_LIST names (k8s.io/kubernetes/test/utils/image/manifest.go: RegistryList).
const Registries = "promoterE2eRegistry: " + repository + "\ngcRegistry: " + repository + "\ngcEtcdRegistry: " + repository + "\n"

// ConntrackServer is the name of the artifact and the image of a conntrack test's server.
const ConntrackServer = "regression-issue-74839"

const repository = Registry + "/e2e"

// standIn is how the programs take the place of one of upstream's images.
type standIn struct {
	entrypoint, command []string
	user                string
	add                 func(*archive, Programs) // files beside those of all images; nil: none
}

// standIns are upstream's images by name without registry and version (kubernetes/test/images). Specs that want another one
// fail, since it cannot be pulled.
func standIns() map[string]standIn {
	agnhost, web := []string{"/agnhost"}, []string{"test-webserver"}
	serves := func(picture string) func(*archive, Programs) {
		return func(a *archive, _ Programs) {
			a.file("data.json", 0o644, fmt.Appendf(nil, `{"image": %q}`, picture))
			a.file("etc/os-release", 0o644, []byte("PRETTY_NAME=\"clusterctl's stand-in for Alpine Linux\"\n")) // a spec reads it
		}
	}
	return map[string]standIn{
		"agnhost":           {entrypoint: agnhost, command: []string{"pause"}},
		"busybox":           {command: []string{"sh"}},
		"etcd":              {command: []string{"etcd"}, add: func(a *archive, p Programs) { a.program("usr/local/bin/etcd", p.Etcd) }},
		"glibc-dns-testing": {command: []string{"sh"}},
		"kitten":            {entrypoint: agnhost, command: web, add: serves("kitten.jpg")},
		"nautilus":          {entrypoint: agnhost, command: web, add: serves("nautilus.jpg")},
		"nginx":             {entrypoint: agnhost, command: web},
		"nonewprivs":        {entrypoint: []string{"/nonewprivs"}, add: func(a *archive, p Programs) { a.file("nonewprivs", 0o4755, p.Tools) }},
		"nonroot":           {entrypoint: agnhost, command: []string{"pause"}, user: "1234"},
		"pause":             {entrypoint: []string{"/agnhost", "pause"}, user: "65535:65535"},
		ConntrackServer:     {command: []string{"/" + ConntrackServer}, add: func(a *archive, p Programs) { a.program(ConntrackServer, p.ConntrackServer) }},
		"sample-apiserver": {entrypoint: []string{"/sample-apiserver"}, add: func(a *archive, p Programs) {
			a.program("sample-apiserver", p.SampleAPIServer)
		}},
	}
}

// WriteImages writes an OCI layout into a directory, with those of the suite's images that there is a stand-in for; the names
// are their annotations. Wanted are all names, as "e2e.test --list-images" prints them with Registries; those that were
// written are returned.
func WriteImages(dir string, wanted []string, p Programs) (written []string, err error) {
	base, err := layer(p.files)
	if err != nil {
		return nil, err
	}
	images, err := layout.Write(dir, empty.Index)
	if err != nil {
		return nil, err
	}
	for _, name := range wanted {
		ours, _, _ := strings.Cut(strings.TrimPrefix(name, repository+"/"), ":")
		s, ok := standIns()[ours]
		if !ok || ours == ConntrackServer && p.ConntrackServer == nil {
			continue
		}
		image, err := s.image(base, p)
		if err == nil {
			err = images.AppendImage(image, layout.WithAnnotations(map[string]string{imagespec.AnnotationRefName: name}))
		}
		if err != nil {
			return nil, fmt.Errorf("cannot build the image %s: %w", name, err)
		}
		written = append(written, name)
	}
	return written, nil
}

func (s standIn) image(base v1.Layer, p Programs) (v1.Image, error) {
	layers := []v1.Layer{base}
	if s.add != nil {
		own, err := layer(func(a *archive) { s.add(a, p) })
		if err != nil {
			return nil, err
		}
		layers = append(layers, own)
	}
	image, err := mutate.AppendLayers(empty.Image, layers...)
	if err != nil {
		return nil, err
	}
	config, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	config = config.DeepCopy()
	config.OS, config.Architecture = "linux", p.Arch
	config.Config = v1.Config{Entrypoint: s.entrypoint, Cmd: s.command, User: s.user, Env: []string{"PATH=/usr/local/bin:/usr/bin:/bin"}}
	return mutate.ConfigFile(image, config)
}

// files are those that all images have. Users and groups are those of agnhost's Dockerfile, which a spec asks for.
func (p Programs) files(a *archive) {
	for _, dir := range []string{"bin/", "etc/", "uploads/", "usr/", "usr/bin/", "usr/local/", "usr/local/bin/", "var/"} {
		a.directory(dir, 0o755)
	}
	a.directory("tmp/", 0o1777)
	a.directory("var/tmp/", 0o1777)
	a.file("etc/passwd", 0o644, []byte("root:x:0:0:root:/:/bin/sh\nuser-defined-in-image:x:1000:1000::/:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n"))
	a.file("etc/group", 0o644, []byte("root:x:0:\nuser-defined-in-image:x:1000:\ngroup-defined-in-image:x:50000:user-defined-in-image\nnobody:x:65534:\n"))
	a.program("agnhost", p.Agnhost)
	a.link("agnhost-2", "agnhost")
	a.program("conformance-tools", p.Tools)
	for _, name := range p.Names {
		a.link("bin/"+name, "/conformance-tools")
	}
	certificate, key, err := cert.GenerateSelfSignedCertKey("localhost", nil, nil) // for "agnhost porter"
	a.err = errors.Join(a.err, err)
	a.file("localhost.crt", 0o644, certificate)
	a.file("localhost.key", 0o644, key)
}

// layer is a layer with the files that fill writes.
func layer(fill func(*archive)) (v1.Layer, error) {
	var content bytes.Buffer
	a := &archive{w: tar.NewWriter(&content)}
	fill(a)
	if err := errors.Join(a.err, a.w.Close()); err != nil {
		return nil, err
	}
	return tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(content.Bytes())), nil
	}, tarball.WithCompressedCaching)
}

// archive is a tar file that is written; the first error is kept.
type archive struct {
	w   *tar.Writer
	err error
}

func (a *archive) directory(name string, mode int64) {
	a.add(tar.Header{Typeflag: tar.TypeDir, Name: name, Mode: mode}, nil)
}

func (a *archive) link(name, target string) {
	a.add(tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: target, Mode: 0o777}, nil)
}

func (a *archive) program(name string, content []byte) { a.file(name, 0o755, content) }

func (a *archive) file(name string, mode int64, content []byte) {
	a.add(tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: mode, Size: int64(len(content))}, content)
}

func (a *archive) add(header tar.Header, content []byte) {
	if a.err != nil {
		return
	}
	if a.err = a.w.WriteHeader(&header); a.err == nil {
		_, a.err = a.w.Write(content)
	}
}
