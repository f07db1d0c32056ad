package release

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestForKnowsEverySupportedVersion(t *testing.T) {
	want := map[string]string{ // Kubernetes to etcd
		"v1.38.0":  "v3.7.5",
		"v1.37.4":  "v3.7.5",
		"v1.36.8":  "v3.6.18",
		"v1.35.12": "v3.6.18",
		"v1.34.5":  "v3.6.18",
	}
	if len(Pinned()) != len(want) {
		t.Errorf("Pinned() = %v", Pinned())
	}
	for _, version := range Pinned() {
		r, err := For(strings.TrimPrefix(version, "v"))
		if err != nil {
			t.Errorf("For(%q): %v", version, err)
		}
		if r.Kubernetes != version || r.Version("kubernetes") != version || r.Version("etcd") != want[version] {
			t.Errorf("For(%q) = Kubernetes %s, etcd %s", version, r.Kubernetes, r.Version("etcd"))
		}
		for component, version := range map[string]string{
			"containerd": "v2.4.4", "runc": "v1.6.1", "cni": "v1.10.0", "flannel": "v0.29.0", "flannel-cni": "v0.9.1", "coredns": "v1.15.0",
		} {
			if got := r.Version(component); got != version {
				t.Errorf("%s beside %s: %s, want %s", component, r.Kubernetes, got, version)
			}
		}
	}
}

func TestUnknownVersionNamesTheSupportedOnes(t *testing.T) {
	for _, version := range []string{"", "v1.37", "v1.33.1", "v1.99.0", "v1.37.01", "v1.37.1.2", "v1.37.1+x", "latest", "vv1.37.2"} {
		_, err := For(version)
		if err == nil || !strings.Contains(err.Error(), "v1.37.4, v1.36.8") {
			t.Errorf("For(%q): error %v", version, err)
		}
	}
}

func TestTheArchitectureOfAMachineComesFirst(t *testing.T) {
	for own, want := range map[string]string{"amd64": "amd64 arm64", "arm64": "arm64 amd64", "riscv64": "amd64 arm64"} {
		if got := strings.Join(ArchitecturesFrom(own), " "); got != want {
			t.Errorf("on %s: %s, want %s", own, got, want)
		}
	}
}

func TestEveryPatchOfASupportedMinorHasARelease(t *testing.T) {
	for version, pinned := range map[string]string{"v1.38.0-rc.0": "v1.38.0", "v1.34.11": "v1.34.5", "v1.37.0": "v1.37.4", "v1.37.0-rc.1": "v1.37.4", "v1.36.99": "v1.36.8", "v1.35.0": "v1.35.12"} {
		r, err := For(version)
		if err != nil || r.Pinned != pinned || r.Version("kubernetes") != version || r.Version("conformance") != version || Tested(version) {
			t.Errorf("%s: pinned %s, Kubernetes %s, tested %v, error %v", version, r.Pinned, r.Version("kubernetes"), Tested(version), err)
		}
	}
}

func TestAnUnsupportedMinorIsDescribedByTheClosestOne(t *testing.T) {
	for version, pinned := range map[string]string{"v1.30.2": "v1.34.5", "v1.99.0": "v1.38.0"} {
		if r, err := Nearest(version); err != nil || r.Pinned != pinned || r.Version("kubernetes") != version {
			t.Errorf("%s: pinned %s, error %v", version, r.Pinned, err)
		}
	}
}

// each calls f for every artifact of every release.
func each(t *testing.T, f func(t *testing.T, c Component, a Artifact)) {
	for _, version := range Pinned() {
		r, err := For(version)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range r.Components {
			for _, a := range c.Artifacts {
				t.Run(version+"/"+a.Name, func(t *testing.T) { f(t, c, a) })
			}
		}
	}
}

