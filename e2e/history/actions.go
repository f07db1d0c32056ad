package history

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

func (p *Player) act(action string) {
	name, arg, _ := strings.Cut(action, ":")
	do := p.commands(arg)[name]
	if do == nil {
		do = p.events(arg)[name]
	}
	do()
}

func (p *Player) commands(arg string) map[string]func() {
	apply := func(change func(*settings)) func() {
		return func() {
			p.edit(change)
			p.up()
		}
	}
	return map[string]func(){
		"found":        p.found,
		"up":           p.up,
		"grow":         apply(func(s *settings) { *s.members() = p.layout.voters }),
		"add":          apply(func(s *settings) { s.workers = Workers }),
		"configure":    apply(func(s *settings) { s.maxPods++ }),
		"shrink":       apply(func(s *settings) { *s.members() = shrunk(*s.members(), arg) }),
		"remove":       func() { p.removeWorker(arg) },
		"upgrade":      func() { p.upgrade(arg) },
		"emulate":      func() { p.try(func(s *settings) { s.version, s.emulate = p.Versions[1], true }) },
		"undo-upgrade": func() { p.try(func(s *settings) { s.version, s.emulate = p.Versions[0], false }) },
		"job":          func() { p.runJob(arg) },
		"rotate": func() {
			if p.rotating = []string{"certs rotate SPEC --yes --ca", arg}; strings.HasSuffix(arg, "-key") {
				p.rotating = []string{"certs rotate SPEC --yes", "--" + arg}
			}
			p.keepsPause(p.rotating...)
		},
		"finish-rotation": p.finishRotation,
		"undo-rotation": func() { // The first run pauses if others use the key.
			if p.rotating != nil && p.cli(append(p.rotating, "--rollback")...).Code == 0 && strings.Contains(p.last.Stderr, "the rollback is paused") {
				p.Pass(2 * time.Hour) // Pods renew their tokens.
				p.cli(append(p.rotating, "--rollback")...)
			}
		},
		"revoke":  func() { p.revoke(arg) },
		"reboot":  func() { p.keepsPause("reboot SPEC --yes", arg) },
		"replace": func() { p.cli("replace SPEC --force --yes", arg) },
		"restore": p.restore,
		"repair":  p.repair,
	}
}

func (p *Player) events(arg string) map[string]func() {
	state := filepath.Join(p.Dir, ".clusterctl")
	return map[string]func(){
		string(PowerOff):  func() { p.inflict(PowerOff, arg) },
		string(LoseLogin): func() { p.inflict(LoseLogin, arg) },
		string(Partition): func() { p.inflict(Partition, arg) },
		string(LoseDisk):  func() { p.loseDisk(arg) },
		string(Destroy):   func() { p.destroy(arg) },
		"restart":         func() { p.restart(arg) },
		"delete":          func() { p.deleteObject(arg) },
		"break-network":   func() { p.breakNetwork(arg) },
		"move":            func() { p.move(arg) },
		"emergency":       func() { p.emergency(arg) },
		"heal":            p.heal,
		"settle":          p.settle,
		"months":          func() { p.changes++; p.Pass(100 * 24 * time.Hour) },
		"older-state":     func() { p.changes++; p.must(Copy(state, p.Dir+".older")) },
		"older-spec": func() {
			older := p.earlier
			p.edit(func(s *settings) { *s = older })
			if p.cli("up SPEC --yes").Code != 0 {
				newer := p.earlier
				p.edit(func(s *settings) { *s = newer })
			}
		},
		"lose-state": func() {
			p.changes++
			if _, err := os.Stat(state); err == nil { // Otherwise, an earlier recovery has failed.
				p.must(Copy(p.Dir+".lost", state))
			}
			p.must(os.RemoveAll(state))
			if r := p.cli("state recover SPEC --yes"); r.Code == 3 && !strings.Contains(r.Stderr, "the state is saved") { // The operator has to find a copy.
				p.must(Copy(state, p.Dir+".lost"))
			} else if strings.Contains(r.Stdout+r.Stderr, "keep removed control-plane and etcd hosts off") {
				for _, name := range without(p.layout.voters, *p.spec.members()...) {
					p.destroyed[name] = p.faults[name] == PowerOff
				}
			}
			if recovery := p.last; recovery.Code == 0 && len(*p.spec.members()) == 1 { // The command advises it, and no other copy is left.
				p.runJob("backup")
				p.last = recovery
			}
		},
		"lose-majority": func() {
			for _, name := range without(p.layout.voters, arg) {
				p.inflict(PowerOff, name)
			}
		},
		"hourly-backup": func() {
			for _, name := range *p.spec.members() {
				p.changes++
				_, _ = p.shell(name, "systemctl", "start", "etcd-backup.service") // It fails without a quorum.
			}
		},
		"second-operator": func() {
			dir := p.Dir + ".second"
			p.must(Copy(dir, p.Dir))
			p.T.Logf("the second operator's up: exit code %d", p.Run(dir, []string{"up", filepath.Join(dir, "cluster.yaml"), "--yes"}, nil).Code)
		},
	}
}

