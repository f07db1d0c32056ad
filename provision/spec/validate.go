package spec

import (
	"fmt"
	"net/url"
	"reflect"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// validator checks a spec that has been read, normalised and completed.
type validator struct {
	c        *Cluster
	read     *reader
	problems []Problem
}

// validate gives everything that is wrong beyond what the reader reported.
func (v *validator) validate() []Problem {
	if v.checkHostCount(); len(v.problems) > 0 { // The other checks cost time for each host.
		return v.problems
	}
	v.checkKubernetes()
	v.checkPoolVersions()
	v.checkArguments()
	v.checkControlPlaneFiles()
	v.checkKubeletConfigs()
	v.checkHostConfigs()
	v.checkPodSecurityExemptions()
	v.checkNames()
	v.checkProvider()
	v.checkSSH()
	v.checkSSHCloudController()
	v.checkServiceAccountIssuer()
	v.checkAWS()
	v.checkGCP()
	v.checkVSphere()
	v.checkNetwork()
	v.checkAddresses()
	v.checkEndpoint()
	v.checkVirtualIP()
	v.checkNodes()
	v.checkAutoscaling()
	v.checkAddons()
	v.checkAddonPods()
	v.checkEtcdInheritance()
	v.checkAuthentication()
	v.checkRoles()
	v.checkScopes()
	v.checkBundleSource()
	v.checkRegistries()
	v.checkRuntimeClasses()
	v.checkEtcd()
	v.checkEtcdHosts()
	v.checkBackupUpload()
	v.checkBackupRetention()
	v.checkPreflight()
	v.checkUpgradePolicy()
	v.checkRollouts()
	v.checkState()
	v.checkAuthorities()
	v.checkPeers()
	v.checkAllowRemove()
	return v.problems
}

// add reports a problem about the field at path. It says nothing about a field whose value, or
// that of an object around it, could not be read: the reader has said so.
func (v *validator) add(path *field.Path, message string, suggestion remedy.Steps) {
	if v.read.unread[""] {
		return
	}
	text := path.String()
	for p := text; p != ""; p = parentPath(p) {
		if v.read.unread[p] {
			return
		}
	}
	at := v.position(text)
	v.problems = append(v.problems, Problem{File: at.file, Line: at.line, Column: at.column,
		Field: text, Message: message, Suggestion: suggestion})
}

// position is where the field stands, or the nearest object around it that the file has.
func (v *validator) position(path string) position {
	for p := path; p != ""; p = parentPath(p) {
		if at, ok := v.read.at[p]; ok {
			return at
		}
	}
	return position{line: 1, column: 1}
}

// isSet says whether the file has the field, be it null.
func (v *validator) isSet(path *field.Path) bool {
	_, ok := v.read.at[path.String()]
	return ok
}

// where names another field in a message: its path and, when the file has it, its line.
func (v *validator) where(path *field.Path) string {
	if at, ok := v.read.at[path.String()]; ok && len(v.read.origin) > 0 {
		return fmt.Sprintf("%s in %s", path, v.placeOf(path))
	} else if ok {
		return fmt.Sprintf("%s on line %d", path, at.line)
	}
	return path.String()
}

// parentPath cuts the last name, index or key off a path.
func parentPath(p string) string {
	if strings.HasSuffix(p, "]") {
		return p[:max(strings.LastIndexByte(p, '['), 0)]
	}
	return p[:max(strings.LastIndexByte(p, '.'), 0)]
}

// at builds the path of a field below spec.
func at(names ...string) *field.Path {
	return field.NewPath("spec", names...)
}

// checkNames checks the names of the cluster, its pools and its hosts. The first two are DNS labels,
// because providers build host names from them.
func (v *validator) checkNames() {
	v.checkLabel(field.NewPath("metadata", "name"), v.c.Metadata.Name)
	pools, hosts := v.distinct(), v.distinct()
	for i, pool := range v.c.Spec.Workers {
		path := at("workers").Index(i).Child("name")
		v.checkLabel(path, pool.Name)
		pools.add(pool.Name, path, "the pool name %s")
	}
	for h, path := range v.c.hosts() {
		v.checkNodeName(path.Child("name"), h.Name)
		hosts.add(h.Name, path.Child("name"), "the host name %s")
	}
	v.checkMadeNames()
}

func (v *validator) checkLabel(path *field.Path, name string) {
	if len(content.IsDNS1123Label(name)) == 0 {
		return
	}
	if len(name) > content.DNS1123LabelMaxLength {
		v.add(path, fmt.Sprintf("must have at most %d characters, has %d", content.DNS1123LabelMaxLength, len(name)), nil)
		return
	}
	var suggestion remedy.Steps
	if fixed := strings.Trim(strings.NewReplacer("_", "-", ".", "-", " ", "-").Replace(name), "-"); len(content.IsDNS1123Label(fixed)) == 0 {
		suggestion = remedy.Do("write %s", fixed)
	}
	v.add(path, fmt.Sprintf("must be a DNS label (letters, digits and hyphens), got %q", name), suggestion)
}

// checkMadeNames checks the names of hosts that the provider makes from cluster and pool name:
// each is a host name of at most 63 characters with its number.
func (v *validator) checkMadeNames() {
	if !v.c.Spec.Provider.MakesHosts() {
		return
	}
	longest := func(path *field.Path, pool string, replicas int) {
		name := v.c.HostName(pool, max(replicas, 99))
		if len(name) > content.DNS1123LabelMaxLength {
			v.add(path, fmt.Sprintf("would make host names too long: %s has %d characters (maximum %d)",
				name, len(name), content.DNS1123LabelMaxLength), remedy.Do("shorten the name of the cluster or pool"))
		}
	}
	longest(field.NewPath("metadata", "name"), ControlPlanePool, v.c.Spec.ControlPlane.Replicas)
	if v.c.Spec.Etcd.Replicas > 0 {
		longest(field.NewPath("metadata", "name"), EtcdPool, v.c.Spec.Etcd.Replicas)
	}
	for i, pool := range v.c.Spec.Workers {
		path := at("workers").Index(i)
		longest(path.Child("name"), pool.Name, pool.Replicas)
		if pool.Name == ControlPlanePool {
			v.add(path.Child("name"), fmt.Sprintf("the name %q is reserved for control-plane hosts", pool.Name), remedy.Do("choose another name"))
		}
		if pool.Name == EtcdPool && v.c.Spec.Etcd.Replicas > 0 {
			v.add(path.Child("name"), fmt.Sprintf("the name %q is reserved for etcd hosts", pool.Name), remedy.Do("choose another name"))
		}
	}
}

// checkProvider checks that there is one provider and that hosts are counted or listed as it
// needs them.
func (v *validator) checkProvider() {
	p := v.c.Spec.Provider
	path := at("provider")
	set := p.names()
	switch {
	case len(set) > 1 && len(v.read.origin) > 0:
		v.add(path, fmt.Sprintf("has %s and %s, but only one provider is allowed", v.where(path.Child(set[0])), v.where(path.Child(set[1]))),
			remedy.Do("to remove an inherited provider, list it in the top-level field remove"))
	case len(set) > 1:
		v.add(path, fmt.Sprintf("has %s, but only one provider is allowed", strings.Join(set, " and ")), remedy.Do("remove all but one"))
	case len(set) == 0:
		message, suggestion := v.emptyProvider()
		v.add(path, message, suggestion)
	case p.SSH != nil:
		v.checkListed()
	default:
		v.checkCounted()
	}
}

// Name returns the field of the provider that is set, such as aws.
func (p *Provider) Name() string { return strings.Join(p.names(), " and ") }

// names lists the providers that are set.
func (p *Provider) names() []string {
	var out []string
	value := reflect.ValueOf(p).Elem()
	for _, f := range fieldsOf(value.Type()) {
		if !value.FieldByIndex(f.index).IsNil() {
			out = append(out, f.name)
		}
	}
	return out
}

// providerNames lists the providers there are.
func providerNames() []string {
	var out []string
	for _, f := range fieldsOf(reflect.TypeFor[Provider]()) {
		out = append(out, f.name)
	}
	return out
}

// emptyProvider explains a provider that is named but null.
func (v *validator) emptyProvider() (string, remedy.Steps) {
	for _, name := range []string{"local", "ssh"} {
		if v.isSet(at("provider", name)) {
			return fmt.Sprintf("%q has no value", name), remedy.Do("write %s: {} to use that provider with its defaults", name)
		}
	}
	return "requires exactly one of " + oneOf(providerNames()), remedy.Do("for example, write local: {}")
}

// checkCounted is for providers that make the hosts.
func (v *validator) checkCounted() {
	message, suggestion := "is supported only with the ssh provider", remedy.Do("set replicas instead")
	cp := at("controlPlane")
	if v.isSet(cp.Child("hosts")) {
		v.add(cp.Child("hosts"), message, suggestion)
	} else if !v.isSet(cp.Child("replicas")) {
		v.add(cp.Child("replicas"), "is required with this provider", remedy.Do("set it to 1, 3 or 5"))
	}
	for i := range v.c.Spec.Workers {
		pool := at("workers").Index(i)
		if v.isSet(pool.Child("hosts")) {
			v.add(pool.Child("hosts"), message, suggestion)
		} else if !v.isSet(pool.Child("replicas")) && v.c.Spec.Workers[i].Autoscaling == nil {
			v.add(pool.Child("replicas"), "is required with this provider", nil)
		}
	}
}

// checkListed is for the provider ssh, whose hosts exist already.
func (v *validator) checkListed() {
	message, suggestion := "is not supported with the ssh provider", remedy.Do("list the machines under \"hosts\" instead")
	cp := at("controlPlane")
	if v.isSet(cp.Child("replicas")) {
		v.add(cp.Child("replicas"), message, suggestion)
	} else {
		v.checkMembers(cp.Child("hosts"), len(v.c.Spec.ControlPlane.Hosts), "control planes")
	}
	for i := range v.c.Spec.Workers {
		pool := at("workers").Index(i)
		if v.isSet(pool.Child("replicas")) {
			v.add(pool.Child("replicas"), message, suggestion)
		} else if !v.isSet(pool.Child("hosts")) {
			v.add(pool.Child("hosts"), "is required with the ssh provider", nil)
		}
	}
}

// bucketName is what S3 takes for buckets: letters, digits, dots and hyphens, 3 to 63 of them.
var bucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)

