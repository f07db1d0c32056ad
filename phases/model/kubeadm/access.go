package kubeadm

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	apiserverv1 "k8s.io/apiserver/pkg/apis/apiserver/v1"
	"k8s.io/client-go/tools/clientcmd"
	podsecurityv1 "k8s.io/pod-security-admission/admission/api/v1"
	"sigs.k8s.io/yaml"

	"clusterctl/components/kubernetes"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// authentication translates the OIDC flags, the AuthenticationConfiguration and the token webhook.
func (t *translation) authentication(p *pod) {
	a := &t.out.Authentication
	a.Anonymous = "all"
	if p.flags["oidc-issuer-url"] != "" {
		a.JWT = []spec.JWT{t.oidc(p)}
	}
	if text := t.configFile(p, "authentication-config"); text != nil {
		t.unsupported(p, "authentication-config", authenticationConfig(text, a))
	}
	if config := t.webhookConfig(p, "authentication-token-webhook-config-file"); config != nil {
		a.Webhook = &spec.TokenWebhook{ConfigPath: t.save("token-webhook.kubeconfig", config), CacheTTL: p.flags.take("authentication-token-webhook-cache-ttl")}
		delete(p.flags, "authentication-token-webhook-version")
	}
	if n := t.cluster.BootstrapTokens; n > 0 {
		t.warn(nil, remedy.Do("add future nodes to the spec instead"), "bootstrap tokens (%d) stop working, and with them \"kubeadm join\"", n)
	}
}

// oidc gives the flags the meaning that they have in kubernetes, pkg/kubeapiserver/options/authentication.go.
func (t *translation) oidc(p *pod) spec.JWT {
	f := p.flags
	jwt := spec.JWT{Issuer: spec.Issuer{URL: f.take("oidc-issuer-url"), Audiences: []string{f.take("oidc-client-id")}}}
	if ca := t.configFile(p, "oidc-ca-file"); ca != nil {
		jwt.Issuer.CAPath = t.save("oidc-ca.crt", ca)
	}
	user := spec.Mapping{Claim: cmp.Or(f.take("oidc-username-claim"), "sub"), Prefix: f.take("oidc-username-prefix")}
	switch {
	case user.Prefix == "-":
		user.Prefix = ""
	case user.Prefix == "" && user.Claim != "email":
		user.Prefix = jwt.Issuer.URL + "#"
	}
	jwt.ClaimMappings.Username = user
	if claim, prefix := f.take("oidc-groups-claim"), f.take("oidc-groups-prefix"); claim != "" {
		jwt.ClaimMappings.Groups = spec.Mapping{Claim: claim, Prefix: prefix}
	}
	for pair := range strings.SplitSeq(f.take("oidc-required-claim"), ",") {
		if claim, value, ok := strings.Cut(pair, "="); ok {
			jwt.ClaimValidationRules = append(jwt.ClaimValidationRules, spec.ClaimRule{Claim: claim, RequiredValue: value})
		}
	}
	delete(f, "oidc-signing-algs") // An AuthenticationConfiguration accepts every asymmetric algorithm.
	return jwt
}

func authenticationConfig(text []byte, into *spec.Authentication) error {
	var config struct {
		APIVersion string                           `json:"apiVersion"`
		Kind       string                           `json:"kind"`
		JWT        []spec.JWT                       `json:"jwt"`
		Anonymous  *apiserverv1.AnonymousAuthConfig `json:"anonymous"`
	}
	if err := yaml.UnmarshalStrict(text, &config); err != nil {
		return err
	}
	into.JWT = config.JWT
	if config.Anonymous == nil || config.Anonymous.Enabled && len(config.Anonymous.Conditions) == 0 {
		return nil
	}
	into.Anonymous = ""
	var paths []string
	for _, c := range config.Anonymous.Conditions {
		paths = append(paths, c.Path)
	}
	// Only "kubeadm join" reads cluster-info without credentials.
	known := []string{"/healthz", "/livez", "/readyz", "/api/v1/namespaces/kube-public/configmaps/cluster-info"}
	if !slices.Contains(paths, "/readyz") || slices.ContainsFunc(paths, func(path string) bool { return !slices.Contains(known, path) }) {
		return errors.New("anonymous requests must be allowed on all paths, or on the health endpoints only")
	}
	return nil
}

// webhookConfig returns the kubeconfig that a flag names, with the files that it references embedded.
func (t *translation) webhookConfig(p *pod, flag string) []byte {
	name := p.flags[flag]
	text := t.configFile(p, flag)
	if text == nil {
		return nil
	}
	config, err := clientcmd.Load(text)
	if err != nil {
		t.unsupported(p, flag, errors.New("it is not a kubeconfig"))
		return nil
	}
	embed := func(file *string, data *[]byte) {
		if content := p.file(beside(name, *file)); len(content) > 0 {
			*file, *data = "", content
		}
	}
	for _, c := range config.Clusters {
		embed(&c.CertificateAuthority, &c.CertificateAuthorityData)
	}
	for _, user := range config.AuthInfos {
		if file := beside(name, user.ClientCertificate); !Expiration(p.file(file)).IsZero() {
			t.warn(nil, remedy.Do("replace the copy before it expires"), "the spec has a copy of %s for --%s, which nothing renews; it expires on %s", p.onHost(file), flag, Expiration(p.file(file)).Format(time.DateOnly))
		}
		embed(&user.ClientCertificate, &user.ClientCertificateData)
		embed(&user.ClientKey, &user.ClientKeyData)
	}
	text, err = clientcmd.Write(*config)
	t.unsupported(p, flag, err)
	return []byte(t.toHost(p, string(text)))
}

