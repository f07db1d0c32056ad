package main

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
)

// heldText lists the pins that stay behind on purpose.
//
//go:embed held.txt
var heldText string

// pin is a version that this project selects.
type pin struct {
	name, have string
	// latest looks up the newest version that the pin may have.
	latest func() (string, error)
}

// hold is the reason why a pin stays behind, as it was reviewed for one newer version.
type hold struct{ name, reviewed, reason string }

// covers reports whether the hold applies to a pin. A name that ends in * is a prefix.
func (h hold) covers(name, latest string) bool {
	prefix, wildcard := strings.CutSuffix(h.name, "*")
	return h.reviewed == latest && (name == h.name || wildcard && strings.HasPrefix(name, prefix))
}

func parseHolds(text string) (out []hold, err error) {
	for line := range strings.Lines(text) {
		switch words := strings.Fields(line); {
		case len(words) == 0 || strings.HasPrefix(words[0], "#"):
		case len(words) < 3:
			return nil, fmt.Errorf("held.txt: %q needs a name, a version and a reason", strings.TrimSpace(line))
		default:
			out = append(out, hold{words[0], words[1], strings.Join(words[2:], " ")})
		}
	}
	return out, nil
}

// reportOutdated prints each pin that is behind. It fails if one has no hold for its newest version, or cannot be looked up.
func reportOutdated(w io.Writer, pins []pin, holds []hold) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	rows, unreviewed := []string{"NAME\tPINNED\tLATEST\tREASON"}, 0
	var errs []error
	for _, p := range pins {
		latest, err := p.latest()
		if err != nil {
			errs = append(errs, fmt.Errorf("cannot look up %s: %w", p.name, err))
			continue
		}
		if !older(p.have, latest) {
			continue
		}
		reason := "not reviewed"
		if i := slices.IndexFunc(holds, func(h hold) bool { return h.covers(p.name, latest) }); i >= 0 {
			reason = holds[i].reason
		} else {
			unreviewed++
		}
		rows = append(rows, strings.Join([]string{p.name, p.have, latest, reason}, "\t"))
	}
	if unreviewed > 0 {
		errs = append(errs, fmt.Errorf("%d pins are behind without a reason; update them, or add them to components/release/versions/held.txt", unreviewed))
	}
	_, err := fmt.Fprintln(table, strings.Join(rows, "\n"))
	return errors.Join(append(errs, cmp.Or(err, table.Flush()))...)
}

// listOutdated reports the pins of the selected kinds, or of all kinds.
func listOutdated(w io.Writer, selected []string) error {
	holds, err := parseHolds(heldText)
	if err != nil {
		return err
	}
	var pins []pin
	for _, kind := range []struct {
		name string
		list func() ([]pin, error)
	}{{"components", componentPins}, {"charts", chartPins}, {"plugins", pluginPins}, {"libraries", libraryPins}} {
		if len(selected) > 0 && !slices.Contains(selected, kind.name) {
			continue
		}
		found, err := kind.list()
		if err != nil {
			return err
		}
		pins = append(pins, found...)
	}
	if len(pins) == 0 {
		return fmt.Errorf("unknown kinds %q: expected components, charts, plugins or libraries", selected)
	}
	return reportOutdated(w, pins, holds)
}
