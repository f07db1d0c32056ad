package layout

import (
	"cmp"
	"fmt"
	"maps"
	"path"

	"clusterctl/provision/remedy"
)

// ImageSource says where a cloud's images come from. Pools are given by name, "" for hosts that are no workers.
type ImageSource struct {
	// Named gives the image that the spec names for a pool, or else what is looked up for it.
	Named func(pool string) (id, sought string)
	// Newest looks it up.
	Newest func(pool string) (id string, err error)
	// Field of the spec names an image.
	Field string
}

// Images gives the image of each pool, and what was looked up, to be remembered: an image that was found
// once stays the cluster's. A reader of the preview is told of newer ones.
func (c Cluster) Images(from ImageSource) (byPool, found map[string]string, err error) {
	byPool, found = map[string]string{}, map[string]string{}
	maps.Copy(found, c.Seen.Images)
	told := map[string]bool{}
	for _, m := range append([]Machine{{}}, c.Machines...) {
		if byPool[m.Pool] != "" {
			continue
		}
		id, sought := from.Named(m.Pool)
		if id == "" && found[sought] == "" {
			if found[sought], err = from.Newest(m.Pool); err != nil {
				return nil, nil, err
			}
		}
		if id == "" && c.Notes != nil && c.Seen.Images[sought] != "" && !told[sought] {
			told[sought] = true
			// An answer that does not come keeps nobody from anything: the image is known.
			if newest, err := from.Newest(m.Pool); err == nil && newest != found[sought] {
				c.noteNewer(path.Base(found[sought]), path.Base(newest), from.Field)
			}
		}
		byPool[m.Pool] = cmp.Or(id, found[sought])
	}
	return byPool, found, nil
}

func (c Cluster) noteNewer(has, newest, field string) {
	*c.Notes = append(*c.Notes, fmt.Sprintf("a newer image is available (%s), but existing and new hosts still use %s; %s", newest, has,
		remedy.Do("to use the newer image, set it in %s", field).Then("then replace the hosts one at a time").Run("clusterctl", "replace", c.Spec.Path, "HOST", "--force")))
}
