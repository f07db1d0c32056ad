package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/addon/source"
	"clusterctl/components/kubernetes"
	"clusterctl/components/network"
	"clusterctl/components/release"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// mustChoose is the refusal of a new default that the spec has not chosen.
func mustChoose(in Input, effect string, do remedy.Steps) []finding.Finding {
	return []finding.Finding{finding.Refusal(in.Cluster.Spec.Path, "a new default needs your choice: "+effect, do)}
}

// etcdPortsChoice always stops, because nothing in the API shows which pods connect to etcd.
func etcdPortsChoice(_ context.Context, in Input) []finding.Finding {
	return mustChoose(in, "the firewall of "+strings.Join(etcdFirewalls(in.Cluster), ", ")+" would keep workers and pods from etcd's ports 2379 and 2380", chooseEtcdClients)
}

func kubeadmGroupsChoice(ctx context.Context, in Input) []finding.Finding {
	urls := issuersOfKubeadmAdmins(ctx, in)
	if len(urls) == 0 {
		return nil
	}
	return mustChoose(in, fmt.Sprintf("tokens of %s with the group %s would be rejected, and that group has a ClusterRoleBinding", strings.Join(urls, " or "), kubeadmAdmins),
		remedy.Do("move any such users to another group").
			Then("then add the expression user.groups.all(g, !g.startsWith('kubeadm:')) to the issuer's userValidationRules in spec.authentication.jwt"))
}

// webhookChoice names the webhooks without a failure policy that the API servers already call.
func webhookChoice(_ context.Context, in Input) []finding.Finding {
	c := in.Cluster
	var names []string
	for _, w := range c.Spec.Spec.Authorization.Webhooks {
		installed := func(h inventory.Host) bool { return c.Facts[kubernetes.AccessWebhookFile(h.Name, w.Name)].Exists }
		if w.FailurePolicy == "" && slices.ContainsFunc(c.Inventory.ControlPlanes(), installed) {
			names = append(names, w.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return mustChoose(in, "an outage of the authorization webhook "+strings.Join(names, " or ")+" would block its users, whom RBAC admits today",
		remedy.Do("set failurePolicy: Deny in spec.authorization.webhooks").Then("to keep the current behavior, set it to NoOpinion"))
}

func cloudIntegrationChoice(_ context.Context, in Input) (out []finding.Finding) {
	s := in.Cluster.Spec
	if network.NeedsMetadataGuard(s.Spec) && s.Spec.Provider.GCP.MetadataAccess == "" {
		out = mustChoose(in, "pods would lose their node's cloud credentials",
			remedy.Do("if no pod needs these credentials, set spec.provider.gcp.metadataAccess: deny").Then("to keep them, set it to allow"))
	}
	storage := s.Spec.Addons.CloudStorage
	if s.UsesCloudStorage() && storage.HealthCheck == nil && (storage.Registry != "" || mirrors(s, "registry.k8s.io") || mirrors(s, "public.ecr.aws")) {
		out = append(out, mustChoose(in, "the CSI controller would need the image livenessprobe, which your mirror may lack",
			remedy.Do("add the image to the mirror and set spec.addons.cloudStorage.healthCheck: true").Then("to run without it, set it to false"))...)
	}
	return out
}

func hubbleChoice(_ context.Context, in Input) ([]finding.Finding, error) {
	s := in.Cluster.Spec
	charts := s.Spec.Network.Charts()
	values, err := source.ReaderOf(s).RedactedValues(charts[len(charts)-1])
	if err != nil {
		return nil, err
	}
	value := func(path string) any {
		v, _, _ := unstructured.NestedFieldNoCopy(values, strings.Split(path, ".")...) // The chart reports a value of another type.
		return v
	}
	mirrored := mirrors(s, "quay.io") || value("image.repository") != nil || value("image.override") != nil
	unused := value("hubble.enabled") == false || value("hubble.tls.enabled") == false || value("hubble.tls.auto.enabled") == false
	if !mirrored || unused || value("hubble.tls.auto.method") != nil {
		return nil, nil
	}
	return mustChoose(in, "the renewal of Hubble's certificates would need the image cilium/certgen, which your mirror may lack",
		remedy.Do("add the image to the mirror and set hubble.tls.auto.method to cronJob in spec.network.chart.values").
			Then("to keep certificates that expire after a year, set it to helm")), nil
}

// mirrors reports whether the nodes pull the images of a registry from another server.
func mirrors(s *spec.Cluster, registry string) bool {
	return slices.ContainsFunc(s.Spec.Registries, func(r spec.Registry) bool { return r.Name == registry || r.Name == "*" })
}

// imageUsers names the pods that get a bundled image under its upstream name. The nodes always keep that of pause.
func imageUsers(ctx context.Context, in Input) ([]finding.Finding, error) {
	bundled := map[string]bool{}
	for _, b := range in.Cluster.Programs.For("") {
		bundled[b.Reference] = b.Reference != "" && b.Reference != release.PauseImage
	}
	var users []string
	err := kube.EachPod(ctx, in.Kube, metav1.NamespaceAll, metav1.ListOptions{}, func(p *corev1.Pod) {
		for _, container := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
			if bundled[container.Image] && !kube.PodEnded(p) && !kube.VolumeHelperPod(p) && !in.Cluster.IsAddonPod(p) {
				users = append(users, fmt.Sprintf("%s/%s (%s)", p.Namespace, p.Name, container.Image))
			}
		}
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list the pods that use bundled images: %w", err)
	}
	if len(users) == 0 {
		return nil, nil
	}
	slices.Sort(users)
	return []finding.Finding{{Check: "image-names", Severity: finding.SeverityError,
		Message: "a new default needs your choice: nodes would have to pull the images of these pods, which the bundle provides today: " + strings.Join(users, ", "),
		Remedy:  remedy.Do("if the nodes can pull these images, add --skip-check image-names").Then("otherwise, first add them to a mirror in spec.registries")}}, nil
}
