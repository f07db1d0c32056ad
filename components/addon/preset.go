package addon

import (
	"clusterctl/components/addon/source"
	"clusterctl/components/network"
	"clusterctl/provision/spec"
)

// PresetChart returns the main chart of a CNI preset with all its values. It downloads nothing.
func PresetChart(c *spec.Cluster, files source.Reader) (spec.Chart, error) {
	charts := c.Spec.Network.Charts()
	chart := charts[len(charts)-1]
	own, err := files.RedactedValues(chart)
	if err != nil {
		return chart, err
	}
	chart.ValuesFiles = nil
	chart.Values, err = network.PresetValues(c, own)
	return chart, err
}
