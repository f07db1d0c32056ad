//go:build e2e

package survey

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// object returns the client and the content of a manifest. Its namespace is that of the test.
func (c *chartTest) object(manifest string) (dynamic.ResourceInterface, *unstructured.Unstructured) {
	c.Helper()
	objects, err := source.Reader{}.Rendered("test", manifest, c.namespace)
	noError(c.T, err)
	o := objects[0].Object
	c.eventually(func() bool { return c.api.Serves(o) == nil })
	plural, _ := meta.UnsafeGuessKindToResource(o.GroupVersionKind())
	return dynamic.NewForConfigOrDie(c.api.RESTConfig()).Resource(plural).Namespace(o.GetNamespace()), o
}

// create applies an object as another tool would.
func (c *chartTest) create(manifest string) *unstructured.Unstructured {
	c.Helper()
	client, o := c.object(manifest)
	live, err := client.Apply(c.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: "user", Force: true})
	noError(c.T, err)
	return live
}

func (c *chartTest) get(manifest string) *unstructured.Unstructured {
	c.Helper()
	client, o := c.object(manifest)
	live, err := client.Get(c.Context(), o.GetName(), metav1.GetOptions{})
	noError(c.T, err)
	return live
}

// facts returns the facts of the spec's objects and of the obsolete ones, by name.
func (c *chartTest) facts() map[string]resource.Fact {
	c.Helper()
	e, _, err := c.plan()
	noError(c.T, err)
	var want []resource.Resource
	for _, a := range e.Cluster.OurAddons() {
		want = append(want, a.Objects...)
	}
	facts, err := e.Kube.Facts(c.Context(), want)
	noError(c.T, err)
	out := map[string]resource.Fact{}
	for _, w := range want {
		out[strings.ReplaceAll(w.Title(), c.namespace+"/", "")] = facts[w.Key()]
	}
	for _, o := range e.Cluster.Obsolete {
		out[strings.ReplaceAll(o.Title(), c.namespace+"/", "")] = resource.Holding(o.Data)
	}
	return out
}

func (c *chartTest) keeps(title, why string) {
	c.Helper()
	if got := c.facts()[title].Data; !strings.HasSuffix(got, why) {
		c.Errorf("%s is kept because %q, want %q", title, got, why)
	}
}

func statefulSet(name, size string) string {
	return fmt.Sprintf(`apiVersion: apps/v1
kind: StatefulSet
metadata: {name: %s}
spec:
  replicas: 1
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: db}]}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: "%s"}}}}]`, name, size)
}

func ownedBy(name string, owner *unstructured.Unstructured) string {
	return fmt.Sprintf("%s, ownerReferences: [{apiVersion: %s, kind: %s, name: %s, uid: %q, controller: true}]", name, owner.GetAPIVersion(), owner.GetKind(), owner.GetName(), owner.GetUID())
}

func claimOf(name string) string {
	return "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: " + name + "}\nspec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}"
}

func siteOf(apiVersion, name string) string {
	return "apiVersion: " + apiVersion + "\nkind: Site\nmetadata: {name: " + name + "}"
}

func jobOf(name, account string) string {
	return "apiVersion: batch/v1\nkind: Job\nmetadata: {name: " + name + "}\n" +
		"spec: {template: {spec: {serviceAccountName: " + account + ", restartPolicy: Never, containers: [{name: a, image: a}]}}}"
}

func ownersOfVolumesStay(c *chartTest) {
	c.write("templates/a.yaml", statefulSet("{{ .Release.Name }}", "1Mi"), ifVersion(1, statefulSet("dropped", "1Mi")), ifVersion(1, statefulSet("scratch", "1Mi")),
		hookOf("post-delete", valueV))
	c.up()
	for _, name := range []string{"app", "dropped"} {
		c.create(claimOf(ownedBy("data-"+name+"-0", c.get(statefulSet(name, "")))))
	}
	c.create("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}")
	pod := c.create("apiVersion: v1\nkind: Pod\nmetadata: {name: " + ownedBy("scratch-0", c.get(statefulSet("scratch", ""))) + "}\nspec: {containers: [{name: a, image: a}]}")
	c.create(claimOf(ownedBy("scratch-0-ephemeral", pod)))
	c.version(2)
	c.plans("update app", "delete StatefulSet scratch")
	c.up()
	c.addons.Charts[0].Name = "renamed"
	c.up()
	c.keeps("StatefulSet app", "deleting it would destroy what it owns: PersistentVolumeClaim owners/data-app-0")
	c.keeps("StatefulSet dropped", "PersistentVolumeClaim owners/data-dropped-0")
	c.purge = true
	c.plans("delete StatefulSet app", "delete StatefulSet dropped")
	c.up()
}

