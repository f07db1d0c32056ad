package pending

import (
	"fmt"
	"slices"

	"clusterctl/phases/model/command"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// Rule says what a command does during an unfinished operation.
type Rule string

// Values of Rule.
const (
	Allow    Rule = "allow"    // it runs, and the operation stays unfinished
	Warn     Rule = "warn"     // likewise, with a warning
	Continue Rule = "continue" // it continues or ends the operation
	Refuse   Rule = "refuse"   // it stops before its first change
)

// Kinds returns the columns of the table.
func Kinds() []Kind {
	return []Kind{InterruptedRestore, PartialAdoption, OpenAdoption, FinalizingAdoption, Revocation, Rotation, PausedUpgrade, StoppedRollout, RollingReboot, Replacement}
}

// Row has the rules of one command, in the order of Kinds.
type Row struct {
	Command command.Command
	Rules   []Rule
}

// Table says which command may run during which operation.
func Table() []Row {
	const a, w, c, r = Allow, Warn, Continue, Refuse
	return []Row{
		// restore; partial, open and finalizing adoption; revocation; rotation; pause; stopped rollout; reboot; replacement
		{command.Up, []Rule{r, r, a, a, w, a, c, c, c, c}},
		{command.RotateCertificates, []Rule{r, r, r, a, w, a, w, w, a, a}},
		{command.RotateKeys, []Rule{r, r, r, a, w, c, r, w, w, w}},
		{command.Revoke, []Rule{r, r, r, a, c, c, c, c, a, a}},
		{command.RecoverCerts, []Rule{r, r, r, a, w, a, c, c, a, a}},
		{command.RecoverState, []Rule{r, r, r, a, w, c, c, c, a, a}},
		{command.Reboot, []Rule{r, r, a, a, w, a, w, w, c, w}},
		{command.Replace, []Rule{r, r, r, a, w, a, w, w, w, c}},
		{command.ReplaceOutdated, []Rule{r, r, r, a, w, a, r, w, w, c}},
		{command.Backup, []Rule{a, a, a, a, a, a, a, a, a, a}},
		{command.Defragment, []Rule{w, a, a, a, a, a, a, a, a, a}},
		{command.Import, []Rule{r, a, a, a, a, a, a, a, a, a}},
		{command.Restore, []Rule{c, r, a, a, w, a, c, c, a, a}},
		{command.Adopt, []Rule{r, c, c, c, w, a, w, a, a, a}},
		{command.Down, []Rule{a, r, r, r, a, a, a, a, a, a}},
	}
}

// RuleFor returns a cell of the table, or "" for a command without a row.
func RuleFor(kind Kind, c command.Command) Rule {
	if kind == UnappliedRestore { // Every run that applies the spec abandons it.
		return Continue
	}
	for _, row := range Table() {
		if row.Command == c {
			return row.Rules[slices.Index(Kinds(), kind)]
		}
	}
	return ""
}

// Judge returns the warnings and refusals for a command. specPath is the subject of the refusals.
func Judge(list []Operation, c command.Command, specPath string) (out []finding.Finding) {
	for _, o := range list {
		f := o.Finding()
		switch rule := RuleFor(o.Kind, c); {
		case rule == Refuse:
			f.Host, f.Check, f.Severity = specPath, finding.Refused, finding.SeverityError
			f.Message = fmt.Sprintf("%s, so %q cannot run", o.Message, c)
			if c == command.Reboot && o.Kind == InterruptedRestore {
				f.Code = "reboot-restore"
			}
		case rule == Continue && o.Kind == PausedUpgrade && c != command.Up:
			f.Message, f.Remedy = o.Message+", and this command applies the spec to the remaining hosts", nil
		case rule != Warn:
			continue
		}
		out = append(out, f)
	}
	return out
}

// Diagnose returns doctor's finding for each operation. An interrupted restore, a revocation and a recovery are errors.
func Diagnose(list []Operation, specPath string) (out []finding.Finding) {
	for _, o := range list {
		f := o.Finding()
		if o.Kind == InterruptedRestore {
			f = Judge([]Operation{o}, command.Up, specPath)[0]
		} else if f.Repair != nil {
			f.Severity = finding.SeverityError
		}
		out = append(out, f)
	}
	return out
}

// Notes says what a command does with an operation that does not block it.
func (o Operation) Notes(c command.Command) remedy.Problems {
	rule := RuleFor(o.Kind, c)
	switch ends := rule == Continue && c == command.Up; {
	case rule == Allow:
		return remedy.Problems{o.Problem()}
	case ends && len(o.Abandon) > 0, o.Kind == UnappliedRestore:
		return remedy.Notes(o.Message + "; applying the whole spec abandons it")
	case ends:
		return remedy.Notes(o.Message + "; applying the spec continues it")
	}
	return nil
}

// Finding returns the operation as a warning.
func (o Operation) Finding() finding.Finding {
	f := finding.Finding{Check: finding.Status, Code: o.Kind.Code(), Severity: finding.SeverityWarning, Message: o.Message, Remedy: o.Advice()}
	switch o.Command {
	case command.Revoke:
		f.Check, f.Repair = "certificates", o.Repair(remedy.Do("finish the revocation"))
	case command.RecoverState:
		f.Repair = o.Repair(remedy.Do("finish the recovery"))
	}
	return f
}

// Code returns the code of the findings about an operation.
func (k Kind) Code() string {
	switch k {
	case InterruptedRestore:
		return "topology"
	case PartialAdoption, OpenAdoption, FinalizingAdoption:
		return "adoption"
	}
	return string(k)
}
