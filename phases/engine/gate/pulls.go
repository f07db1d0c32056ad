package gate

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/containerd"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

//go:embed pulls.sh
var pullScript string

const (
	imagesPerRegistry = 2 // Each test counts against the rate limit of a registry.
	resolveTimeout    = 15 * time.Second
	seenImage         = "image "
)

// changesPulls reports whether a change may affect image pulls, and no other host of the run has passed their test.
func (t *hostTest) changesPulls() bool {
	return t.Cluster.Spec.TestsImagePulls() && t.Cluster.IsNode(t.Host.Name) && !t.PullsTested.Load() && slices.ContainsFunc(t.Resources, func(r resource.Resource) bool {
		return r.Key().Name == containerd.UnitPath || r.Key().Name == containerd.ProxyCAPath || containerd.RegistryOfFile(r.Key().Name) != ""
	})
}

// pulls resolves the images that the baseline has chosen.
func (t *hostTest) pulls(ctx context.Context, excused []string) results {
	h, err := t.Hosts.Get(t.Host.Name)
	var images []string
	if err == nil && t.before == nil {
		images, err = t.affectedImages(ctx, h)
	}
	if err != nil {
		return results{"the images in use cannot be listed": err}
	}
	for _, image := range images {
		t.see(seenImage + image)
	}
	if t.before != nil {
		for _, entry := range slices.Compact(slices.Sorted(slices.Values(t.before.Seen))) {
			if image, ok := strings.CutPrefix(entry, seenImage); ok && !slices.Contains(excused, unresolved(image)) {
				images = append(images, image)
			}
		}
	}
	errs, out := make([]error, len(images)), results{}
	_ = fanout.Each(ctx, len(images), images, func(i int, image string) error { // Each image has its own result.
		errs[i] = resolve(ctx, h, image)
		return nil
	})
	for i, image := range images {
		out[unresolved(image)] = errs[i]
	}
	return out
}

func unresolved(image string) string { return "containerd cannot resolve the image " + image }

// resolve downloads an image's manifest and its configuration. The configuration is a blob, so it comes from the server that
// has the layers.
func resolve(ctx context.Context, h host.Host, image string) error {
	limited, cancel := timescale.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	err := fetchConfiguration(image, func(args ...string) ([]byte, error) {
		out, err := h.Run(limited, host.Cmd{Args: append([]string{"sh", "-c", pullScript, "resolve", containerd.RegistriesDir}, args...), Root: true})
		return out.Stdout, err
	})
	if exit, ok := errors.AsType[*host.ExitError](err); ok {
		lines := strings.Split(strings.TrimSpace(exit.Stderr), "\n")
		return errors.New(strings.TrimPrefix(lines[len(lines)-1], "ctr: "))
	}
	if err != nil && ctx.Err() == nil && limited.Err() != nil {
		return fmt.Errorf("no response within %s", timescale.Of(ctx, resolveTimeout))
	}
	return err
}

// fetchConfiguration follows an image to its configuration with the commands of "ctr content". Of an index, it takes the
// first manifest, because all platforms have the same servers.
func fetchConfiguration(image string, content func(args ...string) ([]byte, error)) error {
	var object struct {
		Manifests []ocispec.Descriptor `json:"manifests"`
		Config    ocispec.Descriptor   `json:"config"`
	}
	fetch := func(reference string) error {
		text, err := content("fetch-object", reference)
		if err != nil {
			return err
		}
		return json.Unmarshal(text, &object)
	}
	if err := fetch(image); err != nil {
		return err
	}
	if len(object.Manifests) > 0 {
		name, _, _ := strings.Cut(image, "@")
		if err := fetch(name + "@" + object.Manifests[0].Digest.String()); err != nil {
			return err
		}
	}
	_, err := content("fetch-blob", image, object.Config.Digest.String())
	return err
}

// affectedImages returns a few images of running pods for each registry whose settings the change affects. Another
// proxy or another version of containerd affects all.
// It omits the images that were imported on the hosts, so an air-gapped cluster sends no request.
func (t *hostTest) affectedImages(ctx context.Context, h host.Host) ([]string, error) {
	var changed, removed []string
	all := false
	for _, r := range t.Resources {
		file, _ := r.(resource.File)
		switch registry := containerd.RegistryOfFile(r.Key().Name); {
		case registry != "" && r.Key().Kind == resource.KindNoTree:
			removed = append(removed, registry)
		case registry != "":
			changed = append(changed, registry)
		case r.Key().Name == containerd.ProxyCAPath:
			all = true
		case file.Path == containerd.UnitPath:
			live, err := h.Run(ctx, host.Cmd{Args: []string{"cat", file.Path}, Root: true})
			all = all || err == nil && !slices.Equal(pullLines(live.Stdout), pullLines(file.Content))
		}
	}
	if !all && len(changed) == 0 {
		return nil, nil
	}
	byRegistry := map[string][]string{}
	err := kube.EachPod(ctx, t.Kube, metav1.NamespaceAll, metav1.ListOptions{}, func(p *corev1.Pod) {
		for _, image := range pulledImages(p) {
			registry := containerd.RegistryOfImage(image)
			if (all || configuredBy(t.Cluster.Spec, changed, image)) && !configuredBy(t.Cluster.Spec, removed, image) &&
				len(byRegistry[registry]) < imagesPerRegistry && !slices.Contains(byRegistry[registry], image) {
				byRegistry[registry] = append(byRegistry[registry], image)
			}
		}
	})
	var out []string
	for _, images := range byRegistry {
		out = append(out, images...)
	}
	slices.Sort(out)
	return out, err
}

func configuredBy(c *spec.Cluster, entries []string, image string) bool {
	return slices.ContainsFunc(entries, func(entry string) bool { return containerd.Configures(c, entry, image) })
}

// pullLines returns the lines of containerd's unit that set its proxy and select its binary.
func pullLines(unit []byte) []resource.UnitLine {
	return slices.DeleteFunc(slices.Collect(resource.UnitLines(string(unit))), func(line resource.UnitLine) bool {
		return line.Name != "Environment" && line.Name != "ExecStart"
	})
}

// pulledImages returns the full names of a pod's images that came from a registry. Only a pull gives an image an ID with its repository.
func pulledImages(p *corev1.Pod) (out []string) {
	containers := slices.Concat(p.Spec.InitContainers, p.Spec.Containers)
	for _, status := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		i := slices.IndexFunc(containers, func(c corev1.Container) bool { return c.Name == status.Name })
		if i < 0 || containers[i].ImagePullPolicy == corev1.PullNever || kube.PodEnded(p) {
			continue
		}
		image := fullName(containers[i].Image)
		if repository, _, pulled := strings.Cut(status.ImageID, "@"); pulled && (strings.HasPrefix(image, repository+":") || strings.HasPrefix(image, repository+"@")) {
			out = append(out, image)
		}
	}
	return out
}

// fullName adds the registry and the tag that an image name omits.
func fullName(image string) string {
	if registry := containerd.RegistryOfImage(image); registry == "docker.io" {
		if image = strings.TrimPrefix(image, registry+"/"); !strings.Contains(image, "/") {
			image = "library/" + image
		}
		image = registry + "/" + image
	}
	if !strings.ContainsAny(image[strings.LastIndex(image, "/"):], ":@") {
		image += ":latest"
	}
	return image
}
