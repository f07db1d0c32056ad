package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"sigs.k8s.io/yaml"

	"clusterctl/provision/spec"
)

// presetCharts returns the main chart of each CNI preset, with its pinned version.
func presetCharts() (out []spec.Chart) {
	for _, cni := range []string{"calico", "cilium"} {
		charts := spec.Network{CNI: cni}.Charts()
		out = append(out, charts[len(charts)-1])
	}
	return out
}

// newerCharts returns the charts whose repositories have a newer patch release.
func newerCharts(charts []spec.Chart, wanted func(name string) bool) (raises []raise, err error) {
	for _, c := range charts {
		if !wanted(c.Name) {
			continue
		}
		known, err := chartVersions(c)
		if err != nil {
			return nil, fmt.Errorf("cannot list the versions of chart %s: %w", c.Name, err)
		}
		if best := newestPatch(c.Version, known); best != c.Version {
			fmt.Printf("%-24s %s to %s\n", c.Name, c.Version, best)
			raises = append(raises, raise{module{Version: c.Version}, module{Version: best}})
		}
	}
	return raises, nil
}

func chartVersions(c spec.Chart) (versions []string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.Repo+"/index.yaml", nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	var index struct {
		Entries map[string][]struct{ Version string }
	}
	if err := yaml.Unmarshal(text, &index); err != nil || len(index.Entries[c.Chart]) == 0 {
		return nil, fmt.Errorf("%s does not list it (%s)", request.URL, response.Status)
	}
	for _, entry := range index.Entries[c.Chart] {
		versions = append(versions, entry.Version)
	}
	return versions, nil
}
