//go:build e2e

package survey

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"helm.sh/helm/v4/pkg/release/common"
	helmrelease "helm.sh/helm/v4/pkg/release/v1"
	"helm.sh/helm/v4/pkg/storage"
	"helm.sh/helm/v4/pkg/storage/driver"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

// chartTest plans and applies the add-ons of a spec, in a namespace of its own.
type chartTest struct {
	*testing.T
	server         apiServer
	api            *kube.Client
	dir, namespace string
	addons         spec.Addons
	secret         string
	purge          bool
}

func TestHelmReleases(t *testing.T) {
	server := startAPIServer(t)
	for name, test := range map[string]func(*chartTest){
		"hooks": hooksFollowHelm, "secrets": secretsFollowValues, "drift": driftIsRepaired, "data": dataNeedsPurge,
		"crds": crdsAreUpgraded, "resume": interruptedReleasesResume, "adopt": releasesAreAdopted, "operator": operatorsStayWhileInUse,
		"hook-data": hookVolumesSurvive, "url": passwordInURLSurvives, "pins": migratedSecretsStay, "aggregated": deadAPIsDoNotBlock,
		"manual":          ownershipSurvivesHelm,
		"migrate":         func(c *chartTest) { objectsMigrate(c, 1) },
		"migrate-upgrade": func(c *chartTest) { objectsMigrate(c, 2) },

		"owners": ownersOfVolumesStay, "owner-chain": ownerChainsAreFollowed, "owner-hook": hooksThatOwnVolumesStay,
		"subchart": subchartCRDsHoldTheRelease, "cleanup": cleanupHooksHoldTheRelease,
		"former-secret": formerSecretsStayHidden, "unserved": unservedVersionsDoNotBlock, "foreign-crd": newerCRDsStay,
		"immutable": rejectedUpgradesChangeNothing, "rejections": rejectionsAreClassified, "scaled": ignoredReplicasAreNoted,
		"webhook": ownWebhooksAreAwaited,
	} {
		t.Run(name, func(t *testing.T) {
			c := &chartTest{T: t, server: server, api: server.client(t), dir: t.TempDir(), namespace: name}
			noError(t, kube.Deleted(c.api.CoreV1().ConfigMaps("kube-system").Delete(t.Context(), "clusterctl-objects", metav1.DeleteOptions{})))
			c.write("Chart.yaml", "{apiVersion: v2, name: app, version: 1.0.0}")
			c.version(1)
			test(c)
		})
	}
}

// version puts the chart into the spec with the value v.
func (c *chartTest) version(v int) {
	c.addons = spec.Addons{Charts: []spec.Chart{{Name: "app", Chart: ".", Namespace: c.namespace, Values: map[string]any{"v": fmt.Sprint(v)}}}}
}

func (c *chartTest) write(name string, documents ...string) {
	path := filepath.Join(c.dir, name)
	noError(c.T, os.MkdirAll(filepath.Dir(path), 0o755))
	noError(c.T, os.WriteFile(path, []byte(strings.Join(documents, "\n---\n")), 0o644))
}

