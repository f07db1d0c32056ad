// Package history generates and plays histories of a cluster, on simulated or on real hosts, and checks invariants that
// know nothing of single cases. See docs/design/histories.md.
package history

import (
	"fmt"
	"net/netip"
	"os/exec"
	"regexp"
	"time"

	"clusterctl/provision/host"
)

// The machines of a site.
var (
	Planes  = []string{"cp-1", "cp-2", "cp-3"}
	Workers = []string{"w-1", "w-2"}

	fivePlanes = []string{"cp-1", "cp-2", "cp-3", "cp-4", "cp-5"}
	etcdHosts  = []string{"etcd-1", "etcd-2", "etcd-3"}
)

// Fault is something that happens to a machine.
type Fault string

// The faults, and their ends.
const (
	PowerOff    Fault = "power-off"
	PowerOn     Fault = "power-on"
	Destroy     Fault = "destroy"   // The machine and its disks are gone.
	Recreate    Fault = "recreate"  // An empty machine takes the name and the address of a destroyed one.
	LoseDisk    Fault = "lose-disk" // The machine boots with an empty etcd disk.
	LoseLogin   Fault = "lose-login"
	RegainLogin Fault = "regain-login"
	Partition   Fault = "partition" // from the other machines, but not from the operator
	Reconnect   Fault = "reconnect"
)

// Violation is an invariant that a step of a run has broken.
type Violation struct {
	Text   string
	Unless *regexp.Regexp // matches the output of a run that has told the operator; nil if nothing excuses the step
}

// What a run must print before it may take something from the cluster.
var (
	AnnouncesOutage        = regexp.MustCompile(`API downtime: +[^n ]|API will be unavailable`)
	AnnouncesRestore       = regexp.MustCompile(`etcd is restored from a backup`)
	AnnouncesRevokedTokens = regexp.MustCompile(`invalidates all service account tokens|tokens that (another key|the new key has) signed will stop working`)
	AnnouncesUnlistedNode  = regexp.MustCompile(`node cp-\d+ is not in the spec`)
	// AnnouncesUnreadyReplacement matches the warning of a drain that does not wait for workloads.
	AnnouncesUnreadyReplacement = regexp.MustCompile(`evicting pods whose replacements are not ready`)
	AnnouncesDowngrade          = regexp.MustCompile(`Kubernetes: +v\S+ -> v\S+\n(.*\n)+.*etcd is restored from a backup`)
)

// ExceedsConfirmation is the warning before a plan whose impact the command's first plan has not named.
const ExceedsConfirmation = "this plan exceeds the confirmed impact"

// AnnouncesNoDrain matches the note that a host is not drained.
func AnnouncesNoDrain(name string) *regexp.Regexp {
	return regexp.MustCompile(regexp.QuoteMeta(name) + `\b.*not (be )?drained`)
}

// Interruption happens during a run, after a number of its steps.
type Interruption struct {
	After int
	Do    func() // nil: the run is killed
}

// Killed is the exit code of a killed run.
const Killed = -1

// Result is how a command has ended.
type Result struct {
	WorkDir        string // of the command, if it is not the test's; paths in the output can be relative to it
	Code           int
	Stdout, Stderr string
}

// Site is a set of machines, and the CLI.
type Site interface {
	Address(name string) netip.Addr
	// Console reaches a machine that is on, also after it has lost its login.
	Console(name string) host.Host
	// Run runs the CLI for the cluster whose spec and state are in dir. during may be nil.
	Run(dir string, args []string, during *Interruption) Result
	Inflict(Fault, string)
	// Pass lets time pass, as far as the site's clock allows.
	Pass(time.Duration)
	// BeforeEachStep sets a function that runs before each change of a run. Real hosts never call it.
	BeforeEachStep(func())
	// Violations returns what the site has seen since the last call. Real hosts cannot judge single steps.
	Violations() []Violation
	// Disruptions returns what runs have done to hosts since the last call. Real hosts record none.
	Disruptions() []Disruption
}

// Copy replaces a directory with a copy of another, with the modes of a state.
func Copy(to, from string) error {
	if out, err := exec.Command("sh", "-c", `rm -rf "$0" && cp -a "$1" "$0"`, to, from).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// AnnouncesLostAccess matches the warning of a revocation that names a pod of the default namespace.
func AnnouncesLostAccess(pod string) *regexp.Regexp {
	return regexp.MustCompile(`lost\s+access\s+to\s+the\s+API:(\s+\S+,)*\s+default/` + regexp.QuoteMeta(pod) + `[,;\s]`)
}
