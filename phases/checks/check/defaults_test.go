package check

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/spec"
)

// gettingDefaults is the input of an up that applies all defaults to a cluster.
func gettingDefaults(c *cluster.Model, objects ...runtime.Object) Input {
	c.NewDefaults = release.AllDefaults
	return Input{Operation: Up, Env: &engine.Env{Clients: &access.Clients{Cluster: c, Kube: &kube.Client{Interface: fake.NewClientset(objects...)}}}}
}

func sshCluster(t *testing.T, lines string) *cluster.Model {
	return phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 1, lines), phasetest.NewSecrets(t))
}

func TestNewEtcdPortsNeedAChoiceOnlyBehindAManagedFirewall(t *testing.T) {
	in := gettingDefaults(sshCluster(t, ""))
	requireResults(t, newDefaults, in)
	in.Cluster.Hosts = map[string]cluster.HostStatus{"cp-1": {Facts: &components.HostFacts{UFW: true}}}
	requireResults(t, newDefaults, in, "error: the firewall of cp-1 would keep workers and pods from etcd's ports 2379 and 2380; if no pod is a client of etcd, set spec.host.etcdClients")
	in.Cluster.Format.Kept = release.UFW
	requireResults(t, newDefaults, in)
	in.Cluster.Format.Kept, in.Cluster.Spec.Spec.Host.EtcdClients = 0, "controlPlane"
	requireResults(t, newDefaults, in)
}

func TestRejectingKubeadmGroupsNeedsAChoiceIfALoginMayUseOne(t *testing.T) {
	c := sshCluster(t, "")
	c.Spec.Spec.Authentication.JWT = []spec.JWT{{ClaimMappings: spec.ClaimMappings{Groups: spec.Mapping{Claim: "groups"}}}}
	requireResults(t, newDefaults, gettingDefaults(c))
	in := gettingDefaults(c, &rbacv1.ClusterRoleBinding{ObjectMeta: metav1.ObjectMeta{Name: kubeadmAdmins}})
	requireResults(t, newDefaults, in,
		"error: move any such users to another group; then add the expression user.groups.all(g, !g.startsWith('kubeadm:')) to the issuer's userValidationRules in spec.authentication.jwt")
	c.Spec.Spec.Authentication.JWT[0].UserValidationRules = []spec.UserRule{{Expression: "user.groups.all(g, !g.startsWith('kubeadm:'))"}}
	requireResults(t, newDefaults, in)
}

func TestHubbleRenewalNeedsAChoiceBehindAMirror(t *testing.T) {
	const mirror = "  registries: [{name: quay.io, servers: [{url: 'https://mirror.example.com'}]}]\n"
	const stop = "error: add the image to the mirror and set hubble.tls.auto.method to cronJob in spec.network.chart.values; to keep certificates that expire after a year, set it to helm"
	for lines, want := range map[string][]string{
		"  network: {cni: cilium}\n":          nil,
		"  network: {cni: cilium}\n" + mirror: {stop},
		"  network: {cni: cilium, chart: {values: {image: {repository: mirror.example.com/cilium}}}}\n": {stop},
		"  network: {cni: cilium, chart: {values: {hubble: {tls: {auto: {method: helm}}}}}}\n" + mirror: nil,
		"  network: {cni: cilium, chart: {values: {hubble: {enabled: false}}}}\n" + mirror:              nil,
	} {
		requireResults(t, newDefaults, gettingDefaults(sshCluster(t, lines)), want...)
	}
}

func TestCloudIntegrationNeedsAChoiceForCredentialsAndMirrors(t *testing.T) {
	const (
		gcp    = "provider: {gcp: {project: my-project, region: europe-west3, zones: [europe-west3-a], access: {sshFrom: [198.51.100.0/24]}}}"
		aws    = "provider: {aws: {region: eu-central-1, zones: [eu-central-1a], access: {sshFrom: [198.51.100.0/24]}}}, addons: {storage: cloud}"
		mirror = ", registries: [{name: '*', servers: [{url: 'https://mirror.example.com'}]}]"
	)
	for fields, want := range map[string][]string{
		gcp + mirror:                     nil,
		aws:                              nil,
		gcp + ", network: {cni: cilium}": {"error: if no pod needs these credentials, set spec.provider.gcp.metadataAccess: deny; to keep them, set it to allow"},
		aws + mirror:                     {"error: add the image to the mirror and set spec.addons.cloudStorage.healthCheck: true; to run without it, set it to false"},
	} {
		s, err := spec.Parse("spec.yaml", []byte("{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: dev}, spec: {kubernetes: {version: v1.37.4}, controlPlane: {replicas: 1}, "+fields+"}}"))
		if err != nil {
			t.Fatal(err)
		}
		in := gettingDefaults(phasetest.ValueOf(t, s, phasetest.HostsOf(t, s), phasetest.NewSecrets(t)))
		requireResults(t, newDefaults, in, want...)
		for access, check := range map[string]bool{spec.MetadataAllow: false, spec.MetadataDeny: true} {
			if s.Spec.Addons.CloudStorage.HealthCheck = &check; s.Spec.Provider.GCP != nil {
				s.Spec.Provider.GCP.MetadataAccess = access
			}
			requireResults(t, newDefaults, in)
		}
	}
}

func TestNewImageNamesNeedAChoiceIfAWorkloadUsesABundledImage(t *testing.T) {
	c := sshCluster(t, "")
	dns := c.Programs.For("")["coredns-image"].Reference
	pod := func(namespace, name, image string, owners ...metav1.OwnerReference) *corev1.Pod {
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, OwnerReferences: owners}, Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: image}}}}
	}
	bundled := pod("kube-system", "coredns-1-a", dns, metav1.OwnerReference{Kind: "ReplicaSet", Name: "coredns-1", Controller: new(true)})
	bundled.Labels = map[string]string{"pod-template-hash": "1"}
	requireResults(t, newDefaults, gettingDefaults(c, bundled, pod("shop", "idle", release.PauseImage), pod("shop", "web", "nginx")))
	requireResults(t, newDefaults, gettingDefaults(c, bundled, pod("shop", "dns", dns)),
		"error: today: shop/dns ("+dns+"); if the nodes can pull these images, add --skip-check image-names; otherwise, first add them to a mirror in spec.registries")
}

func TestDoctorNamesPendingDefaultsAndKeptSELinux(t *testing.T) {
	in := gettingDefaults(sshCluster(t, ""))
	in.Operation, in.Cluster.Hosts = None, map[string]cluster.HostStatus{"cp-1": {Facts: &components.HostFacts{SELinuxTools: true}}}
	requireResults(t, newDefaults, in)
	in.Cluster.Format = release.Format{Kept: release.SELinux, Pending: release.CorruptionChecks | release.HubbleRenewal}
	requireResults(t, newDefaults, in, "warning: at startup and after each compaction; to apply it: clusterctl up ",
		"warning: to confine pods, set spec.host.selinux: manage; to keep the hosts unchanged, set it to ignore")
}