// plan returns the steps of the phases addons and obsolete, by wave.
func (c *chartTest) plan() (*engine.Env, [][]plan.Step, error) {
	s, err := spec.Parse("test.yaml", fmt.Appendf(nil, "{apiVersion: %s, kind: Cluster, metadata: {name: test}, "+
		"spec: {kubernetes: {version: %s}, provider: {local: {}}, controlPlane: {replicas: 1}}}", spec.APIVersion, release.Supported()[0]))
	noError(c.T, err)
	s.Spec.Addons = c.addons
	addons, err := addon.Own(c.Context(), s, source.Reader{Dir: c.dir, Kubernetes: s.Spec.Kubernetes.Version, Getenv: func(string) string { return c.secret }}, nil)
	noError(c.T, err)
	e := &engine.Env{Clients: &access.Clients{Kube: c.server.client(c.T), Cluster: &cluster.Model{Desired: cluster.Desired{Spec: s, Addons: addons}}}}
	e.Cluster.Purge = c.purge
	var want, gone []resource.Resource
	for _, a := range addons {
		want = append(want, a.Objects...)
	}
	observer := survey{Clients: e.Clients, snapshot: cluster.Snapshot{Facts: resource.Facts{}}}
	if err := observer.queryAPI(c.Context(), want); err != nil {
		return nil, nil, err
	}
	seen, err := cluster.Resolve(e.Cluster.Desired, observer.snapshot, e.Cluster.Request)
	noError(c.T, err)
	e.Use(seen)
	var waves [][]plan.Step
	for _, a := range e.Cluster.OurAddons() {
		waves = append(waves, plan.Diff(a.Objects, seen.Facts))
	}
	for _, o := range e.Cluster.Obsolete {
		if o.Data == "" || c.purge && o.Name != "Namespace//"+c.namespace { // no controller would finalize it
			gone = append(gone, o)
		}
	}
	return e, append(waves, plan.Diff(gone, seen.Facts)), nil
}

func (c *chartTest) plans(want ...string) {
	c.Helper()
	_, waves, err := c.plan()
	noError(c.T, err)
	var got, reasons []string
	for _, s := range slices.Concat(waves...) {
		got, reasons = append(got, strings.ReplaceAll(s.Describe(), c.namespace+"/", "")), append(reasons, s.Why)
	}
	if !slices.Equal(got, want) || c.secret != "" && strings.Contains(fmt.Sprint(reasons), c.secret) {
		c.Fatalf("plan is %q because %q, want %q", got, reasons, want)
	}
}

func (c *chartTest) apply() error {
	e, waves, err := c.plan()
	for _, steps := range waves {
		if err == nil {
			wave := engine.PlannedWave{Batches: []plan.Batch{{Hosts: []string{""}, Steps: map[string][]plan.Step{"": steps}}}}
			err = engine.Apply(c.Context(), e, []engine.Planned{{Phase: engine.Phase{Name: "addons"}, Waves: []engine.PlannedWave{wave}}}, 1, event.Discard, func(_, _, _, _ string) {})
		}
	}
	return err
}

// up applies the spec and checks that nothing is left to do.
func (c *chartTest) up() {
	c.Helper()
	noError(c.T, c.apply())
	c.plans()
}

func (c *chartTest) fails(says string) {
	c.Helper()
	if err := c.apply(); err == nil || !strings.Contains(err.Error(), says) || c.secret != "" && strings.Contains(err.Error(), c.secret) {
		c.Fatalf("error %v, want %s", err, says)
	}
}

// holds checks key v of a ConfigMap. An empty value stands for a missing ConfigMap.
func (c *chartTest) holds(name, want string) {
	c.Helper()
	got, err := c.api.CoreV1().ConfigMaps(c.namespace).Get(c.Context(), name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) != (want == "") || got.Data["v"] != want {
		c.Errorf("ConfigMap %s has %v, error %v, want %q", name, got.Data, err, want)
	}
}

func (c *chartTest) secretKey(name, key string) string {
	c.Helper()
	got, err := c.api.CoreV1().Secrets(c.namespace).Get(c.Context(), name, metav1.GetOptions{})
	noError(c.T, err)
	return string(got.Data[key])
}

func (c *chartTest) patch(name, patch string) {
	_, err := c.api.CoreV1().ConfigMaps(c.namespace).Patch(c.Context(), name, types.MergePatchType, []byte(patch), metav1.PatchOptions{FieldManager: "user"})
	noError(c.T, err)
}

// history checks the status of each revision.
func (c *chartTest) history(want ...string) {
	c.Helper()
	list, err := c.api.CoreV1().Secrets(c.namespace).List(c.Context(), metav1.ListOptions{LabelSelector: "owner=helm"})
	noError(c.T, err)
	var got []string
	for _, s := range list.Items {
		got = append(got, s.Labels["status"])
	}
	if !slices.Equal(got, want) {
		c.Errorf("history is %q, want %q", got, want)
	}
}

