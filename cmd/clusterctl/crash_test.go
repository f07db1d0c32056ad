package main

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
)

func TestCrashHasItsOwnExitStatus(t *testing.T) {
	crashes := map[string]func(){"panic": func() { panic("bug") }, "fatal error": new(sync.Mutex).Unlock}
	if crash := crashes[os.Getenv("TEST_CRASH")]; crash != nil {
		abortOnCrash()
		go crash()
		select {}
	}
	for name := range crashes {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "TEST_CRASH="+name, "GOTRACEBACK=")
		out, err := cmd.CombinedOutput()
		if !strings.Contains(string(out), name+": ") || cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGABRT {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
