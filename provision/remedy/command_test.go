package remedy

import (
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestCommandsKeepEachValueInOneWord(t *testing.T) {
	pieces := []string{"a", "ü", " ", "; ", ": ", "'", `"`, `\`, "$(touch x)", "`id`", "|", "&&", ">", "*", "!", "#", "(", ")", "%s", "../", "rm -r x", "\n"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		value := "v"
		for range 1 + random.IntN(6) {
			value += pieces[random.IntN(len(pieces))]
		}
		line := Command{value, "pod/" + value, value, "b"}.String()
		script := Script(`printf '%%s\0' %s %s && printf '%%s\0' %[1]s b`, value, "pod/"+value).String()
		value = strings.ReplaceAll(value, "\n", "?")
		want := []string{value, "pod/" + value, value, "b"}
		for _, text := range []string{`printf '%s\0' ` + line, script} {
			cmd := exec.Command("sh", "-c", text)
			cmd.Dir = t.TempDir()
			out, err := cmd.Output()
			if got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00"); err != nil || !slices.Equal(got, want) {
				t.Fatalf("sh reads %s as %q, error %v", text, got, err)
			}
		}
		if got := Split(line); !slices.Equal(got, Command(want)) {
			t.Fatalf("Split reads %s as %q", line, got)
		}
	}
}

func TestStepsAsOneLine(t *testing.T) {
	const spec = "my clusters/it's.yaml"
	for want, steps := range map[string]Steps{
		`a b is 100% wrong: clusterctl up "my clusters/it's.yaml"`:             Do("%s is 100%% wrong", "a b").Run("clusterctl", "up", spec),
		`stop it; or run: chmod 600 "a; b"`:                                    Join(Do("stop it"), Do("run").Run("chmod", "600").Args("a; b").After("or ")),
		`remove it: clusterctl up "my clusters/it's.yaml" --allow-remove cp-1`: Up(Do("remove it"), spec, "cp-1").Steps(),
		`see: clusterctl doctor "my clusters/it's.yaml"; then: echo SPEC`:      Do("see").Run("clusterctl", "doctor", "SPEC").Then("then").Run("echo", "SPEC").ForSpec(spec),
	} {
		if got := steps.String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
