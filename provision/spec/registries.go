package spec

import (
	"fmt"
	"iter"
	"net/url"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// Registry configures image pulls for one registry.
type Registry struct {
	// Registry host in image names, such as docker.io or registry.corp.example:5000. "*" matches all unlisted registries.
	Name string `json:"name"`
	// Servers to try, in order. List mirrors, or the registry itself if it needs a CA or credentials.
	Servers []RegistryServer `json:"servers"`
	// Do not fall back to the registry itself if no listed server has the image.
	ServersOnly bool `json:"serversOnly,omitempty"`
}

// RegistryServer is a registry or mirror endpoint.
type RegistryServer struct {
	// Server URL, such as https://mirror.corp.example. A path is used as the API root, as in https://harbor.corp.example/v2/dockerhub.
	URL string `json:"url" jsonschema:"pattern=^https?://[^ ?#@]+$"`
	// PEM CA certificate that verifies the server. Relative to the spec file. Default: the host's trust store.
	CAPath string `json:"caPath,omitempty"`
	// Credentials for the server.
	Credentials *Credentials `json:"credentials,omitempty"`
	// Whether pulls from this server use the proxy. Default: mirrors bypass host.imageProxy, and the registry itself does not. host.noProxy takes precedence.
	UseProxy *bool `json:"useProxy,omitempty"`
}

// Credentials are a user name and the source of a password.
type Credentials struct {
	// Name of the user.
	Username string `json:"username"`
	// Environment variable that holds the password. It must be set for every command that inspects or changes hosts.
	PasswordVariable string `json:"passwordVariable,omitempty" sensitive:"secret"`
	// File that contains only the password. Relative to the spec file.
	PasswordPath string `json:"passwordPath,omitempty" sensitive:"secret"`
}

// RuntimeClass is an additional container runtime that pods select with runtimeClassName.
type RuntimeClass struct {
	// Name of the class.
	Name string `json:"name" jsonschema:"pattern=^[a-z0-9]([-a-z0-9]*[a-z0-9])?$,maxLength=63"`
	// Runtime type in containerd, such as io.containerd.runsc.v1 (gVisor) or io.containerd.kata.v2. The shim binary must be on the host's PATH. Default io.containerd.runc.v2.
	Type string `json:"type,omitempty" jsonschema:"default=io.containerd.runc.v2"`
	// Binary to run instead of runc, such as /usr/bin/nvidia-container-runtime.
	BinaryPath string `json:"binaryPath,omitempty" jsonschema:"pattern=^/[^ ]+$"`
	// Labels of the nodes that provide this runtime. Pods of this class are scheduled only there. Must not be empty if set.
	NodeSelector map[string]string `json:"nodeSelector,omitempty" omitted:"schedule the pods on any node"`
}

// Elsewhere is a text that the spec needs and does not hold: in a file, or in an environment variable.
type Elsewhere struct{ Path, Variable string }

// Elsewhere yields all such texts with the fields that name them.
func (c *Cluster) Elsewhere() iter.Seq2[Elsewhere, *field.Path] {
	return func(yield func(Elsewhere, *field.Path) bool) {
		for _, e := range c.texts() {
			if e.text != (Elsewhere{}) && !yield(e.text, e.field) {
				return
			}
		}
	}
}

type namedText struct {
	text  Elsewhere
	field *field.Path
}

func (c *Cluster) texts() []namedText {
	var out []namedText
	file := func(path string, field *field.Path) { out = append(out, namedText{Elsewhere{Path: path}, field}) }
	file(c.Spec.Kubernetes.AuditPolicyPath, at("kubernetes", "auditPolicyPath"))
	file(c.Spec.Kubernetes.AdmissionConfigPath, at("kubernetes", "admissionConfigPath"))
	file(c.Spec.Kubernetes.SchedulerConfigPath, at("kubernetes", "schedulerConfigPath"))
	if w := c.Spec.Kubernetes.AuditWebhook; w != nil {
		file(w.ConfigPath, at("kubernetes", "auditWebhook", "configPath"))
		file(w.CAPath, at("kubernetes", "auditWebhook", "caPath"))
	}
	if u := c.Spec.Etcd.BackupUpload; u != nil {
		file(u.SecretAccessKeyPath, at("etcd", "backupUpload", "secretAccessKeyPath"))
	}
	if b := c.Spec.Etcd.BackupBucket; b != nil {
		file(b.CAPath, at("etcd", "backupBucket", "caPath"))
	}
	for i, j := range c.Spec.Authentication.JWT {
		file(j.Issuer.CertificateAuthorityPath, at("authentication", "jwt").Index(i).Child("issuer", "certificateAuthorityPath"))
		file(j.Issuer.CAPath, at("authentication", "jwt").Index(i).Child("issuer", "caPath"))
	}
	if w := c.Spec.Authentication.Webhook; w != nil {
		file(w.ConfigPath, at("authentication", "webhook", "configPath"))
		file(w.CAPath, at("authentication", "webhook", "caPath"))
	}
	for i, w := range c.Spec.Authorization.Webhooks {
		file(w.ConfigPath, at("authorization", "webhooks").Index(i).Child("configPath"))
		file(w.CAPath, at("authorization", "webhooks").Index(i).Child("caPath"))
	}
	out = append(out, c.hostSources()...)
	file(c.Spec.Host.ImageProxyCAPath, at("host", "imageProxyCAPath"))
	if a := c.Spec.Provider.AWS; a != nil {
		for i, e := range a.CloudController.Endpoints {
			file(e.CAPath, at("provider", "aws", "cloudController", "endpoints").Index(i).Child("caPath"))
		}
	}
	if e := c.Spec.Etcd.External; e != nil {
		file(e.CAFile, at("etcd", "external", "caFile"))
		file(e.CertFile, at("etcd", "external", "certFile"))
		file(e.KeyFile, at("etcd", "external", "keyFile"))
	}
	for i, r := range c.Spec.Registries {
		for n, s := range r.Servers {
			server := at("registries").Index(i).Child("servers").Index(n)
			file(s.CAPath, server.Child("caPath"))
			if s.Credentials != nil {
				out = append(out, namedText{s.Credentials.Password(), server.Child("credentials")})
			}
		}
	}
	return out
}

// Password says where the password is.
func (c *Credentials) Password() Elsewhere { return Elsewhere{c.PasswordPath, c.PasswordVariable} }

// AnyRegistry is the name of those that have no entry of their own.
const AnyRegistry = "*"

// checkBundleSource: somebody vouches for what will run on all hosts.
func (v *validator) checkBundleSource() {
	b := v.c.Spec.Bundle
	if b == nil {
		return
	}
	place, ok := strings.CutPrefix(b.Registry, "oci://")
	if hasCredentials(b.Registry) {
		v.add(at("bundle", "registry"), "must not contain credentials", remedy.Do("remove the part before the @, and log in with \"docker login\""))
	} else if _, name, named := strings.Cut(place, "/"); !ok || !named || name == "" || strings.ContainsAny(name, "@: ") {
		v.add(at("bundle", "registry"), fmt.Sprintf("must be oci://registry/name, got %q", b.Registry), remedy.Do("use a value such as oci://registry.example.com/bundles, without a tag (the tag is always the Kubernetes version)"))
	}
	if (b.KeyPath == "") == (b.Digest == "") {
		v.add(at("bundle"), "requires exactly one of keyPath and digest", remedy.Do("set keyPath to the public key that verifies the bundle, or set digest to the value that \"bundle push\" prints"))
	}
}

// checkRegistries: names are what images' names begin with, and passwords are elsewhere.
func (v *validator) checkRegistries() {
	if proxy := v.c.Spec.Host.ImageProxy; proxy != "" {
		v.checkURL(at("host", "imageProxy"), proxy, "http", "https")
	}
	if p := &v.c.Spec.Provider; p.Cloud() != nil && p.Cloud().APIProxy != "" {
		v.checkURL(at("provider", p.names()[0], "apiProxy"), p.Cloud().APIProxy, "http", "https")
	}
	v.checkNoProxy()
	names := v.distinct()
	for i, r := range v.c.Spec.Registries {
		entry := at("registries").Index(i)
		names.add(r.Name, entry.Child("name"), "the registry %s")
		if u, err := url.Parse("https://" + r.Name); r.Name != AnyRegistry && (err != nil || u.Host != r.Name || r.Name == "") {
			var suggestion remedy.Steps
			if err == nil && u.Host != "" && !strings.Contains(r.Name, "://") {
				suggestion = remedy.Do("write %s", u.Host)
			}
			v.add(entry.Child("name"), fmt.Sprintf("must be a host, with or without port, got %q", r.Name), suggestion)
		}
		if len(r.Servers) == 0 {
			v.add(entry.Child("servers"), "must list at least one server", nil)
		}
		servers := v.distinct()
		for n, s := range r.Servers {
			at := entry.Child("servers").Index(n)
			v.checkURL(at.Child("url"), s.URL, "https", "http")
			servers.add(strings.TrimSuffix(s.URL, "/"), at.Child("url"), "the server %s")
			if s.Credentials != nil {
				v.checkCredentials(at.Child("credentials"), *s.Credentials)
			}
		}
	}
}

// checkURL: a server without user and password. The text is not shown: it may hold one.
func (v *validator) checkURL(path *field.Path, text string, schemes ...string) {
	u, err := url.Parse(text)
	switch {
	case err == nil && (u.User != nil || strings.Contains(u.Fragment, "@")), err != nil && hasCredentials(text):
		v.add(path, "must not contain credentials", remedy.Do("remove the part before the @"))
	case err != nil && slices.Contains(schemes, strings.Split(text, "://")[0]):
		v.add(path, "must be a URL with a valid host, port and path", nil)
	case err != nil || u.Hostname() == "" || !slices.Contains(schemes, u.Scheme):
		v.add(path, "must be a URL that begins with "+strings.Join(schemes, ":// or ")+"://", nil)
	case u.RawQuery != "" || u.Fragment != "":
		v.add(path, "must not have a query or fragment", remedy.Do("remove everything from the first ? or #"))
	}
}

// hasCredentials reports whether an address has an @ that does not introduce a digest.
func hasCredentials(address string) bool {
	return strings.Count(address, "@") > strings.Count(address, "@sha256:")
}

func (v *validator) checkCredentials(path *field.Path, c Credentials) {
	switch {
	case (c.PasswordVariable == "") == (c.PasswordPath == ""):
		v.add(path, "requires exactly one password source", remedy.Do("set passwordVariable or passwordPath"))
	case c.PasswordVariable != "" && !variableName.MatchString(c.PasswordVariable):
		v.add(path.Child("passwordVariable"), "is not a valid environment variable name", remedy.Do("specify the variable's name, not the password"))
	}
	if c.Username == "" || strings.Contains(c.Username, ":") {
		v.add(path.Child("username"), "must be a name without a colon", nil)
	}
}

// checkRuntimeClasses: runc has a name of its own.
func (v *validator) checkRuntimeClasses() {
	names := v.distinct()
	for i, r := range v.c.Spec.RuntimeClasses {
		path := at("runtimeClasses").Index(i)
		names.add(r.Name, path.Child("name"), "the runtime class %s")
		v.checkLabel(path.Child("name"), r.Name)
		if r.Name == "runc" {
			v.add(path.Child("name"), "the name \"runc\" is reserved for the default runtime", remedy.Do("choose another name"))
		}
		if r.BinaryPath != "" && r.Type != RuncShim {
			v.add(path.Child("binaryPath"), "works only with the default runtime type, "+RuncShim, remedy.Do("remove either binaryPath or \"type: %s\"", r.Type))
		}
	}
}

// Program is what hosts must have for the class beside the cluster's own programs: a path, or a name on their PATH
// (containerd, pkg/shim: BinaryName); empty: nothing.
func (r RuntimeClass) Program() string {
	if r.Type == RuncShim {
		return r.BinaryPath
	}
	if path.IsAbs(r.Type) {
		return r.Type
	}
	words := strings.Split(r.Type, ".")
	return "containerd-shim-" + strings.Join(words[max(0, len(words)-2):], "-")
}

// RuncShim is containerd's name of the shim that starts runc, or a program that is called like it.
const RuncShim = "io.containerd.runc.v2"

// TestsImagePulls reports whether a change of the registries or the image proxy is tested on one host first.
func (c *Cluster) TestsImagePulls() bool {
	return c.Spec.UpgradePolicy.TestImagePulls == nil || *c.Spec.UpgradePolicy.TestImagePulls
}
