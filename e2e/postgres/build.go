// Package postgres is a tenant that this project did not write: the CloudNativePG operator, built from its Go module, with
// Debian's PostgreSQL.
package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"clusterctl/e2e/image"
)

const (
	operatorModule  = "github.com/cloudnative-pg/cloudnative-pg"
	operatorVersion = "1.30.2"
	major           = "15"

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
	out, err := image.Output(exec.CommandContext(ctx, "go", "mod", "download", "-json", operatorModule+"@v"+operatorVersion))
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

func cachedImages(ctx context.Context, path string) ([]byte, error) {
	return image.Cached(path, func() (map[string]v1.Image, error) {
		// The operator runs PostgreSQL with this user ID.
		database, err := image.Build(v1.Config{User: "26", Env: []string{"PATH=/usr/lib/postgresql/" + major + "/bin:/usr/bin:/bin"}},
			image.DebianPackages(ctx, "postgresql-"+major), image.File("etc/passwd", []byte("postgres:x:26:26::/var/lib/postgresql:/bin/sh\n")))
		if err != nil {
			return nil, err
		}
		// The operator finds the instances' binary below /operator, as in upstream's image.
		operator, err := image.Build(v1.Config{Entrypoint: []string{"/manager"}, User: "65532:65532"},
			image.GoBinary(ctx, "operator/manager_amd64", operatorModule+"/cmd/manager", "v"+operatorVersion), image.Symlink("manager", "operator/manager_amd64"))
		return map[string]v1.Image{operatorImage: operator, databaseImage: database}, err
	})
}
