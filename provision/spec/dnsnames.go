package spec

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// normalDNSName returns a DNS name in lower case and without the root's dot. It keeps a dot whose removal would hide a
// mistake from validation.
func normalDNSName(s string) string {
	s = strings.ToLower(s)
	name := strings.TrimSuffix(s, ".")
	if _, err := netip.ParseAddr(name); err == nil || name == "" || strings.HasSuffix(name, ".") {
		return s
	}
	return name
}

// normalizeZones merges zones whose names differ only in spelling.
func normalizeZones(zones map[string][]string) {
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		if name := normalDNSName(zone); name != zone {
			zones[name] = withoutRepeats(append(zones[name], zones[zone]...))
			delete(zones, zone)
		}
	}
}

// withoutRepeats keeps the first of equal names.
func withoutRepeats(names []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(names, func(name string) bool {
		repeated := seen[name]
		seen[name] = true
		return repeated
	})
}
