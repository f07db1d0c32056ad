package release

import "strings"

// References of MetalLB's images.
const (
	MetalLBControllerImage = "clusterctl.local/metallb-controller:v0.16.2"
	MetalLBSpeakerImage    = "clusterctl.local/metallb-speaker:v0.16.2"
)

// metalLB has no version flag. Both binaries log their version and then reject the TLS option, before they connect to anything.
func metalLB() Component {
	const version, module = "v0.16.2", "go.universe.tf/metallb"
	image := func(name, reference, user string) Artifact {
		return Artifact{Name: "metallb-" + name + "-image", Kind: Image, Package: module + "/" + name,
			Checks: []Check{{Args: []string{name, "--tls-min-version=none"}, ExitCode: 1, Pattern: `"version":"([^"]*)"`, Want: strings.TrimPrefix(version, "v")}},
			Image:  ImageSpec{Reference: reference, Entrypoint: "/" + name, User: user}}
	}
	return Component{Name: "metallb", Module: module, Version: version, Part: LoadBalancer, Dir: "components/metallb/build/0.16", Artifacts: []Artifact{
		image("controller", MetalLBControllerImage, "65535:65535"),
		image("speaker", MetalLBSpeakerImage, "0:0"), // Only root keeps NET_RAW, which ARP needs.
	}}
}
