package survey

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/phases/clients/helm"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/spec"
)

func TestChartRenderingErrorNamesTheBase(t *testing.T) {
	t.Chdir(t.TempDir())
	err := os.CopyFS(".", fstest.MapFS{
		"base.yaml":            {Data: []byte("spec:\n  addons:\n    charts:\n    - {name: shop, chart: ./web}")},
		"web/Chart.yaml":       {Data: []byte("apiVersion: v2\nname: web\nversion: 1.0.0")},
		"web/templates/a.yaml": {Data: []byte(`{{ required "set a domain" .Values.domain }}`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	c, err := spec.Parse("dev.yaml", []byte(`extends: base.yaml
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec: {kubernetes: {version: v1.37.4}, provider: {local: {}}, controlPlane: {replicas: 1}}`))
	if err != nil {
		t.Fatal(err)
	}
	addons, err := addon.Own(t.Context(), c, source.Reader{Dir: "."}, nil)
	if err != nil {
		t.Fatal(err)
	}
	s := survey{Clients: &access.Clients{Cluster: &cluster.Model{Desired: cluster.Desired{Spec: c, Addons: addons}}}}
	_, err = s.planCharts(t.Context(), helm.Target{}, addons[0].Objects)
	if err == nil || !strings.HasPrefix(err.Error(), "base.yaml:4: spec.addons: ") || !strings.Contains(err.Error(), "set a domain") {
		t.Errorf("error %v", err)
	}
}
