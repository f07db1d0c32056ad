package release

import (
	"strconv"
	"strings"

	"github.com/hashicorp/go-version"
)

// One function per component. Versions are pinned a second time, with
// checksums, in the nested module's go.mod and go.sum; the check after the
// build holds the two together.

// kubernetesOf is upstream's hack/lib/version.sh with what a module can know:
// the commit is not part of it, "archive" is upstream's word for a tree that
// is no checkout, the date is that of the release.
func kubernetesOf(version, date string) Component {
	major, minor := majorMinor(version)
	var stamps []Stamp
	for _, pkg := range []string{"k8s.io/component-base/version", "k8s.io/client-go/pkg/version"} {
		stamps = append(stamps,
			Stamp{pkg + ".gitVersion", version},
			Stamp{pkg + ".gitMajor", major},
			Stamp{pkg + ".gitMinor", minor},
			Stamp{pkg + ".gitCommit", "unknown"},
			Stamp{pkg + ".gitTreeState", "archive"},
			Stamp{pkg + ".buildDate", date})
	}
	servers := []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy"}
	var checks []Check
	for _, name := range servers {
		checks = append(checks, Check{Args: []string{name, "--version"}, Pattern: `^Kubernetes (\S+)\n$`, Want: version})
	}
	client := []string{"kubectl", "version", "--client", "-o", "json"}
	agent, _, _ := strings.Cut(version, "-") // client-go omits a pre-release suffix from its User-Agent.
	checks = append(checks,
		Check{Args: client, Pattern: `"gitVersion": "(.*)"`, Want: version},
		Check{Args: client, Pattern: `"major": "(.*)"`, Want: major},
		Check{Args: client, Pattern: `"minor": "(.*)"`, Want: minor},
		Check{Args: []string{"kubectl", "--server", ServerArg, "get", "--raw", "/"}, Server: true, Pattern: `^kubectl/(\S+) `, Want: agent})
	if date != "" {
		checks = append(checks, Check{Args: client, Pattern: `"buildDate": "(.*)"`, Want: date})
	}
	return Component{Name: "kubernetes", Module: "k8s.io/kubernetes", Version: version, Dir: "components/kubernetes/build/" + major + "." + minor,
		Artifacts: []Artifact{{Name: "kubernetes", Kind: Binary, Package: ".", Links: append(servers, "kubectl"), Stamps: stamps, Checks: checks}}}
}

func etcdOf(version string) Component {
	major, minor := majorMinor(version)
	plain := strings.TrimPrefix(version, "v")
	return Component{Name: "etcd", Module: "go.etcd.io/etcd/server/v3", Version: version, Dir: "components/etcd/build/" + major + "." + minor,
		Artifacts: []Artifact{{Name: "etcd", Kind: Binary, Package: ".", Links: []string{"etcd", "etcdctl", "etcdutl"}, Checks: []Check{
			{Args: []string{"etcd", "--version"}, Pattern: `(?m)^etcd Version: (\S+)$`, Want: plain},
			{Args: []string{"etcdctl", "version"}, Pattern: `(?m)^etcdctl version: (\S+)$`, Want: plain},
			{Args: []string{"etcdutl", "version"}, Pattern: `(?m)^etcdutl version: (\S+)$`, Want: plain},
		}}}}
}

// awsCloud has Kubernetes' minor version: a cloud controller may not be newer than an API server that it
// reaches, and one minor version older at most (Kubernetes, "Version Skew Policy", cloud-controller-manager).
func awsCloud(version string) Component {
	major, minor := majorMinor(version)
	const name, ecr = "aws-cloud-controller-manager", "ecr-credential-provider"
	return Component{Name: name, Module: "k8s.io/cloud-provider-aws", Version: version, Part: AWS, Dir: "components/cloudcontroller/build/" + major + "." + minor, Artifacts: []Artifact{
		{Name: name, Kind: Binary, Package: "k8s.io/cloud-provider-aws/cmd/" + name, Links: []string{name},
			Stamps: []Stamp{{"k8s.io/component-base/version.gitVersion", version}},
			Checks: []Check{{Args: []string{name, "--version"}, Pattern: `^Kubernetes (\S+)\n$`, Want: version}}},
		{Name: ecr, Kind: Binary, Package: "k8s.io/cloud-provider-aws/cmd/" + ecr, Links: []string{ecr},
			Stamps: []Stamp{{"main.gitVersion", version}},
			Checks: []Check{{Args: []string{ecr, "--version"}, Pattern: `version (\S+)\n$`, Want: version}}},
	}}
}

