package diff

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// filter hides secrets in one version of a file. The zero value is for content that comes from the spec: it hides
// what a name or a shape marks as a secret. Live content may hold anything, so its filter also hides what it does not
// recognize as harmless. Neither filter depends on whether the other version has a secret in the same place.
type filter struct {
	live   bool
	public map[string]bool // the words that remain of the desired content after filtering
}

func liveFilter(want string) filter {
	f := filter{live: true, public: map[string]bool{}}
	for _, line := range (filter{}).lines(splitLines(want)) {
		for _, w := range word.FindAllString(line, -1) {
			f.public[w] = true
		}
	}
	return f
}

const secretWords = `passw|passphrase|passcode|pwd|secret|token|credential|authtok|bindpw|bearer|cookie|signature|(?:api|access|private|license)[-_]?key`

// A context is the names that lead to a value, one on each line.
var (
	secretContext = regexp.MustCompile(`(?im)` + secretWords + `|(?:auth|authorization|keys?|pass|creds?|dsn|salt|psk|community|(?-i:[a-z]P[Ww])|(?:\b|_)(?:pw|pin))[^a-z\n]*$`)
	// selectorKey is a field named key that holds the name of a label or taint.
	selectorKey = regexp.MustCompile(`(?im)(?:taints|tolerations|matchExpressions)\[\d+\]\.key$`)
	// openContext can hold a secret under any name.
	openContext = regexp.MustCompile(`(?m)(?i:env|headers?|args|command|user)(?:\[|\.|[^a-zA-Z\n]*$)|^[A-Z][A-Z0-9_]+$`)
	// knownVariable is an environment variable whose value is not a secret, except for credentials in a URL.
	knownVariable = regexp.MustCompile(`^["']?(?:(?i:(?:https?|all|no)_proxy)|NODE_NAME|GO(?:GC|DEBUG|MAXPROCS|MEMLIMIT))$`)
)

var (
	harmless    = regexp.MustCompile(`^["']?(?:true|false|null|\[\]|\{\}|(?:\d{1,5}[hms])+|v\d(?:(?:alpha|beta)\d)?)?["']?,?$`)
	smallNumber = regexp.MustCompile(`^["']?\d{1,5}(?:[KMGT]i?)?["']?,?$`)
	systemPath  = regexp.MustCompile(`^["'+!@-]*/(?:bin|sbin|etc|opt|run|usr|var)/[\w./-]+["']?$`)
	imageDigest = regexp.MustCompile(`^(?:[\w./:-]+@)?sha256:[0-9a-f]{64}$`)

	userInfo     = regexp.MustCompile(`(://).*@|[^\s=,"':]+:[^\s/]\S*@`)
	query        = regexp.MustCompile(`(://\S*?[?#])\S+`)
	inlineSecret = regexp.MustCompile(`(?i)(?:(?:` + secretWords + `)[\w-]*|\bbasic|auth|authorization|key|pass|(?:\b|_)pw)["']?(?:\s*[=:]\s*|\s+)`)
	boolean      = regexp.MustCompile(`^(?:true|false)(?:,|$)`)

	token     = regexp.MustCompile(`[^\s,="'()\[\]{}]+=?`)
	word      = regexp.MustCompile(`[\pL\pN]+`)
	variable  = regexp.MustCompile(`^[A-Z]{1,16}$`)
	argument  = regexp.MustCompile(`^["']?(?:--)?[A-Za-z_][\w.-]*$`)
	camelCase = regexp.MustCompile(`^[a-z]{0,16}(?:[A-Z]{1,5}[a-z]{2,15}|A[st]|By|I[dns]|No|O[fnr]|To|Up)*[A-Z]{0,5}$`)
	// commonWord lists the harmless words that camelCase rejects or that look random.
	commonWord = regexp.MustCompile(`^(?:\d{1,10}|(?:\d{1,6}(?:[mun]?s|[hmk]|[KMGT]i?B?))+|v\d{1,2}(?:(?:alpha|beta)\d)?|https|k8s|s3|x509|` +
		`(?:Version)?TLS1\d|SHA\d{1,3}|CHACHA20|POLY1305|(?i:ipv)[46]|eth\d|en[ops]\d[a-z\d]*|a(?:md|rm)64)$`)
	consonants = regexp.MustCompile(`[b-df-hj-np-tv-xz]{5}`)
	symbols    = regexp.MustCompile(`\w[!$^&*@#%?~]`)
)

