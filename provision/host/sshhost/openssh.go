package sshhost

import (
	"slices"
	"strconv"
	"strings"

	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// OpenSSH returns the arguments with which this machine's ssh opens a shell on a host, with the same keys and known hosts.
func OpenSSH(h inventory.SSH) []string {
	return append(append(loginArgs(h), proxyArgs(h)...), "--", h.Address)
}

// proxyArgs are how a host behind a bastion is reached. Not -J, which takes neither key nor known hosts
// for the bastion. ssh has a shell run the command, and expands % in it.
func proxyArgs(h inventory.SSH) []string {
	if h.Proxy != nil {
		return []string{"-o", "ProxyCommand=" + percent(quote(proxyCommand(h)))}
	}
	b := h.Bastion
	if b == nil {
		return nil
	}
	const target = "[%h]:%p"
	proxy := slices.Concat([]string{"ssh"}, loginArgs(*b), proxyArgs(*b), []string{"-W", target, "--", b.Address})
	for i, a := range proxy {
		if a != target {
			a = percent(a)
		}
		proxy[i] = remedy.Word(a)
	}
	return []string{"-o", "ProxyCommand=" + strings.Join(proxy, " ")}
}

// proxyCommand returns the host's proxy command for ssh. If it is invalid, the result prints the reason and fails.
func proxyCommand(h inventory.SSH) []string {
	args, err := h.ProxyArgs()
	switch {
	case err != nil:
		return []string{"sh", "-c", `echo "$0" >&2; exit 1`, err.Error()}
	case h.Proxy.Dir == "":
		return args
	}
	return append([]string{"sh", "-c", `cd "$0" && exec "$@"`, h.Proxy.Dir}, args...)
}

// percent keeps ssh from reading % in a value: ssh_config(5), TOKENS.
func percent(s string) string { return strings.ReplaceAll(s, "%", "%%") }

// loginArgs are how one machine is logged in to.
func loginArgs(h inventory.SSH) []string {
	args := []string{"-p", strconv.Itoa(h.Port), "-l", h.User}
	if h.KeyPath != "" {
		args = append(args, "-i", percent(h.KeyPath), "-o", "IdentitiesOnly=yes")
	}
	for _, file := range h.Identities {
		args = append(args, "-i", percent(file))
	}
	for _, file := range h.Certificates {
		args = append(args, "-o", `CertificateFile="`+percent(file)+`"`)
	}
	if h.Agent != "" {
		args = append(args, "-o", `IdentityAgent="`+percent(h.Agent)+`"`)
	}
	if h.KnownHostsPath != "" {
		args = append(args, "-o", `UserKnownHostsFile="`+percent(h.KnownHostsPath)+`"`)
	}
	return args
}
