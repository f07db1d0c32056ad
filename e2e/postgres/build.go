// Package postgres is a tenant that this project did not write: the CloudNativePG operator, built from its Go module, with
// Debian's PostgreSQL.
package postgres

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"clusterctl/e2e/image"
	"clusterctl/provision/file"
)

const (
	operatorModule  = "github.com/cloudnative-pg/cloudnative-pg"
	operatorVersion = "1.30.2"
	major, suite    = "15", "bookworm"

	operatorImage = "localhost/cloudnative-pg:" + operatorVersion
	databaseImage = "localhost/postgresql:" + major
)

// Tenant has what a cluster needs to run the database.
type Tenant struct {
	Images   []byte // an archive for image.Import
	Operator []byte // the operator's manifest
	Database []byte // the manifest of the manual, with a node port for the client
}

// Build returns the tenant. It keeps the images in the cache directory. manual is the path of docs/postgres.yaml.
func Build(ctx context.Context, cache, manual string) (t Tenant, err error) {
	if t.Images, err = cachedImages(ctx, filepath.Join(cache, "postgres", operatorVersion+"-"+major+".tar")); err != nil {
		return t, err
	}
	out, err := run(exec.CommandContext(ctx, "go", "mod", "download", "-json", operatorModule+"@v"+operatorVersion))
	var source struct{ Dir string }
	if err == nil {
		err = json.Unmarshal(out, &source)
	}
	if err != nil {
		return t, err
	}
	operator, err := os.ReadFile(filepath.Join(source.Dir, "releases", "cnpg-"+operatorVersion+".yaml"))
	if err != nil {
		return t, err
	}
	database, err := os.ReadFile(manual)
	// With its CPU limit, the operator misses its startup probe on a machine that runs all hosts.
	local := strings.NewReplacer("ghcr.io/cloudnative-pg/", "localhost/", "imagePullPolicy: Always", "imagePullPolicy: Never",
		"limits:\n            cpu: 100m\n", "limits:\n")
	t.Operator, t.Database = []byte(local.Replace(string(operator))), fmt.Appendf(nil, `%s  managed:
    services:
      additional:
        - selectorType: rw
          serviceTemplate:
            metadata: {name: db-client}
            spec: {type: NodePort, ports: [{name: postgres, port: 5432, nodePort: %d}]}
`, local.Replace(string(database)), nodePort)
	return t, err
}

func run(cmd *exec.Cmd) ([]byte, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return out, nil
}

func cachedImages(ctx context.Context, path string) ([]byte, error) {
	if archive, err := os.ReadFile(path); err == nil {
		return archive, nil
	}
	database, err := buildDatabase(ctx)
	if err != nil {
		return nil, err
	}
	operator, err := buildOperator(ctx)
	if err != nil {
		return nil, err
	}
	archive, err := image.ArchiveAll(map[string]v1.Image{operatorImage: operator, databaseImage: database})
	if err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755)); err != nil {
		return nil, err
	}
	return archive, file.Write(path, archive, 0o644)
}

// buildOperator uses the paths of upstream's image: the operator finds the instances' binary below /operator.
func buildOperator(ctx context.Context) (v1.Image, error) {
	dir, err := os.MkdirTemp("", "clusterctl-postgres-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	cmd := exec.CommandContext(ctx, "go", "install", "-ldflags=-s -w", operatorModule+"/cmd/manager@v"+operatorVersion)
	cmd.Env = append(os.Environ(), "GOBIN="+dir, "CGO_ENABLED=0")
	if _, err := run(cmd); err != nil {
		return nil, err
	}
	program, err := os.ReadFile(filepath.Join(dir, "manager"))
	if err != nil {
		return nil, err
	}
	return pack(v1.Config{Entrypoint: []string{"/manager"}, User: "65532:65532"}, func(w *tar.Writer) error {
		return errors.Join(addFile(w, "operator/manager_amd64", program),
			w.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: "manager", Linkname: "operator/manager_amd64", Mode: 0o777}))
	})
}

// unused matches the JIT compiler, Perl and documentation, which are most of the packages' size.
var unused = regexp.MustCompile(`^\./(dev/|var/(cache|lib/apt)/|usr/share/(doc|man|locale|i18n)/)|perl|libLLVM|libz3|llvmjit|/bitcode/`)

func buildDatabase(ctx context.Context) (v1.Image, error) {
	root, err := run(exec.CommandContext(ctx, "unshare", "--mount", "mmdebstrap", "--quiet", "--variant=extract", "--format=tar",
		"--include=postgresql-"+major+",coreutils,dash,libc-bin", suite, "-"))
	if err != nil {
		return nil, fmt.Errorf("the database image needs mmdebstrap: %w", err)
	}
	return pack(v1.Config{User: "26", Env: []string{"PATH=/usr/lib/postgresql/" + major + "/bin:/usr/bin:/bin"}}, func(w *tar.Writer) error {
		for files := tar.NewReader(bytes.NewReader(root)); ; {
			header, err := files.Next()
			if errors.Is(err, io.EOF) { // The operator runs PostgreSQL with this user ID.
				return addFile(w, "etc/passwd", []byte("postgres:x:26:26::/var/lib/postgresql:/bin/sh\n"))
			}
			if err == nil && !unused.MatchString(header.Name) {
				if err = w.WriteHeader(header); err == nil {
					_, err = io.Copy(w, files)
				}
			}
			if err != nil {
				return err
			}
		}
	})
}

func addFile(w *tar.Writer, name string, content []byte) error {
	if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o755, Size: int64(len(content))}); err != nil {
		return err
	}
	_, err := w.Write(content)
	return err
}

func pack(config v1.Config, fill func(*tar.Writer) error) (v1.Image, error) {
	var files bytes.Buffer
	w := tar.NewWriter(&files)
	if err := errors.Join(fill(w), w.Close()); err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil },
		tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return nil, err
	}
	return image.FromLayers(config, layer)
}