func (c *chartTest) editRevision(revision int, edit func(*helmrelease.Release)) {
	releases := storage.Init(driver.NewSecrets(c.api.CoreV1().Secrets(c.namespace)))
	stored, err := releases.Get("app", revision)
	noError(c.T, err)
	edit(stored.(*helmrelease.Release))
	noError(c.T, releases.Update(stored))
}

func configMap(name, value string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\ndata: {v: '%s'}", name, value)
}

const valueV = "{{ .Values.v }}"

func hookOf(event, value string) string {
	return configMap(event+", annotations: {helm.sh/hook: "+event+"}", value)
}

func ifVersion(v int, document string) string {
	return fmt.Sprintf("{{ if eq .Values.v \"%d\" }}\n%s\n{{ end }}", v, document)
}

func secretOf(name, data string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: Secret\nmetadata: {name: %s}\nstringData: {%s}", name, data)
}

func crdOf(group, properties string) string {
	return fmt.Sprintf(`apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: sites.%[1]s}
spec:
  group: %[1]s
  scope: Namespaced
  names: {kind: Site, plural: sites}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {%[2]s}}}}]`, group, properties)
}

func hooksFollowHelm(c *chartTest) {
	const neverFinishes = "apiVersion: batch/v1\nkind: Job\nmetadata: {name: migrate, annotations: {helm.sh/hook: pre-upgrade}}\n" +
		"spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}"
	c.write("templates/a.yaml", configMap("app", valueV+" {{ .Release.IsUpgrade }} {{ .Release.Revision }}"),
		hookOf("post-install", valueV), hookOf("post-upgrade", valueV), hookOf("pre-delete", valueV), ifVersion(2, neverFinishes))
	c.plans("create Namespace hooks", "create app", "create ConfigMap app", "create ConfigMap post-install")
	c.up()
	c.holds("post-upgrade", "")
	c.version(2)
	c.addons.Charts[0].Timeout = "1s"
	c.fails("pre-upgrade hooks failed")
	c.holds("app", "1 false 1")
	c.version(3)
	c.up()
	c.holds("app", "3 true 3")
	c.holds("post-install", "1")
	c.holds("post-upgrade", "3")
	c.history("superseded", "failed", "deployed")
	c.addons.Charts = nil
	c.plans("delete Release app", "delete ConfigMap app")
	c.up()
	c.holds("pre-delete", "3")
	c.history()
}

func secretsFollowValues(c *chartTest) {
	c.write("templates/a.yaml", "{{ $made := randAlphaNum 8 }}", secretOf("server", "made: '{{ $made }}', given: '{{ .Values.given }}'"),
		configMap("checksum", "{{ sha256sum $made }}"), configMap("plain", "{{ .Values.given }}"),
		ifVersion(2, secretOf("client", `made: '{{ (lookup "v1" "Secret" .Release.Namespace "server").data.made | b64dec }}'`)),
		ifVersion(3, configMap("invalid, labels: {a: '{{ .Values.given }}!'}", "")))
	with := func(v int, secret string) {
		c.version(v)
		c.secret, c.addons.Charts[0].SecretValues = secret, map[string]string{"given": "GIVEN"}
	}
	with(1, "hunter2-old")
	c.up()
	made := c.secretKey("server", "made")
	with(2, "hunter2")
	c.plans("update app", "update Secret server", "create Secret client", "update ConfigMap plain")
	c.up()
	got := []string{c.secretKey("server", "made"), c.secretKey("client", "made"), c.secretKey("server", "given")}
	if want := []string{made, made, "hunter2"}; !slices.Equal(got, want) {
		c.Errorf("secrets are %q, want %q", got, want)
	}
	with(3, "hunter2")
	c.fails("metadata.labels")
}

