package access

import (
	"encoding/json"
	"regexp"
	"strings"

	"clusterctl/phases/model/observe"
)

var fatalLine = regexp.MustCompile(observe.FatalPattern)

// errorLine matches an error of klog. Some components log one and exit, without calling it fatal.
var errorLine = regexp.MustCompile(`^E\d{4} `)

// fatalCause returns why a unit crashed last, or "" if it has not crashed since it was last stopped on purpose.
func fatalCause(log string) (cause string) {
	previous := ""
	for line := range strings.Lines(log) {
		switch {
		case strings.Contains(line, ": Main process exited, code=exited") && errorLine.MatchString(previous) && !fatalLine.MatchString(cause):
			cause = strings.TrimSpace(previous)
		case strings.HasPrefix(line, "Stopping "):
			cause = ""
		case fatalLine.MatchString(line):
			cause = strings.TrimSpace(line)
		}
		previous = line
	}
	var entry struct{ Msg, Error string }
	if json.Unmarshal([]byte(cause), &entry) == nil {
		return strings.TrimSuffix(entry.Msg+": "+entry.Error, ": ")
	}
	return cause
}
