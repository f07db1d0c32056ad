package view

import "fmt"

// SupportBundle is the result of "support-bundle".
type SupportBundle struct {
	Cluster string   `json:"cluster"`
	Path    string   `json:"path"`
	Files   int      `json:"files"`
	Missing []string `json:"missing"` // what could not be collected, and why
}

// SupportBundle writes where the archive is and what it lacks.
func (o Output) SupportBundle(b SupportBundle) error {
	return o.write(b, func() string {
		text := ""
		for _, missing := range b.Missing {
			text += o.paragraph("Not collected: ", headline(missing))
		}
		return text + fmt.Sprintf("Wrote %s with %s. Secrets were removed, but it has host names, addresses and logs.\n", b.Path, plural(b.Files, "file"))
	})
}