func containerd() Component {
	const version, module = "v2.4.4", "github.com/containerd/containerd/v2"
	stamps := []Stamp{{module + "/version.Version", version}, {module + "/version.Package", module}}
	return Component{Name: "containerd", Module: module, Version: version, Dir: "components/containerd/build/2.4", Artifacts: []Artifact{
		{Name: "containerd", Kind: Binary, Package: ".", Links: []string{"containerd", "ctr"}, Stamps: stamps, Checks: []Check{
			{Args: []string{"containerd", "--version"}, Pattern: `^containerd ` + module + ` (\S+)`, Want: version},
			{Args: []string{"ctr", "--version"}, Pattern: `^ctr ` + module + ` (\S+)`, Want: version},
		}},
		{Name: "containerd-shim-runc-v2", Kind: Binary, Package: module + "/cmd/containerd-shim-runc-v2", Links: []string{"containerd-shim-runc-v2"}, Stamps: stamps, Checks: []Check{
			{Args: []string{"containerd-shim-runc-v2", "-v"}, Pattern: `Version:\s+(\S+)`, Want: version},
		}},
	}}
}

// runc takes its version from a file of its module. See libseccomp(3) for why
// it needs C; netgo and osusergo keep the rest of libc out of a static program.
func runc() Component {
	const version = "v1.6.1"
	return Component{Name: "runc", Module: "github.com/opencontainers/runc", Version: version, Dir: "components/runc/build/1.6", Artifacts: []Artifact{
		{Name: "runc", Kind: Binary, Package: "github.com/opencontainers/runc", Links: []string{"runc"}, Cgo: "libseccomp", Tags: []string{"seccomp", "netgo", "osusergo"}, Checks: []Check{
			{Args: []string{"runc", "--version"}, Pattern: `^runc version (\S+)`, Want: strings.TrimPrefix(version, "v")},
			{Args: []string{"runc", "--version"}, Pattern: `(?m)^(libseccomp): `, Want: "libseccomp"},
		}},
	}}
}

func cni() Component {
	const module = "github.com/containernetworking/plugins"
	c := Component{Name: "cni", Module: module, Version: "v1.10.0", Dir: "components/cni/build/1.10"}
	for _, p := range []string{"main/bridge", "main/loopback", "ipam/host-local", "meta/portmap"} {
		c.Artifacts = append(c.Artifacts, cniPlugin(module, p, c.Version))
	}
	return c
}

// flannelCNI is the plugin's last version in the plugins project; it speaks
// CNI 0.4.0.
func flannelCNI() Component {
	c := Component{Name: "flannel-cni", Module: "github.com/containernetworking/plugins", Version: "v0.9.1", Dir: "components/cni/build/flannel"}
	c.Artifacts = []Artifact{cniPlugin(c.Module, "meta/flannel", c.Version)}
	return c
}

func cniPlugin(module, path, version string) Artifact {
	name := path[strings.LastIndex(path, "/")+1:]
	return Artifact{Name: "cni-" + name, Kind: Binary, Package: module + "/plugins/" + path, Links: []string{name},
		Stamps: []Stamp{{module + "/pkg/utils/buildversion.BuildVersion", version}},
		Checks: []Check{{Args: []string{name}, Pattern: `^CNI ` + name + ` plugin (\S+)`, Want: version}}}
}

// flannel's daemon runs as a unit of the host, so it is a program and no image.
func flannel() Component {
	const version = "v0.29.0"
	return Component{Name: "flannel", Module: "github.com/flannel-io/flannel", Version: version, Dir: "components/flannel/build/0.29", Artifacts: []Artifact{
		{Name: "flanneld", Kind: Binary, Package: ".", Links: []string{"flanneld"},
			Stamps: []Stamp{{"github.com/flannel-io/flannel/pkg/version.Version", version}},
			Checks: []Check{{Args: []string{"flanneld", "--version"}, Pattern: `^(\S+)\n$`, Want: version}}},
	}}
}

