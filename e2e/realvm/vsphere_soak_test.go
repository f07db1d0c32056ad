//go:build soak

package realvm

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/standin"
	"clusterctl/provision/cloud/vsphere"
)

// The network has no name server. The VM's own address refuses queries at once, so no lookup waits for a timeout.
const vsphereSettings = `vsphere:
      server: 127.0.0.1:1
      datacenter: dc-1
      cluster: cluster-1
      datastore: datastore-1
      network: VM Network
      template: debian-12
      user: debian
      addresses: {hostCIDR: 192.0.2.64/26, subnet: 192.0.2.0/24, gateway: 192.0.2.1, nameservers: [192.0.2.65]}`

// recipe returns the packages for a system and the script that resets it, as the manual has them.
func recipe(t *testing.T, system string) (packages []string, reset string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/providers/vsphere.md")
	must(t, err)
	m := regexp.MustCompile("(?s)\\| " + system + " \\| `apt-get install ([^`]+)`(?:; add `([^`]+)`)?.*?```sh\n(.*?)```").FindStringSubmatch(string(page))
	if m == nil {
		t.Fatalf("the manual has no recipe for %s", system)
	}
	return strings.Fields(m[1] + " " + m[2]), m[3]
}

// TestFirstBootOnVSphere prepares templates as the manual says, and boots a clone of each with its guestinfo. The
// network's DHCP server offers another address, which the templates' installers have configured.
func TestFirstBootOnVSphere(t *testing.T) {
	t.Parallel()
	for _, system := range []string{"Debian", "Ubuntu"} {
		t.Run(system, func(t *testing.T) {
			t.Parallel()
			packages, reset := recipe(t, system)
			template := cachedImage(t, strings.ToLower(system), reset, packages...)
			c := newCloud(t, "vsphere", vsphere.Version, slices.Concat(vsphere.Types(), vsphere.Functions()), vsphereSettings)
			v := c.up(t, vsphere.MachineType, func(clone standin.Thing) vm { return template.boot(t, vsphereMachine(clone)) })
			c.verify(t, map[string]string{
				"grep -o DataSourceVMware /run/cloud-init/result.json":                                              "DataSourceVMware",
				"ip -4 -oneline address show scope global | awk '{ print $2, $4 }'":                                 "nic0 " + v.address + "/24",
				"ip route show default | cut -d ' ' -f 3":                                                           "192.0.2.1",
				"grep -hs ^nameserver /run/systemd/resolve/resolv.conf /run/resolvconf/resolv.conf || true":         "nameserver 192.0.2.65",
				"test $(cat /etc/machine-id) != 0123456789abcdef0123456789abcdef && echo the machine ID is its own": "the machine ID is its own",
			})
		})
	}
}

func vsphereMachine(clone standin.Thing) machine {
	extra, disks := clone.Inputs["extraConfig"].(map[string]any), clone.Inputs["disks"].([]any)
	mac := clone.Inputs["networkInterfaces"].([]any)[0].(map[string]any)["macAddress"].(string)
	m := machine{
		address: extra[vsphere.AddressKey].(string), rootGiB: size(disks[0], "size"), etcdGiB: size(disks[1], "size"), disks: scsiDisks,
		network:  "net=192.0.2.0/24,host=192.0.2.1,dns=192.0.2.2,dhcpstart=192.0.2.200",
		hardware: []string{"-smbios", "type=1,manufacturer=VMware,, Inc.,product=VMware Virtual Platform", "-device", "vmxnet3,netdev=net,addr=3,romfile=,mac=" + mac},
	}
	for key, value := range extra {
		m.hardware = append(m.hardware, "-fw_cfg", "name=opt/"+key+",string="+value.(string))
	}
	return m
}