func admissionConfig(text []byte) (config apiserverv1.AdmissionConfiguration, err error) {
	err = yaml.Unmarshal(text, &config)
	return config, err
}

// admission keeps the cluster's plugins, and turns off those that only clusterctl turns on.
func (t *translation) admission(p *pod) {
	const flag = "admission-control-config-file"
	list := func(name string) []string {
		return strings.FieldsFunc(p.flags.take(name), func(r rune) bool { return r == ',' })
	}
	enabled, disabled := list("enable-admission-plugins"), list("disable-admission-plugins")
	for _, plugin := range []string{"DenyServiceExternalIPs", "EventRateLimit"} {
		if !slices.Contains(enabled, plugin) && !slices.Contains(disabled, plugin) {
			disabled = append(disabled, plugin)
		}
	}
	enabled = slices.DeleteFunc(enabled, func(plugin string) bool { return plugin == "NodeRestriction" })
	if len(enabled) > 0 {
		p.flags["enable-admission-plugins"] = "NodeRestriction," + strings.Join(enabled, ",")
	}
	// The level "privileged" allows what a disabled PodSecurity plugin allows.
	if kept := slices.DeleteFunc(slices.Clone(disabled), func(plugin string) bool { return plugin == "PodSecurity" }); len(kept) > 0 {
		p.flags["disable-admission-plugins"] = strings.Join(kept, ",")
	}
	t.out.Kubernetes.PodSecurity = "privileged"

	name := p.flags[flag]
	config, err := admissionConfig(t.configFile(p, flag))
	t.unsupported(p, flag, err)
	var others []apiserverv1.AdmissionPluginConfiguration
	for _, plugin := range config.Plugins {
		if plugin.Configuration == nil {
			raw, err := yaml.YAMLToJSON(p.file(beside(name, plugin.Path)))
			t.unsupported(p, flag, err)
			plugin.Path, plugin.Configuration = "", &runtime.Unknown{Raw: raw}
		}
		offByDefault := slices.Contains([]string{"ImagePolicyWebhook", "PodNodeSelector", "PodTolerationRestriction"}, plugin.Name)
		switch {
		case slices.Contains(disabled, plugin.Name), offByDefault && !slices.Contains(enabled, plugin.Name): // Its configuration has no effect.
		case plugin.Name == "PodSecurity":
			t.unsupported(p, flag, t.podSecurity(plugin.Configuration.Raw))
		default:
			others = append(others, plugin)
		}
	}
	if len(others) > 0 {
		config.APIVersion, config.Plugins = apiserverv1.SchemeGroupVersion.String(), others
		text, err := yaml.Marshal(config)
		t.unsupported(p, flag, cmp.Or(err, kubernetes.CheckAdmissionConfig(text)))
		t.out.Kubernetes.AdmissionConfigPath = t.save("admission.yaml", []byte(t.toHost(p, string(text))))
	}
}

func (t *translation) podSecurity(raw []byte) error {
	var config podsecurityv1.PodSecurityConfiguration
	if err := json.Unmarshal(raw, &config); err != nil {
		return err
	}
	k, exempt := &t.out.Kubernetes, config.Exemptions
	k.PodSecurity = cmp.Or(config.Defaults.Enforce, "privileged")
	k.PodSecurityExemptions = spec.PodSecurityExemptions{Namespaces: exempt.Namespaces, Usernames: exempt.Usernames, RuntimeClasses: exempt.RuntimeClasses}
	if k.PodSecurity != "privileged" && !slices.Contains(exempt.Namespaces, metav1.NamespaceSystem) {
		t.warn(nil, nil, "Pod Security will exempt the namespace %s", metav1.NamespaceSystem)
	}
	if d := config.Defaults; cmp.Or(d.Audit, "restricted") != "restricted" || cmp.Or(d.Warn, "restricted") != "restricted" {
		t.warn(nil, nil, "Pod Security will audit and warn at the level restricted instead of %s and %s", cmp.Or(d.Audit, "privileged"), cmp.Or(d.Warn, "privileged"))
	}
	if pinned := cmp.Or(config.Defaults.EnforceVersion, "latest"); pinned != "latest" {
		t.warn(nil, remedy.Do("to keep the version, label the namespaces with pod-security.kubernetes.io/enforce-version"), "Pod Security will enforce the latest standard instead of %s", pinned)
	}
	return nil
}