func ownerChainsAreFollowed(c *chartTest) {
	const role = "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: tenant}"
	c.write("a.yaml", crdOf("chain.example.com", ""), siteOf("chain.example.com/v1", "db"), siteOf("chain.example.com/v1", "empty"), role, configMap("late", "1"))
	c.addons = spec.Addons{Manifests: []spec.Manifests{{Name: "db", Path: "a.yaml", Namespace: c.namespace}}}
	c.up()
	between := c.create(statefulSet(ownedBy("db", c.get(siteOf("chain.example.com/v1", "db"))), "1Mi"))
	c.create(claimOf(ownedBy("data", between)))
	c.create("apiVersion: v1\nkind: Namespace\nmetadata: {name: " + ownedBy("tenant", c.get(role)) + "}")
	c.addons.Manifests = nil
	c.plans("delete Site empty", "delete ConfigMap late")
	c.keeps("Site db", "PersistentVolumeClaim owner-chain/data")
	c.keeps("CustomResourceDefinition sites.chain.example.com", "Site owner-chain/db")
	c.keeps("ClusterRole tenant", "Namespace tenant")
	c.create(claimOf(ownedBy("late", c.get(configMap("late", ""))))) // after the plan
	if err := c.api.RemoveObject(c.Context(), resource.NoObject{Name: "ConfigMap/owner-chain/late"}); !strings.HasPrefix(fmt.Sprint(err), "not deleted: ") {
		c.Errorf("error %v", err)
	}
	c.up()
}

func hooksThatOwnVolumesStay(c *chartTest) {
	c.write("templates/a.yaml", statefulSet("db, annotations: {helm.sh/hook: 'pre-install,pre-upgrade'}", "1Mi"),
		ifVersion(3, jobOf("seed, annotations: {helm.sh/hook: pre-upgrade}", "default")))
	c.up()
	before := c.get(statefulSet("db", ""))
	c.create(claimOf(ownedBy("data", before)))
	c.version(2)
	c.up()
	if c.get(statefulSet("db", "")).GetUID() != before.GetUID() {
		c.Error("the upgrade recreated the StatefulSet")
	}
	c.create(claimOf(ownedBy("seeded", c.create(jobOf("seed", "default")))))
	c.version(3)
	c.fails("PersistentVolumeClaim owner-hook/seeded; to keep the data, delete only the owner: clusterctl kubectl SPEC -- delete job seed --namespace owner-hook --cascade=orphan")
}

func subchartCRDsHoldTheRelease(c *chartTest) {
	const why = "might destroy all sites.sub.example.com custom resources"
	c.write("charts/crds/Chart.yaml", "{apiVersion: v2, name: crds, version: 1.0.0}")
	c.write("charts/crds/crds/a.yaml", crdOf("sub.example.com", ""))
	c.write("templates/a.yaml", configMap("'{{ .Release.Name }}'", valueV), hookOf("pre-delete", valueV))
	c.up()
	c.create(siteOf("sub.example.com/v1", "db"))
	c.addons.Charts[0].Name = "renamed"
	c.plans("create renamed", "create ConfigMap renamed")
	c.keeps("Release app", why)
	c.addons.Charts = nil
	c.plans()
	c.keeps("Release app", why)
	// An earlier version of clusterctl recorded no CRDs.
	_, err := c.api.CoreV1().ConfigMaps("kube-system").Patch(c.Context(), "clusterctl-objects", types.MergePatchType, []byte(`{"metadata": {"annotations": null}}`), metav1.PatchOptions{})
	noError(c.T, err)
	c.plans()
	c.keeps("Release app", why)
	client, _ := c.object(siteOf("sub.example.com/v1", "db"))
	noError(c.T, client.Delete(c.Context(), "db", metav1.DeleteOptions{}))
	c.up()
	c.holds("pre-delete", "1")
}

