package observe

import (
	"encoding/json"
	"regexp"
	"strings"
)

// FatalPattern is an extended regular expression for the log line with which a component gives up: a Go panic, or the
// fatal entry of klog, zap, logrus or a command line parser.
const FatalPattern = `^(panic|fatal|fatal error|Error|containerd|SIG[A-Z]+): |^F[0-9]{4} |"level":"(fatal|panic)"|level=(fatal|panic)|"command failed"`

var fatalLine = regexp.MustCompile(FatalPattern)

// FatalLine returns why a unit crashed last, or "" if it has not crashed since it was last stopped on purpose.
func FatalLine(log string) (cause string) {
	for line := range strings.Lines(log) {
		switch {
		case strings.HasPrefix(line, "Stopping "):
			cause = ""
		case fatalLine.MatchString(line):
			cause = strings.TrimSpace(line)
		}
	}
	var entry struct{ Msg, Error string }
	if json.Unmarshal([]byte(cause), &entry) == nil {
		return strings.TrimSuffix(entry.Msg+": "+entry.Error, ": ")
	}
	return cause
}
