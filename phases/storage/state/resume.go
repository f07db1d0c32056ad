package state

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"clusterctl/provision/remedy"
)

// RunPlaceholder stands for the flag --run in Rollout.Resume. Its value is a command, which may contain a secret.
const RunPlaceholder = "--run COMMAND"

// IsResumed reports whether Rollout.Resume repeats a flag. The other flags apply to one invocation.
func IsResumed(flag string) bool {
	return !slices.Contains([]string{"bundle-dir", "clusters", "deadline", "dry-run", "fail-fast", "output", "pause-after", "skip-check", "start-over", "yes"}, flag)
}

// Command returns the command that continues the run with a spec, or nil if none is recorded.
func (r Rollout) Command(specPath string) remedy.Command {
	words := remedy.Split(r.Resume)
	if i := slices.Index(words, SpecPlaceholder); i >= 0 {
		words[i] = specPath
	}
	return words
}

// Suggestion is Command as any operator can run it. That is "resume" if the run has a saved plan or a stored command.
func (r Rollout) Suggestion(specPath string) remedy.Command {
	line := r.Command(specPath)
	hasPlan := slices.ContainsFunc(line, func(word string) bool { return strings.HasPrefix(word, "--plan=") })
	if r.Request != "" && hasPlan || r.isEncrypted() && slices.Contains(line, "--run") {
		return remedy.Clusterctl("resume", specPath)
	}
	return line
}

// resumable matches the start of the commands that record how to continue them.
var resumable = regexp.MustCompile(`^clusterctl (up|upgrade|reboot|replace|adopt|state recover|certs (rotate|revoke|recover)) ` + SpecPlaceholder + `( |$)`)

// inert returns an entry as it may be shown. Anyone who can write the state can write the journal, so its text must not
// become a suggested command.
func (e Entry) inert() Entry {
	e.Rollout.Resume = checkedResume(e.Rollout.Resume)
	return e
}

// checkedResume quotes a recorded command line again. It returns "" for one that clusterctl would not have recorded.
func checkedResume(line string) string {
	start := resumable.FindString(line)
	if start == "" || strings.ContainsFunc(line, unicode.IsControl) {
		return ""
	}
	out, words := strings.TrimSpace(start), remedy.Split(line[len(start):])
	for i, word := range words {
		flag, value, hasValue := strings.Cut(word, "=")
		name, isFlag := strings.CutPrefix(flag, "--")
		switch {
		case !strings.HasPrefix(word, "-"):
			out += " " + remedy.Word(word)
		case !isFlag || !IsResumed(name), name == "run" && !strings.HasPrefix(words[i:].String()+" ", RunPlaceholder+" "):
			return ""
		case hasValue:
			out += " " + remedy.Word(flag) + "=" + remedy.Word(value)
		default:
			out += " " + remedy.Word(flag)
		}
	}
	return out
}
