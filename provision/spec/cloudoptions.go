package spec

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// FirewallRule allows additional inbound traffic to hosts.
type FirewallRule struct {
	// Ports to open, such as tcp/443, udp/30000-32767 or icmp.
	Ports []string `json:"ports"`
	// Source IPv4 ranges.
	From []string `json:"from"`
	// Destination hosts: controlPlane, etcd or workers. Default: controlPlane and workers. Must not be empty if set.
	To []string `json:"to,omitempty" omitted:"open the ports on all control-plane hosts and workers"`
}

// AWSBastion is the size of the bastion.
type AWSBastion struct {
	// Instance type. Default t3.nano, or t4g.nano if the control plane uses Graviton instances.
	InstanceType string `json:"instanceType,omitempty"`
	// Root disk. Default: the size of the image.
	RootDisk CloudDisk `json:"rootDisk,omitempty"`
}

// AWSSecurityGroups lists existing security groups by host role.
type AWSSecurityGroups struct {
	// Security group IDs for control-plane hosts.
	ControlPlane []string `json:"controlPlane,omitempty"`
	// Security group IDs for dedicated etcd hosts.
	Etcd []string `json:"etcd,omitempty"`
	// Security group IDs for the API load balancer.
	LoadBalancer []string `json:"loadBalancer,omitempty"`
	// Security group IDs for workers.
	Workers []string `json:"workers,omitempty"`
}

// AWSIAM customizes the IAM roles of nodes.
type AWSIAM struct {
	// Role of control-plane hosts.
	ControlPlane AWSRole `json:"controlPlane,omitempty"`
	// Role of workers.
	Workers AWSRole `json:"workers,omitempty"`
}

// AWSRole extends or replaces the IAM role that clusterctl creates.
type AWSRole struct {
	// Name of an existing instance profile. If set, clusterctl creates no role.
	InstanceProfile string `json:"instanceProfile,omitempty"`
	// ARNs of managed policies to attach to the role.
	PolicyARNs []string `json:"policyARNs,omitempty"`
	// Additional IAM policy document, as JSON.
	InlinePolicy string `json:"inlinePolicy,omitempty" jsonschema:"format=multiline"`
}

// GCPBastion is the size of the bastion.
type GCPBastion struct {
	// Machine type. Default e2-micro, or the smallest standard type of the control plane's series if that is an Arm series.
	MachineType string `json:"machineType,omitempty"`
	// Boot disk. Default: the size of the image.
	RootDisk CloudDisk `json:"rootDisk,omitempty"`
}

// GCPIAM customizes the service accounts of nodes.
type GCPIAM struct {
	// Service account of control-plane hosts.
	ControlPlane GCPAccount `json:"controlPlane,omitempty"`
	// Service account of workers.
	Workers GCPAccount `json:"workers,omitempty"`
}

// GCPAccount extends or replaces the service account that clusterctl creates.
type GCPAccount struct {
	// Email of an existing service account that only these hosts use. Firewall rules select hosts by it, so it cannot change later.
	ServiceAccount string `json:"serviceAccount,omitempty"`
	// Project roles to grant to the created account, such as roles/artifactregistry.reader.
	Roles []string `json:"roles,omitempty"`
}

// BastionMachine returns the bastion's size. The bastion boots the control plane's image, so it needs the same CPU
// architecture. A disk size of zero is the size of the image.
func (a *AWS) BastionMachine() AWSMachine {
	m := AWSMachine{InstanceType: "t3.nano", RootDisk: a.Bastion.RootDisk}
	if gravitonType.MatchString(a.ControlPlane.InstanceType) {
		m.InstanceType = "t4g.nano"
	}
	m.InstanceType = cmp.Or(a.Bastion.InstanceType, m.InstanceType)
	if a.Image.ID == "" && a.Image.Owner == "136693071363" { // Debian
		m.RootDisk.SizeGiB = cmp.Or(m.RootDisk.SizeGiB, 8)
	}
	return m
}

// BastionMachine returns the bastion's size, by the same rules as on AWS.
func (g *GCP) BastionMachine() GCPMachine {
	m := GCPMachine{MachineType: "e2-micro", RootDisk: g.Bastion.RootDisk}
	if series, _, _ := strings.Cut(g.ControlPlane.MachineType, "-"); isGCPArmType(g.ControlPlane.MachineType) {
		m.MachineType = series + "-standard-1"
	}
	m.MachineType = cmp.Or(g.Bastion.MachineType, m.MachineType)
	if g.Image.Project == "debian-cloud" {
		m.RootDisk.SizeGiB = cmp.Or(m.RootDisk.SizeGiB, 10)
	}
	return m
}