func cleanupHooksHoldTheRelease(c *chartTest) {
	c.write("templates/a.yaml", statefulSet("db", "1Mi"), jobOf("cleanup, annotations: {helm.sh/hook: post-delete}", "admin"))
	c.up()
	c.addons.Charts = nil
	c.plans()
	c.keeps("Release app", "might destroy the data of StatefulSet cleanup/db")
}

func formerSecretsStayHidden(c *chartTest) {
	const pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: app}\nspec: {serviceAccountName: app, containers: [{name: a, image: a, args: ['%s']}]}"
	c.write("templates/a.yaml", configMap("app", "{{ .Values.given }}"), "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: app}", fmt.Sprintf(pod, "{{ .Values.given }}"))
	c.secret, c.addons.Charts[0].SecretValues = "hunter2", map[string]string{"given": "GIVEN"}
	c.up()
	c.version(1) // The API server's error for the Pod has a diff with the live value.
	c.plans("update app", "update ConfigMap app", "update Pod app")
	c.fails("Pod former-secret/app: rejected by the API server: spec.containers: the existing object cannot be changed in this way; " +
		"revert the change, or delete the object so that \"up\" recreates it: clusterctl kubectl SPEC -- delete pod app --namespace former-secret")
	c.write("moved.yaml", configMap("app", "public"), fmt.Sprintf(pod, "public"))
	c.addons = spec.Addons{Manifests: []spec.Manifests{{Name: "app", Path: "moved.yaml", Namespace: c.namespace}}}
	c.plans("update ConfigMap app", "update Pod app", "delete Release app", "delete ServiceAccount app")
	c.fails("cannot be changed")

	c.create(secretOf("existing", "password: hunter2"))
	const lookup = `{{ $p := (lookup "v1" "Secret" .Release.Namespace "existing").data.password | b64dec }}`
	c.version(2)
	c.write("templates/a.yaml", lookup, configMap("app, labels: {a: '{{ $p }}!'}", ""))
	c.fails("Invalid metadata.labels (details hidden")
	c.write("templates/a.yaml", lookup, `{{ fail (printf "weak: %s" $p) }}`)
	c.fails("weak: ***")
}

func unservedVersionsDoNotBlock(c *chartTest) {
	crd := func(served bool) string {
		return strings.Replace(crdOf("old.example.com", "added: {type: integer}"), "versions: [", fmt.Sprintf("versions: [{name: v1beta1, served: %t, storage: false, schema: {openAPIV3Schema: {type: object}}}, ", served), 1)
	}
	c.write("crds/a.yaml", crd(true))
	c.write("templates/a.yaml", siteOf("old.example.com/v1beta1", "stays"), siteOf("old.example.com/v1beta1", "dropped"))
	c.up()
	before := c.get(siteOf("old.example.com/v1", "stays"))
	c.write("crds/a.yaml", crd(false))
	c.write("templates/a.yaml", siteOf("old.example.com/v1", "stays")+"\nadded: 1", configMap("app", valueV))
	c.up()
	client, _ := c.object(siteOf("old.example.com/v1", "stays"))
	if list, err := client.List(c.Context(), metav1.ListOptions{}); err != nil || len(list.Items) != 1 || list.Items[0].GetUID() != before.GetUID() {
		c.Errorf("objects %v, error %v", list, err)
	}
	c.write("crds/a.yaml", strings.Replace(crd(false), "name: v1,", "name: v2,", 1))
	c.fails("; revert the change; to drop a stored version, first migrate its objects and remove it from the CRD's status.storedVersions")
	crds, o := c.object(crd(false))
	noError(c.T, crds.Delete(c.Context(), o.GetName(), metav1.DeleteOptions{}))
	c.eventually(func() bool { return c.server.client(c.T).Serves(before) != nil })
	c.addons.Charts = nil
	c.up()
	c.history()
	c.holds("app", "")
}

