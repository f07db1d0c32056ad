package spec

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// ShortHostName returns a host's name in a form that fits into a label value and into file names. A name of up to 63
// characters is unchanged. A longer one is truncated and ends with a hash. Nodes and backups store the result.
func ShortHostName(name string) string {
	if len(name) <= content.LabelValueMaxLength {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	suffix := fmt.Sprintf("-%x", sum[:4])
	return strings.TrimRight(name[:content.LabelValueMaxLength-len(suffix)], ".-") + suffix
}

// checkNodeName accepts what the API server accepts as the name of a Node.
func (v *validator) checkNodeName(path *field.Path, name string) {
	if len(content.IsDNS1123Subdomain(name)) == 0 {
		return
	}
	if len(name) > content.DNS1123SubdomainMaxLength {
		v.add(path, fmt.Sprintf("must have at most %d characters, has %d", content.DNS1123SubdomainMaxLength, len(name)), nil)
		return
	}
	var suggestion remedy.Steps
	if fixed := strings.Trim(strings.NewReplacer("_", "-", " ", "-").Replace(name), ".-"); len(content.IsDNS1123Subdomain(fixed)) == 0 {
		suggestion = remedy.Do("write %s", fixed)
	}
	v.add(path, fmt.Sprintf("must be a DNS name (letters, digits, hyphens and dots), got %q", name), suggestion)
}
