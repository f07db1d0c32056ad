package adoption

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/fileuse"
	"clusterctl/phases/model/kubeadm"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

// rollbackNeeds checks what kubeadm's components need, before the first of clusterctl's stops.
func rollbackNeeds(ctx context.Context, in check.Input) ([]finding.Finding, error) {
	pending, proxies := map[string][]resource.Handback{}, map[string]bool{}
	for s := range engine.Each(in.Planned) {
		switch r := s.Want.(type) {
		case resource.Handback:
			pending[r.Host] = append(pending[r.Host], r)
		case resource.ProxyPod:
			proxies[r.Host] = true
		}
	}
	var out []finding.Finding
	var proxyImages []string
	if len(proxies) > 0 && in.Observed.APIError == nil {
		proxyImages, out = proxyNeeds(ctx, in)
	}
	found, err := check.OnNodes(ctx, in, func(h inventory.Host, handle host.Host) ([]finding.Finding, error) {
		if len(pending[h.Name]) == 0 && !proxies[h.Name] {
			return nil, nil
		}
		r := &returningHost{in: in, node: h, handle: handle, files: fileuse.On(handle), record: in.Cluster.Adoption.Host(h.Name)}
		if proxies[h.Name] {
			r.images = slices.Clone(proxyImages)
		}
		err := errors.Join(r.checkManifests(ctx, pending[h.Name]), r.checkFiles(ctx), r.checkPrograms(ctx), r.checkUnits(ctx))
		return r.found, err
	})
	return append(out, found...), err
}

func noRollback(do remedy.Steps, format string, args ...any) finding.Finding {
	return finding.Finding{Check: "kubeadm-rollback", Severity: finding.SeverityError, Message: "cannot roll back: " + fmt.Sprintf(format, args...), Remedy: do}
}

// proxyNeeds requires the objects of kubeadm's kube-proxy, and returns its images.
func proxyNeeds(ctx context.Context, in check.Input) (images []string, found []finding.Finding) {
	ctx, cancel := timescale.WithIdleTimeout(ctx, check.ReadinessTimeout)
	defer cancel()
	get := metav1.GetOptions{}
	d, setErr := in.Kube.AppsV1().DaemonSets(metav1.NamespaceSystem).Get(ctx, spec.KubeProxy, get)
	_, configErr := in.Kube.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, spec.KubeProxy, get)
	_, accountErr := in.Kube.CoreV1().ServiceAccounts(metav1.NamespaceSystem).Get(ctx, spec.KubeProxy, get)
	switch err := cmp.Or(setErr, configErr, accountErr); {
	case apierrors.IsNotFound(err):
		return nil, []finding.Finding{noRollback(remedy.Do("recreate the object with \"kubeadm init phase addon kube-proxy\" and the cluster's configuration"), "%v", err)}
	case err != nil:
		return nil, check.Unchecked("", "kubeadm's kube-proxy", err)
	}
	return kubeadm.Images(d.Spec.Template.Spec), nil
}

// returningHost collects the findings about a host that has components to hand back.
type returningHost struct {
	in     check.Input
	node   inventory.Host
	handle host.Host
	files  *fileuse.Files
	record state.AdoptedHost

	images, volumes []string // that the pods need
	found           []finding.Finding
}

var restoreFromBackup = remedy.Do("restore it from a backup, or reinstall its package if it is a binary")

// original returns the current path of one of kubeadm's files.
func (r *returningHost) original(file string) string {
	if slices.Contains(r.in.Observed.Reports[r.node.Name].Recorded, file) {
		return resource.ForeignDir + file
	}
	return file
}

func (r *returningHost) checkManifests(ctx context.Context, pending []resource.Handback) error {
	for _, back := range pending {
		if back.Manifest == "" {
			continue
		}
		saved := path.Join(adoption.SavedDir, path.Base(back.Manifest))
		if err := r.files.Read(ctx, back.Manifest, saved); err != nil {
			return err
		}
		var pod corev1.Pod
		if yaml.Unmarshal([]byte(cmp.Or(r.files.Text(back.Manifest), r.files.Text(saved))), &pod) != nil || len(pod.Spec.Containers) == 0 {
			r.found = append(r.found, noRollback(restoreFromBackup, "%s is missing or is not a pod manifest", saved))
		}
		r.images = append(r.images, kubeadm.Images(pod.Spec)...)
		for _, v := range pod.Spec.Volumes {
			if v.HostPath != nil && v.HostPath.Type != nil && (*v.HostPath.Type == corev1.HostPathFile || *v.HostPath.Type == corev1.HostPathDirectory) {
				r.volumes = append(r.volumes, v.HostPath.Path)
			}
		}
	}
	return nil
}

