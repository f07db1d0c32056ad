//go:build soak

package module

import (
	"os"
	"testing"
	"time"

	"clusterctl/resume"
)

// step prints that the test has run. The environment names the test that fails, and the one that spends the budget.
func step(t *testing.T) {
	t.Log("ran", t.Name())
	if os.Getenv("FAILS") == t.Name() {
		t.Fail()
	}
	if os.Getenv("FAILS") == "exit in "+t.Name() {
		os.Exit(1)
	}
	if pipe, err := os.OpenFile(os.Getenv("HANGS_ON"), os.O_WRONLY, 0); err == nil {
		defer pipe.Close()
		<-time.After(2 * time.Minute)
	}
	if os.Getenv("IS_SLOW") == t.Name() {
		os.Setenv(resume.DeadlineVariable, "2000-01-01T00:00:00Z")
	}
}

func TestA(t *testing.T) { step(t) }

//suite:make tool
func TestB(t *testing.T) {
	resume.Run(t, "part 1", step)
	resume.Run(t, "part 2", step)
	step(t)
}
