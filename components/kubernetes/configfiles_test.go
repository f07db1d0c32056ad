package kubernetes

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

const (
	schedulerHeader = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n"
	admissionHeader = "apiVersion: apiserver.config.k8s.io/v1\nkind: AdmissionConfiguration\n"
	eventLimits     = "apiVersion: eventratelimit.admission.k8s.io/v1alpha1, kind: Configuration, limits: "
)

// expectErrors checks each text. An empty expectation means that the text is valid.
func expectErrors(t *testing.T, check func([]byte) error, cases map[string]string) {
	t.Helper()
	for text, want := range cases {
		if err := check([]byte(text)); want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s\ngot %v, want %q", text, err, want)
		}
	}
}

func TestSchedulerConfigValidation(t *testing.T) {
	const h = schedulerHeader
	expectErrors(t, CheckSchedulerConfig, map[string]string{
		"# comment\n---\n" + h + "---\n": "",
		h + "clientConnection: {kubeconfig: /etc/kubernetes/scheduler.conf}\nleaderElection: {leaderElect: true}":    "",
		h + "profiles: [{pluginConfig: [{name: NodeResourcesFit, args: {scoringStrategy: {type: MostAllocated}}}]}]": "",
		h + "profiles: [{schedulerName: default-scheduler}, {schedulerName: packed}]":                                "",
		h + "profiles: [{schedulerName: packed}]":                                                                    "never be scheduled; add a profile with schedulerName: default-scheduler",
		h + "profiles: [{pluginConfig: [{name: NodeResourcesFit, args: {scoring: {}}}]}]":                            `unknown field "scoring"`,
		h + "profile: []":                                `unknown field "profile"`,
		h + "parallelism: many":                          "parallelism",
		h + "clientConnection: {kubeconfig: /etc/other}": "managed by clusterctl; remove the kubeconfig path from the file",
		h + "leaderElection: {leaderElect: false}":       "leaderElection is managed by clusterctl",
		h + "leaderElection: {leaseDuration: 1m}":        "; remove it from the file, and set any lease durations in spec.kubernetes.schedulerArgs",
		h + "---\n" + h:                                  "only one YAML document",
		strings.Replace(h, "/v1", "/v1beta3", 1):         "expected apiVersion kubescheduler.config.k8s.io/v1 and kind KubeSchedulerConfiguration",
		"- a":                                            "invalid KubeSchedulerConfiguration",
	})
}

func TestAdmissionConfigValidation(t *testing.T) {
	plugin := func(name, config string) string {
		return admissionHeader + "plugins:\n- {name: " + name + ", configuration: {" + config + "}}\n"
	}
	const api, tolerations = "apiVersion: apiserver.config.k8s.io/v1, kind: ", "apiVersion: podtolerationrestriction.admission.k8s.io/v1alpha1, kind: Configuration, "
	expectErrors(t, CheckAdmissionConfig, map[string]string{
		plugin("EventRateLimit", eventLimits+"[{type: Server, qps: 1, burst: 1}]"):                                    "",
		plugin("EventRateLimit", eventLimits+"[{type: Node, qps: 1, burst: 1}]"):                                      "plugins[0] (EventRateLimit): limits[0].type must be",
		plugin("EventRateLimit", eventLimits+"[{type: User, qps: 1}]"):                                                "qps and burst must be positive",
		plugin("EventRateLimit", "limits: []"):                                                                        "expected apiVersion eventratelimit.admission.k8s.io/v1alpha1",
		plugin("ResourceQuota", api+"ResourceQuotaConfiguration, limitedResources: [{resource: pods}]"):               "",
		plugin("ResourceQuota", api+"ResourceQuotaConfiguration, limitedResources: [{}]"):                             "limitedResources[0].resource is required",
		plugin("ResourceQuota", api+"ResourceQuotaConfiguration, limited: []"):                                        `unknown field "limited"`,
		plugin("MutatingAdmissionWebhook", api+"WebhookAdmissionConfiguration, kubeConfigFile: /etc/a"):               "",
		plugin("ValidatingAdmissionWebhook", api+"WebhookAdmissionConfiguration, kubeConfigFile: a"):                  "kubeConfigFile must be an absolute path",
		plugin("ValidatingAdmissionPolicy", api+"ValidatingAdmissionPolicyConfiguration, staticManifestsDir: /etc/a"): "",
		plugin("MutatingAdmissionPolicy", api+"MutatingAdmissionPolicyConfiguration, staticManifestsDir: a"):          "staticManifestsDir must be an absolute path",
		plugin("ImagePolicyWebhook", "imagePolicy: {kubeConfigFile: /etc/a, allowTTL: 50, denyTTL: -1}"):              "",
		plugin("ImagePolicyWebhook", "imagePolicy: {kubeConfigFile: /etc/a, allowTTL: 1801}"):                         "from -1 to 1800 seconds",

		plugin("ImagePolicyWebhook", ""):                                                     "kubeConfigFile is required",
		plugin("PodNodeSelector", "podNodeSelectorPluginConfig: {shop: tier=web}"):           "",
		plugin("PodNodeSelector", "podNodeSelectorPluginConfig: {shop: tier}"):               "podNodeSelectorPluginConfig.shop: invalid selector",
		plugin("PodTolerationRestriction", tolerations+"whitelist: [{operator: Exists}]"):    "",
		plugin("PodTolerationRestriction", tolerations+"default: [{key: a, effect: Never}]"): "effect must be",
		plugin("PodSecurity", ""):      "; set spec.kubernetes.podSecurity and spec.kubernetes.podSecurityExemptions instead",
		plugin("AlwaysPullImages", ""): "must be an admission plugin that takes a configuration: EventRateLimit, ",
		plugin("PodNodeSelector", "") + "- {name: PodNodeSelector, configuration: {}}": "plugins[1] (PodNodeSelector): the plugin is listed twice",
		admissionHeader + "plugins: [{name: ResourceQuota, path: q.yaml}]":             `path is not supported; embed the content of q.yaml under "configuration"`,
		admissionHeader + "plugins: [{name: ResourceQuota}]":                           "configuration is required",
		admissionHeader + "plugin: []":                                                 `unknown field "plugin"`,
	})
}

