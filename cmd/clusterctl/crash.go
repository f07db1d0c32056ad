package main

import (
	"os"
	"runtime/debug"
	"syscall"
)

// abortOnCrash makes a panic or a fatal runtime error end the process with SIGABRT. Go's default is exit code 2, which means
// that a plan has changes.
func abortOnCrash() {
	debug.SetTraceback("crash")
	var core syscall.Rlimit
	if os.Getenv("GOTRACEBACK") != "crash" && syscall.Getrlimit(syscall.RLIMIT_CORE, &core) == nil {
		core.Cur = 0 // A core dump would contain the cluster's keys. Local hosts inherit the hard limit, so it stays.
		_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &core)
	}
}
