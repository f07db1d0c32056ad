// Package offline keeps the traffic of local test hosts on this machine, and answers their DNS queries.
package offline

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"clusterctl/provision/local"
)

// rules apply to the interfaces of the local provider. The kernel deletes an owned table when its nft process exits.
const rules = `add table inet TABLE { flags owner; }
add chain inet TABLE names { type nat hook prerouting priority -110; }
add chain inet TABLE outside { type filter hook forward priority -10; }
add rule inet TABLE outside iifname "cc-*" oifname != "cc-*" reject with icmpx admin-prohibited
`

// Start isolates all local hosts until stop is called or the process exits. Queries for the machine's name servers go to a
// name server in this process, which also covers the hosts that an earlier release creates.
func Start() (stop func(), err error) {
	server, err := ServeNames(":0")
	if err != nil {
		return nil, err
	}
	script := rules
	for _, address := range local.MachineNameservers() {
		family := "ip"
		if address.Is6() {
			family = "ip6"
		}
		for protocol, port := range server.ports() {
			script += fmt.Sprintf("add rule inet TABLE names iifname \"cc-*\" %s daddr %s %s dport 53 redirect to :%d\n", family, address.WithZone(""), protocol, port)
		}
	}
	release, err := hold(strings.ReplaceAll(script, "TABLE", fmt.Sprint("clusterctl-offline-", os.Getpid())))
	if err != nil {
		server.Close()
		return nil, fmt.Errorf("cannot isolate the test hosts: %w", err)
	}
	return func() { release(); server.Close() }, nil
}

// hold passes commands to an nft process that runs until release is called.
func hold(script string) (release func(), err error) {
	nft := exec.Command("nft", "--interactive")
	in, err := nft.StdinPipe()
	out, outErr := nft.StdoutPipe()
	nft.Stderr = nft.Stdout
	if err = errors.Join(err, outErr, nft.Start()); err != nil {
		return nil, err
	}
	release = func() { _, _ = in.Close(), nft.Wait() }
	_, err = io.WriteString(in, script+"list tables\n") // Only errors precede this output.
	line, readErr := bufio.NewReader(out).ReadString('\n')
	if !strings.HasPrefix(line, "table ") {
		release()
		return nil, errors.Join(fmt.Errorf("nft: %s", line), err, readErr)
	}
	return release, nil
}
