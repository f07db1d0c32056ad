package remedy

import "slices"

// Kind is the type of a repair. The kinds are listed in the order in which they run, because each may need those before it.
type Kind int

// Values of Kind.
const (
	Manual Kind = iota // A failed host check blocks every run.
	EndSecondCluster
	RecoverCerts
	Restore
	RestartUnit
	Defragment
	Adopt
	ChangeObjects
	Replace
	RecoverState
	Revoke
	RotateKeys
	Apply
	Reboot
	StartUnit
)

// Repair is a change that ends a problem. The text of a remedy and doctor's next steps are both rendered from it.
type Repair struct {
	Kind    Kind
	Action  Steps     // what the command is for, or the whole of a manual repair
	Command Command   // empty for a manual repair
	Flags   []Command // each with its value; equal commands with different flags can run as one

	TryFirst Steps // a manual action; the command is needed only if it fails
	SpecEdit Steps // an edit that must precede the command
}

// DiscardsData reports whether the command deletes a host's data or etcd's.
func (r *Repair) DiscardsData() bool { return r.Kind == Restore || r.Kind == Replace }

// Line returns the command with its flags.
func (r *Repair) Line() Command { return slices.Concat(r.Command, slices.Concat(r.Flags...)) }

// Steps returns the repair as a remedy. It is empty for a nil repair.
func (r *Repair) Steps() Steps {
	if r == nil {
		return nil
	}
	action := r.Action
	if len(r.Command) > 0 {
		action = action.Run(r.Line()...)
	}
	return Join(r.TryFirst, r.SpecEdit, action)
}

// For returns err with the repair as its remedy.
func (r *Repair) For(err error) error { return &Error{Err: err, Remedy: r.Steps(), Repair: r} }

// Run returns a repair that runs a command.
func Run(kind Kind, action Steps, command Command) *Repair {
	return &Repair{Kind: kind, Action: action, Command: command}
}

// Up returns a repair that applies the spec, and may remove the named hosts.
func Up(action Steps, spec string, remove ...string) *Repair {
	r := Run(Apply, action, Clusterctl("up", spec))
	for _, host := range remove {
		r.Flags = append(r.Flags, Command{"--allow-remove", host})
	}
	return r
}

// ReplaceHost returns a repair that reinstalls a host.
func ReplaceHost(action Steps, spec, host string, flags ...string) *Repair {
	r := Run(Replace, action, Clusterctl("replace", spec, host))
	for _, flag := range flags {
		r.Flags = append(r.Flags, Command{flag})
	}
	return r
}

// Kubectl returns a repair that changes API objects.
func Kubectl(action Steps, spec string, args ...string) *Repair {
	return Run(ChangeObjects, action, Clusterctl("kubectl", spec, append([]string{"--"}, args...)...))
}

// OnHost returns a repair that runs a command on a host as root.
func OnHost(kind Kind, action Steps, spec, host string, args ...string) *Repair {
	return Run(kind, action, Clusterctl("ssh", spec, append([]string{host, "--root", "--"}, args...)...))
}
