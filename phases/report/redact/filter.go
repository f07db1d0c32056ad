// Package redact removes secrets from text that clusterctl prints or stores, above all from the output of other programs.
package redact

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"clusterctl/components/resource/diff"
)

// Mark replaces a secret.
const Mark = "REDACTED"

const (
	// shortestSecret keeps a value such as "1" from erasing every digit.
	shortestSecret = 4
	// unmistakable is the length from which a secret of ordinary words does not occur in a message by chance.
	unmistakable = 16
)

// Filter removes known secrets, and text that looks like a secret. It is safe for concurrent use. A nil Filter knows no secret.
type Filter struct {
	mu      sync.Mutex
	pending []func() []string
	forms   []string // the secrets in their encodings
	words   []string // the long words in them
	all     *strings.Replacer
	odd     *strings.Replacer // only the secrets that a message cannot contain by chance
}

// Add makes secrets known. The filter calls the function once, when it first needs them.
func (f *Filter) Add(secrets func() []string) {
	if f != nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.pending = append(f.pending, secrets)
	}
}

// Text filters text that another program wrote, and any text that is stored or exported.
func (f *Filter) Text(text string) string {
	if text == "" {
		return ""
	}
	all, _ := f.replacers()
	text = all.Replace(text)
	for _, pattern := range slices.Concat(shapes, announced, workloadOutput) {
		text = pattern.ReplaceAllString(text, "${1}"+Mark+"${2}")
	}
	return text
}

// Message filters a message of clusterctl, which may quote another program. It differs from Text in keeping short,
// ordinary words, so that "cannot read the password: permission denied" stays readable.
func (f *Filter) Message(text string) string {
	if text == "" {
		return ""
	}
	_, odd := f.replacers()
	text = odd.Replace(text)
	for _, pattern := range shapes {
		text = pattern.ReplaceAllString(text, "${1}"+Mark+"${2}")
	}
	for _, pattern := range announced {
		text = pattern.ReplaceAllStringFunc(text, func(match string) string {
			if parts := pattern.FindStringSubmatch(match); parts != nil && !diff.Ordinary(match[len(parts[1]):]) {
				return parts[1] + Mark
			}
			return match
		})
	}
	return text
}

// Result filters a command's result, or one string of a JSON result. It does not guess secrets from the names before them. A
// single word keeps known secrets, because it is a name, path or address that scripts use, and a secret file may contain it too.
func (f *Filter) Result(text string) string {
	if strings.ContainsAny(text, " \n") {
		_, odd := f.replacers()
		text = odd.Replace(text)
	}
	for _, pattern := range shapes {
		text = pattern.ReplaceAllString(text, "${1}"+Mark+"${2}")
	}
	return text
}

func (f *Filter) replacers() (all, odd *strings.Replacer) {
	if f == nil {
		f = new(Filter)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.all != nil && len(f.pending) == 0 {
		return f.all, f.odd
	}
	for _, secrets := range f.pending {
		for _, secret := range secrets() {
			f.forms = append(f.forms, encodings(strings.TrimSpace(secret))...)
			for word := range strings.FieldsSeq(secret) { // A log splits a key or a kubeconfig into lines.
				if len(word) >= unmistakable && !strings.Contains(word, "://") && !strings.HasSuffix(word, ":") {
					f.words = append(f.words, strings.Trim(word, `"',`))
				}
			}
		}
	}
	distinct := slices.DeleteFunc(slices.Clone(f.forms), func(form string) bool {
		return len(form) <= shortestSecret+1 || diff.Ordinary(form) && (len(form) < unmistakable || strings.Contains(form, "/"))
	})
	f.all, f.odd = replacer(slices.Concat(f.forms, f.words)), replacer(append(distinct, unusual(slices.Clone(f.words))...))
	f.pending = nil
	return f.all, f.odd
}

// encodings returns the forms in which a program may print a secret.
func encodings(secret string) []string {
	if len(secret) < shortestSecret {
		return nil
	}
	escaped, _ := json.Marshal(secret) // A string always encodes.
	quoted := strconv.Quote(secret)
	return []string{secret, url.QueryEscape(secret), base64.RawStdEncoding.EncodeToString([]byte(secret)), string(escaped[1 : len(escaped)-1]), quoted[1 : len(quoted)-1]}
}

// replacer replaces each of the secrets, the longest first, because one can start with another.
func replacer(secrets []string) *strings.Replacer {
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	var pairs []string
	for _, secret := range slices.Compact(secrets) {
		pairs = append(pairs, secret, Mark)
	}
	return strings.NewReplacer(pairs...)
}

// sensitiveWord matches the end of a name whose value is a secret.
const sensitiveWord = `(?:password|passwd|passphrase|secret|token|credentials?|signature|bindpw|authtok|(?:api|access|private|secret)[-_]?key)`

// Each pattern matches a secret between its first group and an optional second one. The groups are kept.
var (
	// shapes are secrets wherever they occur.
	shapes = []*regexp.Regexp{
		regexp.MustCompile(`(?s)()-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*PRIVATE KEY-----`),
		regexp.MustCompile(`()LS0tLS1CRUdJTi[\w+/=]+`), // PEM in base64
		regexp.MustCompile(`()AGE-SECRET-KEY-1\w+`),
		regexp.MustCompile(`()\beyJ[\w-]+\.[\w-]+\.[\w-]*`), // JWT
		regexp.MustCompile(`(://)(?:[^/\s"(]+|[^/\s"(]*:[^/\s"]*)(@)`),
		// The kubelet logs the environment and arguments of a container that fails to start.
		regexp.MustCompile(`(&Container\{Name:[^,]*,)(?:.*(\} start failed)|.*)`),
	}
	// announced are the values after a name or flag that suggests a secret. They have no second group.
	announced = []*regexp.Regexp{
		regexp.MustCompile(`(?i)(authorization: (?:bearer|basic|token) )[\w.~+/=-]+`),
		regexp.MustCompile(`(?i)(\b(?:bearer|basic) )[\w.~+/=-]{12,}`),
		regexp.MustCompile(`(?i)(` + sensitiveWord + `\\?"?\s?[=:] ?\\?")[^"\n]*[^"\\\n]`),
		regexp.MustCompile(`(?i)(` + sensitiveWord + `(?:=|: )')[^'\n]+`),
		regexp.MustCompile(`(?i)(` + sensitiveWord + `(?:=|: ))[^\s"'\\&][^\s"&]*`),
		regexp.MustCompile(`(\s(?:-[a-zA-Z]*u|--user)[ =]'?[^\s:"]+:)[^\s'"\\]+`),
	}
	// workloadOutput is the output of probes and container hooks in the kubelet's log.
	workloadOutput = []*regexp.Regexp{
		regexp.MustCompile(`(?s)(\b(?:output|message)=<)\n.*?(: +>|$)`),
		regexp.MustCompile(`((?:^|[^\w-])(?:output|execCommand)=|(?:Pre|Post)(?:Stop|Start) hook failed" )[^<\n].*`),
	}
)
