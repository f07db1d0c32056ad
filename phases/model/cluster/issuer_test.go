package cluster

import (
	"testing"

	"clusterctl/provision/spec"
)

func TestRunningIssuerMustStayAccepted(t *testing.T) {
	c := &Model{}
	c.Live.Issuers = []string{"", "https://a.example.com", "https://a.example.com"}
	c.Spec = &spec.Cluster{}
	issuer := &c.Spec.Spec.Kubernetes.ServiceAccountIssuer
	issuer.URL = "https://b.example.com"
	if got := c.droppedIssuers(); len(got) != 1 || got[0].Remedy.String() != "add that issuer to spec.kubernetes.serviceAccountIssuer.accepted" {
		t.Errorf("got %+v", got)
	}
	issuer.Accepted = []string{"https://a.example.com"}
	if got := c.droppedIssuers(); len(got) > 0 {
		t.Errorf("got %+v", got)
	}
}