func TestAdmissionConfigIsMergedAndEnabled(t *testing.T) {
	n := node(t, inventory.ControlPlane, func(s *spec.Cluster) { s.Spec.Kubernetes.AdmissionConfigPath = "a" })
	n.Texts = components.Texts{{Path: "a"}: []byte(admissionHeader + "plugins:\n" +
		"- {name: EventRateLimit, configuration: {" + eventLimits + "[{type: Server, qps: 7, burst: 9000000}]}}\n" +
		"- {name: PodNodeSelector, configuration: {podNodeSelectorPluginConfig: {shop: tier=web}}}\n")}
	file, err := admissionFile(n)
	if err != nil {
		t.Fatal(err)
	}
	for part, want := range map[string]int{"name: PodSecurity\n": 1, "name: EventRateLimit\n": 1, "burst: 9000000\n": 1, "shop: tier=web\n": 1, "type: Namespace": 0} {
		if got := strings.Count(string(file.Content), part); got != want {
			t.Errorf("%q occurs %d times, want %d:\n%s", part, got, want, file.Content)
		}
	}
	if args := APIServerArgs(n); !slices.Contains(args, "--enable-admission-plugins=NodeRestriction,DenyServiceExternalIPs,EventRateLimit,PodNodeSelector") {
		t.Errorf("arguments: %v", args)
	}
	n.Spec.Spec.Kubernetes.APIServerArgs = map[string]string{"disable-admission-plugins": "PodNodeSelector"}
	if _, err := admissionFile(n); err == nil || !strings.Contains(err.Error(), "; remove the plugin from the file or from the flag") {
		t.Errorf("a disabled plugin: %v", err)
	}
}

func TestSchedulerConfigGetsKubeconfigAndHidesKeys(t *testing.T) {
	n := node(t, inventory.ControlPlane, func(s *spec.Cluster) { s.Spec.Kubernetes.SchedulerConfigPath = "s" })
	for text, secret := range map[string]bool{
		"clientConnection:\n": false,
		"clientConnection: {qps: 7}\nextenders: [{urlPrefix: 'https://e.example', tlsConfig: {keyData: a2V5}}]\n": true,
	} {
		n.Texts = components.Texts{{Path: "s"}: []byte(schedulerHeader + text)}
		files, err := schedulerFiles(n)
		if err != nil {
			t.Fatal(err)
		}
		file := files[0].(resource.File)
		if content := string(file.Content); file.Secret != secret || !strings.Contains(content, "kubeconfig: "+schedulerConf) || !strings.Contains(content, "enableProfiling: false") {
			t.Errorf("secret %v, content:\n%s", file.Secret, content)
		}
		if portable, err := PortableSchedulerConfig(n); err != nil || strings.Contains(string(portable), "a2V5") || strings.Contains(string(portable), "kubeconfig") {
			t.Errorf("%v, portable form:\n%s", err, portable)
		}
	}
	n.Texts = components.Texts{{Path: "s"}: []byte(schedulerHeader + "enableProfiling: true")}
	if args := SchedulerArgs(n); !slices.Contains(args, "--config="+schedulerConfigPath) || !slices.Contains(args, "--profiling=true") {
		t.Errorf("arguments: %v", args)
	}
}

func TestAuditWebhookKubeconfigIsSecret(t *testing.T) {
	n := node(t, inventory.ControlPlane, func(s *spec.Cluster) { s.Spec.Kubernetes.AuditWebhook = &spec.AuditWebhook{ConfigPath: "w"} })
	files, err := auditWebhookFiles(n)
	if err != nil || len(files) != 1 || !files[0].(resource.File).Secret {
		t.Errorf("files %v, error %v", files, err)
	}
	if unused := UnusedConfigFiles(n.Spec, "a"); len(unused) != 1 || unused[0].Key().Name != schedulerConfigPath {
		t.Errorf("unused files: %v", unused)
	}
}
