package workloadidentity

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/cel"
	"k8s.io/apiserver/pkg/admission/plugin/policy/mutating/patch"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/environment"
	"k8s.io/client-go/kubernetes/scheme"

	"clusterctl/provision/spec"
)

// mutate applies the policy with the API server's own code.
func mutate(t *testing.T, in injection, pod runtime.Object) *corev1.Pod {
	t.Helper()
	compiler, err := cel.NewCompositedCompiler(environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()))
	if err != nil {
		t.Fatal(err)
	}
	kind, pods, objects := corev1.SchemeGroupVersion.WithKind("Pod"), corev1.SchemeGroupVersion.WithResource("pods"), admission.NewObjectInterfacesFromScheme(scheme.Scheme)
	for _, m := range in.objects()[0].(*admissionv1.MutatingAdmissionPolicy).Spec.Mutations {
		evaluator := compiler.CompileMutatingEvaluator(&patch.JSONPatchCondition{Expression: m.JSONPatch.Expression}, cel.OptionalVariableDeclarations{HasPatchTypes: true}, environment.NewExpressions)
		request, err := admission.NewVersionedAttributes(admission.NewAttributesRecord(pod, nil, kind, "shop", "pod", pods, "", admission.Create, &metav1.CreateOptions{}, false, nil), kind, objects)
		if err == nil {
			pod, err = patch.NewJSONPatcher(evaluator).Patch(t.Context(), patch.Request{MatchedResource: pods, VersionedAttributes: request, ObjectInterfaces: objects}, celconfig.RuntimeCELCostBudget)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return pod.(*corev1.Pod)
}

func TestPolicyAddsWhatIsMissing(t *testing.T) {
	c := &spec.Cluster{Metadata: spec.Metadata{Name: "dev"}, Spec: spec.Spec{Provider: spec.Provider{AWS: &spec.AWS{Region: "eu-central-1"}}}}
	in := forAWS(c, spec.AWSPodRole{PodRole: spec.PodRole{Name: "shop"}}, "arn:aws:iam::123456789012:oidc-provider/issuer")
	pod := mutate(t, in, &corev1.Pod{Spec: corev1.PodSpec{
		InitContainers: []corev1.Container{{Name: "init"}}, Volumes: []corev1.Volume{{Name: "own"}},
		Containers: []corev1.Container{{Name: "bare"}, {Name: "regional", Env: []corev1.EnvVar{{Name: "AWS_DEFAULT_REGION", Value: "us-east-1"}}}},
	}})
	for _, c := range append(pod.Spec.InitContainers, pod.Spec.Containers...) {
		env := fmt.Sprint(c.Env)
		if len(c.VolumeMounts) != 1 || !strings.Contains(env, "arn:aws:iam::123456789012:role/dev.shop-eu-central-1-pod") || strings.Contains(env, "AWS_REGION") == (c.Name == "regional") {
			t.Errorf("container %+v", c)
		}
	}
	if v := pod.Spec.Volumes; len(v) != 2 || v[1].Projected.Sources[0].ServiceAccountToken.Audience != "sts.amazonaws.com" {
		t.Errorf("volumes %+v", v)
	}
	if again := mutate(t, in, pod); !reflect.DeepEqual(again, pod) {
		t.Errorf("a second invocation changed the pod to %+v", again)
	}
}

func TestGooglesCredentialFileComesFromAnAnnotation(t *testing.T) {
	in, err := forGCP(&spec.GCP{}, spec.GCPPodRole{Impersonate: "a@p.iam.gserviceaccount.com"}, "projects/1/provider")
	if err != nil {
		t.Fatal(err)
	}
	pod := mutate(t, in, &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "bare"}}}})
	sources, c := pod.Spec.Volumes[0].Projected.Sources, pod.Spec.Containers[0]
	token, file, dir := sources[0].ServiceAccountToken, sources[1].DownwardAPI.Items[0], c.VolumeMounts[0].MountPath+"/"
	var account externalAccount
	if err := json.Unmarshal([]byte(pod.Annotations[strings.Split(file.FieldRef.FieldPath, "'")[1]]), &account); err != nil {
		t.Fatal(err)
	}
	if c.Env[0].Value != dir+file.Path || account.Source["file"] != dir+token.Path || token.Audience != "https://iam.googleapis.com/projects/1/provider" {
		t.Errorf("pod %+v", pod)
	}
}