// Spot reports whether the workers of a pool are spot instances.
func (p Provider) Spot(pool string) bool {
	var spot *bool
	switch {
	case p.AWS != nil:
		spot = cmp.Or(p.AWS.Machine(pool).Spot, p.AWS.Workers.Spot)
	case p.GCP != nil:
		spot = cmp.Or(p.GCP.Machine(pool).Spot, p.GCP.Workers.Spot)
	}
	return spot != nil && *spot
}

// ParseFirewallPorts is ParsePorts that also accepts icmp, whose ports are -1.
func ParseFirewallPorts(text string) (Ports, error) {
	if text == "icmp" {
		return Ports{Protocol: text, First: -1, Last: -1}, nil
	}
	return ParsePorts(text)
}

func (v *validator) checkFirewall(path *field.Path, a CloudAccess) {
	checkPorts := func(path *field.Path, ports []string) {
		for i, text := range ports {
			if _, err := ParseFirewallPorts(text); err != nil {
				v.add(path.Index(i), fmt.Sprintf("must be icmp, tcp/PORT or udp/PORT, where PORT is a number or a range from 1 to 65535, got %q", text), nil)
			}
		}
	}
	checkPorts(path.Child("nodeToNodePorts"), a.NodeToNodePorts)
	for i, rule := range a.AdditionalRules {
		path := path.Child("additionalRules").Index(i)
		v.checkNotEmpty(path.Child("ports"), rule.Ports)
		v.checkNotEmpty(path.Child("from"), rule.From)
		checkPorts(path.Child("ports"), rule.Ports)
		for j, text := range rule.From {
			v.checkSourceRange(path.Child("from").Index(j), text)
		}
		for j, role := range rule.To {
			v.checkCloudID(path.Child("to").Index(j), role, "controlPlane|etcd|workers", "controlPlane, etcd or workers")
		}
	}
}

func (v *validator) checkNotEmpty(path *field.Path, list []string) {
	if v.isSet(path) && len(list) == 0 {
		v.add(path, "must not be empty", nil)
	}
}

func (v *validator) checkSourceRange(path *field.Path, text string) {
	if p, ok := v.checkRange(path, text); ok && !p.Addr().Is4() {
		v.add(path, fmt.Sprintf("must be an IPv4 range, got %s", p), nil)
	}
}

// maxFirstBoot keeps the encoded user data below EC2's limit of 16 KiB, the lowest of all clouds.
const maxFirstBoot = 8000

func (v *validator) checkFirstBoot(path *field.Path, c CloudSettings) {
	for i, name := range c.Packages {
		v.checkCloudID(path.Child("packages").Index(i), name, `[A-Za-z0-9][-A-Za-z0-9+._:=~]*`, "a package name")
	}
	v.checkScript(path.Child("userData"), c.UserData)
	if size := c.firstBootSize(); size > maxFirstBoot {
		v.add(path.Child("userData"), fmt.Sprintf("the combined size of \"userData\" and \"packages\" must be at most %d bytes, got %d", maxFirstBoot, size), nil)
	}
}

func (c CloudSettings) firstBootSize() int {
	return len(c.UserData) + len(strings.Join(c.Packages, " "))
}

var useLiteralBlock = remedy.Do("write it as a block after |, which keeps the line breaks")

// isFolded reports whether the words of a #! line include commands. Linux passes an interpreter one argument, which only
// "env -S" splits.
func isFolded(words []string, rest string) bool {
	if len(words) > 1 && strings.HasPrefix(words[1], "-S") {
		return false
	}
	return len(words) > 2 || len(words) == 2 && strings.TrimSpace(rest) == ""
}

// checkEtcdInheritance reports an empty setting of the etcd machines, which gives them that of the control plane.
func (v *validator) checkEtcdInheritance() {
	for _, empty := range v.read.blanks {
		parts := strings.SplitN(empty.String(), ".", 5)
		if len(parts) < 5 || parts[1] != "provider" || parts[3] != "etcd" {
			continue
		}
		parts[3] = "controlPlane"
		from := strings.Join(parts, ".")
		if _, set := v.read.at[from]; set && !slices.ContainsFunc(v.read.blanks, func(p *field.Path) bool { return p.String() == from }) {
			v.blockUp(empty, "is empty, so the etcd machines get the value of "+from,
				remedy.Do("omit the field to use that value").Then("for none, write [] for a list, {} for tags, or \"#!/bin/sh\" for a script"))
		}
	}
}

