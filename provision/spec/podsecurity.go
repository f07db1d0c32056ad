package spec

import "k8s.io/apimachinery/pkg/api/validate/content"

// PodSecurityExemptions lists requests that Pod Security admission does not check.
type PodSecurityExemptions struct {
	// Exempt namespaces, in addition to kube-system.
	Namespaces []string `json:"namespaces,omitempty"`
	// Exempt users. Pods that a controller creates for such a user are not exempt.
	Usernames []string `json:"usernames,omitempty"`
	// Exempt RuntimeClass names.
	RuntimeClasses []string `json:"runtimeClasses,omitempty"`
}

func (v *validator) checkPodSecurityExemptions() {
	path, e := at("kubernetes", "podSecurityExemptions"), v.c.Spec.Kubernetes.PodSecurityExemptions
	for i, name := range e.Namespaces {
		v.checkNamespace(path.Child("namespaces").Index(i), name)
	}
	for i, name := range e.Usernames {
		if name == "" {
			v.add(path.Child("usernames").Index(i), "must not be empty", nil)
		}
	}
	for i, name := range e.RuntimeClasses {
		for _, problem := range content.IsDNS1123Subdomain(name) {
			v.add(path.Child("runtimeClasses").Index(i), problem, nil)
		}
	}
}
