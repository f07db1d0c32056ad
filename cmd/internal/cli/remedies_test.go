package cli

import (
	"slices"
	"testing"

	"clusterctl/e2e/remedytest"
)

// TestSuggestedCommandsParse gives each suggested command of this program to the real parser.
func TestSuggestedCommandsParse(t *testing.T) {
	parsed := 0
	for _, c := range remedytest.Collect(t, "../../..").Commands {
		if len(c.Words) < 2 || c.Words[0] != "clusterctl" || c.Words[1] == remedytest.Value || c.Words[1] == remedytest.Values {
			continue
		}
		parsed++
		if err := parseSuggestion(c.Words[1:]); err != nil {
			t.Errorf("%s: %q: %v", c.Place, c.Words, err)
		}
	}
	if parsed < 200 {
		t.Errorf("only %d commands were found", parsed)
	}
}

// parseSuggestion returns the error with which the command line would be rejected. It counts the arguments only if all are known.
func parseSuggestion(words []string) error {
	complete := !slices.Contains(words, remedytest.Values)
	if i := slices.Index(words, "--for"); i >= 0 && words[i+1] == remedytest.Value { // Its value starts with a kind.
		words[i+1] = "pod/default/web"
	}
	cmd, args, err := newRootCommand(Streams{}).Find(words)
	if err == nil {
		err = cmd.ParseFlags(args)
	}
	if err == nil && complete {
		err = cmd.ValidateArgs(cmd.Flags().Args())
	}
	return err
}
