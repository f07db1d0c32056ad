package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// runWithPeak runs a command and returns the peak of its resident memory in bytes. The figure of getrusage(2) is not
// used, because a child inherits it from this process, which holds images and simulated hosts.
func runWithPeak(cmd *exec.Cmd) (peak int64, err error) {
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	status := fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)
	began, ended := time.Now(), make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		text, _ := os.ReadFile(status) // The process may have ended.
		_, value, _ := strings.Cut(string(text), "VmHWM:")
		var kib int64
		_, _ = fmt.Sscan(value, &kib)
		peak = max(peak, kib<<10)
		select {
		case err := <-ended:
			return peak, err
		case <-time.After(max(10*time.Millisecond, time.Since(began)/100)): // Sampling counts as the machine's CPU time.
		}
	}
}
