package aws

import (
	"errors"
	"testing"
)

func TestLookupFailureIsNotTakenForAbsence(t *testing.T) {
	for text, want := range map[string]bool{
		"LoadBalancerNotFound: Load balancers '[dev-api]' not found": true,
		"reading IAM Role (dev): couldn't find resource":             true,
		"no matching EC2 Internet Gateway found":                     true,
		"credential_process: executable file not found in $PATH":     false,
		"StatusCode: 404, page not found":                            false,
	} {
		if got := missing(errors.New(text)); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}
