package cli

import (
	"strings"
	"testing"
)

func TestBothSpellingsOfAFlagSetItsValue(t *testing.T) {
	for _, tt := range []struct{ command, name, alias string }{
		{"certs rotate", "rollback", "back"},
		{"certs rotate", "drop-previous", "drop-former"},
		{"certs rotate", "immediate", "at-once"},
		{"upgrade", "allow-downgrade", "allow-older-patch"},
		{"upgrade plan", "allow-downgrade", "allow-older-patch"},
	} {
		for _, spelling := range []string{tt.name, tt.alias} {
			cmd, _, err := newRootCommand(Streams{}).Find(strings.Fields(tt.command))
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.ParseFlags([]string{"--" + spelling}); err != nil {
				t.Fatal(err)
			}
			if set, err := cmd.Flags().GetBool(tt.name); err != nil || !set {
				t.Errorf("%s --%s: --%s is %t, error %v", tt.command, spelling, tt.name, set, err)
			}
		}
	}
}
