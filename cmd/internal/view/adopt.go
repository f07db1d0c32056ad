package view

import (
	"fmt"
	"strings"

	"clusterctl/provision/remedy"
)

// Imported is the result of "spec import".
type Imported struct {
	Spec      string    `json:"spec"`            // path
	Files     []string  `json:"files,omitempty"` // that the spec references
	Hosts     int       `json:"hosts"`
	Adoptable bool      `json:"adoptable"` // no finding is an error
	Findings  []Finding `json:"findings"`
}

// Imported writes which files were created, and what to do next.
func (o Output) Imported(i Imported) error {
	return o.write(i, func() string {
		text := fmt.Sprintf("Wrote %s for %s. The cluster was not changed.\n", oneLine(i.Spec), plural(i.Hosts, "host"))
		if len(i.Files) > 0 {
			text += o.paragraph("", "The spec references these files, which may contain credentials: "+oneLine(strings.Join(i.Files, ", ")))
		}
		if i.Adoptable {
			text += "\n" + o.steps("", remedy.Do("Review the spec, then see the plan").Run("clusterctl", "adopt", i.Spec))
		}
		return text
	})
}

// RolledBack is the result of "adopt --rollback".
type RolledBack struct {
	Cluster string `json:"cluster"`
	Backups string `json:"backups,omitempty"` // directory of the etcd backups that the state had
}

// RolledBack writes that kubeadm manages a cluster again.
func (o Output) RolledBack(r RolledBack) error {
	return o.write(r, func() string {
		text := fmt.Sprintf("Cluster %s is a kubeadm cluster again. clusterctl has deleted its state.\n", r.Cluster)
		if r.Backups != "" {
			text += fmt.Sprintf("Its etcd backups are in %s.\n", oneLine(r.Backups))
		}
		return text
	})
}
