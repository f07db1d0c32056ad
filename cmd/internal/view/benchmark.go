package view

import (
	"fmt"
	"strings"
	"time"
)

// Benchmark is how a cluster stands to a list of recommendations.
type Benchmark struct {
	At      time.Time       `json:"time"` // when it was looked at
	Cluster string          `json:"cluster"`
	Name    string          `json:"benchmark"`
	Items   []BenchmarkItem `json:"items"`
}

// BenchmarkItem is one recommendation.
type BenchmarkItem struct {
	Number   string `json:"number"`
	Text     string `json:"text"`
	Result   string `json:"result"`             // pass, fail, review: a person must judge; none: it does not apply
	Evidence string `json:"evidence,omitempty"` // what was found, or why it does not apply
	Remedy   string `json:"remedy,omitempty"`   // what to do about it
}

// Benchmark writes b: a line for each item and a count, or the fields of [Benchmark].
func (o Output) Benchmark(b Benchmark) error {
	b.At, b.Items = b.At.UTC(), orEmpty(b.Items)
	answer := struct {
		Schema string `json:"schema"`
		Benchmark
	}{schema, b}
	return o.write(answer, func() string { return o.benchmarkText(b) })
}

func (o Output) benchmarkText(b Benchmark) string {
	paint := palette(o.Color)
	colors := map[string]func(string) string{"pass": paint.green, "fail": paint.red, "review": paint.yellow}
	var text strings.Builder
	text.WriteString(paint.bold("Cluster "+oneLine(b.Cluster)+": "+b.Name) + "\n\n")
	count := map[string]int{}
	for _, i := range b.Items {
		count[i.Result]++
		what := "Ensure that " + i.Text
		if i.Evidence != "" {
			what += "\nDetails: " + i.Evidence
		}
		if i.Remedy != "" {
			what += "\nAction: " + i.Remedy
		}
		result := i.Result
		if result == "none" {
			result = "n/a"
		}
		line := o.paragraph(fmt.Sprintf("%-8s%-8s", i.Number, result), what)
		if color := colors[i.Result]; color != nil {
			line = strings.Replace(line, i.Result, color(i.Result), 1)
		}
		text.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	fmt.Fprintf(&text, "\n%d pass, %d fail, %d need manual review, %d do not apply.\n", count["pass"], count["fail"], count["review"], count["none"])
	return text.String()
}