// checkState checks where the state is kept.
func (v *validator) checkState() {
	state := at("state")
	v.checkRecipients()
	v.checkBucket(state.Child("s3"), v.c.Spec.State.S3)
	v.checkBucket(at("etcd", "backupBucket"), v.c.Spec.Etcd.BackupBucket)
}

func (v *validator) checkBucket(path *field.Path, b *Bucket) {
	if b == nil {
		return
	}
	if !bucketName.MatchString(b.Bucket) {
		v.add(path.Child("bucket"), "is not a valid bucket name: must be 3 to 63 lower-case letters, digits, dots and hyphens", nil)
	}
	if u, err := url.Parse(b.Endpoint); err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || strings.Trim(u.Path, "/") != "" || u.User != nil {
		v.add(path.Child("endpoint"), "is not a valid server URL", remedy.Do("write https://HOST or https://HOST:PORT"))
	}
	if b.CAPath != "" && strings.HasPrefix(b.Endpoint, "http:") {
		v.add(path.Child("caPath"), "requires an https endpoint", nil)
	}
	if strings.HasPrefix(b.Prefix, "/") || strings.Contains(b.Prefix, "..") || strings.Contains(b.Prefix, "//") {
		v.add(path.Child("prefix"), "must not start with \"/\" or contain \"..\" or \"//\"", nil)
	}
}

