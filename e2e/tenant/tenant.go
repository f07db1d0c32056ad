// Package tenant is a stateful application for tests and benchmarks: a three-member etcd StatefulSet on local volumes,
// without a PodDisruptionBudget, and a client that writes through its Service.
package tenant

import (
	"context"
	"embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/e2e/image"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
)

const (
	// Replicas is the number of etcd members.
	Replicas = 3
	// StatefulSet and Selector name the workload and its pods for kubectl.
	StatefulSet = "statefulset/tenant"
	Selector    = "app=tenant"

	reference = "localhost/clusterctl-tenant:1"
	// nodePort is the port of the Service. Those of the single members follow it.
	nodePort = 30079
)

//go:embed chart
var chart embed.FS

// Values configure the tenant's chart.
type Values struct {
	Nodes [Replicas]string // a node has one volume for each time that it is listed
	Dir   string           // of the first volume on each node; further ones append "-INDEX"
}

// Release returns the entry for spec.addons.charts.
func (v Values) Release() string {
	return "{name: tenant, chart: chart, values: " + v.yaml() + "}"
}

func (v Values) yaml() string {
	return fmt.Sprintf("{nodes: [%s], dir: %s, image: '%s', nodePort: %d}",
		strings.Join(v.Nodes[:], ", "), v.Dir, reference, nodePort)
}

// Prepare copies the chart into the directory of a spec, and calls PrepareNodes.
func (v Values) Prepare(ctx context.Context, specDir, etcd string, hosts *host.Pool) error {
	if err := os.RemoveAll(filepath.Join(specDir, "chart")); err != nil { // A failed test keeps its directory.
		return err
	}
	if err := os.CopyFS(specDir, chart); err != nil {
		return err
	}
	return v.PrepareNodes(ctx, etcd, hosts)
}

// PrepareNodes gives each node its volumes' directories and an image of an etcd binary. The nodes must be running.
func (v Values) PrepareNodes(ctx context.Context, etcd string, hosts *host.Pool) error {
	packed, err := image.Pack(etcd, "etcd")
	if err != nil {
		return err
	}
	archive, err := image.Archive(packed, reference)
	if err != nil {
		return err
	}
	return fanout.Each(ctx, Replicas, v.Nodes[:], func(i int, name string) error {
		h, err := hosts.Get(name)
		if err != nil {
			return err
		}
		dir, repeated := v.Dir, slices.Contains(v.Nodes[:i], name)
		if repeated {
			dir += fmt.Sprintf("-%d", i)
		}
		if _, err := h.Run(ctx, host.Cmd{Args: []string{"mkdir", "-p", dir}, Root: true}); err != nil || repeated {
			return err
		}
		return image.Import(ctx, h, archive)
	})
}
