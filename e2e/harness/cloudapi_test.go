package harness

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"clusterctl/e2e/testenv"
)

// The test runs itself again in a network namespace, which stands for the machine.
func TestServiceForHostsTakesNoAddressOfTheMachine(t *testing.T) {
	const marker, address = "CLUSTERCTL_TEST_NETWORK_NAMESPACE", "198.51.100.80"
	if os.Getenv(marker) == "" {
		testenv.UserNamespaces(t)
		testenv.Commands(t, "ip", "nft", "curl")
		cmd := exec.CommandContext(t.Context(), "unshare", "--map-root-user", "--net", "--mount", os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), marker+"=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	sh := func(script string) string {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), "sh", "-ec", script).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	sh(`mount -t tmpfs tmpfs /run; ip link set lo up; ip netns add host; ip link add cc-test up type veth peer name eth0 netns host
ip address add 192.0.2.1/24 dev cc-test
ip -n host address add 192.0.2.11/24 dev eth0; ip -n host link set eth0 up; ip -n host route add default via 192.0.2.1`)
	serveToHosts(t, "cc-test", address, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.RemoteAddr) }))
	const get = "curl --silent --max-time 10 --noproxy '*' http://" + address
	if from := sh("ip netns exec host " + get); !strings.HasPrefix(from, "192.0.2.11:") {
		t.Errorf("the service saw the client %q", from)
	}
	sh("! " + get)
}