func newerCRDsStay(c *chartTest) {
	const title = "CustomResourceDefinition sites.shared.example.com"
	older, newer := crdOf("shared.example.com", "size: {type: integer}"), crdOf("shared.example.com", "size: {type: integer}, auth: {type: string}")
	stays := func(why string) {
		c.Helper()
		c.up()
		if note := noteOf(c.facts()[title]); !strings.HasSuffix(note, why) || c.get(siteOf("shared.example.com/v1", "a")).Object["auth"] != "on" {
			c.Fatalf("note %q, want %q and the field auth", note, why)
		}
	}
	c.create(strings.Replace(newer, "metadata: {", "metadata: {annotations: {meta.helm.sh/release-name: gateway, meta.helm.sh/release-namespace: other}, ", 1))
	c.create("apiVersion: v1\nkind: Namespace\nmetadata: {name: foreign-crd}")
	c.create(siteOf("shared.example.com/v1", "a") + "\nauth: 'on'")
	c.write("crds/a.yaml", older)
	stays("it belongs to Helm release other/gateway")
	c.create(newer)
	stays("; to allow updates from the chart: clusterctl kubectl SPEC -- label customresourcedefinition sites.shared.example.com clusterctl/owned=true")
	c.create(strings.Replace(newer, "metadata: {", "metadata: {labels: {clusterctl/owned: 'true'}, ", 1))
	stays("the chart's copy lacks v1.auth")
	c.write("Chart.yaml", "{apiVersion: v2, name: app, version: 2.0.0}")
	c.plans("update "+title, "update app")
}

func rejectedUpgradesChangeNothing(c *chartTest) {
	c.write("templates/a.yaml", configMap("app", valueV), statefulSet("db", valueV+"Gi"), hookOf("pre-upgrade", valueV))
	c.up()
	c.version(2)
	c.fails("spec.volumeClaimTemplates")
	c.fails("; revert the change, or delete the StatefulSet without its pods and PVCs and run \"up\" again: clusterctl kubectl SPEC -- delete statefulset db --namespace immutable --cascade=orphan")
	c.holds("app", "1")
	c.holds("pre-upgrade", "")
	c.history("deployed")
	noError(c.T, c.api.AppsV1().StatefulSets(c.namespace).Delete(c.Context(), "db", metav1.DeleteOptions{}))
	c.up()

	c.addons = spec.Addons{Manifests: []spec.Manifests{{Name: "plain", Path: "plain.yaml", Namespace: c.namespace}}}
	c.write("plain.yaml", configMap("plain", "1"), claimOf("plain"))
	c.up()
	c.write("plain.yaml", configMap("plain", "2"), strings.Replace(claimOf("plain"), "ReadWriteOnce", "ReadWriteMany", 1))
	c.fails("spec.accessModes: field is immutable; revert the change, or give the object a new name and migrate its data")
	c.holds("plain", "1")
}

func rejectionsAreClassified(c *chartTest) {
	service := func(name, port string) string {
		return "apiVersion: v1\nkind: Service\nmetadata: {name: " + name + "}\nspec: {type: NodePort, ports: [{" + port + "}]}"
	}
	rejects := func(title string, cause resource.Cause, says string) {
		c.Helper()
		if f := c.facts()[title]; !f.Rejected || f.Cause != cause || !strings.HasSuffix(f.Detail+"; "+f.Remedy().String(), says) {
			c.Errorf("%s: %+v, want cause %d and %q", title, f, cause, says)
		}
	}
	c.write("templates/a.yaml", configMap("typo", "1")+"\ndta: {}", service("port", "port: 99999"), service("taken", "port: 80, nodePort: 30080"),
		"apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {serviceAccountName: missing, containers: [{name: a, image: a}]}")
	// The namespace does not exist yet.
	rejects("ConfigMap typo", resource.Invalid, ".dta: field not declared in schema; correct the chart's values, or use another version of the chart")
	if f := c.facts()["Pod a"]; f.Rejected {
		c.Errorf("admission was checked in another namespace: %+v", f)
	}
	c.fails("rejected by the API server")
	c.history()
	c.create(service("other", "port: 80, nodePort: 30080"))
	rejects("Service port", resource.Invalid, "")
	rejects("Service taken", resource.Allocated, "")
	rejects("Pod a", resource.Denied, "; revert the change, or change the rule that denies it")
	c.write("plain.yaml", configMap("UPPER", "1"))
	c.addons = spec.Addons{Manifests: []spec.Manifests{{Name: "plain", Path: "plain.yaml", Namespace: c.namespace}}}
	rejects("ConfigMap UPPER", resource.Invalid, "; correct the object in its manifest")
}

func noteOf(f resource.Fact) string { return remedy.Problem{Cause: f.Note, Steps: f.Remedy()}.String() }

