//go:build soak

package realvm

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/standin"
	"clusterctl/provision/cloud/aws"
)

// metadataAddress is an unused address of the VM's private network. The image names it instead of EC2's address.
const metadataAddress = "10.0.0.250"

const ec2Settings = `aws:
      region: eu-central-1
      zones: [eu-central-1a]
      access: {ssh: private, sshFrom: [10.9.0.0/16]}
      network: {nat: none}`

// TestFirstBootOnEC2 boots an instance that gets its address from DHCP, and its key and user data from IMDSv2.
func TestFirstBootOnEC2(t *testing.T) {
	t.Parallel()
	ami := cachedImage(t, "ec2", "", "http://"+metadataAddress)
	c := newCloud(t, "aws", aws.Version, slices.Concat(aws.Types(), aws.Functions()), ec2Settings)
	v := c.up(t, aws.MachineType, func(instance standin.Thing) vm {
		const mac, uuid = "02:00:00:00:00:01", "ec2a1b2c-0000-4000-8000-000000000001" // cloud-init recognizes EC2 by this prefix.
		address, keyPair := instance.Inputs["privateIp"].(string), c.await(t, "aws:ec2/keyPair:KeyPair")
		nic := "meta-data/network/interfaces/macs/" + mac
		server := httptest.NewServer(metadata{
			"user-data": instance.Inputs["userData"].(string), "meta-data/instance-id": instance.ID,
			"meta-data/local-hostname": "ip-" + strings.ReplaceAll(address, ".", "-") + ".eu-central-1.compute.internal", "meta-data/mac": mac,
			"meta-data/public-keys/": "0=" + instance.Inputs["keyName"].(string), "meta-data/public-keys/0/openssh-key": keyPair.Inputs["publicKey"].(string),
			nic + "/device-number": "0", nic + "/local-ipv4s": address, nic + "/vpc-id": "vpc-1", nic + "/subnet-ipv4-cidr-block": "10.0.0.0/16",
			"dynamic/instance-identity/document": fmt.Sprintf(`{"instanceId": %q, "region": "eu-central-1", "availabilityZone": "eu-central-1a"}`, instance.ID),
		})
		t.Cleanup(server.Close)
		return ami.boot(t, machine{
			address: address, rootGiB: size(instance.Inputs["rootBlockDevice"], "volumeSize"), etcdGiB: size(instance.Inputs["ebsBlockDevices"].([]any)[0], "volumeSize"), disks: nvmeDisks,
			network:  fmt.Sprintf("net=10.0.0.0/16,host=10.0.0.1,dns=10.0.0.2,dhcpstart=%s,guestfwd=tcp:%s:80-cmd:socat - TCP:%s", address, metadataAddress, server.Listener.Addr()),
			hardware: []string{"-smbios", "type=1,manufacturer=Amazon EC2,uuid=" + uuid + ",serial=" + uuid, "-device", "virtio-net-pci,netdev=net,addr=3,romfile=,mac=" + mac},
		})
	})
	c.verify(t, map[string]string{
		"cat /run/cloud-init/cloud-id":                                          "aws",
		"ip -4 -oneline address show scope global dynamic | awk '{ print $4 }'": v.address + "/16",
	})
}

// metadata serves files and their directories below any API version. It requires a session, like an instance with
// httpTokens: required.
type metadata map[string]string

func (m metadata) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const token = "session"
	_, path, _ := strings.Cut(r.URL.Path[1:], "/")
	switch text, found := m.read(path); {
	case r.Method == http.MethodPut && path == "api/token":
		_, _ = io.WriteString(w, token)
	case r.Header.Get("X-Aws-Ec2-Metadata-Token") != token:
		w.WriteHeader(http.StatusUnauthorized)
	case !found:
		w.WriteHeader(http.StatusNotFound)
	default:
		_, _ = io.WriteString(w, text)
	}
}

func (m metadata) read(path string) (text string, found bool) {
	if text, found = m[path]; found {
		return text, true
	}
	var entries []string
	for name := range m {
		if rest, ok := strings.CutPrefix(name, strings.TrimSuffix(path, "/")+"/"); ok {
			entries = append(entries, strings.SplitAfter(rest, "/")[0])
		}
	}
	slices.Sort(entries)
	return strings.Join(slices.Compact(entries), "\n"), len(entries) > 0
}