func (r *returningHost) checkFiles(ctx context.Context) error {
	kubeletConf := r.original(components.KubernetesDir + "/kubelet.conf")
	if err := r.files.Read(ctx, kubeletConf); err != nil {
		return err
	}
	credentials := adoption.Credentials(r.node.Role == inventory.ControlPlane, r.in.Cluster.Inventory.RunsEtcd(r.node))
	credentials = append(credentials, fileuse.Paths(r.files.Text(kubeletConf))...)
	needed := slices.Concat(credentials, r.record.Files, r.volumes)
	for _, file := range credentials {
		if adoption.Successor(file) != "" {
			needed = append(needed, strings.TrimSuffix(file, ".crt")+".key")
		}
	}
	for _, list := range [][]string{credentials, needed} {
		for i, file := range list {
			list[i] = r.original(file)
		}
	}
	if err := errors.Join(r.files.Read(ctx, credentials...), r.files.Stat(ctx, needed...)); err != nil {
		return err
	}
	for _, file := range slices.Compact(slices.Sorted(slices.Values(needed))) {
		switch expires := kubeadm.Expiration([]byte(r.files.Text(file))); {
		case !r.files.Exists(file):
			r.found = append(r.found, noRollback(restoreFromBackup, "%s is missing", file))
		case !expires.IsZero() && expires.Before(time.Now()):
			r.found = append(r.found, noRollback(remedy.Do("renew that certificate, or complete and finalize the adoption"), "the certificate in %s expired on %s", file, expires.Format(time.DateOnly)))
		}
	}
	return nil
}

// programsScript prints the version of a kubelet binary, and the images that containerd does not have.
const programsScript = `PATH=/usr/local/bin:$PATH
[ -z "$1" ] || echo "kubelet $("$1" --version 2>/dev/null)"
shift
command -v crictl >/dev/null || exit 0
cri() { crictl --timeout 30s --image-endpoint unix:///run/containerd/containerd.sock "$@" >/dev/null 2>&1; }
cri images || { echo runtime; exit 0; }
for image; do cri inspecti -- "$image" || echo "image $image"; done`

func (r *returningHost) checkPrograms(ctx context.Context) error {
	if len(r.images) > 0 && r.record.SandboxImage != "" {
		r.images = append(r.images, r.record.SandboxImage)
	}
	result, err := r.handle.Run(ctx, host.Cmd{Args: append([]string{"sh", "-c", programsScript, "programs", r.original(r.record.Kubelet)}, r.images...), Root: true})
	want := r.in.Cluster.Spec.Spec.Kubernetes.Version
	minor := strings.Join(strings.SplitAfter(want, ".")[:2], "")
	for line := range strings.Lines(string(result.Stdout)) {
		switch kind, value, _ := strings.Cut(strings.TrimSpace(line), " "); {
		case kind == "kubelet" && !strings.Contains(value, minor):
			r.found = append(r.found, noRollback(remedy.Do("install version %s of the kubelet package", want), "%s is %s", r.record.Kubelet, cmp.Or(value, "missing or does not run")))
		case kind == "runtime":
			r.found = append(r.found, noRollback(remedy.Do("start containerd on the host"), "containerd does not respond"))
		case kind == "image":
			r.found = append(r.found, noRollback(remedy.Do("import the image, or pull it on the host").Run("crictl", "pull", value), "the image %s is missing", value))
		}
	}
	return err
}

// checkUnits warns about the units that an earlier release has replaced without recording their state.
func (r *returningHost) checkUnits(ctx context.Context) error {
	if len(r.record.Files) > 0 {
		return nil
	}
	var copies []string
	for _, file := range r.in.Observed.Reports[r.node.Name].Recorded {
		if path.Dir(file) == components.UnitDir && !adoption.IsStandard(file) {
			copies = append(copies, r.original(file))
		}
	}
	err := r.files.Stat(ctx, copies...)
	for _, file := range copies {
		if r.files.Exists(file) {
			r.found = append(r.found, finding.Finding{Check: "kubeadm-rollback", Severity: finding.SeverityWarning,
				Message: "the rollback restores your unit " + path.Base(file) + ", but leaves it disabled", Remedy: remedy.Do("if it was enabled before the adoption, enable and start it afterwards")})
		}
	}
	return err
}
