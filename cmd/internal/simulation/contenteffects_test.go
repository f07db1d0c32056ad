package simulation

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestUnclassifiedChangesAreNotHarmless(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		for _, c := range []struct{ from, to, kinds string }{
			{"addons: {", "host: {files: [{path: /root/.ssh/authorized_keys2, content: key}]}, addons: {", "custom"},
			{"addons: {", `host: {units: [{name: new, content: "[Service]\nExecStart=/bin/true"}]}, addons: {`, "custom"},
			{"addons: {", "registries: [{name: a.example, servers: [{url: 'https://b.example'}]}], addons: {", "custom"},
			{"addons: {", "etcd: {backupEvery: never}, addons: {", "deletions,custom"},
			{"kubernetes: {", "kubernetes: {podSecurity: privileged, ", "restarts,downtime,access"},
		} {
			s.edit(c.from, c.to)
			s.exits(3, "up --yes --allow none", "pass --allow "+c.kinds+" to apply it")
			s.edit(c.to, c.from)
		}

		_, err := s.api("cp-1").CoreV1().Secrets("default").Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "tenant"}, Data: map[string][]byte{"a": {1}}}, metav1.CreateOptions{})
		must(t, err)
		s.edit("addons: {", "addons: {manifests: [{name: object, path: object.yaml}], ")
		for object, kinds := range map[string]string{
			"{apiVersion: v1, kind: Secret, metadata: {name: tenant}, data: {a: Yg==}}":                                                                                                               "deletions",
			"{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: kube-system}}":                                                                                                   "custom",
			"{apiVersion: v1, kind: Namespace, metadata: {name: open, labels: {pod-security.kubernetes.io/enforce: privileged}}}":                                                                     "access",
			"{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: more}, rules: [{verbs: [get], apiGroups: [''], resources: [secrets]}]}":                                   "access",
			"{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: a}, spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}}}": "custom",
		} {
			must(t, os.WriteFile(filepath.Join(s.dir, "object.yaml"), []byte(object), 0o600))
			s.exits(3, "up --yes --allow none", "Other effects", "pass --allow "+kinds+" to apply it")
		}
	})
}

func TestRoutineRunsNeedNoCustomImpact(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.more = "host: {files: [{path: /etc/motd, content: hello}]},"
		s.reach("cp-1 w-1")
		s.Pass(300 * 24 * time.Hour) // Certificates are due.
		s.exits(0, "up --yes --allow none")
		s.exits(0, "certs rotate --certificates-only --yes --allow none")
		s.layOut("cp-1 w-1 w-2")
		s.exits(0, "up --yes --allow machines,restarts")
		s.version = versions[1]
		s.layOut("cp-1 w-1 w-2")
		s.exits(0, "up --yes --allow restarts,drains,downtime,upgrades")
		s.exits(0, "reboot --yes --allow restarts,drains,downtime")
		s.exits(0, "certs rotate --ca etcd --encryption-key --yes --allow restarts,downtime")
	})
}