func ignoredReplicasAreNoted(c *chartTest) {
	c.write("templates/a.yaml", statefulSet("db", "1Mi"))
	c.up()
	for _, step := range []struct{ replicas, note string }{
		{"3", "StatefulSet scaled/db keeps the replica count 3 that kubectl or an autoscaler set, so the add-on's count of 1 is ignored; " +
			"to use the add-on's count: clusterctl kubectl SPEC -- scale statefulset db --namespace scaled --replicas=1"},
		{"1", ""},
		{"0", "StatefulSet scaled/db has no replicas and will be scaled to the add-on's count of 1"},
	} {
		_, err := c.api.AppsV1().StatefulSets(c.namespace).Patch(c.Context(), "db", types.MergePatchType, []byte(`{"spec": {"replicas": `+step.replicas+`}}`), metav1.PatchOptions{}, "scale")
		noError(c.T, err)
		if got := noteOf(c.facts()["StatefulSet db"]); got != step.note {
			c.Errorf("note %q, want %q", got, step.note)
		}
	}
}

// ownWebhooksAreAwaited serves the chart's webhook with the first certificate that the chart generates, as a pod would.
func ownWebhooksAreAwaited(c *chartTest) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	noError(c.T, err)
	var certificate atomic.Pointer[tls.Certificate]
	var refusals atomic.Int32 // connections that fail before the webhook is ready
	server := &http.Server{ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if json.NewDecoder(r.Body).Decode(&review) == nil {
			review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
			_ = json.NewEncoder(w).Encode(review)
		}
	})}
	config := &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if refusals.Add(-1) >= 0 {
			return nil, errors.New("not ready")
		}
		return certificate.Load(), nil
	}}
	go func() { _ = server.Serve(tls.NewListener(listener, config)) }()
	c.Cleanup(func() { _ = server.Close() })
	refusals.Store(math.MaxInt32)

	c.write("crds/a.yaml", crdOf("hook.example.com", "v: {type: string}"))
	c.write("templates/a.yaml", `{{ $ca := genCA "ca" 1 }}{{ $cert := genSignedCert "hook" (list "127.0.0.1") nil 1 $ca }}`,
		"apiVersion: v1\nkind: Secret\nmetadata: {name: tls}\ndata: {crt: {{ b64enc $cert.Cert }}, key: {{ b64enc $cert.Key }} }",
		`apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: hook}
webhooks:
- name: sites.hook.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {url: "https://`+listener.Addr().String()+`", caBundle: {{ b64enc $ca.Cert }} }
  rules: [{apiGroups: [hook.example.com], apiVersions: [v1], resources: [sites], operations: [CREATE, UPDATE]}]`,
		siteOf("hook.example.com/v1", "a")+"\nv: '"+valueV+"'",
		siteOf("hook.example.com/v1", "b, annotations: {helm.sh/hook: post-install}"))
	c.create(crdOf("hook.example.com", "v: {type: string}"))
	c.create("apiVersion: v1\nkind: Namespace\nmetadata: {name: webhook}")
	c.create(`apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: hook}
webhooks:
- {name: sites.hook.example.com, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {url: "https://` + listener.Addr().String() + `"},
  rules: [{apiGroups: [hook.example.com], apiVersions: [v1], resources: [sites], operations: [CREATE, UPDATE]}]}`)
	sites, probe := c.object(siteOf("hook.example.com/v1", "probe"))
	c.eventually(func() bool { // The API server loads webhooks asynchronously, so the first install could get past a new one.
		_, err := sites.Create(c.Context(), probe, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return kube.UnreachableWebhook(err, []string{"sites.hook.example.com"}) != nil
	})
	c.addons.Charts[0].Timeout = "1s"
	c.fails("; check the webhook's pods, and restart them if they serve an old certificate: clusterctl kubectl SPEC -- get pods --namespace webhook; if they need more time, raise the chart's timeout")
	first, err := tls.X509KeyPair([]byte(c.secretKey("tls", "crt")), []byte(c.secretKey("tls", "key")))
	noError(c.T, err)
	certificate.Store(&first)
	refusals.Store(4) // The dry runs take at most three.
	for v := 2; v <= 3; v++ {
		c.version(v)
		c.addons.Charts[0].Timeout = "30s"
		c.up()
	}
	c.history("failed", "superseded", "deployed")
}

func (c *chartTest) eventually(holds func() bool) {
	c.Helper()
	noError(c.T, wait.PollUntilContextTimeout(c.Context(), 100*time.Millisecond, time.Minute, true, func(context.Context) (bool, error) { return holds(), nil }))
}
