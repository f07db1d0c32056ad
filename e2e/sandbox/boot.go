package sandbox

import (
	"crypto/rand"
	"path"
	"strings"
)

// Sysctl is the only kernel parameter of a machine.
const Sysctl = "net.core.somaxconn"

const bootID = "/proc/sys/kernel/random/boot_id"

// Boot starts or restarts the machine.
func (m *Machine) Boot() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.boot()
}

func (m *Machine) boot() {
	m.remove("/run/*")
	m.Write(bootID, rand.Text()+"\n")
	value := "4096\n"
	for _, file := range m.glob("/etc/sysctl.d/*.conf") {
		for line := range strings.Lines(m.Read(file)) {
			if v, ok := strings.CutPrefix(line, Sysctl+" = "); ok {
				value = v
			}
		}
	}
	m.Write("/proc/sys/"+strings.ReplaceAll(Sysctl, ".", "/"), value)
	m.systemd = systemd{units: map[string]*unit{}}
	for _, link := range m.glob(unitDir + "/*.wants/*") {
		m.start(path.Base(link))
	}
}