func TestEveryProgramMustAnswerItsVersion(t *testing.T) {
	each(t, func(t *testing.T, c Component, a Artifact) {
		if a.Name == "sample-apiserver" || a.Name == "regression-issue-74839" {
			return // it knows none, and runs in tests alone
		}
		asked := map[string]bool{}
		for _, check := range a.Checks {
			if groups := regexp.MustCompile(check.Pattern).NumSubexp(); groups != 1 {
				t.Errorf("%v: pattern %q has %d groups, want 1", check.Args, check.Pattern, groups)
			}
			if strings.TrimPrefix(check.Want, "v") == strings.TrimPrefix(c.Version, "v") {
				asked[check.Args[0]] = true
			}
		}
		for _, link := range a.Links {
			if !asked[link] {
				t.Errorf("%s is not asked for version %s", link, c.Version)
			}
		}
		if len(asked) == 0 {
			t.Error("nothing is asked")
		}
	})
}

func TestNamesAreUniqueInARelease(t *testing.T) {
	for _, version := range Pinned() {
		r, err := For(version)
		if err != nil {
			t.Fatal(err)
		}
		seen := map[string]bool{}
		for _, c := range r.Components {
			for _, a := range c.Artifacts {
				// A program may be installed under its artifact's name.
				for name := range namesOf(a) {
					if seen[name] {
						t.Errorf("%s: %q is there twice", version, name)
					}
					seen[name] = true
				}
			}
		}
	}
}

func namesOf(a Artifact) map[string]bool {
	names := map[string]bool{a.Name: true}
	for _, l := range a.Links {
		names[l] = true
	}
	return names
}

func TestImagesAreNamedByTheConstantsAndTheirVersion(t *testing.T) {
	want := map[string]string{
		"coredns-image": CoreDNSImage, "pause-image": PauseImage, "metrics-server-image": MetricsServerImage,
		"local-path-image": LocalPathImage, "volume-directory-image": VolumeDirectoryImage, "traefik-image": TraefikImage,
		"metallb-controller-image": MetalLBControllerImage, "metallb-speaker-image": MetalLBSpeakerImage,
	}
	each(t, func(t *testing.T, c Component, a Artifact) {
		if a.Image.Reference != want[a.Name] || (a.Kind == Image) != (a.Image.Reference != "") {
			t.Errorf("kind %s, reference %q, want %q", a.Kind, a.Image.Reference, want[a.Name])
		}
		if a.Kind == Image && !strings.HasSuffix(strings.TrimPrefix(c.Version, "v"), strings.TrimPrefix(tag(a.Image.Reference), "v")) {
			t.Errorf("reference %q of version %s", a.Image.Reference, c.Version)
		}
	})
}

func tag(reference string) string { return reference[strings.LastIndex(reference, ":")+1:] }

// The nested modules pin the same versions as the table.
func TestModulesRequireTheVersionsOfTheTable(t *testing.T) {
	each(t, func(t *testing.T, c Component, a Artifact) {
		data, err := os.ReadFile(filepath.Join("../..", filepath.FromSlash(c.Dir), "go.mod"))
		if err != nil {
			t.Fatal(err)
		}
		if pinned := regexp.MustCompile(`\s` + regexp.QuoteMeta(c.Module+" "+c.Version) + `\s`); c.Module != "" && !pinned.Match(data) {
			t.Errorf("%s/go.mod does not require %s %s", c.Dir, c.Module, c.Version)
		}
	})
}

// A cloud controller may not be newer than an API server, and one minor version older at most.
func TestCloudControllerHasTheMinorVersionOfKubernetes(t *testing.T) {
	for _, version := range Pinned() {
		r, err := For(version)
		if err != nil {
			t.Fatal(err)
		}
		_, want := majorMinor(version)
		_, got := majorMinor(r.Version("aws-cloud-controller-manager"))
		if version == Pinned()[0] && got != want { // The cloud controller of a minor version is released after Kubernetes.
			_, want = majorMinor(Pinned()[1])
		}
		if got != want || r.PartOf("aws-cloud-controller-manager") != AWS {
			t.Errorf("beside %s: minor version %s in part %q", version, got, r.PartOf("aws-cloud-controller-manager"))
		}
	}
}
