package view

import (
	"fmt"
	"strings"
	"time"

	"clusterctl/phases/diagnostics/cis"
)

// Benchmark is how a cluster stands to a list of recommendations.
type Benchmark struct {
	At      time.Time  `json:"time"` // when it was looked at
	Cluster string     `json:"cluster"`
	Name    string     `json:"benchmark"`
	Items   []cis.Item `json:"items"`
}

// Benchmark writes b: a line for each item and a count, or the fields of [Benchmark].
func (o Output) Benchmark(b Benchmark) error {
	return o.write(b, func() string { return o.benchmarkText(b) })
}

func (o Output) benchmarkText(b Benchmark) string {
	paint := palette(o.Color)
	colors := map[string]func(string) string{"pass": paint.green, "fail": paint.red, "review": paint.yellow}
	var text strings.Builder
	text.WriteString(paint.bold("Cluster "+oneLine(b.Cluster)+": "+b.Name) + "\n\n")
	count := map[string]int{}
	for _, i := range b.Items {
		result := string(i.Result)
		count[result]++
		what := "Ensure that " + i.Text
		if i.Evidence != "" {
			what += "\nDetails: " + i.Evidence
		}
		if len(i.Remedy) > 0 {
			what += "\nAction: " + i.Remedy.String()
		}
		if result == "none" {
			result = "n/a"
		}
		line := o.paragraph(fmt.Sprintf("%-8s%-8s", i.Number, result), what)
		if color := colors[result]; color != nil {
			line = strings.Replace(line, result, color(result), 1)
		}
		text.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	fmt.Fprintf(&text, "\n%d pass, %d fail, %d need manual review, %d do not apply.\n", count["pass"], count["fail"], count["review"], count["none"])
	return text.String()
}
