package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"clusterctl/components/bundle"
	"clusterctl/e2e/offline"
	"clusterctl/e2e/standin"
	"clusterctl/provision/file"
)

// KubernetesVersion is what the examples name.
const KubernetesVersion = "v1.38.0"

// FormerVersion is the minor version before the one that the examples name.
const FormerVersion = "v1.37.4"

// OlderVersion is the minor version before FormerVersion. The upgrade from it also changes etcd's minor version.
const OlderVersion = "v1.36.8"

// Locations is what all tests share.
type Locations struct {
	Program  string // the program under test
	Cache    string // bundles and base trees
	runc     string // the bundle's own, for hosts that a test makes itself
	Work     string // specs and state; emptied when all tests passed
	Failures string // what was collected of clusters that failed
}

// Paths is written once, by Main or by the acceptance run.
var Paths Locations

// Main runs the tests and returns the exit code. The test binary is also the mock cloud plugin: Pulumi runs it under
// the plugin's name.
func Main(m *testing.M) int {
	standin.Main()
	var err error
	if Paths, err = prepare(); err != nil {
		fmt.Fprintln(os.Stderr, "e2e:", err)
		return 1
	}
	reconnect, err := offline.Start()
	if err != nil {
		fmt.Fprintln(os.Stderr, "e2e:", err)
		return 1
	}
	defer reconnect()
	code := m.Run()
	if code == 0 {
		if err := os.RemoveAll(Paths.Work); err != nil {
			fmt.Fprintln(os.Stderr, "e2e:", err)
			code = 1
		}
	} else {
		fmt.Printf("e2e: specs, states and the log of all commands are in %s\n", Paths.Work)
	}
	if _, err := os.Stat(Paths.Failures); err == nil {
		fmt.Printf("e2e: journals and units of the failed clusters' hosts are in %s\n", Paths.Failures)
	}
	return code
}

// prepare finds what the tests need and says what is missing.
func prepare() (Locations, error) {
	if os.Geteuid() != 0 {
		return Locations{}, errors.New("local hosts need root")
	}
	// The directory has a fixed name, so that the next run finds the clusters of one that was killed.
	s := Locations{Work: filepath.Join(os.TempDir(), "clusterctl-e2e"), Failures: filepath.Join(os.TempDir(), "clusterctl-e2e-failures")}
	var err error
	if s.Program, err = filepath.Abs(cmp.Or(os.Getenv("CLUSTERCTL_BIN"), "../bin/clusterctl")); err != nil {
		return Locations{}, err
	}
	if _, err := os.Stat(s.Program); err != nil {
		return Locations{}, fmt.Errorf("%w; run: make build", err)
	}
	if s.Cache, err = cacheDir(); err != nil {
		return Locations{}, err
	}
	b, err := bundle.Open(filepath.Join(s.Cache, "bundles"), KubernetesVersion, "linux", "amd64")
	if err != nil {
		return Locations{}, err
	}
	runc, ok := b.Artifact("runc")
	if !ok {
		return Locations{}, errors.New("the bundle has no runc; run: make base-bundle")
	}
	s.runc = b.Path(runc)
	if err := lock(s.Work + ".lock"); err != nil {
		return Locations{}, err
	}
	if err := os.RemoveAll(s.Failures); err != nil {
		return Locations{}, err
	}
	return s, os.MkdirAll(s.Work, 0o755)
}

// lock keeps two runs apart, which would take each other's clusters for left-overs. The kernel
// takes the lock away with this process.
func lock(path string) error {
	f, err := file.Lock(context.Background(), path, fmt.Sprintf("process %d", os.Getpid()), func(owner string) error {
		return fmt.Errorf("another run of these tests holds %s: wait for %s to end", path, owner)
	})
	if err == nil {
		held = append(held, f)
	}
	return err
}

// held keeps the lock's file from being closed by the garbage collector.
var held []*os.File

func cacheDir() (string, error) {
	if dir := os.Getenv("CLUSTERCTL_CACHE"); dir != "" {
		return dir, nil
	}
	dir, err := os.UserCacheDir()
	return filepath.Join(dir, "clusterctl"), err
}