func (p *Player) found() {
	p.edit(func(s *settings) {
		*s = p.layout.settings
		s.version, s.maxPods = p.Versions[0], 100
	})
	if p.earlier = p.spec; p.cli("up SPEC --yes").Code != 0 {
		p.broken("the cluster is created")
	}
	p.addTenant()
	p.checkWrites()
	p.runJob("backup")
	p.must(Copy(p.Dir+".older", filepath.Join(p.Dir, ".clusterctl")))
}

// up applies the spec, with the operator's consent to remove control planes.
func (p *Player) up() {
	words := []string{"up SPEC --yes"}
	for _, name := range without(p.layout.voters, *p.spec.members()...) {
		words = append(words, "--allow-remove", name)
	}
	p.paused = false
	p.cli(words...)
}

// finishRotation continues the last rotation. A key that pods use is dropped only after they have the new one.
func (p *Player) finishRotation() {
	switch {
	case p.rotating == nil:
	case slices.Contains(p.rotating, "cluster"):
		if p.cli(append(p.rotating, "--restart-pods")...).Code == 0 {
			p.cli(append(p.rotating, "--drop-previous")...)
		}
	case p.cli(p.rotating...).Code == 0 && slices.Contains(p.rotating, "--service-account-key"):
		p.Pass(2 * time.Hour) // Pods renew their tokens.
		p.cli(append(p.rotating, "--drop-previous")...)
	}
}

// try applies a change of the spec, and reverts the edit if the command refuses.
func (p *Player) try(change func(*settings)) {
	before := p.spec
	p.edit(change)
	if p.up(); p.last.Code == refused {
		p.edit(func(s *settings) { *s = before })
		p.earlier = p.spec
	}
}

func (p *Player) upgrade(pauseAfter string) {
	p.edit(func(s *settings) { s.version, s.emulate = p.Versions[1], false })
	if p.paused = false; pauseAfter == "" {
		p.cli("upgrade SPEC --yes")
	} else {
		p.paused = p.cli("upgrade SPEC --yes --pause-after", pauseAfter).Code == 0
	}
}

func (p *Player) runJob(name string) {
	p.keepsPause(map[string]string{"certificates": "certs rotate SPEC --yes", "repair": "replace SPEC --unhealthy --yes", "backup": "etcd backup SPEC -o json"}[name])
	var out struct{ Backups []struct{ Path string } }
	if json.Unmarshal([]byte(p.last.Stdout), &out) == nil && len(out.Backups) > 0 {
		if p.backup = (backup{out.Backups[0].Path, p.written}); !filepath.IsAbs(p.backup.path) {
			p.backup.path = filepath.Join(p.last.WorkDir, p.backup.path)
		}
		p.checkBackup(p.backup.path)
	}
}
