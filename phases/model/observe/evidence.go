package observe

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/linux"
	"clusterctl/components/resource"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// Owner says whose a host is.
type Owner string

const (
	Nobody  Owner = "nobody"  // no cluster of this program is at work there
	Ours    Owner = "ours"    // the cluster that was asked about
	Other   Owner = "other"   // another cluster
	Unknown Owner = "unknown" // a cluster is at work there, and nothing says which
)

// Evidence is all that tells whose a host is. Each part is lost apart from the others.
type Evidence struct {
	Identity      linux.IdentityFile
	IdentityText  string
	CA            string   // certificates of the authority that the host trusts, as PEM
	OtherCAs      string   // likewise, those of the etcd CA and the front-proxy CA
	EtcdClusterID string   // hex, of the etcd data that the host holds
	Traces        []string // units and processes of this program's clusters, one line each; likewise
}

// Owner judges whose the host is: its identity file decides; where that is lost, its cluster's authority,
// then its etcd's data. Where all of them are lost, a host with something at work is nobody's to touch.
func (e Evidence) Owner(c resource.Claim) Owner {
	is := func(same bool) Owner {
		if same {
			return Ours
		}
		return Other
	}
	trusted := certificates(e.CA)
	switch {
	case e.Identity.UID != "":
		return is(e.Identity.UID == c.UID)
	case len(trusted) > 0:
		return is(slices.ContainsFunc(certificates(c.CA), func(ca string) bool { return slices.Contains(trusted, ca) }))
	case e.EtcdClusterID != "":
		return is(e.EtcdClusterID == c.EtcdClusterID)
	case e.IdentityText != "" || len(e.Traces) > 0:
		return Unknown
	}
	return Nobody
}

// Successor returns the host that a machine of the cluster with this uid is, where that is not name: a host that stays, or
// that came since, has the address. Else it returns nothing.
func (e Evidence) Successor(uid, name string) string {
	if e.Identity.UID != uid || e.Identity.Host == name {
		return ""
	}
	return e.Identity.Host
}

// certificates are those of a PEM text: while an authority is replaced, hosts trust two.
func certificates(text string) []string {
	var out []string
	for b, rest := pem.Decode([]byte(text)); b != nil; b, rest = pem.Decode(rest) {
		out = append(out, string(b.Bytes))
	}
	return out
}

func (r raw) evidence() Evidence {
	e := Evidence{
		IdentityText: strings.Join(r.files[components.IdentityPath], "\n"), CA: strings.Join(r.files[components.ClusterCAPath], "\n"),
		OtherCAs:      strings.Join(slices.Concat(r.files[components.EtcdCAPath], r.files[components.FrontProxyCAPath]), "\n"),
		EtcdClusterID: walCluster(r.sections["wal"]), Traces: r.sections["trace"],
	}
	_ = json.Unmarshal([]byte(e.IdentityText), &e.Identity) // a broken file leaves it empty, and the rest decides
	return e
}

// Whose asks a host whose it is.
func Whose(ctx context.Context, h host.Host) (Evidence, error) {
	r, err := probe(ctx, h, []byte("owner\t-\n"))
	if err != nil {
		return Evidence{}, err
	}
	return r.evidence(), nil
}

// Unclaimed says what is known of a host that nobody may touch, and how a person claims it for the cluster.
func (e Evidence) Unclaimed(c resource.Claim, name string) (what string, do remedy.Steps) {
	what = "cannot determine which cluster this host belongs to; found on the host: " + strings.Join(e.Traces, ", ")
	if len(e.Traces) == 0 {
		what = components.IdentityPath + " cannot be read, and nothing else on the host identifies its cluster"
	}
	return what, remedy.Do("if you are sure that %s belongs to this cluster, run the following on the host as root, then retry", name).
		RunScript(`mkdir -p %s && echo "$0" >%s`, components.StampDir, components.IdentityPath).Args(fmt.Sprintf(`{"uid": %q, "host": %q}`, c.UID, name))
}
