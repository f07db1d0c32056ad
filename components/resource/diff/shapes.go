package diff

import (
	"regexp"
	"slices"
	"strings"
)

var (
	uuid = regexp.MustCompile(`(?i)[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
	// run is a stretch of the characters that password generators use. It ends at the separators of names and paths.
	run = regexp.MustCompile(`[A-Za-z0-9!#$%&*+?@^~]+`)
	// syllable is a part of a run in which the class of the characters stays the same. A capital may start it.
	syllable = regexp.MustCompile(`[A-Z]?[a-z]+|[A-Z]+|[0-9]+|.`)

	// loginFlag is a flag whose value may be USER:PASSWORD.
	loginFlag = regexp.MustCompile(`(?m)^(?:-[a-zA-Z]*[uU]|--(?:proxy-)?user)$`)
	// login does not match UID:GID.
	login = regexp.MustCompile(`^["']?[^\s:]*[^\s:\d][^\s:]*:\S`)
	// loginArgument matches USER:PASSWORD after a loginFlag, and a password that is attached to -p.
	loginArgument = regexp.MustCompile(`((?:^|[\s"'])(?:-[a-zA-Z]*[uU]\s*|--(?:proxy-)?user[\s=]+)["']?[^\s:]*[^\s:\d][^\s:]*:|(?:^|[\s"'])-p)([^\s"']+)`)
	// flagName matches the rest of a flag such as -port or -p8080:80.
	flagName = regexp.MustCompile(`^(?:[a-z][a-z.-]*(?:=.*)?|[\d:]+)$`)
)

func hideLogin(argument string) string {
	parts := loginArgument.FindStringSubmatch(argument)
	if parts == nil || strings.HasSuffix(parts[1], "-p") && flagName.MatchString(parts[2]) {
		return argument
	}
	return parts[1] + Hidden
}

// looksRandom reports whether a token contains a UUID, a long word that is not language, or a generated password. In such
// a password, the class of the characters changes far more often than in a name.
func looksRandom(token string) bool {
	return uuid.MatchString(token) ||
		slices.ContainsFunc(word.FindAllString(token, -1), func(w string) bool { return len(w) >= 16 && !readable(w) }) ||
		slices.ContainsFunc(run.FindAllString(token, -1), func(r string) bool {
			return len(r) >= 8 && !readable(r) && 5*len(syllable.FindAllString(r, -1)) > 2*len(r)
		})
}

// Ordinary reports whether a text consists of words, numbers and versions, so that it can occur in any message.
func Ordinary(text string) bool {
	return !symbols.MatchString(text) && !slices.ContainsFunc(word.FindAllString(text, -1), func(w string) bool { return !readable(w) })
}

// Harmless reports whether a value is a Boolean, a duration or a system path, which is no secret under any name.
func Harmless(value string) bool { return harmless.MatchString(value) || systemPath.MatchString(value) }

// Tokens splits a text where a program may start or end a quotation of it.
func Tokens(text string) []string {
	var out []string
	for _, t := range token.FindAllString(text, -1) {
		t = strings.TrimSuffix(t, "=")
		out = append(append(out, t), strings.FieldsFunc(t, func(r rune) bool { return strings.ContainsRune(":@/", r) })...)
	}
	return slices.Compact(out)
}

// Secrets returns the tokens that a plan hides of a value in the spec. The path has dots between its names.
func Secrets(path, value string) []string {
	shown := filter{}.value(strings.ReplaceAll(path, ".", "\n"), value)
	if strings.Contains(value, "\n") && !hides(path) {
		shown = strings.Join(filter{}.lines(splitLines(value)), "\n")
	}
	return slices.DeleteFunc(Tokens(value), func(t string) bool { return strings.Contains(shown, t) })
}
