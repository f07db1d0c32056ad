// Package etcd is the configuration of an etcd member.
package etcd

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"clusterctl/components"
	res "clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// Component is an etcd member on its host.
type Component struct{}

// Name is the unit's name without suffix.
func (Component) Name() string { return "etcd" }

// User is whom members run as. It reads certificates whoever they belong to, so that those can be replaced by others.
const User = "etcd"

const (
	startPath    = components.KubernetesDir + "/etcd-start.env"
	unitName     = "etcd"
	patiencePath = components.UnitDir + "/" + unitName + ".service.d/patience.conf"
	startTimeout = 3 * time.Minute // beside Transfer
)

// Transfer is how long a database of so many bytes may take to a member that lacks it: 5 MiB a second is a slow link.
func Transfer(bytes int64) time.Duration { return time.Duration(bytes/(5<<20)) * time.Second }

// Resources gives program, certificates, data directory and unit.
func (Component) Resources(n components.Node) ([]res.Resource, error) {
	host := n.Host.Name
	program, err := n.Program("etcd", "etcd", "etcd")
	if err != nil {
		return nil, err
	}
	server, err := n.LeafFile(pki.EtcdServer)
	if err != nil {
		return nil, err
	}
	peer, err := n.LeafFile(pki.EtcdPeer)
	if err != nil {
		return nil, err
	}
	ca := components.Public(host, components.EtcdCAPath, n.Secrets.Roots(pki.EtcdCA))
	out := []res.Resource{
		program,
		res.Link{Host: host, Path: components.LinkDir + "/etcdctl", Target: program.Path},
		res.Link{Host: host, Path: components.LinkDir + "/etcdutl", Target: program.Path},
		ca, server, peer,
		res.Dir{Host: host, Path: components.EtcdDataDir, Mode: 0o700, Owner: User + ":" + User},
		res.Seed{File: components.Public(host, startPath, start(n)), Until: walDir},
		components.Public(host, keysPath, []byte("name: "+strings.Join(n.Secrets.EncryptionNames(), "\nname: ")+"\n")),
	}
	if n.Host.Role == inventory.Etcd { // control planes have it for their API server
		_, client, err := Login(n)
		if err != nil {
			return nil, err
		}
		out = append(out, client)
	}
	args, err := Args(n)
	if err != nil {
		return nil, err
	}
	unit, err := components.Service{
		Name: unitName, Description: "etcd", Type: "notify",
		After: []string{"network-online.target", "time-sync.target"}, Wants: []string{"network-online.target"},
		EnvironmentFile: "-" + startPath, // needed by the first start only
		Args:            append([]string{program.Path}, args...), StartTimeout: startTimeout, StopTimeout: n.Spec.Spec.Host.Scaled(time.Minute),
		Limits: n.Facts.SysResource, OOMScore: -999,
		Detached: true, // READY only with a quorum, which needs the other members
		User:     User, Reads: true, Confined: true,
		// Data of a backup, and of a member that ran as root, belongs to root.
		Before: [][]string{{"+/bin/sh", "-c", `[ ! -e "$0" ] || chown -R ` + User + ":" + User + ` "$0"`, components.EtcdMemberDir}},
	}.Resources(host, program, ca, server, peer)
	if err != nil {
		return nil, err
	}
	// A member that comes to the others, or back to them, is READY when it has what they have (etcd, server/etcdmain,
	// startEtcd). Who runs needs no restart for this, so it is no input of the unit.
	limit := n.Spec.Spec.Host.Scaled(startTimeout + Transfer(n.Spec.EtcdQuota()))
	out = append(out, res.File{Host: host, Path: patiencePath, Mode: 0o600, Content: fmt.Appendf(nil, "[Service]\nTimeoutStartSec=%d\n", int(limit.Seconds()))})
	kept, err := backups(n)
	return slices.Concat(out, []res.Resource{guard(host), permit(host)}, unit, kept), err
}

// start is what a member without data reads: with which others it founds a cluster, or which it
// joins. With data etcd ignores all of it (etcd, "Runtime reconfiguration"), so it is no input of
// the unit: the list changes with every member, and nobody needs a restart for that.
func start(n components.Node) []byte {
	s := n.EtcdStart
	if len(s.Members) == 0 {
		s.Members = n.Identity.EtcdMembers
	}
	state := "new"
	if s.Existing {
		state = "existing"
	}
	return fmt.Appendf(nil, "ETCD_INITIAL_CLUSTER=%s\nETCD_INITIAL_CLUSTER_STATE=%s\nETCD_INITIAL_CLUSTER_TOKEN=%s\n",
		components.InitialCluster(s.Members), state, n.Identity.EtcdToken)
}