func (v *validator) checkScript(path *field.Path, text string) {
	if text != "" && !strings.HasPrefix(text, "#!") {
		v.add(path, "must be a script that starts with #!, such as #!/bin/sh", nil)
	} else if first, rest, _ := strings.Cut(text, "\n"); isFolded(strings.Fields(strings.TrimPrefix(first, "#!")), rest) {
		v.blockUp(path, "has its commands on the #! line, so the script fails; YAML joins the lines of a value that is quoted or follows >", useLiteralBlock)
	}
}

// checkMachineOptions rejects settings on machines that cannot have them.
func (v *validator) checkMachineOptions(path *field.Path, a CloudAccess) {
	for _, role := range []string{"controlPlane", "etcd"} {
		if spot := path.Child(role, "spot"); v.isSet(spot) {
			v.add(spot, "is supported only for workers", nil)
		}
	}
	if bastion := path.Child("bastion"); v.isSet(bastion) && a.SSH != "bastion" {
		v.add(bastion, "requires access.ssh: bastion", nil)
	}
}

func (v *validator) checkAccountChecks(path *field.Path, skipped []string) {
	for i, name := range skipped {
		v.checkCloudID(path.Index(i), name, strings.Join(accountChecks, "|"), "permissions or quotas")
	}
}

func (v *validator) checkAWSOptions(path *field.Path, a *AWS) {
	v.checkAccountChecks(path.Child("skipChecks"), a.SkipChecks)
	v.checkFirstBoot(path, a.CloudSettings)
	v.checkMachineOptions(path, a.Access)
	v.checkNotEmpty(path.Child("zones"), a.Zones)
	v.checkAWSDisk(path.Child("bastion", "rootDisk"), a.BastionMachine().RootDisk)
	v.checkAWSTags(path.Child("tags"), a.Tags)
	v.checkAWSIdentifiers(path, a)
	if a.IAM.ControlPlane.InstanceProfile == "" {
		v.checkTagCase(path.Child("tags"), a.Tags)
	}
	tunneled := (a.HasProxy() || v.unreadable(path.Child("proxyCommand"))) && len(a.Access.APIFrom) > 0                                                                         // Session Manager needs no open port.
	if a.Access.SSH == "bastion" || !tunneled && len(a.Access.AdditionalRules)+len(a.AdditionalSecurityGroups.ControlPlane)+len(a.ControlPlane.AdditionalSecurityGroups) == 0 { // nothing else opens SSH
		v.checkNotEmpty(path.Child("access", "sshFrom"), a.Access.SSHFrom)
	}
	for prefix, resource := range map[string]string{"internal-": "load balancer", "sg-": "security group"} {
		if strings.HasPrefix(v.c.Metadata.Name+"-", prefix) {
			v.add(field.NewPath("metadata", "name"), fmt.Sprintf("must not be %q or start with %q; %s names start with the cluster name, and AWS reserves that prefix",
				strings.TrimSuffix(prefix, "-"), prefix, resource), nil)
		}
	}
	v.checkCredentialProvider(path.Child("ecr"), a.ECR)
	v.checkDNSZone(path.Child("dnsZone"), `Z[A-Z0-9]{1,31}`, "a hosted zone ID such as Z0123456789ABCDEFGHIJ")
	groups := a.AdditionalSecurityGroups
	for role, ids := range map[string][]string{"controlPlane": groups.ControlPlane, "etcd": groups.Etcd, "workers": groups.Workers, "loadBalancer": groups.LoadBalancer} {
		for i, id := range ids {
			v.checkCloudID(path.Child("additionalSecurityGroups", role).Index(i), id, `sg-[0-9a-f]+`, "a security group ID")
		}
	}
	v.checkAWSRole(path.Child("iam", "controlPlane"), a.IAM.ControlPlane)
	v.checkAWSRole(path.Child("iam", "workers"), a.IAM.Workers)
}

const maxAWSTags = 50 - 4 // clusterctl sets up to four tags

// checkAWSTags applies the limits of IAM and Elastic Load Balancing, which are stricter than those of EC2.
func (v *validator) checkAWSTags(path *field.Path, tags map[string]string) {
	if len(tags) > maxAWSTags {
		v.add(path, fmt.Sprintf("must have at most %d tags, has %d", maxAWSTags, len(tags)), nil)
	}
	const char = `^[\p{L}\p{Z}\p{N}_.:/=+\-@]`
	key, value := regexp.MustCompile(char+`{1,128}$`), regexp.MustCompile(char+`{0,256}$`)
	for _, k := range slices.Sorted(maps.Keys(tags)) {
		if !key.MatchString(k) || !value.MatchString(tags[k]) {
			v.add(path.Key(k), "AWS tags may contain only letters, digits, spaces and the symbols _.:/=+-@ (maximum length: 128 for keys, 256 for values)", nil)
		}
	}
}

