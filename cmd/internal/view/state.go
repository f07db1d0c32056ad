package view

import "fmt"

// PulumiState says where the Pulumi state is after a migration.
type PulumiState string

// The values of PulumiState.
const (
	PulumiMoved     PulumiState = "moved"
	PulumiInBackend PulumiState = "backend"
	PulumiLocal     PulumiState = "local"
)

// Migrated is the result of "state migrate".
type Migrated struct {
	Cluster   string      `json:"cluster"`
	From      string      `json:"from,omitempty"` // empty if the state was already in place
	To        string      `json:"to"`
	Pulumi    PulumiState `json:"pulumi,omitempty"` // only for cloud clusters
	Directory string      `json:"-"`                // the local state directory
}

// Signed is the result of "state trust".
type Signed struct {
	Cluster  string `json:"cluster"`
	Location string `json:"location"`
}

// Signed writes the result of signing a state.
func (o Output) Signed(s Signed) error {
	return o.write(s, func() string {
		return fmt.Sprintf("Signed the state of cluster %s in %s.\nIf you use Git, commit the changes in .clusterctl/.\n", s.Cluster, s.Location)
	})
}

// Waived is the result of "state waive".
type Waived struct {
	Cluster    string   `json:"cluster"`
	Recipients []string `json:"recipients"`
}

// Waived writes whose revocation was waived.
func (o Output) Waived(w Waived) error {
	return o.write(w, func() string {
		if len(w.Recipients) == 0 {
			return fmt.Sprintf("No revocation is due for cluster %s.\n", w.Cluster)
		}
		return fmt.Sprintf("Waived the revocation for %s of cluster %s.\n", plural(len(w.Recipients), "removed recipient"), w.Cluster)
	})
}

// Migrated writes the result of a state migration.
func (o Output) Migrated(m Migrated) error {
	return o.write(m, func() string {
		text := fmt.Sprintf("The state of cluster %s is already in %s.\n", m.Cluster, m.To)
		if m.From != "" {
			text = fmt.Sprintf("Moved the state of cluster %s from %s to %s.\n", m.Cluster, m.From, m.To) +
				"If you use Git, commit the spec together with the changes in .clusterctl/.\n"
		}
		switch m.Pulumi {
		case PulumiMoved:
			text += fmt.Sprintf("Moved the Pulumi state to its backend. Keep %s: it holds any generated Pulumi passphrase and SSH keys.\n", m.Directory)
		case PulumiLocal:
			text += fmt.Sprintf("The Pulumi state remains in %s, because the provider has no backend in the spec.\n", m.Directory)
		}
		return text
	})
}
