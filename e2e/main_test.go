//go:build e2e || long || soak || conformance

package e2e

import (
	"os"
	"testing"

	"clusterctl/e2e/harness"
)

//suite:make base-bundle
func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }
