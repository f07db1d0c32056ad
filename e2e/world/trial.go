package world

import (
	"errors"
	"strings"
)

const (
	trialDir     = stateDir + "trial.new/"
	trialRecord  = stateDir + "unconfirmed-change"
	rebootMarker = "/run/clusterctl-reboot-required"
)

// trial keeps a change of host files until it is confirmed or aborted. The host's rollback timer is not modeled.
func (c *command) trial() error {
	return c.change("trial "+c.args[0], func() (err error) {
		switch c.args[0] {
		case "arm":
			c.write(trialRecord, "pending\t"+timestamp()+"\t"+c.args[1])
			c.write(trialDir+"boot", c.bootID)
		case "confirm", "acknowledge":
			err = c.perform(trialDir + "confirm")
			c.removeTree(trialDir)
			delete(c.files, trialRecord)
		case "abort":
			if err = c.perform(trialDir + "undo"); c.read(trialDir+"boot") != c.bootID {
				c.write(rebootMarker, "")
			}
			c.write(trialRecord, strings.Replace(c.read(trialRecord), "pending", "rolled-back", 1))
		case "state":
			c.out.WriteString(c.read(trialRecord))
		}
		return err
	})
}

func (m *machine) perform(operations string) (err error) {
	for line := range strings.Lines(m.read(operations)) {
		f := operands(line)
		err = errors.Join(err, m.operate(f[0], f[1], f[2:]))
	}
	return err
}

// saveOriginal records a file of the host settings, which the host did not have before.
func (m *machine) saveOriginal(name, entry, flags, sum string) {
	m.write(stateDir+"originals/"+entry+".entry", strings.Join([]string{"file", name, flags, "-", sum}, "\t"))
	if strings.Contains(flags, "reboot") && checksum(m.read(name)) != sum {
		m.write(rebootMarker, "")
	}
}

func (c *command) probeSettings() {
	c.grep(c.below(stateDir + "originals")...)
	if record := c.read(trialRecord); record != "" {
		c.printf("@\ttrial\n%s", record)
	}
	if c.files[rebootMarker] != nil {
		c.printf("@\treboot\nrequired")
	}
}
