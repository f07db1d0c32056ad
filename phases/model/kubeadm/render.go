package kubeadm

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"clusterctl/provision/spec"
)

const header = `# Imported from a kubeadm cluster. The settings below keep its behavior where clusterctl's defaults differ.
# After the adoption is finalized, you can harden them as the comments say. See docs/guides/kubeadm.md.
`

// comments explain the values that keep kubeadm's behavior. A key is a field's name, or its name and value.
func comments() map[string]string {
	return map[string]string{
		"anonymous=all":                    "remove to allow only anonymous health checks",
		"cni=none":                         "your CNI stays as you installed it",
		"daemonSet":                        "rollouts wait for this CNI on each node",
		"defaultServiceAccounts=unchanged": "remove to stop mounting their tokens",
		"disable-admission-plugins":        "includes the plugins that only clusterctl enables by default",
		"encryption=none":                  "remove to encrypt Secrets, then run: certs rotate --encryption-key",
		"firewalld=ignore":                 "remove to let clusterctl open its ports",
		"ufw=ignore":                       "remove to let clusterctl open its ports",
		"selinux=ignore":                   "remove to label the cluster's files and confine pods",
		"kubeReserved":                     "remove both reservations to use clusterctl's",
		"metrics=none":                     "remove to install metrics-server",
		"podPidsLimit=-1":                  "remove to limit each pod to 4096 processes",
		"podSecurity=privileged":           "remove to enforce baseline outside kube-system",
		"seccompDefault=false":             "remove to apply the runtime's seccomp profile",
		"serializeImagePulls=true":         "remove to pull images in parallel",
		"server=none":                      "remove to use clusterctl's CoreDNS, which replaces your Corefile",
		"shutdownGracePeriod=0s":           "remove to stop pods gracefully at shutdown",

		"service-account-extend-token-expiration=true": "remove when all pods reload their tokens",
	}
}

// Render writes a spec as YAML with comments, in the order of its type and without empty fields.
func Render(c *spec.Cluster) ([]byte, error) {
	text, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil {
		return nil, err
	}
	tidy(document.Content[0], comments())
	out := bytes.NewBufferString(header)
	encoder := yaml.NewEncoder(out)
	encoder.SetIndent(2)
	if err := encoder.Encode(&document); err != nil {
		return nil, err
	}
	err = encoder.Close()
	return out.Bytes(), err
}

func tidy(n *yaml.Node, comments map[string]string) {
	n.Style = 0
	for _, child := range n.Content {
		tidy(child, comments)
	}
	if n.Kind == yaml.ScalarNode && n.Tag == "!!str" && slices.Contains([]string{"y", "n", "yes", "no", "on", "off"}, strings.ToLower(n.Value)) {
		n.Style = yaml.DoubleQuotedStyle // YAML 1.1 reads these as booleans.
	}
	if n.Kind != yaml.MappingNode {
		return
	}
	var kept []*yaml.Node
	for pair := range slices.Chunk(n.Content, 2) {
		key, value := pair[0], pair[1]
		if value.Kind == yaml.MappingNode && len(value.Content) == 0 && key.Value != "ssh" {
			continue
		}
		if key.Value == "kubeReserved" || key.Value == "systemReserved" {
			value.Style = yaml.FlowStyle
		}
		value.LineComment = comments[key.Value] + comments[key.Value+"="+value.Value]
		kept = append(kept, key, value)
	}
	n.Content = kept
}
