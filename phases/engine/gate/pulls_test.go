package gate

import (
	"errors"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components/resource"
)

func TestPullTestUsesOnlyPulledImages(t *testing.T) {
	for _, c := range []struct {
		image, id string
		want      []string
	}{
		{"nginx", "docker.io/library/nginx@sha256:1", []string{"docker.io/library/nginx:latest"}},
		{"team/app:2", "docker.io/team/app@sha256:1", []string{"docker.io/team/app:2"}},
		{"a.test:5000/app", "a.test:5000/app@sha256:1", []string{"a.test:5000/app:latest"}},
		{"a.test/app@sha256:1", "a.test/app@sha256:1", []string{"a.test/app@sha256:1"}},
		{"nginx", "sha256:1", nil},
		{"nginx", "docker.io/library/import-2027-01-01@sha256:1", nil},
		{"nginx", "", nil},
	} {
		p := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: c.image}}}, Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{ImageID: c.id}}}}
		if got := pulledImages(p); !slices.Equal(got, c.want) {
			t.Errorf("%s with the ID %s: %q, want %q", c.image, c.id, got, c.want)
		}
	}
}

func TestPullTestFollowsAnImageToABlob(t *testing.T) {
	const manifest, index = `{"config": {"digest": "sha256:c"}}`, `{"manifests": [{"digest": "sha256:m"}, {"digest": "sha256:n"}]}`
	served := map[string]string{"a.test/one:1": manifest, "a.test/many:1": index, "a.test/many:1@sha256:m": manifest, "a.test/many@sha256:i": index, "a.test/many@sha256:m": manifest}
	blocked := errors.New("destination policy")
	for _, image := range []string{"a.test/one:1", "a.test/many:1", "a.test/many@sha256:i"} {
		err := fetchConfiguration(image, func(args ...string) ([]byte, error) {
			if slices.Equal(args, []string{"fetch-blob", image, "sha256:c"}) {
				return nil, blocked
			}
			return []byte(served[args[1]]), nil
		})
		if !errors.Is(err, blocked) {
			t.Errorf("%s: got %v, want the error of its blob", image, err)
		}
	}
}

func TestPullTestCoversAnotherVersionOfContainerd(t *testing.T) {
	unit := func(version, limit string) []resource.UnitLine {
		return pullLines([]byte("[Service]\nExecStart=/opt/clusterctl/containerd/" + version + "/containerd\nLimitNOFILE=" + limit + "\n"))
	}
	if slices.Equal(unit("v2.4.3", "1"), unit("v2.4.4", "1")) || !slices.Equal(unit("v2.4.4", "1"), unit("v2.4.4", "2")) {
		t.Error("a new version must count as a change of the pulls, and a new limit must not")
	}
}
