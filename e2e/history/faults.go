package history

import (
	"maps"
	"slices"
	"time"
)

var ends = map[Fault]Fault{PowerOff: PowerOn, LoseLogin: RegainLogin, Partition: Reconnect}

func (p *Player) inflict(f Fault, name string) {
	if p.faults[name] == "" {
		p.faults[name] = f
		p.changes++
		p.Inflict(f, name)
	}
}

func (p *Player) heal() {
	for _, name := range slices.Sorted(maps.Keys(p.faults)) {
		if !p.destroyed[name] {
			p.Inflict(ends[p.faults[name]], name)
			delete(p.faults, name)
			p.changes++
			p.unsettled = p.unsettled || slices.Contains(without(p.layout.voters, *p.spec.members()...), name) // A removed member has returned.
		}
	}
	p.Pass(30 * time.Second)
}

func (p *Player) loseDisk(name string) {
	if p.faults[name] == "" {
		p.changes++
		p.Inflict(LoseDisk, name)
		p.Pass(10 * time.Second)
	}
}

// destroy removes a machine for good. It spares a control plane unless two other members have data.
func (p *Player) destroy(name string) {
	copies := slices.DeleteFunc(without(*p.spec.members(), name), func(other string) bool { return !p.hasCopy(other, "/registry/") })
	if p.faults[name] == "" && (slices.Contains(Workers, name) || len(copies) >= 2) {
		p.faults[name], p.destroyed[name] = PowerOff, true
		p.changes++
		p.Inflict(Destroy, name)
	}
}

// shutDownRemovedServers switches off for good the control planes that the spec lacks, and deletes their Nodes.
func (p *Player) shutDownRemovedServers() {
	for _, name := range without(p.layout.servers(), p.spec.planes...) {
		if p.inflict(PowerOff, name); p.faults[name] == PowerOff {
			p.destroyed[name] = true
			p.deleteObject(name)
		}
	}
}

// recreateDestroyed gives the spec an empty machine for each destroyed one that it lists, once the faults have stopped.
func (p *Player) recreateDestroyed() {
	for _, name := range slices.Concat(p.spec.planes, p.spec.etcd, p.spec.workers) {
		if p.converging && p.destroyed[name] {
			p.Inflict(Destroy, name) // It may only be off.
			p.Inflict(Recreate, name)
			delete(p.destroyed, name)
			delete(p.faults, name)
			delete(p.private, name)
		}
	}
}
