package spec

import (
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"
)

// Scaled returns a time limit multiplied by timeoutScale.
func (h HostSettings) Scaled(limit time.Duration) time.Duration {
	return limit * time.Duration(max(h.TimeoutScale, 1))
}

// checkNoProxy accepts the entries that Go programs understand in NO_PROXY (golang.org/x/net/http/httpproxy).
func (v *validator) checkNoProxy() {
	for i, entry := range v.c.Spec.Host.NoProxy {
		if !isProxyException(entry) {
			v.add(at("host", "noProxy").Index(i), "must be one host name, IP address or CIDR, such as corp.example, 192.0.2.9:5000 or 10.0.0.0/8", nil)
		}
	}
}

func isProxyException(entry string) bool {
	if _, err := netip.ParsePrefix(entry); err == nil || entry == "*" {
		return true
	}
	if name, port, err := net.SplitHostPort(entry); err == nil {
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return false
		}
		entry = name
	}
	if strings.Trim(entry, "0123456789.") == "" { // No top-level domain is a number, so this can only be an address.
		return net.ParseIP(entry) != nil
	}
	domain := strings.TrimPrefix(strings.TrimPrefix(entry, "*."), ".")
	return net.ParseIP(entry) != nil || len(validation.IsDNS1123Subdomain(strings.ToLower(domain))) == 0
}
