package supportbundle

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
)

func TestRedactionRemovesSecretsAndKeepsTheDiagnosis(t *testing.T) {
	r := NewRedactor([]string{"", "1", "known", `known "longer" <one>`, "first-line-of-a-long-key\nsecond-line-of-a-long-key\n"})
	for text, want := range map[string]string{
		`a known "longer" <one> b`:                                                      "a REDACTED b",
		`"known \"longer\" \u003cone\u003e"`:                                            `"REDACTED"`,
		"a25vd24= known+%22longer%22+%3Cone%3E":                                         "REDACTED= REDACTED",
		"etcd[1]: second-line-of-a-long-key":                                            "etcd[1]: REDACTED",
		"Authorization: Bearer abcdef.0123456789a":                                      "Authorization: Bearer REDACTED",
		"got eyJhbGciOiJ9.eyJzdWIifQ.c2ln twice":                                        "got REDACTED twice",
		"via http://jo:p@ss@proxy:3128/ failed":                                         "via http://REDACTED@proxy:3128/ failed",
		"GET /b?X-Amz-Signature=abc&x=1":                                                "GET /b?X-Amz-Signature=REDACTED&x=1",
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
		if got := r.Redact(text); got != want {
			t.Errorf("%s\n got: %s\nwant: %s", text, got, want)
		}
	}
}

func TestAPIReportsOmitWhatWorkloadsWrote(t *testing.T) {
	meta := func(name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Name: name, Namespace: "kube-system", Annotations: map[string]string{"a": "canary"}}
	}
	api := fake.NewClientset(
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-1"}, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: "Ready", Status: "False", Message: "no CNI"}}}},
		&corev1.Pod{ObjectMeta: meta("coredns-1"), Spec: corev1.PodSpec{Containers: []corev1.Container{{Env: []corev1.EnvVar{{Name: "A", Value: "canary"}}}}}},
		&corev1.Event{ObjectMeta: meta("a"), Reason: "Unhealthy", Message: "probe failed: canary"},
		&corev1.Event{ObjectMeta: meta("b"), Reason: "FailedScheduling", Message: "0/1 nodes are available"},
	)
	var file bytes.Buffer
	a := NewArchive(&file, "root", NewRedactor(nil))
	a.AddAPI(t.Context(), api)
	if summary, err := a.Close(); err != nil || summary.Files != 3 {
		t.Fatalf("%+v, error %v", summary, err)
	}
	unzipped, err := gzip.NewReader(&file)
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	files := tar.NewReader(unzipped)
	for _, err := files.Next(); err == nil; _, err = files.Next() {
		if _, err := io.Copy(&text, files); err != nil {
			t.Fatal(err)
		}
	}
	for part, want := range map[string]bool{"Ready=False": true, "no CNI": true, "coredns-1": true, "Unhealthy": true, "0/1 nodes are available": true, "canary": false} {
		if strings.Contains(text.String(), part) != want {
			t.Errorf("%q is in the archive: %v\n%s", part, !want, text.String())
		}
	}
}