// Args is the member's argument vector without the program (etcd "Configuration options").
func Args(n components.Node) ([]string, error) {
	addr := n.Address()
	quota, err := resource.ParseQuantity(n.Spec.Spec.Etcd.Quota)
	if err != nil {
		return nil, err
	}
	own := map[string]string{
		"name":                        n.Host.Name,
		"data-dir":                    components.EtcdDataDir,
		"listen-client-urls":          components.URL("https", addr, components.EtcdClientPort) + "," + components.URL("https", "127.0.0.1", components.EtcdClientPort),
		"advertise-client-urls":       components.URL("https", addr, components.EtcdClientPort),
		"listen-peer-urls":            components.URL("https", addr, components.EtcdPeerPort),
		"initial-advertise-peer-urls": components.URL("https", addr, components.EtcdPeerPort),
		"listen-metrics-urls":         components.URL("http", "127.0.0.1", components.EtcdMetricsPort),
		"strict-reconfig-check":       "true",
		"cert-file":                   components.Certificates[pki.EtcdServer].Path,
		"key-file":                    components.Certificates[pki.EtcdServer].Path,
		"trusted-ca-file":             components.EtcdCAPath,
		"client-cert-auth":            "true",
		"peer-cert-file":              components.Certificates[pki.EtcdPeer].Path,
		"peer-key-file":               components.Certificates[pki.EtcdPeer].Path,
		"peer-trusted-ca-file":        components.EtcdCAPath,
		"peer-client-cert-auth":       "true",
		"quota-backend-bytes":         strconv.FormatInt(quota.Value(), 10),
		"auto-compaction-mode":        "periodic",
		"auto-compaction-retention":   "1h",
		"snapshot-count":              "10000",
		"log-level":                   "info",
	}
	if n.Spec.Spec.ControlPlane.ExposeMetrics {
		own["listen-metrics-urls"] += "," + components.URL("http", addr, components.EtcdMetricsPort)
	}
	// Progress notifications keep quiet watches ahead of compaction. etcd 3.6 refuses the flag together with its older name.
	if _, older := n.Spec.Spec.Etcd.Args["experimental-watch-progress-notify-interval"]; !older {
		own["watch-progress-notify-interval"] = "5s"
	}
	maps.Copy(own, n.Spec.Spec.Etcd.Args)
	if gates := FeatureGates(own, n.Format); gates != "" {
		own["feature-gates"] = gates
	}
	return components.Flags(own, nil), nil
}

// Login is how clients on a node know the members, by their authority, and the certificate with its key that they show.
func Login(n components.Node) (ca, client res.File, err error) {
	ca = components.Public(n.Host.Name, components.EtcdCAPath, n.Secrets.Roots(pki.EtcdCA))
	if e := n.Spec.Spec.Etcd.External; e != nil {
		ca.Content = n.Texts.File(e.CAFile)
		client = components.Secret(n.Host.Name, components.EtcdClientPath, slices.Concat(n.Texts.File(e.CertFile), []byte("\n"), n.Texts.File(e.KeyFile)))
		client.Needs = "client of an external etcd" // who renews it restarts nobody, see components.Node.LeafFile
		return ca, client, nil
	}
	client, err = n.LeafFile(pki.APIServerEtcdClient)
	return ca, client, err
}

// Endpoints gives the client URLs of all members, the node's own first. etcd's client ignores the order.
func Endpoints(n components.Node) []string {
	if e := n.Spec.Spec.Etcd.External; e != nil {
		return e.Endpoints
	}
	out := []string{}
	for _, h := range n.Inventory.Members() {
		url := components.URL("https", h.Address.String(), components.EtcdClientPort)
		if h.Name == n.Host.Name {
			out = append([]string{url}, out...)
			continue
		}
		out = append(out, url)
	}
	return out
}

// Left gives what must not be on a host any more when its member has left the list and the host stays: it does not run,
// its data is renamed, and its keys go. Backups stay, and programs as those of any former version.
func Left(host string) (stopped, gone []res.Resource) {
	for _, unit := range []string{drillUnit + ".timer", backupUnit + ".timer", unitName + ".service"} {
		stopped = append(stopped, res.NoUnit{Host: host, Name: unit})
	}
	stopped = append(stopped, res.Aside{Host: host})
	for _, path := range []string{
		components.Certificates[pki.EtcdServer].Path, components.Certificates[pki.EtcdPeer].Path, startPath,
		components.UnitDir + "/" + unitName + ".service", patiencePath, guardPath, PermitPath,
		components.UnitDir + "/" + backupUnit + ".service", components.UnitDir + "/" + backupUnit + ".timer", backupScript, BackupReport,
		components.UnitDir + "/" + firstBackupUnit,
		components.UnitDir + "/" + drillUnit + ".service", components.UnitDir + "/" + drillUnit + ".timer", drillScript, DrillReport, keysPath,
		components.LinkDir + "/etcdctl", components.LinkDir + "/etcdutl",
	} {
		gone = append(gone, res.NoFile{Host: host, Path: path})
	}
	return stopped, gone
}
