package spec_test

import (
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

const externalEtcd = "  etcd: {external: {endpoints: ['https://etcd.example.com:2379'], caFile: ca.pem, certFile: c.pem, keyFile: k.pem}}\n"

func TestWhereEtcdRuns(t *testing.T) {
	listed := ssh("name: a, address: 192.0.2.1")
	check(t, cases{
		"counted":                            {local("  etcd: {replicas: 3}\n"), nil},
		"counted over ssh":                   {listed + "  etcd: {replicas: 3}\n", []string{"10: spec.etcd.replicas: is not supported with the ssh provider; list the hosts in spec.etcd.hosts instead"}},
		"listed":                             {listed + "  etcd: {hosts: [{name: e, address: 192.0.2.9}]}\n", nil},
		"two":                                {listed + "  etcd: {hosts: [{name: e, address: 192.0.2.9}, {name: f, address: 192.0.2.8}]}\n", nil},
		"two control planes without members": {ssh("name: a, address: 192.0.2.1", "name: b, address: 192.0.2.2") + externalEtcd, nil},
		"listed of local hosts": {local("  etcd: {hosts: [{name: e, address: 192.0.2.9}]}\n"),
			[]string{"9: spec.etcd.hosts: is supported only with the ssh provider; set spec.etcd.replicas instead"}},
		"with labels of a node": {listed + "  etcd: {hosts: [{name: e, address: 192.0.2.9, labels: {a: b}}]}\n",
			[]string{"10: spec.etcd.hosts[0].labels: are not supported on etcd hosts, which are not Kubernetes nodes; remove them"}},
		"a control plane, too": {listed + "  etcd: {hosts: [{name: a, address: 192.0.2.9}]}\n",
			[]string{"10: spec.etcd.hosts[0].name: the host name a is already used by spec.controlPlane.hosts[0].name on line 9"}},
		"in a cloud": {aws(", etcd: {instanceType: m6i.xlarge}") + "  etcd: {replicas: 3}\n", nil},
		"listed in a cloud": {aws("") + "  etcd: {hosts: [{name: e, address: 192.0.2.9}]}\n",
			[]string{"11: spec.etcd.hosts: is supported only with the ssh provider; set spec.etcd.replicas instead"}},
		"machines for none": {aws(", etcd: {instanceType: m6i.xlarge}"),
			[]string{"10: spec.provider.aws.etcd: requires dedicated etcd hosts; set spec.etcd.replicas to create them, or remove this field"}},
		"a pool of their name": {strings.Replace(aws(""), "name: default", "name: etcd", 1) + "  etcd: {replicas: 1}\n",
			[]string{"7: spec.workers[0].name: the name \"etcd\" is reserved for etcd hosts; choose another name"}},
		"external": {local(externalEtcd), nil},
		"external, and a quota": {local(strings.Replace(externalEtcd, "{external", "{quota: 4Gi, external", 1)),
			[]string{"9: spec.etcd.quota: applies only when clusterctl manages etcd, but spec.etcd.external on line 9 is set; remove one of them"}},
		"external without TLS": {local(strings.Replace(externalEtcd, "https", "http", 1)),
			[]string{`9: spec.etcd.external.endpoints[0]: must be https://HOST:PORT, got "http://etcd.example.com:2379"; use a value such as https://etcd-1.example.com:2379`}},
		"external, nowhere": {local(strings.Replace(externalEtcd, "'https://etcd.example.com:2379'", "", 1)),
			[]string{"9: spec.etcd.external.endpoints: must list at least one endpoint; use a value such as https://etcd-1.example.com:2379"}},
	})
}

func TestClustersThatShareAnEtcdHaveTheirOwnPrefixes(t *testing.T) {
	c, err := spec.Parse("spec.yaml", []byte(local(externalEtcd)))
	if err != nil || c.Spec.Etcd.External.Prefix != "/clusterctl/dev" {
		t.Errorf("%+v, %v", c, err)
	}
}