// crictl follows Kubernetes' minor versions and is a tool for people: one
// version serves all of ours.
func crictl() Component {
	const version = "v1.38.0"
	return Component{Name: "crictl", Module: "sigs.k8s.io/cri-tools", Version: version, Dir: "components/crictl/build/1.38", Artifacts: []Artifact{
		{Name: "crictl", Kind: Binary, Package: "sigs.k8s.io/cri-tools/cmd/crictl", Links: []string{"crictl"},
			Stamps: []Stamp{{"sigs.k8s.io/cri-tools/pkg/version.Version", version}},
			Checks: []Check{{Args: []string{"crictl", "--version"}, Pattern: `^crictl version (\S+)`, Want: version}}},
	}}
}

// coredns runs as root in its image: port 53 needs NET_BIND_SERVICE, which a
// manifest can leave to uid 0 alone while dropping all other capabilities.
func coredns() Component {
	const version = "v1.15.0"
	return Component{Name: "coredns", Module: "github.com/coredns/coredns", Version: version, Dir: "components/coredns/build/1.15", Artifacts: []Artifact{
		{Name: "coredns-image", Kind: Image, Package: ".",
			Checks: []Check{{Args: []string{"coredns", "-version"}, Pattern: `(?m)^CoreDNS-(\S+)$`, Want: strings.TrimPrefix(version, "v")}},
			Image:  ImageSpec{Reference: CoreDNSImage, Entrypoint: "/coredns", User: "0:0"}},
	}}
}

func pause() Component {
	const version = "v1.0.0"
	return Component{Name: "pause", Version: version, Dir: "components/pause/build/1", Artifacts: []Artifact{
		{Name: "pause-image", Kind: Image, Package: ".",
			Stamps: []Stamp{{"main.version", version}},
			Checks: []Check{{Args: []string{"pause", "-v"}, Pattern: `^pause (\S+)\n$`, Want: version}},
			Image:  ImageSpec{Reference: PauseImage, Entrypoint: "/pause", User: "65535:65535"}},
	}}
}

func metricsServer() Component {
	const version = "v0.9.2"
	return Component{Name: "metrics-server", Module: "sigs.k8s.io/metrics-server", Version: version, Dir: "components/metricsserver/build/0.9", Artifacts: []Artifact{
		{Name: "metrics-server-image", Kind: Image, Package: ".",
			Stamps: []Stamp{{"k8s.io/client-go/pkg/version.gitVersion", version}},
			Checks: []Check{{Args: []string{"metrics-server", "--version"}, Pattern: `^(\S+)\n?$`, Want: version}},
			Image:  ImageSpec{Reference: MetricsServerImage, Entrypoint: "/metrics-server", User: "65535:65535"}},
	}}
}

// localPath makes and removes directories by pods of a second image, as root of the host where they are.
func localPath() Component {
	const version = "v0.0.37"
	return Component{Name: "local-path-provisioner", Module: "github.com/rancher/local-path-provisioner", Version: version, Part: Storage, Dir: "components/localpath/build/0.0", Artifacts: []Artifact{
		{Name: "local-path-image", Kind: Image, Package: "github.com/rancher/local-path-provisioner",
			Stamps: []Stamp{{"main.VERSION", version}},
			Checks: []Check{{Args: []string{"local-path-provisioner", "--version"}, Pattern: ` version (\S+)\n$`, Want: version}},
			Image:  ImageSpec{Reference: LocalPathImage, Entrypoint: "/local-path-provisioner", User: "65535:65535"}},
		{Name: "volume-directory-image", Kind: Image, Package: "./directory",
			Stamps: []Stamp{{"main.version", version}},
			Checks: []Check{{Args: []string{"volume-directory", "-version"}, Pattern: `^volume-directory (\S+)\n$`, Want: version}},
			Image:  ImageSpec{Reference: VolumeDirectoryImage, Entrypoint: "/volume-directory", User: "0:0"}},
	}}
}

func traefik() Component {
	const version, module = "v3.8.3", "github.com/traefik/traefik/v3"
	return Component{Name: "traefik", Module: module, Version: version, Part: Ingress, Dir: "components/traefik/build/3.8", Artifacts: []Artifact{
		{Name: "traefik-image", Kind: Image, Package: module + "/cmd/traefik",
			Stamps: []Stamp{{module + "/pkg/version.Version", version}},
			Checks: []Check{{Args: []string{"traefik", "version"}, Pattern: `(?m)^Version:\s+(\S+)$`, Want: version}},
			Image:  ImageSpec{Reference: TraefikImage, Entrypoint: "/traefik", User: "65535:65535"}},
	}}
}

