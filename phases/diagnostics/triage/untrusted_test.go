package triage

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestTenantTextAddsNoWordToACommand(t *testing.T) {
	pieces := []string{" ", "; ", ": ", "'", `"`, "$(touch x)", "`id`", "|", "../", "\n", "rm -r x", "dial tcp: lookup y"}
	words := func(image, reason, message string) (out []int) {
		s := open()
		s.pod.Spec.Containers[0].Image, s.pod.Status.ContainerStatuses[0].Image = image, image
		s.waits(reason, strings.ReplaceAll(message, "IMAGE", image))
		for _, step := range s.walk(t, "deployment/shop/web").Fault.Remedy {
			out = append(out, len(step.Command))
		}
		return out
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 30 {
		image := "i"
		for range 1 + random.IntN(4) {
			image += pieces[random.IntN(len(pieces))]
		}
		image += ".example/web"
		for _, status := range [][2]string{
			{"ErrImagePull", "IMAGE: EOF"}, {"ErrImagePull", "IMAGE: dial tcp: lookup x: no such host"}, {"InvalidImageName", `couldn't parse image name "IMAGE"`},
		} {
			if got, want := words(image, status[0], status[1]), words("registry.example/web", status[0], status[1]); len(got) != 1 || got[0] != want[0] {
				t.Errorf("%q, %s: the commands have %v words, want %v", image, status, got, want)
			}
		}
	}
}
