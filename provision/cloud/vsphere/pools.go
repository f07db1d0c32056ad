package vsphere

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"clusterctl/provision/spec"
)

// ownPlacement reports whether a pool overrides the provider's template, network or placement.
func ownPlacement(p spec.VSpherePool) bool {
	return p.Template+p.Network+p.Datastore+p.ResourcePool != "" || p.Addresses != nil
}

// poolBuilders returns a builder for each pool with its own placement.
func (b *builder) poolBuilders() (map[string]*builder, error) {
	out := map[string]*builder{}
	for _, p := range b.v.Pools {
		if !ownPlacement(p) {
			continue
		}
		own := &builder{Cloud: b.Cloud, c: b.c, v: b.v.ForPool(p.Name), name: b.name, folder: b.folder, template: b.template}
		err := own.places()
		if err == nil && own.v.Template != b.v.Template {
			own.template = template{}
			err = own.origin()
		}
		if err != nil {
			return nil, fmt.Errorf("pool %s: %w", p.Name, err)
		}
		out[p.Name] = own
	}
	return out, nil
}

// poolField returns the path of a setting below the provider: in the pool if that sets it.
func poolField(v *spec.VSphere, pool, field string) string {
	p := v.Pool(pool)
	if map[string]string{"template": p.Template, "network": p.Network, "datastore": p.Datastore, "resourcePool": p.ResourcePool}[field] == "" {
		return field
	}
	return fmt.Sprintf("pools[%d].%s", slices.IndexFunc(v.Pools, func(o spec.VSpherePool) bool { return o.Name == pool }), field)
}

// dataDiskNote ends the annotation of a VM. It tells data disks from volumes, because an import loses their labels.
func dataDiskNote(count int) string {
	if count == 0 {
		return ""
	}
	return fmt.Sprintf(", data disks: %d", count)
}

var annotatedDisks = regexp.MustCompile(`clusterctl: \S+ of \S+ at \S+, data disks: (\d)`)

// isDataDisk reports whether a VM with this annotation was created with the disk.
func isDataDisk(disk map[string]any, annotation string) bool {
	m := annotatedDisks.FindStringSubmatch(annotation)
	if m == nil {
		return false
	}
	count, _ := strconv.ParseFloat(m[1], 64) // The pattern admits only a digit.
	unit, _ := disk["unitNumber"].(float64)
	return unit >= 1 && unit <= count && atUnit(disk, unit)
}