func driftIsRepaired(c *chartTest) {
	c.write("templates/a.yaml", configMap("edited", valueV), configMap("deleted", valueV), configMap("random", "{{ uuidv4 }}"))
	c.up()
	c.patch("edited", `{"data": {"v": "other"}}`)
	noError(c.T, c.api.CoreV1().ConfigMaps(c.namespace).Delete(c.Context(), "deleted", metav1.DeleteOptions{}))
	c.plans("update ConfigMap edited", "create ConfigMap deleted")
	c.up()
	c.holds("edited", "1")
	c.history("deployed")
}

func dataNeedsPurge(c *chartTest) {
	claim := func(name string) string {
		return "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: " + name + "}\nspec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}"
	}
	c.write("templates/a.yaml", ifVersion(1, claim("dropped")), ifVersion(1, configMap("dropped", valueV)), claim("data"), configMap("app", valueV),
		secretOf("key, annotations: {helm.sh/resource-policy: keep}", "key: '{{ randAlphaNum 8 }}'"), hookOf("post-delete", valueV))
	c.up()
	key := c.secretKey("key", "key")
	c.version(2)
	c.plans("update app", "update ConfigMap app", "delete ConfigMap dropped")
	c.up()
	c.addons.Charts = nil
	c.up()
	c.holds("app", "")
	c.holds("post-delete", "2")
	c.version(2)
	c.up()
	if got := c.secretKey("key", "key"); got != key {
		c.Errorf("the key of the kept data changed from %s to %s", key, got)
	}
	c.addons.Charts, c.purge = nil, true
	c.plans("delete Release app", "delete ConfigMap app", "delete Secret key", "delete PersistentVolumeClaim data", "delete PersistentVolumeClaim dropped")
	c.up()
}

func crdsAreUpgraded(c *chartTest) {
	c.write("crds/a.yaml", crdOf("a.example.com", ""))
	c.write("templates/a.yaml", crdOf("b.example.com", ""), "apiVersion: b.example.com/v1\nkind: Site\nmetadata: {name: b}",
		"apiVersion: a.example.com/v1\nkind: Site\nmetadata: {name: a}\n"+ifVersion(2, "size: 2"),
		configMap("served", `{{ .Capabilities.APIVersions.Has "a.example.com/v1/Site" }}`))
	c.up()
	c.holds("served", "true")
	c.write("crds/a.yaml", crdOf("a.example.com", "size: {type: integer}"))
	c.plans("update CustomResourceDefinition sites.a.example.com", "update app")
	c.up()
	c.version(2)
	c.up()
}

func operatorsStayWhileInUse(c *chartTest) {
	c.write("templates/a.yaml", crdOf("c.example.com", ""), configMap("app", valueV), hookOf("pre-delete", valueV))
	c.up()
	c.write("site.yaml", "apiVersion: c.example.com/v1\nkind: Site\nmetadata: {name: a}")
	charts := c.addons.Charts
	c.addons = spec.Addons{Manifests: []spec.Manifests{{Name: "site", Path: "site.yaml", Namespace: c.namespace}}, Charts: charts}
	c.up()
	c.addons.Charts = nil
	c.plans()
	c.addons.Manifests = nil
	c.write("templates/a.yaml", crdOf("c.example.com", ""), configMap("pre-delete, labels: {a: '!'}, annotations: {helm.sh/hook: pre-delete}", ""))
	c.version(2)
	c.up()
	c.addons.Charts = nil
	c.fails("to skip the uninstall and its hooks, delete Helm's record of the release, then run \"up\" again to delete its objects: kubectl delete secret --namespace operator --selector owner=helm,name=app")
	noError(c.T, c.api.CoreV1().Secrets(c.namespace).DeleteCollection(c.Context(), metav1.DeleteOptions{}, metav1.ListOptions{LabelSelector: "owner=helm,name=app"}))
	c.up()
}