// checkAuthorities: each has one way to its key.
func (v *validator) checkAuthorities() {
	all := v.c.Spec.PKI.Authorities
	for i, a := range []*Authority{all.Cluster, all.Etcd, all.FrontProxy} {
		path := at("pki", "authorities", []string{"cluster", "etcd", "frontProxy"}[i])
		switch {
		case a == nil:
		case a.KeyPath == "" && len(a.SignCommand) == 0:
			v.add(path, "has no private key", remedy.Do("set keyPath or signCommand"))
		case a.KeyPath != "" && len(a.SignCommand) > 0:
			v.add(path, "has both keyPath and signCommand", remedy.Do("remove one of them"))
		}
	}
}

// checkPeers checks the names; the ranges of peers are compared where their specs are at hand.
func (v *validator) checkPeers() {
	seen := map[string]bool{}
	for i, name := range v.c.Spec.Peers {
		path := at("peers").Index(i)
		switch {
		case len(content.IsDNS1123Label(name)) != 0:
			v.add(path, fmt.Sprintf("%q is not a valid cluster name", name), remedy.Do("use the metadata.name from the other cluster's spec"))
		case name == v.c.Metadata.Name:
			v.add(path, "is this cluster itself", remedy.Do("list only other clusters"))
		case seen[name]:
			v.add(path, "is listed twice", remedy.Do("remove one"))
		}
		seen[name] = true
	}
}

// warn reports a valid value that may not mean what its author meant.
func (v *validator) warn(path *field.Path, message string, suggestion remedy.Steps) {
	at := v.position(path.String())
	v.c.Warnings = append(v.c.Warnings, Problem{File: at.file, Line: at.line, Column: at.column, Field: path.String(), Message: message, Suggestion: suggestion})
}

// blockUp reports a value that does not work as written. See Problem.BlocksUp.
func (v *validator) blockUp(path *field.Path, message string, suggestion remedy.Steps) {
	v.warn(path, message, suggestion)
	v.c.Warnings[len(v.c.Warnings)-1].BlocksUp = true
}

// unreadable reports whether a field's value has been reported already, so that nothing may be concluded from it.
func (v *validator) unreadable(path *field.Path) bool { return v.read.unread[path.String()] }
