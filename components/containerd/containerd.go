// Package containerd is the configuration of the container runtime, its shim and runc.
package containerd

import (
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/hostconfig"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/components/selinux"
	"clusterctl/provision/spec"
	"clusterctl/templates"
)

// Component is the container runtime on every host.
type Component struct{}

// Name is the unit's name without suffix.
func (Component) Name() string { return "containerd" }

// SocketPath is where the runtime listens.
const SocketPath = "/run/containerd/containerd.sock"

const configPath = "/etc/containerd/config.toml"

// Resources gives programs, configuration and unit.
func (Component) Resources(n components.Node) ([]resource.Resource, error) {
	host := n.Host.Name
	daemon, err := n.Program("containerd", "containerd", "containerd")
	if err != nil {
		return nil, err
	}
	shim, err := n.Program("containerd-shim-runc-v2", "containerd", "containerd-shim-runc-v2")
	if err != nil {
		return nil, err
	}
	runc, err := n.Program("runc", "runc", "runc")
	if err != nil {
		return nil, err
	}
	crictl, err := n.Program("crictl", "crictl", "crictl")
	if err != nil {
		return nil, err
	}
	text, err := templates.Render("containerd.toml.tmpl", struct {
		Sandbox, CNIBinDir, CNIConfDir, ShimPath, RuncPath string
		RestrictOOMScoreAdj, SystemdCgroup, SELinux        bool
		RegistriesDir                                      string
		Runtimes                                           []spec.RuntimeClass
	}{
		Sandbox: n.Format.ImageName(release.PauseImage), CNIBinDir: components.CNIBinDir, CNIConfDir: components.CNIConfDir,
		ShimPath: shim.Path, RuncPath: runc.Path,
		RestrictOOMScoreAdj: !n.Facts.SysResource, SystemdCgroup: n.Facts.CgroupV2, SELinux: selinux.ConfinesPods(n),
		RegistriesDir: RegistriesDir, Runtimes: n.Spec.Spec.RuntimeClasses,
	})
	if err != nil {
		return nil, err
	}
	config := components.Public(host, configPath, text)
	cri := components.Public(host, "/etc/crictl.yaml", []byte("runtime-endpoint: unix://"+SocketPath+"\nimage-endpoint: unix://"+SocketPath+"\n"))
	out := []resource.Resource{
		daemon, shim, runc, crictl,
		resource.Link{Host: host, Path: components.LinkDir + "/ctr", Target: daemon.Path},
		resource.Link{Host: host, Path: components.LinkDir + "/crictl", Target: crictl.Path},
		config, cri,
	}
	imported := importsRuncRuntime(n)
	if imported { // The drop-in cannot name the shim, whose path depends on the version.
		out = append(out, resource.Link{Host: host, Path: components.LinkDir + "/containerd-shim-runc-v2", Target: shim.Path})
	}
	if imported || slices.ContainsFunc(n.Spec.Spec.RuntimeClasses, func(r spec.RuntimeClass) bool { return r.BinaryPath != "" }) {
		// A program in the place of runc prepares a container and leaves the rest to runc, which it looks for on the PATH.
		out = append(out, resource.Link{Host: host, Path: components.LinkDir + "/runc", Target: runc.Path})
	}
	images, err := registries(n)
	if err != nil {
		return nil, err
	}
	proxyCA, trust := n.ExtraCAs(proxyCAPath, n.Spec.Spec.Host.ImageProxyCAPath)
	out = slices.Concat(out, images, proxyCA)
	unit, err := components.Service{
		Name: "containerd", Description: "containerd", Type: "notify",
		After: []string{"network-online.target", "local-fs.target"}, Wants: []string{"network-online.target"},
		Args: []string{daemon.Path, "--config=" + configPath}, StartTimeout: 2 * time.Minute,
		Web: true, Environment: append(webEnvironment(n), trust...), // for images
		KillMode: "process", Delegate: true, Dumps: true, Limits: n.Facts.SysResource, OOMScore: -999,
	}.On(n).Resources(host, append([]resource.Resource{daemon, config}, proxyCA...)...)
	return append(out, unit...), err
}

// ImportedDropIn names the drop-in in which "spec import" keeps the settings of a kubeadm cluster.
const ImportedDropIn = "imported"

// importsRuncRuntime reports whether that drop-in has a runtime that needs runc and its shim on the PATH, where the
// distribution's package had them.
func importsRuncRuntime(n components.Node) bool {
	return slices.ContainsFunc(hostconfig.Layers(n.Spec, n.Host).ContainerdDropIns(), func(d spec.Setting[spec.Fragment]) bool {
		return d.Name == ImportedDropIn && strings.Contains(d.Value.Content+string(n.Texts.File(d.Value.Source)), "io.containerd.runc.v2")
	})
}

// ImageDir has the archives of images, by version.
const ImageDir = components.InstallDir + "/images/"

// Images gives the images that a host must hold, with their archives.
func Images(n components.Node, names ...string) ([]resource.Resource, error) {
	var out []resource.Resource
	for _, name := range names {
		b, err := n.Binary(name)
		if err != nil {
			return nil, err
		}
		archive := b.At(n.Host.Name, components.Install("images", b.Version, name+".tar"), false)
		image := resource.Image{Host: n.Host.Name, Reference: n.Format.ImageName(b.Reference), ImageDigest: b.ImageDigest, Archive: archive.Path}
		image.Renamed = image.Reference != b.Reference
		out = append(out, archive, image)
		if image.Renamed && b.Reference == release.PauseImage { // no registry serves this tag, so pods that use it need ours
			image.Reference, image.Renamed = b.Reference, false
			out = append(out, image)
		}
	}
	return out, nil
}
