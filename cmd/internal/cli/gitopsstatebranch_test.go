package cli

import (
	"strings"
	"testing"
)

func TestPipelineMergesOnlyStateFilesFromTheStateBranch(t *testing.T) {
	for change, refused := range map[string]bool{
		`echo {} >dev/signature.json; echo key >dev/ssh/known_hosts; printf '%s\n' '*' '!/dev/' '!/dev/pulumi/digests/*' >.gitignore`: false,
		`mkdir dev/pulumi; touch dev/pulumi/first-run; printf '%s\n' '*' '!/dev/pulumi/' '!/dev/pulumi/first-run' >.gitignore`:        false,
		"echo key >dev/ssh/id_ed25519":               true,
		"echo config >dev/admin.kubeconfig":          true,
		"ln -s ../../dev.yaml dev/journal.jsonl":     true,
		"echo '!/dev/admin.kubeconfig' >.gitignore":  true,
		"echo '!admin.kubeconfig' >dev/.gitignore":   true,
		"echo '.gitignore eol=crlf' >.gitattributes": true,
	} {
		c := newCheckout(t, "0")
		writer := c.another(t, "writer")
		writer.bash(t, 0, writer.dir, "mkdir -p clusters/.clusterctl/dev/ssh; cd clusters/.clusterctl; "+change+
			"; git add --force .; git commit --quiet --message state; git push --quiet origin HEAD:clusterctl-state")
		out := c.bash(t, map[bool]int{true: 1}[refused], c.dir, "ci/pipeline.sh drift")
		if strings.Contains(out, "has changes that clusterctl does not make") != refused {
			t.Errorf("after %s:\n%s", change, out)
		}
	}
}