func interruptedReleasesResume(c *chartTest) {
	c.write("templates/a.yaml", configMap("app", "{{ .Release.IsInstall }}"))
	c.up()
	c.editRevision(1, func(r *helmrelease.Release) { r.Info.Status = common.StatusPendingInstall })
	c.up()
	c.holds("app", "true")
	c.version(2)
	c.up()
	c.editRevision(3, func(r *helmrelease.Release) { r.Info.Status = common.StatusPendingUpgrade })
	c.up()
	c.holds("app", "false")
	c.history("failed", "superseded", "superseded", "deployed")
	c.editRevision(4, func(r *helmrelease.Release) { r.Info.Status, r.Labels = common.StatusPendingUpgrade, nil })
	c.fails("another tool is deploying revision 4 of this Helm release; wait for that tool to finish; if that tool was interrupted, run the same command again after ")
	c.editRevision(4, func(r *helmrelease.Release) { r.Info.LastDeployed = r.Info.LastDeployed.Add(-time.Hour) })
	c.up()
}

func releasesAreAdopted(c *chartTest) {
	c.write("templates/a.yaml", configMap("app", valueV), ifVersion(1, configMap("dropped", valueV)))
	c.up()
	// Remove everything that the Helm CLI would not have written.
	c.editRevision(1, func(r *helmrelease.Release) { r.Labels = nil })
	for _, name := range []string{"app", "dropped"} {
		c.patch(name, `{"metadata": {"labels": {"clusterctl/owned": null}}}`)
	}
	noError(c.T, c.api.CoreV1().ConfigMaps("kube-system").Delete(c.Context(), "clusterctl-objects", metav1.DeleteOptions{}))
	c.addons.Charts[0].Name = "other"
	c.fails("belongs to Helm release adopt/app; to adopt that release, use its name and namespace in the spec")
	c.version(2)
	c.plans("update app", "update ConfigMap app", "delete ConfigMap dropped")
	c.up()
	c.holds("dropped", "")
	c.addons.Charts = nil
	c.up()
	c.holds("app", "")
}

func ownershipSurvivesHelm(c *chartTest) {
	c.write("templates/a.yaml", configMap("app", valueV), configMap("repaired", valueV), configMap("released", valueV))
	c.up()
	configMaps := c.api.CoreV1().ConfigMaps(c.namespace)
	noError(c.T, configMaps.Delete(c.Context(), "repaired", metav1.DeleteOptions{}))
	c.up()
	c.patch("released", `{"metadata": {"labels": {"clusterctl/owned": null}}}`)
	for _, name := range []string{"app", "repaired", "released"} { // as helm upgrade applies them
		_, err := configMaps.Patch(c.Context(), name, types.ApplyPatchType, []byte(configMap(name, "2")), metav1.PatchOptions{FieldManager: kube.HelmManager})
		noError(c.T, err)
	}
	c.addons.Charts = nil
	c.up()
	c.holds("app", "")
	c.holds("repaired", "")
	c.holds("released", "2")
}

// objectsMigrate starts from a chart whose objects and hooks were applied as plain manifests, with v=1.
func objectsMigrate(c *chartTest, v int) {
	c.write("applied.yaml", configMap("app, labels: {old: label}", "1"), secretOf("app", "password: 8letters, hash: salted"), hookOf("post-install", "ran once"))
	c.addons = spec.Addons{Manifests: []spec.Manifests{{Name: "app", Path: "applied.yaml", Namespace: c.namespace}}}
	c.up()
	before, err := c.api.CoreV1().ConfigMaps(c.namespace).Get(c.Context(), "app", metav1.GetOptions{})
	noError(c.T, err)
	c.write("templates/a.yaml", configMap(`app{{ if eq .Values.v "1" }}, labels: {old: label}{{ end }}`, valueV),
		secretOf("app", "password: '{{ randAlphaNum 8 }}', hash: '{{ uuidv4 | sha256sum }}'"), hookOf("post-install", "ran again"), hookOf("pre-upgrade", valueV))
	c.version(v)
	c.up()
	c.holds("post-install", "ran once")
	c.holds("pre-upgrade", map[int]string{2: "2"}[v])
	if got := c.secretKey("app", "hash"); got != "salted" {
		c.Errorf("the migration changed the hash to %s", got)
	}
	c.version(3)
	c.up()
	after, err := c.api.CoreV1().ConfigMaps(c.namespace).Get(c.Context(), "app", metav1.GetOptions{})
	noError(c.T, err)
	if password := c.secretKey("app", "password"); after.UID != before.UID || after.Labels["old"] != "" || password != "8letters" {
		c.Errorf("UID %s (was %s), labels %v, password %s", after.UID, before.UID, after.Labels, password)
	}
}

