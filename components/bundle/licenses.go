package bundle

import (
	"encoding/json"
	"fmt"

	cdx "github.com/CycloneDX/cyclonedx-go"

	"clusterctl/components/bundle/notices"
	"clusterctl/provision/remedy"
)

// withNotice attaches licence texts to an SBOM component. They travel in the SBOM, so signatures cover them and every
// clusterctl release transports them.
func withNotice(c cdx.Component, all []notices.Notice) cdx.Component {
	for _, n := range all {
		if (n.Name == c.Name || n.Name == notices.StandardLibrary && c.Name == stdlib) && n.Version == c.Version {
			c.Evidence = &cdx.Evidence{Licenses: &cdx.Licenses{{License: &cdx.License{Name: "Licence files of " + n.Name, Text: &cdx.AttachedText{Content: n.Text}}}}}
		}
	}
	return c
}

// sbomContent is the part of an SBOM that describes artifacts and libraries.
type sbomContent struct {
	Components   []cdx.Component
	Dependencies []cdx.Dependency
}

func (b *Bundle) readSBOM() (content sbomContent, err error) {
	_, text, err := b.Files()
	if err != nil {
		return content, err
	}
	if sha256Hex(text) != b.SBOM.SHA256 {
		return content, remedy.With(fmt.Errorf("%s does not match the digest in the bundle's manifest", b.SBOM.Name), remedy.Do("build the bundle again").Run(b.BuildCommand()...))
	}
	err = json.Unmarshal(text, &content)
	return content, err
}

// Notices returns the licence texts of the third-party code in the bundle. Bundles of earlier releases have none.
func (b *Bundle) Notices() ([]notices.Notice, error) {
	content, err := b.readSBOM()
	var out []notices.Notice
	for _, c := range content.Components {
		if c.Evidence == nil || c.Evidence.Licenses == nil {
			continue
		}
		for _, choice := range *c.Evidence.Licenses {
			if l := choice.License; l != nil && l.Text != nil {
				out = append(out, notices.Notice{Name: c.Name, Version: c.Version, Text: l.Text.Content})
			}
		}
	}
	return out, err
}
