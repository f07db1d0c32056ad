// Package tenant is a stateful application for tests and benchmarks: a three-member etcd StatefulSet on local volumes,
// without a PodDisruptionBudget, and a client that writes through its Service.
package tenant

import (
	"context"
	"embed"
	"fmt"
	"os"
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
	Nodes    [Replicas]string // each has one volume
	Dir      string           // of the volume on each node
	Revision int              // a change restarts the pods one at a time
}

// Release returns the entry for spec.addons.charts.
func (v Values) Release() string {
	return fmt.Sprintf("{name: tenant, chart: chart, values: {nodes: [%s], dir: %s, revision: %d, image: '%s', nodePort: %d}}",
		strings.Join(v.Nodes[:], ", "), v.Dir, v.Revision, reference, nodePort)
}

// Prepare copies the chart into the directory of a spec, and gives each node the volume's directory and an image of an
// etcd binary. The nodes must be running.
func (v Values) Prepare(ctx context.Context, specDir, etcd string, hosts *host.Pool) error {
	if err := os.CopyFS(specDir, chart); err != nil {
		return err
	}
	packed, err := image.Pack(etcd, "etcd")
	if err != nil {
		return err
	}
	archive, err := image.Archive(packed, reference)
	if err != nil {
		return err
	}
	return fanout.Each(ctx, Replicas, v.Nodes[:], func(_ int, name string) error {
		h, err := hosts.Get(name)
		if err != nil {
			return err
		}
		if _, err := h.Run(ctx, host.Cmd{Args: []string{"mkdir", "-p", v.Dir}, Root: true}); err != nil {
			return err
		}
		return image.Import(ctx, h, archive)
	})
}
