package ask

import (
	"errors"
	"testing"
)

func TestLookupIsAbsentOnlyIfTheNamedResourceIsNotFound(t *testing.T) {
	for text, want := range map[string]bool{
		"projects/p/zones/z/instances/dev-1 not found":                             true,
		"invoking getRouter: dev-1 not found":                                      true,
		"projects/-/serviceAccounts/dev-1@p.iam.gserviceaccount.com not found":     true,
		"error fetching virtual machine: vm 'k8s/dev-1' not found":                 true,
		"Error when reading or editing Instance dev-1: credentials file not found": false,
		"The resource 'projects/p' was not found, notFound":                        false,
		"datacenter 'dc-1' not found":                                              false,
		"vm 'old-dev-1' not found":                                                 false,
	} {
		if err := classify(errors.New(text), "folder/dev-1"); errors.Is(err, ErrAbsent) != want {
			t.Errorf("%q: absent is %v", text, !want)
		}
	}
}
