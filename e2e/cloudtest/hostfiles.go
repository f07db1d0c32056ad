package cloudtest

import (
	"testing"

	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/spec"
)

// VerifyHostFilesStayOut fails if a secret host file changes any resource of an example. User data is one of their inputs.
func VerifyHostFilesStayOut(t *testing.T, name string, run func(*testing.T, layout.Cluster) *Recorder) {
	t.Helper()
	c := Example(t, name, "", "")
	before := Text(run(t, c).Asked())
	s := &c.Spec.Spec
	files := []spec.HostFile{{Path: "/etc/a", Secret: true, FileContent: spec.FileContent{Content: "canary"}}}
	s.Host.Files, s.ControlPlane.Host.Files, s.Workers[0].Host.Files = files, files, files
	if after := Text(run(t, c).Asked()); after != before {
		t.Errorf("a secret host file changed the cloud resources:\n%s", after)
	}
}