// own is a program of this project that runs on hosts.
func own(name string) Component { return ownAt(name, "v1.0.0") }

func ownAt(name, version string) Component {
	program := "clusterctl-" + name
	return Component{Name: name, Version: version, Dir: "components/" + name + "/build/1", Artifacts: []Artifact{
		{Name: program, Kind: Binary, Package: ".", Links: []string{program},
			Stamps: []Stamp{{"main.version", version}},
			Checks: []Check{{Args: []string{program, "--version"}, Pattern: `^` + program + ` (\S+)\n$`, Want: version}}},
	}}
}

// conformance is Kubernetes' own end-to-end suite, what runs its specs side by side, and what runs in its containers.
func conformance(version string) Component {
	const pkg = "k8s.io/component-base/version"
	major, minor := majorMinor(version)
	return Component{Name: "conformance", Module: "k8s.io/kubernetes", Version: version, Part: Conformance, Dir: "components/conformance/build/" + major + "." + minor, Artifacts: []Artifact{
		{Name: "e2e.test", Kind: Binary, Package: "./e2e", Links: []string{"e2e.test"},
			Stamps: []Stamp{{pkg + ".gitVersion", version}, {pkg + ".gitMajor", major}, {pkg + ".gitMinor", minor}}, // it makes pods for this version
			Checks: []Check{{Args: []string{"e2e.test", "--version"}, Pattern: `^(\S+)\n$`, Want: version}}},
		{Name: "agnhost", Kind: Binary, Package: "k8s.io/kubernetes/test/images/agnhost", Links: []string{"agnhost"},
			Stamps: []Stamp{{"main.Version", version}},
			Checks: []Check{{Args: []string{"agnhost", "--version"}, Pattern: ` version (\S+)\n$`, Want: version}}},
		{Name: "sample-apiserver", Kind: Binary, Package: "k8s.io/sample-apiserver", Links: []string{"sample-apiserver"},
			Checks: []Check{{Args: []string{"sample-apiserver", "--help"}, Pattern: `(?m)^Launch a (\S+) API server$`, Want: "wardle"}}},
		// The server of a conntrack test. It has no flags, so there is nothing to check.
		{Name: "regression-issue-74839", Kind: Binary, Package: "k8s.io/kubernetes/test/images/regression-issue-74839", Links: []string{"regression-issue-74839"}},
	}}
}

// ginkgo has the version that the suite of a minor version is built with: they speak to each other.
func ginkgo(version, suite string) Component {
	return Component{Name: "ginkgo", Module: "github.com/onsi/ginkgo/v2", Version: version, Part: Conformance, Dir: "components/conformance/build/" + suite, Artifacts: []Artifact{
		{Name: "ginkgo", Kind: Binary, Package: "github.com/onsi/ginkgo/v2/ginkgo", Links: []string{"ginkgo"},
			Checks: []Check{{Args: []string{"ginkgo", "version"}, Pattern: `^Ginkgo Version (\S+)\n`, Want: strings.TrimPrefix(version, "v")}}},
	}}
}

func conformanceTools() Component {
	const version = "v1.1.0"
	return Component{Name: "conformance-tools", Version: version, Part: Conformance, Dir: "components/conformance/build/tools", Artifacts: []Artifact{
		{Name: "conformance-tools", Kind: Binary, Package: ".", Links: []string{"conformance-tools"},
			Stamps: []Stamp{{"main.version", version}},
			Checks: []Check{{Args: []string{"conformance-tools", "--version"}, Pattern: `^conformance-tools (\S+)\n$`, Want: version}}},
	}}
}

// majorMinor splits v1.37.3 into 1 and 37.
func majorMinor(text string) (major, minor string) {
	s := version.Must(version.NewSemver(text)).Segments()
	return strconv.Itoa(s[0]), strconv.Itoa(s[1])
}

// Minor orders minor versions, whatever patch and pre-release they are: 1037 for v1.37.3.
func Minor(v *version.Version) int {
	s := v.Segments()
	return s[0]*1000 + s[1]
}
