package spec_test

import (
	"reflect"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

// aws is a spec with more below provider.aws from line 11 on.
func aws(more string) string {
	return `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  controlPlane: {replicas: 3}
  workers: [{name: default, replicas: 1}]
  provider:
    aws:
      {region: eu-central-1, zones: [eu-central-1a], access: {sshFrom: [198.51.100.0/24]}` + more + `}
`
}

// Case 5h: the provider's own rules, with the longest suffix that is appended.
func TestNamesThatACloudWouldRefuseHalfWay(t *testing.T) {
	name := func(text, name string) string { return strings.Replace(text, "name: dev", "name: "+name, 1) }
	gcp := `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  controlPlane: {replicas: 3}
  provider:
    gcp: {project: my-project, region: europe-west3, zones: [europe-west3-a], access: {sshFrom: [198.51.100.0/24]}}
`
	check(t, cases{
		"as long as may be on AWS": {name(aws(""), strings.Repeat("a", 28)), nil},
		"longer": {name(aws(""), strings.Repeat("a", 29)),
			[]string{"3: metadata.name: must have at most 28 characters on AWS, has 29; the load balancer name " + strings.Repeat("a", 29) + "-api is limited to 32 characters; shorten the name"}},
		"as long as may be on GCP": {name(gcp, strings.Repeat("a", 23)), nil},
		"digit first on GCP":       {name(gcp, "1a"), []string{`3: metadata.name: must begin with a letter on GCP, got "1a"`}},
		"the reported one": {name(gcp, "Prod_EU-with-a-very-long-descriptive-name-for-the-payments-team"), []string{
			`3: metadata.name: must be a DNS label (letters, digits and hyphens), got "prod_eu-with-a-very-long-descriptive-name-for-the-payments-team"; write prod-eu-with-a-very-long-descriptive-name-for-the-payments-team`,
			"3: metadata.name: must have at most 23 characters on GCP, has 63; the service account name prod_eu-with-a-very-long-descriptive-name-for-the-payments-team-worker is limited to 30 characters; shorten the name",
			`3: metadata.name: would make host names too long: prod_eu-with-a-very-long-descriptive-name-for-the-payments-team-cp-99 has 69 characters (maximum 63); shorten the name of the cluster or pool`,
		}},
	})
}

func TestAWS(t *testing.T) {
	check(t, cases{
		"the least": {aws(""), nil},
		"pool that is not there": {aws(", pools: [{name: defualt}]"),
			[]string{"10: spec.provider.aws.pools[0].name: there is no pool defualt in spec.workers; did you mean default?"}},
		"zone of another region": {strings.Replace(aws(""), "[eu-central-1a]", "[eu-west-1a]", 1),
			[]string{"10: spec.provider.aws.zones[0]: eu-west-1a is not a zone of region eu-central-1; use a zone such as eu-central-1a"}},
		"SSH open to everybody": {strings.Replace(aws(""), "198.51.100.0/24", "0.0.0.0/0", 1),
			[]string{"10: spec.provider.aws.access.sshFrom[0]: SSH would be open to the whole internet; specify the address range that you connect from"}},
		"network made and named": {aws(", network: {cidr: 10.0.0.0/16, vpcID: vpc-1}"), []string{
			"10: spec.provider.aws.network.edgeSubnetIDs: is required with vpcID; list the subnets for the load balancer and the bastion",
			"10: spec.provider.aws.network.subnets: requires one subnet in zone eu-central-1a",
			"10: spec.provider.aws.network.cidr: is valid only for a new VPC; remove either this field or vpcID",
		}},
		"disks that there are not": {aws(", controlPlane: {etcdDisk: {iops: 16001}}") + "  etcd: {replicas: 1}\n",
			[]string{"10: spec.provider.aws.controlPlane.etcdDisk.iops: must be between 3000 and 10000 for this gp3 disk, got 16001: the limits depend on sizeGiB"}},
		"small network": {aws(", network: {cidr: 10.0.0.0/24}"), []string{"10: spec.provider.aws.network.cidr: must be an IPv4 range between /16 and /20, got 10.0.0.0/24"}},
		"network over the pods": {aws(", network: {cidr: 10.244.0.0/16}"),
			[]string{"10: spec.provider.aws.network.cidr: 10.244.0.0/16 overlaps spec.network.podCIDR (10.244.0.0/16 by default); choose ranges that do not overlap"}},
		"ports of a pod network": {strings.Replace(aws(""), "sshFrom: ", "podNetworkPorts: [udp/4789, tcp/4240-4245], sshFrom: ", 1) + "  network: {cni: none}\n", nil},
		"ports that are none": {strings.Replace(aws(""), "sshFrom: ", "podNetworkPorts: [ipip, tcp/9-8, udp/70000], sshFrom: ", 1) + "  network: {cni: none}\n", []string{
			`10: spec.provider.aws.access.podNetworkPorts[0]: must be tcp/PORT or udp/PORT, where PORT is a number or a range, got "ipip"; use a value such as udp/4789`,
			`10: spec.provider.aws.access.podNetworkPorts[1]: must be tcp/PORT or udp/PORT, where PORT is a number or a range, got "tcp/9-8"; use a value such as udp/4789`,
			`10: spec.provider.aws.access.podNetworkPorts[2]: must be tcp/PORT or udp/PORT, where PORT is a number or a range, got "udp/70000"; use a value such as udp/4789`,
		}},
		"ports beside our pod network": {strings.Replace(aws(""), "sshFrom: ", "podNetworkPorts: [udp/4789], sshFrom: ", 1),
			[]string{"10: spec.provider.aws.access.podNetworkPorts: applies only if you install your own CNI; the port for flannel is opened automatically; remove this field, or set spec.network.cni: none"}},
		"our tags": {aws(", tags: {clusterctl/cluster: x, Name: x, Namespace: shop}"), []string{
			"10: spec.provider.aws.tags[clusterctl/cluster]: is a tag reserved by clusterctl or the cloud; choose another key",
			"10: spec.provider.aws.tags[Name]: is a tag reserved by clusterctl or the cloud; choose another key",
		}},
		"strange backend": {aws(", backend: ftp://x"), []string{`10: spec.provider.aws.backend: must be a file://, s3://, gs:// or https:// URL, got "ftp://x"; use a value such as s3://my-bucket`}},
		"hosts listed": {strings.Replace(aws(""), "{replicas: 3}", "{hosts: []}", 1),
			[]string{"6: spec.controlPlane.hosts: is supported only with the ssh provider; set replicas instead"}},
	})
}

func TestCloudDefaults(t *testing.T) {
	c, err := spec.Parse("f", []byte(aws(", workers: {instanceType: c6i.large}, pools: [{name: default, rootDisk: {iops: 4000}}]")))
	if err != nil {
		t.Fatal(err)
	}
	a := c.Spec.Provider.AWS
	if cp := a.ControlPlane; cp.InstanceType != "m6i.large" || cp.RootDisk.SizeGiB != 50 || cp.EtcdDisk.SizeGiB != 20 || cp.EtcdDisk.IOPS != 3000 {
		t.Errorf("control plane %+v", cp)
	}
	if !reflect.DeepEqual(a.Etcd, a.ControlPlane) {
		t.Errorf("hosts for etcd are made as %+v", a.Etcd)
	}
	if pool := a.Machine("default"); pool.InstanceType != "c6i.large" || pool.RootDisk.IOPS != 4000 || pool.RootDisk.SizeGiB != 50 {
		t.Errorf("pool %+v", pool)
	}
	if a.User != "admin" || a.Access.APIFrom[0] != "198.51.100.0/24" || a.Network.CIDR != "10.0.0.0/16" || a.PoolImage("default").Owner != "136693071363" {
		t.Errorf("%+v", a)
	}
}

// TestHostsForEtcdAreLikeControlPlanes but for what the spec says of them.
func TestHostsForEtcdAreLikeControlPlanes(t *testing.T) {
	c, err := spec.Parse("f", []byte(aws(", controlPlane: {instanceType: c6i.large, etcdDisk: {iops: 6000}}, etcd: {etcdDisk: {sizeGiB: 40}}")+"  etcd: {replicas: 3}\n"))
	if err != nil {
		t.Fatal(err)
	}
	want := c.Spec.Provider.AWS.ControlPlane
	want.EtcdDisk.SizeGiB = 40
	if got := c.Spec.Provider.AWS.Etcd; !reflect.DeepEqual(got, want) || got.InstanceType != "c6i.large" || got.EtcdDisk.IOPS != 6000 {
		t.Errorf("they are made as %+v, want %+v", got, want)
	}
}

func TestVSphereAddresses(t *testing.T) {
	text := string(spec.Example("vsphere"))
	for name, tt := range map[string]struct{ old, new, want string }{
		"hosts outside":    {"192.0.2.64/26", "198.51.100.64/26", "hostCIDR: 198.51.100.64/26 is not within the subnet 192.0.2.0/24"},
		"gateway in hosts": {"192.0.2.1\n", "192.0.2.65\n", "gateway: 192.0.2.65 is inside hostCIDR 192.0.2.64/26"},
		"gateway outside":  {"192.0.2.1\n", "198.51.100.1\n", "gateway: must be an address in the subnet 192.0.2.0/24"},
		"no place":         {"      cluster: cluster-1\n", "", "requires the field \"cluster\" or \"resourcePool\""},
		"no place for the rule": {"      cluster: cluster-1\n", "      resourcePool: kubernetes\n",
			"cluster: is required to keep control-plane and etcd VMs on separate ESXi hosts; set this field, or set allowSharedHosts: true"},
	} {
		if strings.Count(text, tt.old) != 1 {
			t.Fatalf("the example has %q not once", tt.old)
		}
		_, err := spec.Parse("f", []byte(strings.Replace(text, tt.old, tt.new, 1)))
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestResourcePoolAloneIsForSharedHosts: a pool of a single physical host has no cluster.
func TestResourcePoolAloneIsForSharedHosts(t *testing.T) {
	text := strings.Replace(string(spec.Example("vsphere")), "      cluster: cluster-1\n", "      resourcePool: kubernetes\n", 1)
	for old, new := range map[string]string{"resourcePool: kubernetes\n": "resourcePool: kubernetes\n      allowSharedHosts: true\n", "    replicas: 3\n": "    replicas: 1\n"} {
		if _, err := spec.Parse("f", []byte(strings.Replace(text, old, new, 1))); err != nil {
			t.Errorf("%s: %v", new, err)
		}
	}
}

func TestAWSCloudController(t *testing.T) {
	const at = "10: spec.provider.aws.cloudController."
	endpoint := func(text string) string { return aws(", cloudController: {endpoints: [" + text + "]}") }
	check(t, cases{
		"switched off": {aws(", cloudController: {enabled: false}"), nil},
		"endpoints":    {endpoint("{service: ec2, url: https://vpce-1.ec2.example.com}, {service: elasticloadbalancing, url: 'http://[fd00:ec2::254]:81'}"), nil},
		"unknown service": {endpoint("{service: s3, url: https://s3.example.com}"),
			[]string{at + `endpoints[0].service: must be "ec2", "elasticloadbalancing" or "kms", got "s3"`}},
		"no URL": {endpoint("{service: ec2}"), []string{at + "endpoints[0].url: is required"}},
		"no URL of a server": {endpoint("{service: ec2, url: ec2.example.com}"),
			[]string{at + `endpoints[0].url: must be an https or http URL, got "ec2.example.com"; use a value such as https://ec2.example.com`}},
		"line that would end the value": {endpoint(`{service: ec2, url: 'https://a/;VPC=x', signingRegion: "a b"}`), []string{
			at + `endpoints[0].url: must be an https or http URL, got "https://a/;VPC=x"; use a value such as https://ec2.example.com`,
			at + `endpoints[0].signingRegion: must be a single word, got "a b"`}},
		"a service twice": {endpoint("{service: ec2, url: https://a.example.com}, {service: ec2, url: https://b.example.com}"),
			[]string{at + "endpoints[1].service: the service ec2 is already used by spec.provider.aws.cloudController.endpoints[0].service on line 10"}},
		"endpoints of what does not run": {aws(", cloudController: {enabled: false, endpoints: [{service: ec2, url: https://a.example.com}]}"),
			[]string{at + "endpoints: requires the cloud controller to be enabled; remove this field, or set enabled: true"}},
	})
}

func TestCloudControllerOfOnesOwn(t *testing.T) {
	vsphere := func(controller string) string {
		return strings.Replace(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  controlPlane: {replicas: 3}
  provider:
    vsphere:
      server: vcenter.example.com
      datacenter: dc
      cluster: c
      datastore: d
      network: n
      template: t
      addresses: {hostCIDR: 192.0.2.64/26, subnet: 192.0.2.0/24, gateway: 192.0.2.1}
      cloudController: CONTROLLER
`, "CONTROLLER", controller, 1)
	}
	const at = "16: spec.provider.vsphere.cloudController"
	const onGCP = "10: spec.provider.gcp.cloudController"
	const noImage = ": requires \"manifest\" on vSphere, because vSphere's controller cannot run from an image alone and clusterctl needs none; " +
		"remove this field; for Services of type LoadBalancer, set spec.addons.loadBalancer"
	check(t, cases{
		"image":         {vsphere("{image: 'registry.example.com/ccm:v1'}"), []string{at + noImage}},
		"manifest":      {vsphere("{manifest: ccm.yaml}"), nil},
		"none":          {vsphere("{}"), []string{at + noImage}},
		"both":          {vsphere("{image: a, manifest: b.yaml}"), []string{at + ": must set exactly one of \"image\" and \"manifest\"; specify the controller's image or its manifest file"}},
		"no file":       {vsphere("{manifest: ccm}"), []string{at + `.manifest: must be a YAML or JSON file, got "ccm"; use a value such as cloud-controller.yaml`}},
		"no image":      {onGoogle(", cloudController: {image: 'a b'}"), []string{onGCP + `.image: must be an image reference, got "a b"; use a value such as registry.example.com/cloud-controller-manager:v1.37.0`}},
		"arguments":     {vsphere("{manifest: ccm.yaml, args: {v: 2}}"), []string{at + ".args: cannot be used together with \"manifest\"; put the arguments in the manifest file, or use \"image\" instead of \"manifest\""}},
		"default image": {onGoogle(", cloudController: {}"), nil},
		"our argument": {onGoogle(", cloudController: {image: a, args: {leader-elect: false}}"),
			[]string{onGCP + ".args[leader-elect]: this cloud-controller-manager flag is managed by clusterctl: only one instance of the component may be active at a time"}},
	})
}

// onGoogle is the spec of aws with the GCP provider.
func onGoogle(more string) string {
	return strings.NewReplacer("aws:", "gcp:", "region: eu-central-1,", "project: my-project, region: europe-west3,", "eu-central-1a", "europe-west3-a").Replace(aws(more))
}

func TestDNSZoneNeedsANamedEndpoint(t *testing.T) {
	with := func(text, endpoint string) string {
		return strings.Replace(text, "{replicas: 3}", "{replicas: 3, endpoint: '"+endpoint+"'}", 1)
	}
	route53, needsName := aws(", dnsZone: Z123"), []string{"10: spec.provider.aws.dnsZone: requires spec.controlPlane.endpoint to be a name in that zone, with port 6443"}
	check(t, cases{
		"Route 53":    {with(route53, "api.example.com"), nil},
		"Cloud DNS":   {with(onGoogle(", dnsZone: example-com"), "api.example.com:6443"), nil},
		"no endpoint": {route53, needsName},
		"address":     {with(route53, "192.0.2.1"), needsName},
		"other port":  {with(route53, "api.example.com:443"), needsName},
		"domain as zone": {with(onGoogle(", dnsZone: example.com"), "api.example.com"),
			[]string{`10: spec.provider.gcp.dnsZone: must be the name of a managed zone, such as example-com, got "example.com"`}},
	})
}
