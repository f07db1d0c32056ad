package kubeadm

import (
	"path"
	"strings"
	"testing"
)

func TestImportKeepsFilesInsideItsDirectory(t *testing.T) {
	for _, node := range []string{"../../..", "/etc", "a/../../../b", "."} {
		var imported translation
		imported.Dir, imported.Files = "prod-files", map[string][]byte{}
		if pods := imported.saveStaticPods(path.Join("hosts", node), map[string]string{"agent": "kind: Pod"}); !strings.HasPrefix(pods[0].Source, "prod-files/") {
			t.Errorf("node %q: the manifest is saved as %s", node, pods[0].Source)
		}
	}
}
