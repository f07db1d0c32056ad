//go:build soak

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

const mebibyte = 1 << 20

// inputFiles writes the files of one case.
type inputFiles struct {
	t   *testing.T
	dir string
}

func (f inputFiles) write(name, text string) {
	path := filepath.Join(f.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		f.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// fill writes the text of about size bytes, or a sparse file if the size exceeds every limit.
func (f inputFiles) fill(name string, size int, text func(size int) string) {
	if size < 1024*mebibyte {
		f.write(name, text(size))
		return
	}
	f.write(name, "")
	if err := os.Truncate(filepath.Join(f.dir, name), int64(size)); err != nil {
		f.t.Fatal(err)
	}
}

const localHosts = "  provider: {local: {subnet: 10.89.239.0/24}}\n  controlPlane: {replicas: 1}\n  workers: [{name: default, replicas: 2}]\n"

func (f inputFiles) spec(fields string) {
	f.write("cluster.yaml", "apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: e2e-limits}\nspec:\n  kubernetes: {version: "+harness.KubernetesVersion+"}\n"+fields)
}

func (f inputFiles) chart(fields string) {
	f.write("app/Chart.yaml", "{apiVersion: v2, name: app, version: 1.0.0}")
	f.write("app/templates/a.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: app}}")
	f.spec(localHosts + "  addons:\n    charts:\n    - name: app\n      chart: app\n      namespace: default\n" + fields)
}

func (f inputFiles) manifest(path string) {
	f.spec(localHosts + "  addons: {manifests: [{name: app, namespace: default, path: " + path + "}]}\n")
}

// numbered repeats a format with a counter.
func numbered(count int, format string) string {
	var b strings.Builder
	for i := range count {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

func randomBytes(size int) string {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // It never fails.
	return string(data)
}

// aliasedObject has ten times as many values with each level.
func aliasedObject(levels int) string {
	text := "apiVersion: example.com/v1\nkind: Thing\nmetadata: {name: a}\nspec:\n  l0: &l0 x\n"
	for i := range levels {
		text += fmt.Sprintf("  l%[1]d: &l%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*l%d,", i), 10))
	}
	return text
}

// TestInputLimits tries each limit of docs/reference/inputs.md just below and far above it. The kernel ends a run that
// needs more than 2 GB, more than two CPU minutes below the limit, or more than two CPU seconds above it.
func TestInputLimits(t *testing.T) {
	const huge = 4096 * mebibyte
	hostFile := func(fields string) func(inputFiles, int) {
		return func(f inputFiles, size int) {
			f.fill("data", size, randomBytes)
			f.spec(localHosts + "  host: {files: [{path: /opt/data, source: data" + fields + "}]}\n")
		}
	}
	shortValues := func(item string) func(inputFiles, int) {
		return func(f inputFiles, count int) {
			f.write("a.yaml", "{apiVersion: example.com/v1, kind: Thing, metadata: {name: a}, spec: {a: ["+strings.Repeat(item, count)+"]}}")
			f.manifest("a.yaml")
		}
	}
	kustomized := func(write func(inputFiles, int)) func(inputFiles, int) {
		return func(f inputFiles, count int) {
			write(f, count)
			f.write("kustomization.yaml", "resources: [a.yaml]\n")
			f.manifest(".")
		}
	}
	for _, c := range []struct {
		name, command string
		below, above  int
		refusal       string
		write         func(f inputFiles, size int)
	}{
		{"spec", "plan", 2*mebibyte - 1024, 60 * mebibyte, "larger than 2 MiB", func(f inputFiles, size int) {
			f.spec(localHosts + strings.Repeat("# note\n", size/7))
		}},
		{"hosts", "spec validate", 4999, 40_000, "the limit is 5000; divide the hosts among several clusters", func(f inputFiles, count int) {
			hosts := numbered(count, "    - {name: w%[1]d, address: w%[1]d.test}\n")
			f.spec("  network: {podCIDR: 100.0.0.0/8}\n  provider: {ssh: {user: root}}\n  controlPlane: {hosts: [{name: cp, address: cp.test}]}\n  workers:\n  - name: a\n    hosts:\n" + hosts)
		}},
		{"keys", "plan", 10_000, 80_000, "more than 10000 keys", func(f inputFiles, count int) {
			f.chart("      values:\n" + numbered(count, "        k%d: v\n"))
		}},
		{"values", "plan", 16 * mebibyte, 60 * mebibyte, "larger than 16 MiB", func(f inputFiles, size int) {
			f.write("values.yaml", "list:\n"+strings.Repeat("- {name: abcdefgh, value: text}\n", size/32-1))
			f.chart("      valuesFiles: [values.yaml]\n")
		}},
		{"manifest", "plan", 63 * mebibyte, huge, "larger than 64 MiB", func(f inputFiles, size int) {
			f.fill("a.yaml", size, func(size int) string {
				return numbered(size/4096, "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: c%d}, data: {a: "+strings.Repeat("x", 4000)+"}}\n")
			})
			f.manifest("a.yaml")
		}},
		{"numbers", "plan", 2_990_000, 30_000_000, "too many values", shortValues("1,")},
		{"mappings", "plan", 990_000, 9_000_000, "too many values", shortValues("{a: b},")},
		{"keys without values", "plan", 1_490_000, 15_000_000, "too many values", shortValues("{a},")},
		{"objects of a kustomization", "spec validate", 3000, 500_000, "divide it into several add-ons", func(f inputFiles, count int) {
			f.write("app/a.yaml", numbered(count, "---\n{apiVersion: v1, kind: ServiceAccount, metadata: {name: a%d}}\n"))
			f.write("app/kustomization.yaml", "resources: [a.yaml]\n")
			f.manifest("app")
		}},
		{"numbers in a kustomization", "plan", 499_000, 2_900_000, "too many values", kustomized(shortValues("1,"))},
		{"keys without values in a kustomization", "plan", 249_000, 1_400_000, "too many values", kustomized(shortValues("{a},"))},
		{"nesting", "plan", 490, 9000, "nested more than 500 levels", func(f inputFiles, depth int) {
			f.chart("      values: " + strings.Repeat("{a: ", depth) + "b" + strings.Repeat("}", depth) + "\n")
		}},
		{"aliases", "spec validate", 2, 12, "aliases", func(f inputFiles, levels int) {
			f.write("a.yaml", aliasedObject(levels))
			f.manifest("a.yaml")
		}},
		{"aliases in a kustomization", "spec validate", 5, 12, "aliases", func(f inputFiles, levels int) {
			f.write("app/a.yaml", aliasedObject(levels))
			f.write("app/kustomization.yaml", "resources: [a.yaml]\n")
			f.manifest("app")
		}},
		{"host file", "plan", 256 * mebibyte, huge, "larger than 256 MiB", hostFile("")},
		{"secret host file", "plan", 256 * mebibyte, huge, "larger than 256 MiB", hostFile(", secret: true")},
	} {
		t.Run(c.name, func(t *testing.T) {
			run := func(size, cpuSeconds int) harness.Result {
				f := inputFiles{t, t.TempDir()}
				c.write(f, size)
				args := append([]string{"--data=2000000000", fmt.Sprint("--cpu=", cpuSeconds), harness.Paths.Program}, strings.Fields(c.command)...)
				return harness.Command{Program: "prlimit", Args: append(args, filepath.Join(f.dir, "cluster.yaml"))}.Run(t)
			}
			run(c.above, 2).Exits(t, 3).Says(t, c.refusal)
			run(c.below, 120).Exits(t, 0)
		})
	}
}
