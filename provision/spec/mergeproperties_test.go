package spec

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
)

// randomLayer has one field for each merge rule: a list with names, a mapping, a scalar and a list that is replaced.
type randomLayer struct {
	Extends []string `json:"extends,omitempty"`
	Remove  []string `json:"remove,omitempty"`
	Spec    struct {
		Workers []randomPool `json:"workers,omitempty"`
	} `json:"spec"`
}

type randomPool struct {
	Name     string            `json:"name"`
	Replicas *int              `json:"replicas,omitempty"`
	Labels   map[string]string `json:"labels,omitempty"`
	Host     struct {
		Packages []string `json:"packages,omitempty"`
	} `json:"host"`
}

func newRandomLayer(random *rand.Rand) (l randomLayer) {
	names := []string{"a", "a.b", "ab", "c"}
	some := func() (out []string) {
		for _, i := range random.Perm(len(names))[:random.IntN(len(names))] {
			out = append(out, names[i])
		}
		return out
	}
	for _, name := range some() {
		pool := randomPool{Name: name, Labels: map[string]string{}}
		if random.IntN(2) == 0 {
			pool.Replicas = new(random.IntN(3))
		}
		for _, key := range some() {
			pool.Labels[key] = fmt.Sprint(random.IntN(100))
		}
		pool.Host.Packages = some()
		l.Spec.Workers = append(l.Spec.Workers, pool)
	}
	return l
}

// mergePools follows the rules of docs/guides/base-specs.md.
func mergePools(inherited, over []randomPool) []randomPool {
	var named []randomPool
	for _, pool := range over {
		i := slices.IndexFunc(inherited, func(p randomPool) bool { return p.Name == pool.Name })
		if i < 0 {
			i, inherited = len(inherited), append(inherited, randomPool{Name: pool.Name, Labels: map[string]string{}})
		}
		maps.Copy(inherited[i].Labels, pool.Labels)
		if pool.Replicas != nil {
			inherited[i].Replicas = pool.Replicas
		}
		if pool.Host.Packages != nil {
			inherited[i].Host = pool.Host
		}
		named = append(named, inherited[i])
	}
	if len(named) == len(inherited) {
		return named
	}
	return inherited
}

// TestMergingRandomBasesFollowsTheDocumentedRules also requires that a base counts once if several files extend it.
func TestMergingRandomBasesFollowsTheDocumentedRules(t *testing.T) {
	t.Chdir(t.TempDir())
	encode := func(l randomLayer) []byte {
		text, err := json.Marshal(l)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var top, got, want randomLayer
		for i := range 1 + random.IntN(5) {
			layer, pools := newRandomLayer(random), want.Spec.Workers
			layer.Extends = top.Extends[random.IntN(i+1):]
			if j := random.IntN(8); j < len(pools) {
				layer.Remove = []string{"spec.workers[" + pools[j].Name + "]"}
				pools = slices.Delete(pools, j, j+1)
			}
			want.Spec.Workers = mergePools(pools, layer.Spec.Workers)
			top.Extends = append(top.Extends, fmt.Sprint(i, ".yaml"))
			if err := os.WriteFile(top.Extends[i], encode(layer), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		d := readDocument("dev.yaml", encode(top))
		if len(d.problems) > 0 {
			t.Fatalf("seed %d: %v", seed, d.problems)
		}
		if err := valueOf(d.root, "spec").Decode(&got.Spec); err != nil || !slices.Equal(encode(got), encode(want)) {
			t.Fatalf("seed %d: error %v\n got %s\nwant %s", seed, err, encode(got), encode(want))
		}
	}
}