func (v *validator) checkAWSRole(path *field.Path, r AWSRole) {
	v.checkCloudID(path.Child("instanceProfile"), r.InstanceProfile, `[\w+=,.@-]{1,128}`, "the name of an instance profile")
	if r.InstanceProfile != "" && (len(r.PolicyARNs) > 0 || r.InlinePolicy != "") {
		v.add(path.Child("instanceProfile"), "cannot be used with policyARNs or inlinePolicy", nil)
	}
	policies := v.distinct()
	for i, arn := range r.PolicyARNs {
		policies.add(arn, path.Child("policyARNs").Index(i), "the policy %s")
		v.checkCloudID(path.Child("policyARNs").Index(i), arn, `arn:aws[-a-z]*:iam::(aws|\d{12}):policy/[\w+=,.@/-]+`, "a policy ARN")
	}
	var policy struct{ Statement json.RawMessage }
	if r.InlinePolicy != "" && (json.Unmarshal([]byte(r.InlinePolicy), &policy) != nil || policy.Statement == nil) {
		v.add(path.Child("inlinePolicy"), "must be a JSON policy document with a \"Statement\" element", nil)
	}
	const maxInlinePolicy = 10240 // IAM does not count whitespace
	if size := utf8.RuneCountInString(strings.Join(strings.Fields(r.InlinePolicy), "")); size > maxInlinePolicy {
		v.add(path.Child("inlinePolicy"), fmt.Sprintf("must have at most %d characters (not counting whitespace), has %d", maxInlinePolicy, size), nil)
	}
}

func (v *validator) checkGCPOptions(path *field.Path, g *GCP) {
	v.checkAccountChecks(path.Child("skipChecks"), g.SkipChecks)
	v.checkFirstBoot(path, g.CloudSettings)
	v.checkMachineOptions(path, g.Access)
	v.checkNotEmpty(path.Child("zones"), g.Zones)
	v.checkNotEmpty(path.Child("access", "sshFrom"), g.Access.SSHFrom)
	v.checkGCPIdentifiers(path, g)
	v.checkCredentialProvider(path.Child("artifactRegistry"), g.ArtifactRegistry)
	v.checkDNSZone(path.Child("dnsZone"), `[a-z]([-a-z0-9]{0,61}[a-z0-9])?`, "the name of a managed zone, such as example-com")
	bastion := g.BastionMachine()
	v.checkGCPDisk(path.Child("bastion"), "rootDisk", bastion.MachineType, bastion.RootDiskType(), bastion.RootDisk)
	if name := v.c.Metadata.Name; len(name) < 3 && regexp.MustCompile(gcpName).MatchString(name) {
		v.add(field.NewPath("metadata", "name"), fmt.Sprintf("must have at least 3 characters on GCP; it is part of the service account name %s-cp, which needs at least 6", name), nil)
	}
	v.checkGCPAccount(path.Child("iam", "controlPlane"), g.IAM.ControlPlane)
	v.checkGCPAccount(path.Child("iam", "workers"), g.IAM.Workers)
	v.checkWorkerAccount(path.Child("iam", "workers"), g, g.IAM.Workers)
}

func (v *validator) checkGCPAccount(path *field.Path, account GCPAccount) {
	v.checkGCPEmail(path.Child("serviceAccount"), account.ServiceAccount)
	if account.ServiceAccount != "" && len(account.Roles) > 0 {
		v.add(path.Child("serviceAccount"), "cannot be set together with \"roles\"", nil)
	}
	v.checkGCPRoles(path.Child("roles"), account.Roles)
}

func (v *validator) checkGCPEmail(path *field.Path, email string) {
	v.checkCloudID(path, email, `[-a-z0-9]+@[-.a-z0-9]+\.gserviceaccount\.com`, "the email of a service account")
}

func (v *validator) checkGCPRoles(path *field.Path, names []string) {
	roles := v.distinct()
	for i, name := range names {
		roles.add(name, path.Index(i), "the role %s")
		v.checkCloudID(path.Index(i), name, `((projects|organizations)/[-\w]+/)?roles/[\w.]+`, "a role name such as roles/logging.logWriter")
	}
}

func (v *validator) checkWorkerAccount(path *field.Path, g *GCP, account GCPAccount) {
	if email := account.ServiceAccount; email != "" && email == g.IAM.ControlPlane.ServiceAccount {
		v.add(path.Child("serviceAccount"), "must differ from the control plane's account: firewall rules select hosts by service account", nil)
	}
}
