package replica

import (
	"cmp"
	"crypto/rand"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/etcd"
	"clusterctl/components/hostconfig"
	"clusterctl/components/kubernetes"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/model/cluster"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// address stands in for the host's address. etcd listens on it and on 127.0.0.1, so the two must differ.
const address = "127.0.0.2"

// The reader's permissions are an ABAC policy, so that the RBAC objects in the snapshot can neither grant nor deny anything.
const (
	reader     = "clusterctl:read-only-backup"
	policyPath = components.KubernetesDir + "/clusterctl-read-only.jsonl"
	policyRule = `{"apiVersion":"abac.authorization.kubernetes.io/v1beta1","kind":"Policy","spec":{"user":"` + reader + `","namespace":"*",`
	policy     = policyRule + `"apiGroup":"*","resource":"*","nonResourcePath":"*","readonly":true}}` + "\n" +
		policyRule + `"apiGroup":"authorization.k8s.io","resource":"*"}}` + "\n"
)

// config is the configuration of a control-plane host, adapted to a sandbox.
type config struct {
	node    components.Node
	admin   pki.Leaf
	files   map[string][]byte
	args    map[string][]string // by component
	omitted []string            // see Replica.OmittedArgs
}

func newConfig(o Options) (*config, error) {
	n, err := newNode(o)
	if err != nil {
		return nil, err
	}
	c := &config{node: n, files: map[string][]byte{policyPath: []byte(policy)}}
	if c.admin, err = n.Secrets.Sign(pki.BreakGlass(), pki.LeafLife, time.Now(), rand.Reader); err != nil {
		return nil, err
	}
	if !o.ReadOnly {
		for _, f := range hostconfig.Of(n).Files() {
			c.files[f.Path] = f.Content
		}
	}
	for _, component := range []components.Component{etcd.Component{}, kubernetes.APIServer{}, kubernetes.ControllerManager{}} {
		resources, err := component.Resources(n)
		if err != nil {
			return nil, err
		}
		for _, r := range resources {
			if f, ok := r.(resource.File); ok {
				c.files[f.Path] = f.Content
			}
		}
	}
	c.files[components.Certificates[pki.ControllerManager].Path] = c.admin.Bundle().Reveal() // bypasses authorization webhooks
	return c, c.setArgs(o)
}

// newNode returns the only host of the copy. Of the cluster's keys, it has only those that decrypt the snapshot.
func newNode(o Options) (components.Node, error) {
	s := *o.Spec
	s.Spec.Etcd = spec.Etcd{BackupEvery: "never", Quota: strconv.FormatInt(2*o.Snapshot.Size+1<<30, 10)}
	s.Spec.Kubernetes.Encryption = "secretbox" // for writing; every provider can read
	if o.ReadOnly {
		k := &s.Spec.Kubernetes
		k.AuditPolicyPath, k.AuditWebhook, k.AdmissionConfigPath = "", nil, ""
		s.Spec.Authentication, s.Spec.Authorization = spec.Authentication{}, spec.Authorization{}
	}
	rel, err := release.Nearest(o.Kubernetes.Kubernetes)
	if err != nil {
		return components.Node{}, err
	}
	keys, err := pki.New(pki.Options{Cluster: s.Metadata.Name}, time.Now(), rand.Reader)
	if err != nil {
		return components.Node{}, err
	}
	keys.Import(pki.Imported{ServiceAccount: keys.ServiceAccount(), Encryption: o.Snapshot.Keys})
	h := inventory.Host{Name: cmp.Or(o.Host, "copy"), Role: inventory.ControlPlane, Address: netip.MustParseAddr(address)}
	inv := inventory.Inventory{Hosts: []inventory.Host{h}}
	table := pki.Table(&s, inv, nil)
	for i := range table {
		table[i].Life, table[i].Successors = pki.LeafLife, 0
	}
	_, err = keys.Ensure(table, time.Now(), rand.Reader)
	return components.Node{Spec: &s, Inventory: inv, Host: h, Release: rel, Format: o.Format, Secrets: keys,
		Binaries: cluster.Unbuilt(rel), Emulated: o.Emulated, Texts: o.Texts}, err
}

func (c *config) setArgs(o Options) error {
	s := &c.node.Spec.Spec
	s.Etcd.Args = c.usable(spec.EtcdMember, o.Args)
	s.Kubernetes.APIServerArgs = c.usable(spec.APIServer, o.Args)
	s.Kubernetes.ControllerManagerArgs = c.usable(spec.ControllerManager, o.Args)
	member, err := etcd.Args(c.node)
	server := kubernetes.APIServerArgs(c.node)
	c.args = map[string][]string{
		spec.EtcdMember: override(member, map[string]string{"unsafe-no-fsync": "true"}),
		spec.APIServer:  override(server, serverOverrides(o, ParseArgs(server))),
		spec.ControllerManager: override(kubernetes.ControllerManagerArgs(c.node), map[string]string{
			// Without kubelets, the node controllers would evict every pod.
			"controllers":  "deployment,replicaset,statefulset,daemonset,replicationcontroller",
			"bind-address": "127.0.0.1", "leader-elect": "false", "use-service-account-credentials": "false",
		}),
	}
	return err
}

// serverOverrides keep the API server from waiting for services that the sandbox cannot reach.
func serverOverrides(o Options, args map[string]string) map[string]string {
	remote := []string{"MutatingAdmissionWebhook", "ValidatingAdmissionWebhook", "ImagePolicyWebhook"}
	local := func(flag string) []string {
		return slices.DeleteFunc(strings.Split(args[flag], ","), func(p string) bool { return p == "" || slices.Contains(remote, p) })
	}
	out := map[string]string{
		"bind-address": "127.0.0.1", "endpoint-reconciler-type": "none", "audit-log-path": "", "audit-webhook-mode": "batch",
		"enable-admission-plugins":  strings.Join(local("enable-admission-plugins"), ","),
		"disable-admission-plugins": strings.Join(append(local("disable-admission-plugins"), remote...), ","),
	}
	if external := o.Spec.Spec.Etcd.External; external != nil {
		out["etcd-prefix"] = external.Prefix
	}
	if o.ReadOnly {
		maps.Copy(out, map[string]string{"authorization-mode": "ABAC", "authorization-policy-file": policyPath, "watch-cache": "false", "enable-priority-and-fairness": "false"})
	}
	return out
}

// usable returns a component's arguments without those that name a file which exists only on the hosts.
func (c *config) usable(component string, args Args) map[string]string {
	out := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(args[component])) {
		value := args[component][name]
		missing := func(part string) bool {
			return strings.HasPrefix(part, "/") && !strings.HasPrefix(part, "//") && c.files[part] == nil
		}
		if slices.ContainsFunc(strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ':' }), missing) {
			c.omitted = append(c.omitted, component+" --"+name)
			continue
		}
		out[name] = value
	}
	return out
}
