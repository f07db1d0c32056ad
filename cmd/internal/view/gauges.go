package view

import (
	"strings"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// gauges are metrics of one cluster.
type gauges struct {
	cluster  string
	families []*dto.MetricFamily
}

// add begins a metric, and returns what adds its values, each with pairs of a label's name and value.
func (g *gauges) add(name, help string) func(value float64, labels ...string) {
	f := &dto.MetricFamily{Name: new("clusterctl_" + name), Help: new(help), Type: dto.MetricType_GAUGE.Enum()}
	g.families = append(g.families, f)
	return func(value float64, labels ...string) {
		pairs := []*dto.LabelPair{{Name: new("cluster"), Value: new(g.cluster)}}
		for i := 0; i < len(labels); i += 2 {
			pairs = append(pairs, &dto.LabelPair{Name: new(labels[i]), Value: new(labels[i+1])})
		}
		f.Metric = append(f.Metric, &dto.Metric{Label: pairs, Gauge: &dto.Gauge{Value: new(value)}})
	}
}

// findings counts by severity.
func (g *gauges) findings(name, help string, all []Finding) {
	count := g.add(name, help)
	for _, severity := range []string{"error", "warning"} {
		n := 0
		for _, f := range all {
			if f.Severity == severity {
				n++
			}
		}
		count(float64(n), "severity", severity)
	}
}

// write gives a file that Prometheus' node exporter collects.
func (g *gauges) write(o Output) error {
	var text strings.Builder
	for _, f := range g.families {
		if len(f.Metric) == 0 {
			continue
		}
		if _, err := expfmt.MetricFamilyToText(&text, f); err != nil {
			return err
		}
	}
	return o.print(text.String())
}