func hookVolumesSurvive(c *chartTest) {
	c.write("templates/a.yaml", "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data, annotations: {helm.sh/hook: 'pre-install,pre-upgrade'}}\n"+
		"spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}")
	var ids [2]types.UID
	for i := range ids {
		c.version(i)
		c.up()
		claim, err := c.api.CoreV1().PersistentVolumeClaims(c.namespace).Get(c.Context(), "data", metav1.GetOptions{})
		noError(c.T, err)
		ids[i] = claim.UID
	}
	if ids[0] != ids[1] {
		c.Error("the upgrade recreated the PVC")
	}
	c.addons.Charts, c.purge = nil, true
	c.plans("delete Release app", "delete PersistentVolumeClaim data")
}

func passwordInURLSurvives(c *chartTest) {
	c.write("templates/a.yaml", secretOf("app", "url: 'postgres://u:{{ randAlphaNum 16 }}@db"+valueV+"'"))
	c.up()
	want := c.secretKey("app", "url") + "0"
	c.version(10)
	c.up()
	if got := c.secretKey("app", "url"); got != want {
		c.Errorf("got %s, want %s", got, want)
	}
}

func migratedSecretsStay(c *chartTest) {
	const certificate = "-----BEGIN CERTIFICATE-----"
	c.write("applied.yaml", secretOf("app", "hash: old, key: old, login: old"), secretOf("server", "ca: '"+certificate+"'"))
	c.addons = spec.Addons{Manifests: []spec.Manifests{{Name: "app", Path: "applied.yaml", Namespace: c.namespace}}}
	c.up()
	withCA := func(name string) string {
		return "apiVersion: v1\nkind: Secret\nmetadata: {name: " + name + "}\ndata: {ca: {{ b64enc $ca.Cert }} }"
	}
	c.write("templates/a.yaml", `{{ $ca := genCAWithKey "a" 1 (genPrivateKey "ecdsa") }}`, withCA("server"), ifVersion(3, withCA("client")),
		secretOf("app", `hash: '{{ randAlphaNum 32 | sha256sum }}', key: {{ genPrivateKey "ecdsa" | quote }}, login: '{{ htpasswd "u" .Values.v }}'`))
	for v := 1; v <= 3; v++ {
		c.version(v)
		c.up()
		got := []bool{c.secretKey("app", "hash") == "old", c.secretKey("app", "key") == "old", c.secretKey("app", "login") == "old", c.secretKey("server", "ca") == certificate}
		if want := []bool{true, true, v == 1, v < 3}; !slices.Equal(got, want) {
			c.Errorf("v=%d: hash, key, login and CA kept: %v, want %v", v, got, want)
		}
	}
	if c.secretKey("server", "ca") != c.secretKey("client", "ca") {
		c.Error("the new client has another CA than the server")
	}
}

func deadAPIsDoNotBlock(c *chartTest) {
	c.write("templates/a.yaml", "apiVersion: apiregistration.k8s.io/v1\nkind: APIService\nmetadata: {name: v1.dead.example.com}\n"+
		"spec: {group: dead.example.com, version: v1, groupPriorityMinimum: 1, versionPriority: 1, service: {namespace: default, name: missing}}")
	c.up()
	noError(c.T, wait.PollUntilContextTimeout(c.Context(), 100*time.Millisecond, time.Minute, true, func(context.Context) (bool, error) {
		_, _, err := c.api.Discovery().ServerGroupsAndResources()
		return err != nil, nil
	}))
	noError(c.T, c.api.RecordNames(c.Context(), "Site.dead.example.com/default/a"))
	c.addons.Charts = nil
	c.plans("delete Release app", "delete APIService v1.dead.example.com")
	noError(c.T, c.apply())
}
