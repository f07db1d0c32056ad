package view

import (
	"cmp"
	"fmt"
	"strings"

	"clusterctl/phases/workflows/reboot"
	"clusterctl/provision/remedy"
)

type rebootHost struct {
	Name  string        `json:"name"`
	Role  string        `json:"role"`
	Steps []reboot.Step `json:"steps"`
	Note  string        `json:"note,omitempty"`
}

// RebootPlan writes the hosts of a rolling reboot in order.
func (o Output) RebootPlan(cluster string, p reboot.Plan) error {
	var hosts []rebootHost
	var rows [][]string
	for _, t := range p.Targets {
		h := rebootHost{Name: t.Name, Role: string(t.Role), Steps: t.Steps, Note: t.Note}
		hosts = append(hosts, h)
		rows = append(rows, []string{h.Name, h.Role, cmp.Or(strings.Join(names(h.Steps), ", "), "-"), h.Note})
	}
	return o.write(struct {
		Cluster        string          `json:"cluster"`
		Hosts          []rebootHost    `json:"hosts"`
		MaxUnavailable int             `json:"maxUnavailable"`
		Notes          remedy.Problems `json:"notes"`
	}{cluster, hosts, p.MaxUnavailable, p.Notes}, func() string {
		text := o.table([]string{"HOST", "ROLE", "STEPS", "NOTE"}, rows) + fmt.Sprintf("At most %s will be rebooted at a time.\n", plural(p.MaxUnavailable, "worker"))
		for _, note := range p.Notes {
			text += o.problems("note: ", note)
		}
		return text
	})
}

// Rebooted writes the result of a rolling reboot.
func (o Output) Rebooted(cluster string, hosts []string) error {
	return o.write(struct {
		Cluster  string   `json:"cluster"`
		Rebooted []string `json:"rebooted"`
	}{cluster, hosts}, func() string {
		return fmt.Sprintf("Rebooted %s of cluster %q.\n", plural(len(hosts), "host"), cluster)
	})
}
