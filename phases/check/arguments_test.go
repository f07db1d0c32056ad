package check_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/phases/check"
	"clusterctl/phases/phasetest"
)

// TestEveryComponentsArgumentsAreAsked, and the feature gates of those that read them late are
// asked of the API server, which shares their list.
func TestEveryComponentsArgumentsAreAsked(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 3, 1, "  kubernetes: {kubeletArgs: {feature-gates: 'A=true', v: '2'}}\n"), phasetest.NewSecrets(t))
	vectors, err := check.Vectors(c, map[string]string{"kubernetes": "/bundle/kubernetes", "etcd": "/bundle/etcd"})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, v := range vectors {
		got = append(got, v.Component+" "+v.Program+" "+v.Field)
	}
	const k = " /bundle/kubernetes spec.kubernetes."
	want := []string{"etcd /bundle/etcd spec.etcd.args", "kube-apiserver" + k + "apiServerArgs", "kube-controller-manager" + k + "controllerManagerArgs",
		"kube-scheduler" + k + "schedulerArgs", "kubelet" + k + "kubeletArgs", "kube-proxy" + k + "kubeProxyArgs", "kube-apiserver" + k + "kubeletArgs"}
	if !slices.Equal(got, want) {
		t.Errorf("vectors\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	last := vectors[len(vectors)-1]
	if !slices.Equal(last.Args, []string{"--feature-gates=A=true"}) {
		t.Errorf("the API server is asked for %v", last.Args)
	}
	if !slices.Contains(vectors[4].Args, "--v=2") || !slices.Contains(vectors[4].Args, "--hostname-override=cp-1") {
		t.Errorf("the kubelet is asked for %v", vectors[4].Args)
	}
}

// TestAnAPIThatTheNewServerLacksIsRefusedBeforeEtcdMoves: the server itself would say so behind that.
func TestAnAPIThatTheNewServerLacksIsRefusedBeforeEtcdMoves(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	for _, c := range []struct{ version, config, says string }{
		{phasetest.NewVersion, "api/beta=false,scheduling.k8s.io/v1alpha2=true", "--runtime-config=scheduling.k8s.io/v1alpha2=true: unknown API version scheduling.k8s.io/v1alpha2"},
		{phasetest.NewVersion, "api/all=true,scheduling.k8s.io/v1alpha3/podgroups=true,v1=true,example.test/v9=true", ""},
		{phasetest.OldVersion, "scheduling.k8s.io/v1alpha2=true", ""},
	} {
		err := check.UnknownAPIs(phasetest.ClusterOf(t, phasetest.SSHSpec(c.version, 1, 0, "  kubernetes: {apiServerArgs: {runtime-config: '"+c.config+"'}}\n"), secrets))
		if (err != nil) != (c.says != "") || err != nil && !strings.HasSuffix(err.Error(), c.says) {
			t.Errorf("%s with %s: error %v", c.version, c.config, err)
		}
	}
}
