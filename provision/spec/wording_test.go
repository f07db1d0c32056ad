package spec_test

import (
	"strings"
	"testing"
)

func TestTheGatewayOfLocalHostsIsNamed(t *testing.T) {
	text := strings.Replace(local("  addons: {loadBalancer: {addresses: [10.89.7.1]}}\n"), "local: {}", "local: {subnet: 10.89.7.0/24}", 1)
	if got := strings.Join(problemsOf(t, text), "\n"); !strings.Contains(got, "10.89.7.1 overlaps the local subnet's gateway") {
		t.Errorf("problems: %s", got)
	}
}

func TestASuggestionListsAtMostThreePlaces(t *testing.T) {
	got := strings.Join(problemsOf(t, local("  spot: true\n")), "\n")
	if !strings.Contains(got, " other places?") || strings.Count(got, " or ") != 2 {
		t.Errorf("problems: %s", got)
	}
}

func TestARegistryURLWithAQuerySaysWhatToRemove(t *testing.T) {
	got := strings.Join(problemsOf(t, local("  registries: [{host: docker.io, servers: [{url: 'https://mirror.example?a=b'}]}]\n")), "\n")
	if !strings.Contains(got, "must not have a query or fragment; remove everything from the first ? or #") {
		t.Errorf("problems: %s", got)
	}
}
