package spec

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// checkAllowRemove rejects a confirmation for a host of the spec, because it would also cover a later, accidental removal.
func (v *validator) checkAllowRemove() {
	for i, name := range v.c.Spec.AllowRemove {
		if slices.Contains(v.c.HostNames(), name) {
			v.add(field.NewPath("spec", "allowRemove").Index(i), fmt.Sprintf("host %s is still in the spec", name), "delete either this entry or the host")
		}
	}
}
