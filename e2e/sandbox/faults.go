package sandbox

import "slices"

// Fault is what happens in place of an operation. An operation is a command that changes a file or a unit.
type Fault string

// Values of Fault.
const (
	Fail   Fault = "Fail"   // the command exits with code 1; a restart leaves its unit failed
	Cut    Fault = "Cut"    // the script and clusterctl are killed
	Reboot Fault = "Reboot" // the same, and the machine reboots
)

type injector struct {
	operations []string
	fault      Fault
	at         int
	killClient func()
	halted     bool // no command runs until Recover
}

// Inject arranges a fault at the operation with this index. A Cut or Reboot calls killClient.
func (m *Machine) Inject(fault Fault, at int, killClient func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.injector = injector{fault: fault, at: at, killClient: killClient}
}

// Operations returns the command lines of the operations since New or Inject.
func (m *Machine) Operations() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.operations)
}

// Recover makes the machine reachable after the injected fault. The test fails if the fault has not occurred.
func (m *Machine) Recover() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.operations) <= m.at {
		m.t.Fatalf("the run ended before operation %d", m.at)
	}
	if m.halted = false; m.fault == Reboot {
		m.boot()
	}
	m.runJobs()
}

// strikes records an operation and reports whether the fault replaces it.
func (i *injector) strikes(command string) bool {
	i.operations = append(i.operations, command)
	if i.fault == "" || len(i.operations) != i.at+1 {
		return false
	}
	if i.fault != Fail {
		i.halted = true
		i.killClient()
	}
	return true
}
