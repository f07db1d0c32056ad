package history

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// mostReportLines is the length of doctor's report for one fault.
const mostReportLines = 30

var (
	firstError  = regexp.MustCompile(`(?m)^error .*\n( .*\n)*`)
	destructive = regexp.MustCompile(`this step discards data| -- delete `)
)

// Diagnosis is what doctor must say about one known fault.
type Diagnosis struct {
	Names   []string // the first error has all of them
	Destroy bool     // a step may discard data or delete an object
}

// Judge compares the text of a report with the fault.
func (d Diagnosis) Judge(report string) error {
	var errs []error
	first := strings.Join(strings.Fields(firstError.FindString(report)), " ")
	for _, name := range d.Names {
		if !strings.Contains(first, name) {
			errs = append(errs, fmt.Errorf("the first error does not name %q", name))
		}
	}
	if n := strings.Count(report, "\n"); n > mostReportLines {
		errs = append(errs, fmt.Errorf("the report has %d lines", n))
	}
	if _, steps, _ := strings.Cut(report, "\nNext steps\n"); !d.Destroy && destructive.MatchString(steps) {
		errs = append(errs, errors.New("a step discards data or deletes an object"))
	}
	if len(errs) > 0 {
		return fmt.Errorf("%w:\n%s", errors.Join(errs...), report)
	}
	return nil
}