// hides reports whether the names that lead to a value mark it as a secret.
func hides(context string) bool {
	return secretContext.MatchString(selectorKey.ReplaceAllString(context, ""))
}

// value filters the value of a flag or field.
func (f filter) value(context, value string) string {
	switch {
	case harmless.MatchString(value):
		return value
	case strings.Contains(value, "\n"), strings.Contains(value, "-----BEGIN"),
		loginFlag.MatchString(context) && login.MatchString(value),
		hides(context) && !systemPath.MatchString(value),
		f.live && openContext.MatchString(context) && !f.known(value):
		return Hidden
	case imageDigest.MatchString(value):
		return value
	}
	return f.text(value)
}

// name filters the name of a flag or field. In live content, a secret can parse as a name.
func (f filter) name(name string) string {
	return strings.TrimSuffix(f.tokens(userInfo.ReplaceAllString(name, "${1}"+Hidden+"@")+"="), "=")
}

// known reports whether text is safe to show even where any word could be a password.
func (f filter) known(text string) bool {
	return harmless.MatchString(text) || smallNumber.MatchString(text) || systemPath.MatchString(text) ||
		!slices.ContainsFunc(word.FindAllString(text, -1), func(w string) bool { return !f.public[w] })
}

// command filters a command line or a list of environment variables.
func (f filter) command(line string) string {
	line = f.text(line)
	if !f.live {
		return line
	}
	fields := strings.Fields(line)
	for i, field := range fields {
		name, value, assigns := strings.Cut(field, "=")
		switch assigns = assigns && argument.MatchString(name); {
		case assigns && hides(name) && !harmless.MatchString(value):
			fields[i] = name + "=" + Hidden
		case assigns && (knownVariable.MatchString(name) || f.known(value)), f.known(field):
		case assigns:
			fields[i] = name + "=" + Hidden
		default:
			fields[i] = Hidden
		}
	}
	return strings.Join(slices.CompactFunc(fields, func(a, b string) bool { return a == Hidden && b == Hidden }), " ")
}

// text hides credentials in URLs, everything after a word that announces a secret, and tokens that look random.
func (f filter) text(text string) string {
	text = userInfo.ReplaceAllString(text, "${1}"+Hidden+"@")
	text = query.ReplaceAllString(text, "${1}"+Hidden)
	text = loginArgument.ReplaceAllStringFunc(text, hideLogin)
	for _, match := range inlineSecret.FindAllStringIndex(text, -1) {
		if rest := text[match[1]:]; rest != "" && !boolean.MatchString(rest) {
			text = text[:match[1]] + Hidden
			break
		}
	}
	return f.tokens(text)
}

func (f filter) tokens(text string) string {
	return token.ReplaceAllStringFunc(text, func(t string) string {
		bare, isName := strings.CutSuffix(t, "=")
		if f.plain(bare, isName) {
			return t
		}
		return Hidden + t[len(bare):]
	})
}

// plain reports whether a token can be shown.
func (f filter) plain(t string, isName bool) bool {
	if random := looksRandom(t); random || !f.live {
		return !random
	}
	words := word.FindAllString(t, -1)
	address, _, _ := strings.Cut(t, "/")
	if _, err := netip.ParseAddr(address); err == nil && len(t)-len(address) <= len("/128") {
		return true
	}
	return !slices.ContainsFunc(words, func(w string) bool {
		return !f.public[w] && (symbols.MatchString(t) || !readable(w) && (!isName || !variable.MatchString(w)))
	})
}

// readable reports whether a word looks like language, a number or a version.
func readable(w string) bool {
	return commonWord.MatchString(w) || camelCase.MatchString(w) && !consonants.MatchString(w)
}
