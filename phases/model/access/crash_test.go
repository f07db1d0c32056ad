package access

import (
	"strings"
	"testing"
)

func TestFatalLineIsFoundAboveTheStack(t *testing.T) {
	stack := strings.Repeat("main.main()\n\tmain.go:12 +0x1d\n", 100)
	for log, want := range map[string]string{
		"panic: invalid page type\n\ngoroutine 1 [running]:\n" + stack:                                        "panic: invalid page type",
		`{"level":"fatal","msg":"failed to open WAL","error":"crc mismatch"}` + "\n":                          "failed to open WAL: crc mismatch",
		`E0102 run.go:72] "command failed" err="bad flag"` + "\n":                                             `E0102 run.go:72] "command failed" err="bad flag"`,
		"E0102 address already in use\nkubelet.service: Main process exited, code=exited, status=1/FAILURE\n": "E0102 address already in use",
		"E0102 unrelated\nI0102 later\nkubelet.service: Main process exited, code=exited, status=1/FAILURE\n": "",
		"panic: repaired since\nStopping etcd.service - etcd...\n":                                            "",
	} {
		if got := fatalCause(log); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
