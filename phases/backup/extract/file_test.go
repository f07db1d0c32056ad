package extract

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestExtractedFileKeepsEveryValue(t *testing.T) {
	pieces := []string{"\x00", "\x7f", "\u0085", "\u2028", "\ufeff", "\uffff", "😀", "\n", "\r\n", "\t", " ", "---", "...", "#", ": ", "<<", "=", "~", "no", "0x1", "1e3", "1_0",
		"2001-01-01", `"`, "'", `\`, "a", managersComment}
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		word := func() (out string) {
			for range random.IntN(5) {
				out += pieces[random.IntN(len(pieces))]
			}
			return out
		}
		want := parse(t, `example.com/v1 Widget metadata: {name: a}`)
		want.Object["count"] = random.Int64()
		if err := unstructured.SetNestedStringMap(want.Object, map[string]string{word(): word(), "z": word()}, "spec"); err != nil {
			t.Fatal(err)
		}
		managers := []metav1.ManagedFieldsEntry{{Manager: "m" + word(), Operation: metav1.ManagedFieldsOperationApply}}
		document, err := encode(want, managers)
		if err != nil {
			t.Fatal(err)
		}
		want.SetManagedFields(managers)
		got, err := Decode(slices.Repeat(append([]byte("---\n"), document...), 2))
		if diff := cmp.Diff([]*object{want, want}, got); err != nil || diff != "" {
			t.Fatalf("seed %d: %v\n%s", seed, err, diff)
		}
	}
}
