package redact

import (
	"errors"
	"fmt"
	"testing"
)

func knowing(secrets []string) *Filter {
	f := new(Filter)
	f.Add(func() []string { return secrets })
	return f
}

func TestRedactionRemovesSecretsAndKeepsTheDiagnosis(t *testing.T) {
	r := knowing([]string{"", "1", "known", `known "longer" <one>`, "first-line-of-a-long-key\nsecond-line-of-a-long-key\n"})
	for text, want := range map[string]string{
		`a known "longer" <one> b`:                                                      "a REDACTED b",
		`"known \"longer\" \u003cone\u003e"`:                                            `"REDACTED"`,
		"a25vd24= known+%22longer%22+%3Cone%3E":                                         "REDACTED= REDACTED",
		"etcd[1]: second-line-of-a-long-key":                                            "etcd[1]: REDACTED",
		"Authorization: Bearer abcdef.0123456789a":                                      "Authorization: Bearer REDACTED",
		"got eyJhbGciOiJ9.eyJzdWIifQ.c2ln twice":                                        "got REDACTED twice",
		"via http://jo:p@ss@proxy:3128/ failed":                                         "via http://REDACTED@proxy:3128/ failed",
		"GET /b?X-Amz-Signature=abc&x=1":                                                "GET /b?X-Amz-Signature=REDACTED&x=1",
		"+ curl -u admin:swordfish -H 'Authorization: Bearer short' x":                  "+ curl -u admin:REDACTED -H 'Authorization: Bearer REDACTED' x",
		"+ TOKEN='two words'":                                                           "+ TOKEN='REDACTED'",
		`--db-password=hunter2 --v=2`:                                                   "--db-password=REDACTED --v=2",
		`{"api_key": "two words", "a": 1}`:                                              `{"api_key": "REDACTED", "a": 1}`,
		`msg="{\"token\":\"abc\"}"`:                                                     `msg="{\"token\":\"REDACTED\"}"`,
		"key AGE-SECRET-KEY-1QQQ.":                                                      "key REDACTED.",
		"a\n-----BEGIN EC PRIVATE KEY-----\nx[1]: MHc\n-----END EC PRIVATE KEY-----\nb": "a\nREDACTED\nb",
		`err="container &Container{Name:db,Env:[]EnvVar{EnvVar{Name:P,Value:hunter2,},},} start failed in pod db: gone"`: `err="container &Container{Name:db,REDACTED} start failed in pod db: gone"`,
		`"Probe failed" pod="shop/db" output="login hunter2 refused"`:                                                    `"Probe failed" pod="shop/db" output=REDACTED`,
		"k[1]: \"Probe failed\" output=<\nk[1]:         hunter2\nk[1]:  >\nk[1]: next":                                   "k[1]: \"Probe failed\" output=<REDACTED:  >\nk[1]: next",
		`secret "db" not found; pulling https://r.example/a@sha256:1 with --token-auth-file=/etc/t`:                      `secret "db" not found; pulling https://r.example/a@sha256:1 with --token-auth-file=/etc/t`,
	} {
		if got := r.Text(text); got != want {
			t.Errorf("%s\n got: %s\nwant: %s", text, got, want)
		}
	}
}

func TestRedactionOfMessagesKeepsOrdinaryWords(t *testing.T) {
	f := knowing([]string{"admin", "hunter2", "correct-horse-battery"})
	for text, want := range map[string]string{
		"admin used hunter2 and correct-horse-battery": "admin used REDACTED and REDACTED",
		"exit 1: TOKEN=a1b2c3 via http://jo:pw@proxy":  "exit 1: TOKEN=REDACTED via http://REDACTED@proxy",
		"cannot read the password: permission denied":  "",
		"run: kubectl get pods --output=json -A":       "",
		"password=(hidden) at http://(hidden)@proxy":   "",
	} {
		if want == "" {
			want = text
		}
		if got := f.Message(text); got != want {
			t.Errorf("%s\n got: %s\nwant: %s", text, got, want)
		}
	}
}

func TestRedactionStoresNoOutputOfUserCommands(t *testing.T) {
	cause := errors.New("timed out")
	err := errors.Join(cause, fmt.Errorf("notify failed; its output was:\n%w", Output("swordfish")))
	stored := new(Filter).Stored(err)
	if want := "timed out\nnotify failed; its output was: (not stored)"; stored.Error() != want || !errors.Is(stored, cause) {
		t.Errorf("got %q, want %q", stored, want)
	}
}
