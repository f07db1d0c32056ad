// Command bench measures what the project promises about speed and size, and prints one table:
// figure, measured, target. It exits with code 1 if a measurement fails, and 3 if one misses its target.
//
//	go run ./e2e/bench                 everything
//	go run ./e2e/bench -only plan,cli  some of it
//
// Bringing clusters up needs root, the program in bin and a bundle. The clusters have names of
// their own and are taken down at the end, also after Ctrl-C.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"clusterctl/e2e/offline"
	"clusterctl/e2e/standin"
)

// row is one line of the table.
type row struct{ figure, measured, target, verdict string }

// measurement is a group of figures that are measured together.
type measurement struct {
	name, doc string
	run       func(context.Context, *bench) ([]row, error)
}

// measurements in the order in which they are taken. Clusters come first, while the machine is quiet
// and this process small: a child's peak memory is never told as less than its parent's at the start
// (getrusage(2), ru_maxrss), and the simulated hosts and the engine make this process large.
var measurements = []measurement{
	{"cli", "binary size and startup time", measureCLI},
	{"single", "cold up of one local host", measureSingle},
	{"local", "up of examples/local.yaml, cold and again", measureLocal},
	{"ha", "up of examples/local-ha.yaml, cold and again", measureHA},
	{"upgrade", "upgrade of examples/local-ha.yaml by one minor version, under writes", measureUpgrade},
	{"rollout", "the same upgrade, compared with the last release that did not wait for workloads", measureRollout},
	{"host-tests", "first up, no-op up and minor upgrade, compared with the latest release", measureHostTests},
	{"kubeadm", "creation and minor upgrade of 3+2 hosts with workloads, compared with kubeadm", measureKubeadm},
	{"deployments", "minor upgrade of 3+2 hosts with ten Deployments of one replica, compared with kubeadm", measureDeployments},
	{"cpu", "CPU time of a first up, an idle cluster, an upgrade and a new CA, compared with the latest release", measureCPUTime},
	{"tenant", "upgrade, rolling reboot and CA rotation of 3+3 hosts, while a client writes to an etcd StatefulSet", measureTenant},
	{"compact", "minor upgrade of three control planes without workers, while a client writes to an etcd StatefulSet on them", measureCompactTenant},
	{"postgres", "upgrade, reboots, CA rotation and replacement of 3+3 hosts, while a client commits rows to CloudNativePG", measurePostgres},
	{"postgres-adoption", "adoption of a kubeadm cluster, while a client commits rows to CloudNativePG", measurePostgresAdoption},
	{"full", "each command with 1,000 and 10,000 pods, as many add-on objects, and twice as many Secrets", measureFullCluster},
	{"secrets", "rotation of the encryption key over a slow link, compared with " + serialCommit, measureSecretsRewrite},
	{"doctor", "doctor on examples/local-ha.yaml, healthy and with one dead host", measureDoctor},
	{"slow-link", "first up of 2 SSH hosts over 100 Mbit/s", measureSlowLink},
	{"fast-link", "first up of 2 SSH hosts over an unlimited link", measureFastLink},
	{"bastion", "first up of 5 SSH hosts through a bastion, and no-op up with an 80 ms round trip", measureBastion},
	{"rotation", "new certificates and keys on examples/local-ha.yaml, under writes", measureRotation},
	{"backup", "save and restore of a gigabyte on examples/local-ha.yaml, under writes", measureBackup},
	{"open-backup", "first answer of kubectl from a small and a 1 GB snapshot", measureOpenBackup},
	{"vip", "rolling reboot and virtual IP failover on examples/local-ha.yaml, under writes", measureVirtualIP},
	{"partial", "nine partial failures of etcd's leader and of a follower on 3+1 hosts, under writes and watches", measurePartialFailures},
	{"partial-layouts", "an isolated etcd member on dedicated etcd hosts, and in a kubeadm cluster", measureIsolationElsewhere},
	{"health-checks", "CPU time of an API server with the balancers of 200 idle nodes", measureHealthChecks},
	{"autoscaling", "from a Pending pod to a running one on a standby host", measureAutoscaling},
	{"resume", "up of examples/local.yaml, killed twenty times", measureResume},
	{"links", "growth from 1 to 3 to 5 control planes and back, with the operator's link cut at random moments", measureLinks},
	{"bundle", "size of the bundle", measureBundle},
	{"scaling", "plan for 100 and 1,000 simulated SSH hosts", measureScaling},
	{"plan", "plan for 1,000 SSH hosts, as a model", measurePlan},
	{"hosts", "plan and up without changes with 1,000 simulated SSH hosts", measureHosts},
	{"rollout-cost", "upgrade of 100 and 1,000 simulated workers with 20 pods each", measureRolloutCost},
	{"rollout-pace", "upgrades, reboots and a CA rotation of 100 and 1,000 simulated workers, relative to the spec's limit", measureRolloutPace},
	{"window", "rollout of 50 simulated workers in a sliding window and in fixed batches", measureWindow},
	{"cloud", "Pulumi's engine with 50 mock machines", measureCloud},
}

// bench is what all measurements share.
type bench struct {
	program  string // the program under test
	cache    string
	work     string         // specs and states
	verbose  bool           // show what the program says
	seed     uint64         // of what is left to chance
	cuts     int            // of the operator's link
	fault    string         // see the flag
	maxRSS   int64          // bytes, of all runs of the program
	maxRun   string         // the run that took so much
	cpu      time.Duration  // of the last run of the program, on all processors
	peak     memory         // of that run
	commands *regexp.Regexp // see the flag

	baseline, batches, latest, serial *baseline // see the flags
	runs                              int       // repetitions for a median
}

