package harness

import (
	"crypto/sha256"
	"encoding/hex"
	"os/exec"
	"strings"
	"testing"
)

// networkOf names the interface through which the hosts of a local cluster reach this machine, and
// through it everything else.
func networkOf(cluster string) string {
	sum := sha256.Sum256([]byte(cluster))
	return "cc-" + hex.EncodeToString(sum[:4])
}

// outsideTable drops what a cluster's hosts and pods send past this machine, and keeps where to. DNS is
// let through: hosts ask for made-up names under their search domains, and cluster DNS passes on what it
// does not know. So is what a host says to an answer that came too late.
const outsideTable = `table ip clusterctl-e2e {
	set asked { type ipv4_addr . inet_proto . inet_service; flags dynamic; size 1000; }
	chain from-hosts {
		type filter hook prerouting priority raw;
		iifname != "NETWORK" accept
		fib daddr type { local, broadcast, multicast } accept
		ip daddr { 10.244.0.0/16, 10.96.0.0/16 } accept
		meta l4proto { tcp, udp } th dport 53 accept
		icmp type destination-unreachable accept
		meta l4proto { tcp, udp } add @asked { ip daddr . ip protocol . th dport }
		counter drop
	}
}
`

// cutOff keeps a cluster from everything outside, from before its first host to the end of the test.
func cutOff(t *testing.T, cluster string) {
	t.Helper()
	const remove = "add table ip clusterctl-e2e\ndelete table ip clusterctl-e2e\n" // also one that a killed run left
	NFT(t, remove+strings.Replace(outsideTable, "NETWORK", networkOf(cluster), 1))
	t.Cleanup(func() { NFT(t, remove) })
}

// NFT gives commands to the machine's packet filter.
func NFT(t *testing.T, commands string) string {
	t.Helper()
	cmd := exec.Command("nft", "--file", "-")
	cmd.Stdin = strings.NewReader(commands)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("nft: %v\n%s\n%s", err, out, commands)
	}
	return string(out)
}
