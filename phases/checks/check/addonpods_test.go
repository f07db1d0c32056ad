package check

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/pod-security-admission/api"

	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/spec"
)

func TestPlanWarnsAboutAddonPodsThatPodSecurityRejects(t *testing.T) {
	const agent = "{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent, namespace: shop}, spec: {template: {spec: {hostNetwork: true}}}}\n---\n"
	const warning = "the pods of DaemonSet shop/agent in add-on \"shop\" violate the Pod Security level \"baseline\" (host namespaces); " +
		"make the pods compliant, or set podSecurity: privileged on the add-on"
	for _, c := range []struct{ planned, live, want string }{
		{"", "", warning}, {"privileged", "", ""}, {"", "privileged", ""}, {"baseline", "privileged", warning},
	} {
		objects, err := source.Objects("a.yaml", []byte(agent+
			"{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {"+api.EnforceLevelLabel+": '"+c.planned+"'}}}"))
		if err != nil {
			t.Fatal(err)
		}
		in := Input{Env: withPolicy(spec.Network{})}
		in.Cluster.Spec.Spec.Kubernetes.PodSecurity = "baseline"
		in.Cluster.Spec.Spec.Addons.Charts = []spec.Chart{{Name: "shop", Namespace: "shop"}}
		in.Cluster.Addons = []addon.Addon{{Title: "shop", Own: true, Objects: objects}}
		in.Cluster.Facts = resource.Facts{{Host: "cp-1", Kind: resource.KindUnit, Name: "kube-apiserver.service"}: {Active: true}}
		in.Kube = &kube.Client{Interface: fake.NewClientset(&corev1.Namespace{
			ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: map[string]string{api.EnforceLevelLabel: c.live}},
		})}
		found, err := addonPods(t.Context(), in)
		got := ""
		for _, f := range found {
			got += f.Message + "; " + f.Remedy.String()
		}
		if err != nil || got != c.want {
			t.Errorf("%+v: got %q, error %v", c, got, err)
		}
	}
}

func TestPodSecurityRemedyDoesNotMoveTheAddon(t *testing.T) {
	addons := spec.Addons{Manifests: []spec.Manifests{{Name: "shop", Namespace: "shop"}}}
	const want = "make the pods compliant, or define the Namespace \"agents\" in spec.addons.manifests with the label pod-security.kubernetes.io/enforce=privileged"
	if got := podSecurityRemedy(addons, "shop", "agents", api.LevelPrivileged); got.String() != want {
		t.Errorf("got %q", got)
	}
}
