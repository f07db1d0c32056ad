package withdrawal

import (
	"crypto/x509"
	"encoding/pem"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	apiserverv1 "k8s.io/apiserver/pkg/apis/apiserver/v1"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/components/vip"
	"clusterctl/phases/model/plan"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

// fileReaders compare the live content of a file with the desired one, by its path.
var fileReaders = map[string]func(live, want []byte) []Withdrawal{
	components.Certificates[pki.APIServer].Path:    apiNames,
	kubernetes.AuthenticationPath:                  logins,
	components.UnitDir + "/kube-apiserver.service": tokens,
}

func (f *finder) fromFiles() (out []Withdrawal) {
	for _, s := range f.Steps {
		var found []Withdrawal
		sum, _, _, _ := resource.SplitDigest(s.Have.Digest)
		file, isFile := s.Want.(resource.File)
		if live, read := f.Contents[sum]; isFile && read && fileReaders[file.Path] != nil {
			found = fileReaders[file.Path](live, file.Content)
		} else if s.Verb == plan.Stop && s.Key.Name == vip.Name+".service" && !f.Spec.VirtualIP().IsValid() {
			found = []Withdrawal{{Code: "virtual-ip", What: "the virtual IP of the API", Unseen: apiClients, APIName: "the virtual IP"}}
		}
		for _, w := range found { // The control planes have the same change.
			if !slices.ContainsFunc(out, func(known Withdrawal) bool { return known.Code == w.Code }) {
				out = append(out, w)
			}
		}
	}
	return out
}

const apiClients = "kubeconfigs, pipelines and other clients that connect to it"

func apiNames(live, want []byte) (out []Withdrawal) {
	for _, name := range without(certificateNames(live), certificateNames(want)) {
		out = append(out, Withdrawal{Code: "api-name " + name, What: name + " in the API's certificate", Unseen: apiClients, APIName: name,
			Remedy: remedy.Do("to keep it valid, add it to spec.controlPlane.certSANs")})
	}
	return out
}

func certificateNames(text []byte) (out []string) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil && !cert.IsCA {
			out = append(out, cert.DNSNames...)
			for _, address := range cert.IPAddresses {
				out = append(out, address.String())
			}
		}
	}
	return out
}

func logins(live, want []byte) (out []Withdrawal) {
	var from, to apiserverv1.AuthenticationConfiguration
	if yaml.Unmarshal(live, &from) != nil || yaml.Unmarshal(want, &to) != nil {
		return nil
	}
	for _, was := range from.JWT {
		url := was.Issuer.URL
		issuer := "OIDC issuer " + url
		i := slices.IndexFunc(to.JWT, func(j apiserverv1.JWTAuthenticator) bool { return j.Issuer.URL == url })
		if i < 0 {
			out = append(out, Withdrawal{Code: "issuer " + url, What: issuer, Unseen: "people and pipelines that log in with its tokens"})
			continue
		}
		is := to.JWT[i]
		for _, audience := range without(was.Issuer.Audiences, is.Issuer.Audiences) {
			out = append(out, Withdrawal{Code: "audience " + url + " " + audience, What: "audience " + audience + " of " + issuer, Unseen: "clients whose tokens have only that audience"})
		}
		if mapped := was.ClaimMappings; !equality.Semantic.DeepEqual(mapped.Username, is.ClaimMappings.Username) ||
			mapped.Groups != (apiserverv1.PrefixedClaimOrExpression{}) && !equality.Semantic.DeepEqual(mapped.Groups, is.ClaimMappings.Groups) {
			out = append(out, Withdrawal{Code: "claim-mappings " + url, What: "the current user and group names of " + issuer, Unseen: "people whose role bindings have those names"})
		}
		if slices.ContainsFunc(is.ClaimValidationRules, func(r apiserverv1.ClaimValidationRule) bool { return !slices.Contains(was.ClaimValidationRules, r) }) ||
			slices.ContainsFunc(is.UserValidationRules, func(r apiserverv1.UserValidationRule) bool { return !slices.Contains(was.UserValidationRules, r) }) {
			out = append(out, Withdrawal{Code: "claim-rules " + url, What: "logins at " + issuer + " that fail its new rules", Unseen: "people and pipelines that log in with such tokens"})
		}
	}
	if from.Anonymous != nil && to.Anonymous != nil && len(from.Anonymous.Conditions) == 0 && len(to.Anonymous.Conditions) > 0 {
		out = append(out, Withdrawal{Code: "anonymous", What: "anonymous requests, except for the health checks", Unseen: "clients without credentials, such as readers of the OIDC discovery document"})
	}
	return out
}

// flagValues returns the values of a flag in a unit file, with each list split.
func flagValues(unit []byte, name string) (out []string) {
	for _, match := range regexp.MustCompile(`--`+name+`=([^\s"]+)`).FindAllSubmatch(unit, -1) {
		out = append(out, strings.Split(string(match[1]), ",")...)
	}
	return out
}

// tokens omits a service account issuer and its audience, because a plan that drops one is refused.
func tokens(live, want []byte) (out []Withdrawal) {
	if flag := "authentication-token-webhook-config-file"; len(flagValues(live, flag)) > len(flagValues(want, flag)) {
		out = append(out, Withdrawal{Code: "authentication-webhook", What: "the authentication webhook", Unseen: "people and pipelines whose tokens it validates"})
	}
	if flag := "authorization-config"; len(flagValues(live, flag)) > len(flagValues(want, flag)) {
		out = append(out, Withdrawal{Code: "authorization-webhooks", What: "the authorization webhooks", Unseen: "clients whose requests only they allow"})
	}
	return out
}
