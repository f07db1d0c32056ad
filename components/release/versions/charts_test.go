package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"clusterctl/provision/spec"
)

func TestChartsAreRaisedToTheNewestPatch(t *testing.T) {
	repository := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "entries: {agent: [{version: 1.3.0}, {version: 1.2.11-rc.1}, {version: 1.2.10}, {version: 1.2.9}]}")
	}))
	defer repository.Close()
	all := func(string) bool { return true }
	chart := spec.Chart{Name: "net", Chart: "agent", Repo: repository.URL, Version: "1.2.9"}
	raises, err := newerCharts([]spec.Chart{chart}, all)
	if err != nil || len(raises) != 1 || string(raises[0].inText([]byte(`Version = "1.2.9"`))) != `Version = "1.2.10"` {
		t.Errorf("raises %v, error %v", raises, err)
	}
	chart.Chart = "missing"
	if _, err := newerCharts([]spec.Chart{chart}, all); err == nil {
		t.Error("a missing chart counts as current")
	}
}
