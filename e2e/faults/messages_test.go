package faults

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/sandbox"
)

func TestErrorsOfAHostChangeNameTheFailedOperation(t *testing.T) {
	s := hostSettingWithReboot(t)
	operations := s.reference(t).operations
	index := func(pattern string) int {
		at := slices.IndexFunc(operations, regexp.MustCompile(pattern).MatchString)
		if at < 0 {
			t.Fatalf("no operation matches %s", pattern)
		}
		return at
	}
	const unconfirmed = "the host could not write to /var/lib/clusterctl/trial"
	confirmation := index(`^mv .*/armed .*/confirmed$`)
	for _, c := range []struct {
		name string
		at   int
		want string
	}{
		{"Reboot", index(`^systemctl reboot$`), "systemctl reboot failed: it printed no reason"},
		{"Confirmation", confirmation, unconfirmed},
		{"SyncOfTheConfirmation", confirmation + 1, unconfirmed},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := s.boot(t)
			h.Inject(sandbox.Fail, c.at, nil)
			if err := h.run(t.Context(), s.interrupted); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("the error is %v, want %q", err, c.want)
			}
		})
	}
}
