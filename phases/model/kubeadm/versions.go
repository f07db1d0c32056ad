package kubeadm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"clusterctl/components/adoption"
	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// checkVersions requires one supported Kubernetes version, and an etcd that can read the data of clusterctl's.
func (t *translation) checkVersions() {
	running := t.cluster.Machines[0].pod(apiServer).version()
	t.out.Kubernetes.Version = running
	for _, m := range t.cluster.Machines {
		found := map[string]string{}
		if reported := m.Node.Status.NodeInfo.KubeletVersion; reported != "" {
			found["kubelet"] = coreVersion(reported)
		}
		for _, name := range adoption.StaticPods()[1:] {
			found[name] = m.pod(name).version()
		}
		for _, name := range append(adoption.StaticPods(), "kubelet") {
			if found[name] != "" && found[name] != running {
				t.block(m, remedy.Do("finish the kubeadm upgrade, so that all components have one version"), "%s is %s, but the API server is %s", name, found[name], running)
			}
		}
	}
	v, err := version.NewSemver(running)
	if err != nil {
		t.block(nil, remedy.Do("use an API server image whose tag is its version"), "cannot determine the Kubernetes version from the image tag %q", running)
		return
	}
	rel, err := release.For(running)
	if err != nil {
		t.block(nil, upgradesFrom(v), "Kubernetes %s is not supported; this release supports %s", running, strings.Join(release.Minors(), ", "))
		return
	}
	ours := version.Must(version.NewSemver(rel.Version(etcd)))
	for _, m := range t.controlPlanes() {
		tag := m.pod(etcd).version()
		if theirs, err := version.NewSemver(tag); tag != "" && (err != nil || release.Minor(theirs) != release.Minor(ours)) {
			t.block(m, remedy.Do("run etcd 3.%d, which kubeadm installs with this Kubernetes version", ours.Segments()[1]).Run("kubeadm", "upgrade", "apply", running),
				"etcd is %s, but a rollback needs the same minor version as clusterctl's etcd %s", tag, ours.Original())
		}
	}
}

// upgradesFrom lists the minor upgrades that lead to the oldest supported version.
func upgradesFrom(v *version.Version) remedy.Steps {
	oldest := version.Must(version.NewSemver(slices.MinFunc(release.Supported(), strings.Compare)))
	var steps []string
	for minor := v.Segments()[1] + 1; minor <= oldest.Segments()[1]; minor++ {
		steps = append(steps, fmt.Sprintf("1.%d", minor))
	}
	if len(steps) == 0 {
		return remedy.Do("use a newer release of clusterctl")
	}
	return remedy.Do("first upgrade with kubeadm to %s, and import the cluster again", strings.Join(steps, ", then "))
}
