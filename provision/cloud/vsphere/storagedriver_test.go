package vsphere

import (
	"strings"
	"testing"

	"github.com/vmware/govmomi/simulator"
)

func TestPreflightLogsInAsTheCSIDriver(t *testing.T) {
	model, _, c := simulated(t)
	manager := model.Map().Get(*model.ServiceContent.AuthorizationManager).(*simulator.AuthorizationManager)
	model.Map().Put(&restricted{AuthorizationManager: manager})
	if got := findings(t, c); strings.Contains(got, "cloudStorage") {
		t.Errorf("with valid credentials:\n%s", got)
	}
	c.Spec.Spec.Addons.CloudStorage.Credentials.Username = "other"
	if got := findings(t, c); !strings.Contains(got, "spec.addons.cloudStorage.credentials: cannot log in as other") {
		t.Errorf("with an unknown user:\n%s", got)
	}

	c.Notes, c.Spec.Spec.Provider.VSphere.AllowUnverifiedTLS = new([]string), false
	p := &preflight{c: c, v: c.Spec.Spec.Provider.VSphere}
	p.checkStorageDriver(t.Context(), credentials)
	if got := strings.Join(*c.Notes, ""); !strings.HasSuffix(got, "if vCenter's certificate is not from a public CA, set spec.provider.vsphere.caPath") || len(p.problems) != 1 {
		t.Errorf("without caPath: notes %q, problems %q", got, p.problems)
	}
}
