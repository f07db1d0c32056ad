package supportbundle

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const redacted = "REDACTED"

// shortestSecret keeps a value such as "1" from erasing every digit.
const shortestSecret = 4

// Redactor removes known secrets, and text that looks like a secret.
type Redactor struct{ known *strings.Replacer }

// NewRedactor returns a Redactor that also recognizes the secrets in their usual encodings.
func NewRedactor(secrets []string) Redactor {
	var forms []string
	for _, secret := range secrets {
		if secret = strings.TrimSpace(secret); len(secret) < shortestSecret {
			continue
		}
		escaped, _ := json.Marshal(secret) // A string always encodes.
		quoted := strconv.Quote(secret)
		forms = append(forms, secret, url.QueryEscape(secret), base64.RawStdEncoding.EncodeToString([]byte(secret)), string(escaped[1:len(escaped)-1]), quoted[1:len(quoted)-1])
		for word := range strings.FieldsSeq(secret) { // A log splits a key or a kubeconfig into lines.
			if len(word) >= 16 && !strings.Contains(word, "://") && !strings.HasSuffix(word, ":") {
				forms = append(forms, strings.Trim(word, `"',`))
			}
		}
	}
	slices.SortFunc(forms, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) }) // One secret can start with another.
	var pairs []string
	for _, form := range slices.Compact(forms) {
		pairs = append(pairs, form, redacted)
	}
	return Redactor{strings.NewReplacer(pairs...)}
}

// sensitiveWord matches the end of a name whose value is a secret.
const sensitiveWord = `(?:password|passwd|passphrase|secret|token|credentials?|signature|(?:api|access|private|secret)[-_]?key)`

// patterns match a secret between their first group and an optional second one. The groups are kept.
var patterns = []*regexp.Regexp{
	regexp.MustCompile(`(?s)()-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*PRIVATE KEY-----`),
	regexp.MustCompile(`()LS0tLS1CRUdJTi[\w+/=]+`), // PEM in base64
	regexp.MustCompile(`()AGE-SECRET-KEY-\w+`),
	regexp.MustCompile(`()\beyJ[\w-]+\.[\w-]+\.[\w-]*`), // JWT
	regexp.MustCompile(`(?i)(\b(?:bearer|basic) )[\w.~+/=-]{12,}`),
	regexp.MustCompile(`(://)[^/\s"]+(@)`),
	regexp.MustCompile(`(?i)(` + sensitiveWord + `\\?"?\s?[=:] ?\\?")[^"\n]*[^"\\\n]`),
	regexp.MustCompile(`(?i)(` + sensitiveWord + `(?:=|: ))[^\s"\\&][^\s"&]*`),
	// The kubelet logs the environment and arguments of a container that fails to start, and the output of probes and hooks.
	regexp.MustCompile(`(&Container\{Name:[^,]*,)(?:.*(\} start failed)|.*)`),
	regexp.MustCompile(`(?s)(\b(?:output|message)=<)\n.*?(: +>|$)`),
	regexp.MustCompile(`(\b(?:output|execCommand)=|(?:Pre|Post)(?:Stop|Start) hook failed" )[^<\n].*`),
}

// Redact returns text without secrets.
func (r Redactor) Redact(text string) string {
	text = r.known.Replace(text)
	for _, pattern := range patterns {
		text = pattern.ReplaceAllString(text, "${1}"+redacted+"${2}")
	}
	return text
}
