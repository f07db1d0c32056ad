package spec

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"

	"clusterctl/provision/remedy"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

func (e *ExternalEtcd) setDefaults(cluster string) {
	if e != nil && e.Prefix == "" {
		e.Prefix = "/clusterctl/" + cluster
	}
}

// checkEtcdHosts checks where etcd is: on control planes, on hosts of its own or with somebody else.
func (v *validator) checkEtcdHosts() {
	path := at("etcd")
	hosts, replicas := path.Child("hosts"), path.Child("replicas")
	provider := v.c.Spec.Provider
	switch {
	case provider.SSH != nil && v.isSet(replicas):
		v.add(replicas, "is not supported with the ssh provider", remedy.Do("list the hosts in spec.etcd.hosts instead"))
	case provider.SSH == nil && v.isSet(hosts):
		v.add(hosts, "is supported only with the ssh provider", remedy.Do("set spec.etcd.replicas instead"))
	case v.isSet(hosts):
		v.checkMembers(hosts, len(v.c.Spec.Etcd.Hosts), "etcd hosts")
	}
	for i, h := range v.c.Spec.Etcd.Hosts {
		if len(h.Labels) > 0 {
			v.add(hosts.Index(i).Child("labels"), "are not supported on etcd hosts, which are not Kubernetes nodes", remedy.Do("remove them"))
		}
	}
	for _, cloud := range provider.names() {
		if machines := at("provider", cloud, "etcd"); v.isSet(machines) && !v.isSet(replicas) {
			v.add(machines, "requires dedicated etcd hosts", remedy.Do("set spec.etcd.replicas to create them, or remove this field"))
		}
	}
	v.checkExternalEtcd(path)
}

// checkMembers checks the number of control-plane or etcd hosts. Only a plan can tell whether an even number results from
// the removal of a failed host.
func (v *validator) checkMembers(path *field.Path, n int, what string) {
	switch n {
	case 1, 3, 5:
	case 2, 4:
		v.warn(path, fmt.Sprintf("has %d %s, which is allowed only after the removal of a failed host", n, what), remedy.Do("list 1, 3 or 5 hosts"))
		v.c.Warnings[len(v.c.Warnings)-1].Check = "host-count"
	default:
		v.add(path, "must have 1, 3 or 5 "+what+", got "+strconv.Itoa(n), nil)
	}
}

// checkExternalEtcd refuses what is for members that this program runs.
func (v *validator) checkExternalEtcd(etcd *field.Path) {
	e := v.c.Spec.Etcd.External
	if e == nil {
		return
	}
	for _, name := range []string{"replicas", "hosts", "args", "quota", "backupEvery"} {
		if v.isSet(etcd.Child(name)) {
			v.add(etcd.Child(name), "applies only when clusterctl manages etcd, but "+v.where(etcd.Child("external"))+" is set", remedy.Do("remove one of them"))
		}
	}
	if v.isSet(at("pki", "authorities", "etcd")) {
		v.add(at("pki", "authorities", "etcd"), "applies only when clusterctl manages etcd, but "+v.where(etcd.Child("external"))+" is set", remedy.Do("remove one of them"))
	}
	path, seen := etcd.Child("external"), v.distinct()
	if len(e.Endpoints) == 0 {
		v.add(path.Child("endpoints"), "must list at least one endpoint", remedy.Do("use a value such as https://etcd-1.example.com:2379"))
	}
	for i, text := range e.Endpoints {
		at := path.Child("endpoints").Index(i)
		seen.add(text, at, "the endpoint %s")
		if u, err := url.Parse(text); err != nil || u.Scheme != "https" || u.Hostname() == "" || u.Port() == "" || u.User != nil ||
			!slices.Contains([]string{"", "/"}, u.Path) || u.RawQuery != "" {
			v.add(at, fmt.Sprintf("must be https://HOST:PORT, got %q", text), remedy.Do("use a value such as https://etcd-1.example.com:2379"))
		}
	}
}
