package check

import (
	"context"
	"slices"
	"strings"

	"clusterctl/components/csi"
	"clusterctl/components/network"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

func inCloud(in Input) bool { return in.Cluster.Spec.Spec.Provider.Cloud() != nil }

func cloudSettings(_ context.Context, in Input) []finding.Finding {
	return CloudSettings(in.Cluster.Spec)
}

// CloudSettings warns about combinations of cloud features that are valid but may not do what users expect.
func CloudSettings(c *spec.Cluster) (out []finding.Finding) {
	warn := func(message string, do remedy.Steps) {
		out = append(out, finding.Finding{Check: "cloud-settings", Severity: finding.SeverityWarning, Message: message, Remedy: do})
	}
	s := c.Spec
	if s.Provider.GCP != nil && !network.Of(s.Network).Brought() && !network.NeedsMetadataGuard(s) {
		warn("pods can read their node's cloud credentials from the metadata server", remedy.Do("if no pod needs these credentials, set spec.provider.gcp.metadataAccess: deny"))
	}
	if s.Provider.GCP != nil && s.Provider.CloudControlled() && s.Network.KubeProxy == "none" && !network.ServesProxyHealth(s) {
		warn("Google's load balancers probe port 10256 on each node, which kube-proxy would serve", remedy.Do("make the replacement of kube-proxy serve that port"))
	}
	if c.FailsBalancerChecks() {
		warn("the health checks of an AWS load balancer do not support TLS 1.3, so it also sends requests to failed API servers", remedy.Do("remove tls-min-version from spec.kubernetes.apiServerArgs"))
	}
	if !c.UsesCloudStorage() {
		return out
	}
	if a := s.Provider.AWS; a != nil && s.Provider.Isolated() && a.APIProxy == "" && !slices.ContainsFunc(a.CloudController.Endpoints, func(e spec.AWSEndpoint) bool { return e.Service == "ec2" }) {
		warn("the CSI driver needs the EC2 API, but the network has no NAT gateway", remedy.Do("create a VPC endpoint for EC2 with private DNS"))
	}
	if _, omitted := csi.VolumeTags(c); len(omitted) > 0 {
		warn("the CSI driver cannot add these tags to volumes: "+strings.Join(omitted, ", "), remedy.Do("use at most 40 tags, with keys that the driver does not reserve"))
	}
	return out
}
