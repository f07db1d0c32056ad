package view

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"clusterctl/phases/backup/extract"
	"clusterctl/provision/remedy"
)

// Extracted is the result of "etcd extract".
type Extracted struct {
	Cluster string `json:"cluster"`
	Path    string `json:"path"` // of the manifests
	Spec    string `json:"-"`    // path
	extract.Result
}

// Extracted writes e.
func (o Output) Extracted(e Extracted) error {
	return o.write(e, func() string { return o.extractedText(e) })
}

// ImportedObjects writes the result of "etcd import".
func (o Output) ImportedObjects(count int) error {
	answer := struct {
		Objects int `json:"objects"`
	}{count}
	return o.write(answer, func() string { return fmt.Sprintf("Imported objects: %d\n", count) })
}

func (o Output) extractedText(e Extracted) string {
	var b strings.Builder
	b.WriteString(o.table([]string{"KIND", "OBJECTS", "LEFT OUT BECAUSE"}, countByKind(slices.Concat(e.Objects, e.Omitted))) + "\n")
	for _, u := range e.Unreadable {
		fmt.Fprintf(&b, "Unreadable: %s: %s\n", oneLine(u.String()), oneLine(u.Reason))
	}
	for _, note := range e.Notes {
		fmt.Fprintf(&b, "Note: %s\n", oneLine(note))
	}
	word := func(text string) string { return remedy.Word(oneLine(text)) }
	fmt.Fprintf(&b, "Wrote %s. The cluster is unchanged. To create the objects:\n  %s\n", oneLine(e.Path), remedy.Clusterctl("etcd import", e.Spec, e.Path))
	for _, v := range e.Volumes {
		claim, again := oneLine(v.Namespace+"/"+v.Claim), remedy.Do("extract the volume and its claim first, with --object %s", word("ns/"+v.Namespace+",pv/"+v.Name+",pvc/"+v.Claim))
		if !v.Retained {
			fmt.Fprintf(&b, "\nClaim %s gets a new, empty volume, because %s was not retained.\nIf its data still exists, %s\n", claim, oneLine(v.Name), again)
			continue
		}
		fmt.Fprintf(&b, "\nClaim %s stays Pending while its retained volume is Released. To bind them again:\n  %s\nIf the PersistentVolume object was deleted too, %s\n", claim,
			remedy.Clusterctl("kubectl", e.Spec, "--", "patch", "pv", v.Name, "--type=json", "--patch", v.Patch), again)
	}
	return b.String()
}

// countByKind returns a row for each kind and reason, in order of appearance.
func countByKind(entries []extract.Entry) (rows [][]string) {
	counts := map[[2]string]int{}
	for _, e := range entries {
		key := [2]string{e.Kind, cmp.Or(e.Reason, "-")}
		if counts[key]++; counts[key] == 1 {
			rows = append(rows, []string{key[0], "", key[1]})
		}
	}
	for _, row := range rows {
		row[1] = strconv.Itoa(counts[[2]string{row[0], row[2]}])
	}
	return rows
}