func main() {
	standin.Main() // this program is also the plugin of the cloud that is measured
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(exitCode(err))
	}
}

func run(ctx context.Context) error {
	flags := flag.NewFlagSet("bench", flag.ExitOnError) // Pulumi's SDK has put its own into flag's
	only := flags.String("only", "", "comma-separated `names` of the benchmarks to run: "+names())
	limit := flags.Duration("timeout", 6*time.Hour, "give up after this `time`")
	verbose := flags.Bool("v", false, "show clusterctl's output")
	seed := flags.Uint64("seed", uint64(time.Now().UnixNano()), "random `seed` for the timing of faults")
	cuts := flags.Int("cuts", 30, "`number` of link failures in the links benchmark")
	previous := flags.String("baseline", os.Getenv("CLUSTERCTL_PREVIOUS_BIN"), "`path` of the "+baselineCommit+" binary to compare with, or none (default: built from the Git history)")
	batches := flags.String("rollout-baseline", "", "`path` of the "+batchesCommit+" binary that rollout compares with, or none (default: built from the Git history)")
	latest := flags.String("host-tests-baseline", "", "`path` of the "+latestCommit+" binary that host-tests and cpu compare with, or none (default: built from the Git history)")
	serial := flags.String("secrets-baseline", "", "`path` of the "+serialCommit+" binary that secrets compares with, or none (default: built from the Git history)")
	commands := new(regexp.Regexp)
	flags.TextVar(commands, "commands", regexp.MustCompile(""), "run only the commands of the full benchmark whose name matches this `pattern`")
	fault := flags.String("fault", "", "apply only the partial failures whose name contains this `text`")
	runs := flags.Int("runs", 3, "`number` of repetitions for each median")
	if err := flags.Parse(os.Args[1:]); err != nil {
		return err
	}
	if *runs < 1 {
		return errors.New("-runs must be at least 1")
	}
	wanted, err := choose(*only)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, *limit)
	defer cancel()
	b, err := newBench()
	if err != nil {
		return err
	}
	b.verbose, b.seed, b.cuts, b.fault = *verbose, *seed, *cuts, *fault
	b.baseline, b.batches, b.runs = &baseline{baselineCommit, *previous}, &baseline{batchesCommit, *batches}, *runs
	b.latest, b.serial, b.commands = &baseline{latestCommit, *latest}, &baseline{serialCommit, *serial}, commands
	defer os.RemoveAll(b.work)
	if os.Geteuid() == 0 { // Only root can create hosts.
		reconnect, err := offline.Start()
		if err != nil {
			return err
		}
		defer reconnect()
	}
	var rows []row
	var errs []error
	for _, m := range wanted {
		fmt.Fprintf(os.Stderr, "measuring %s: %s\n", m.name, m.doc)
		more, err := m.run(ctx, b)
		rows = append(rows, more...)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", m.name, err))
		}
		if ctx.Err() != nil {
			break
		}
	}
	if b.maxRSS > 0 {
		rows = append(rows, figure("peak memory of all runs (in "+b.maxRun+")", float64(b.maxRSS)/1e6, "MB", 150))
	}
	return cmp.Or(errors.Join(append(errs, printTable(rows))...), checkTargets(rows))
}

func names() string {
	var out []string
	for _, m := range measurements {
		out = append(out, m.name)
	}
	return strings.Join(out, ", ")
}

func choose(only string) ([]measurement, error) {
	if only == "" {
		return measurements, nil
	}
	var out []measurement
	for name := range strings.SplitSeq(only, ",") {
		i := slices.IndexFunc(measurements, func(m measurement) bool { return m.name == name })
		if i < 0 {
			return nil, fmt.Errorf("-only %s: valid names are %s", name, names())
		}
		out = append(out, measurements[i])
	}
	return out, nil
}

func newBench() (*bench, error) {
	b := &bench{cache: os.Getenv("CLUSTERCTL_CACHE")}
	if b.cache == "" {
		dir, err := os.UserCacheDir()
		if err != nil {
			return nil, err
		}
		b.cache = filepath.Join(dir, "clusterctl")
	}
	var err error
	if b.program, err = filepath.Abs(cmp.Or(os.Getenv("CLUSTERCTL_BIN"), "bin/clusterctl")); err != nil {
		return nil, err
	}
	if _, err := os.Stat(b.program); err != nil {
		return nil, fmt.Errorf("%w; run: make build", err)
	}
	b.work, err = os.MkdirTemp("", "clusterctl-bench-")
	return b, err
}

// figure is a row with a target that the measured value should not exceed; 0: there is none.
func figure(name string, value float64, unit string, most float64) row {
	r := row{figure: name, measured: fmt.Sprintf("%.2f %s", value, unit), target: "-"}
	if most > 0 {
		r.target, r.verdict = fmt.Sprintf("<= %.4g %s", most, unit), "ok"
		if value > most {
			r.verdict = fmt.Sprintf("MISSED by %.0f %%", (value/most-1)*100)
		}
	}
	return r
}

func printTable(rows []row) error {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 3, ' ', 0)
	fmt.Fprintln(w, "FIGURE\tMEASURED\tTARGET\t")
	for _, r := range rows {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", r.figure, r.measured, r.target, r.verdict)
	}
	return w.Flush()
}
