package helm

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	release "helm.sh/helm/v4/pkg/release/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
)

// pins is a Helm post-renderer for migrated releases, whose generated Secrets never changed before the migration. It
// keeps the live value of each Secret field that differs between two renderings, such as a key or a salted hash.
type pins struct {
	reader    source.Reader
	namespace string
	fields    map[resource.Key][]pinnedField
}

type pinnedField struct {
	path  []string
	value string
}

// pin finds the fields to keep and sets them in the target.
func (r *renderer) pin(ctx context.Context, c *change, revision int, live liveObjects) error {
	again, err := r.render(ctx, revision, c.passwords.replay())
	if err != nil {
		return err
	}
	c.pins = pins{r.reader, r.release.Namespace, map[resource.Key][]pinnedField{}}
	for _, m := range c.target.all() {
		if isSecret(m.Object) && live[m.Key()] != nil {
			c.pins.fields[m.Key()] = volatileFields(m.Object, again.object(m.Key()), live[m.Key()])
		}
	}
	if installed := c.history.installed(); installed != nil && !sameValues(installed, r.release) {
		r.unpinChanged(ctx, c.pins, installed, revision)
	}
	if err := c.pins.unpinPartialCertificates(c.target, again); err != nil {
		return err
	}
	maps.DeleteFunc(c.pins.fields, func(_ resource.Key, fields []pinnedField) bool { return len(fields) == 0 })
	if len(c.pins.fields) == 0 {
		return nil
	}
	manifest, err := c.pins.Run(bytes.NewBufferString(c.target.manifest))
	if err == nil {
		c.target, err = r.parse(manifest.String(), c.target.hooks)
	}
	return err
}

// object returns an empty object if the rendering has none with the key.
func (r rendering) object(key resource.Key) *unstructured.Unstructured {
	for _, m := range r.all() {
		if m.Key() == key {
			return m.Object
		}
	}
	return &unstructured.Unstructured{}
}

// unpinChanged releases the fields that depend on a changed value, such as the hash of a new password. It renders the
// previous and the new values without randomness. If that fails, all fields stay pinned.
func (r *renderer) unpinChanged(ctx context.Context, p pins, installed *release.Release, revision int) {
	funcs := randomFuncs(func(value string) string { return strings.Repeat("a", len(value)) })
	funcs["bcrypt"], funcs["htpasswd"] = resource.SumStrings, resource.SumStrings
	previous, err := json.Marshal(installed.Config)
	if err != nil {
		return
	}
	var renderings [3]rendering
	for i, values := range [][]byte{previous, r.release.Values, r.release.Values} {
		if renderings[i], err = r.renderValues(ctx, values, revision, funcs); err != nil {
			return
		}
	}
	for key, fields := range p.fields {
		p.fields[key] = slices.DeleteFunc(fields, func(field pinnedField) bool {
			var got [3]string
			for i, rendered := range renderings {
				got[i], _, _ = unstructured.NestedString(rendered.object(key).Object, field.path...)
			}
			return got[0] != got[1] && got[1] == got[2]
		})
	}
}

// encodedCertificate matches a PEM certificate in base64.
var encodedCertificate = regexp.MustCompile(`LS0tLS1CRUdJTiBDRVJU[\w+/]+`)

// unpinPartialCertificates releases all certificates and their keys if the chart generates one that cannot be pinned, as
// for a new Secret or a webhook's caBundle. The two sides would otherwise trust different CAs.
func (p pins) unpinPartialCertificates(first, second rendering) error {
	var certificates [2][]string
	for i, r := range []rendering{first, second} {
		pinned, err := p.Run(bytes.NewBufferString(r.manifest))
		if err != nil {
			return err
		}
		certificates[i] = encodedCertificate.FindAllString(pinned.String(), -1)
	}
	if slices.Equal(certificates[0], certificates[1]) {
		return nil
	}
	for key, fields := range p.fields {
		if slices.ContainsFunc(fields, func(f pinnedField) bool { return encodedCertificate.MatchString(f.value) }) {
			p.fields[key] = slices.DeleteFunc(fields, func(f pinnedField) bool { return strings.HasPrefix(decoded(f.value), "-----BEGIN") })
		}
	}
	return nil
}

func volatileFields(first, second, live *unstructured.Unstructured) []pinnedField {
	var out []pinnedField
	for _, path := range [][]string{{"data"}, {"stringData"}, {"metadata", "labels"}, {"metadata", "annotations"}} {
		have, other := stringMap(live, path...), stringMap(second, path...)
		if path[0] == "stringData" {
			have = secretData(live)
		}
		for key, value := range stringMap(first, path...) {
			if kept, ok := have[key]; ok && value != other[key] {
				out = append(out, pinnedField{append(slices.Clone(path), key), kept})
			}
		}
	}
	return out
}

// Run sets the pinned fields in a manifest.
func (p pins) Run(manifest *bytes.Buffer) (*bytes.Buffer, error) {
	objects, err := p.reader.Rendered("rendered manifest", manifest.String(), p.namespace)
	if err != nil {
		return nil, err
	}
	for _, m := range objects {
		for _, field := range p.fields[m.Key()] {
			if err := unstructured.SetNestedField(m.Object.Object, field.value, field.path...); err != nil {
				return nil, err
			}
		}
	}
	text, err := marshal(objects)
	return bytes.NewBufferString(text), err
}
