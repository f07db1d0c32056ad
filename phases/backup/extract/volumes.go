package extract

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Volume is the PersistentVolume to which an extracted claim was bound.
type Volume struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"` // of the claim
	Claim     string `json:"claim"`
	Retained  bool   `json:"retained"` // if false, the claim no longer names the volume
	// Patch is a JSON patch that lets the recreated claim bind a retained volume. It fails if the volume is in use or has
	// had another claim since.
	Patch string `json:"patch,omitempty"`
}

func retained(volume *object) bool {
	return text(volume, "spec", "persistentVolumeReclaimPolicy") == string(corev1.PersistentVolumeReclaimRetain)
}

// rebind returns the volumes of the claims among objects. A claim would wait forever for a volume that was deleted with it,
// so it loses the name of such a volume. Volumes are not added to objects: applying one could take it from a newer claim.
func rebind(objects []*object, volumes map[string]*object) (out []Volume) {
	for _, claim := range objects {
		v := Volume{Name: text(claim, "spec", "volumeName"), Namespace: claim.GetNamespace(), Claim: claim.GetName()}
		if kindOf(claim) != "PersistentVolumeClaim" || v.Name == "" {
			continue
		}
		v.Retained = volumes[v.Name] == nil || retained(volumes[v.Name]) ||
			slices.ContainsFunc(objects, func(u *object) bool { return u.GetName() == v.Name && kindOf(u) == "PersistentVolume" })
		if v.Retained {
			v.Patch = fmt.Sprintf(`[{"op":"test","path":"/status/phase","value":"Released"},{"op":"test","path":"/spec/claimRef/namespace","value":%q},`+
				`{"op":"test","path":"/spec/claimRef/name","value":%q},{"op":"remove","path":"/spec/claimRef/uid"}]`, v.Namespace, v.Claim)
		} else {
			remove(claim, "spec", "volumeName")
		}
		out = append(out, v)
	}
	return out
}
