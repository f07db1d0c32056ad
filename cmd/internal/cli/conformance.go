package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/diagnostics/conformance"
	"clusterctl/phases/pipeline/kubeconfig"
	"clusterctl/provision/event"
	"clusterctl/provision/file"
)

// conformanceOptions say what of the suite runs, and where its results go.
type conformanceOptions struct {
	focus       string
	quick       bool
	results     string
	processes   int
	testTimeout time.Duration
}

func newConformanceCommand(o *clusterOptions) *cobra.Command {
	var c conformanceOptions
	cmd := &cobra.Command{
		Use:   "conformance SPEC",
		Short: "Run the Kubernetes conformance tests",
		Long: "Runs the conformance tests for the cluster's Kubernetes version, or the tests that match --focus.\n" +
			"Test binaries and images come from the bundle, so no registry is needed. The images are removed from\n" +
			"the hosts afterwards. Writes e2e.log and junit_01.xml, and exits with 0 if all tests pass.",
		Example: "  clusterctl bundle build --with conformance\n  clusterctl conformance cluster.yaml --quick\n" +
			"  clusterctl conformance cluster.yaml --focus NetworkPolicy",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.check(); err != nil {
				return err
			}
			return o.on(args[0], func(s *session) error { return s.conformance(cmd.Context(), c) })
		},
	}
	o.addFlags(cmd)
	o.addSkipCheckFlag(cmd)
	cmd.Flags().StringVar(&c.focus, "focus", "", "run only tests whose name matches this `regex`, including non-conformance tests")
	cmd.Flags().BoolVar(&c.quick, "quick", false, "run a sample of 60 tests that covers each part of the cluster")
	cmd.Flags().StringVar(&c.results, "results", "conformance", "`directory` for e2e.log and junit_01.xml")
	cmd.Flags().IntVar(&c.processes, "processes", 4, "`number` of tests to run in parallel; serial tests always run alone")
	cmd.Flags().DurationVar(&c.testTimeout, "test-timeout", 30*time.Minute, "interrupt the run if no test finishes within this `duration`; 0 disables the limit")
	cmd.MarkFlagsMutuallyExclusive("focus", "quick")
	return cmd
}

func (c conformanceOptions) check() error {
	if _, err := regexp.Compile(c.focus); err != nil {
		return usagef("--focus: %w", err)
	}
	if c.processes < 1 {
		return usagef("invalid --processes %d: must be at least 1", c.processes)
	}
	if c.testTimeout < 0 {
		return usagef("invalid --test-timeout %s: must not be negative", c.testTimeout)
	}
	return nil
}

func (c conformanceOptions) selection() conformance.Selection {
	switch {
	case c.focus != "":
		return conformance.Matching(c.focus)
	case c.quick:
		return conformance.Quick()
	}
	return conformance.All()
}

func (s *session) conformance(ctx context.Context, o conformanceOptions) error {
	dir, err := os.MkdirTemp("", "clusterctl-conformance-")
	if err != nil {
		return err
	}
	defer file.RemoveTree(dir)
	run, images, err := s.suite(ctx, o, conformance.Programs(dir))
	if err != nil {
		return err
	}
	r, err := s.reach(ctx)
	if err != nil {
		return err
	}
	defer r.Close()
	e := r.Env
	if run.Nodes, err = conformance.SchedulableNodes(ctx, e.Kube); err != nil {
		return err
	}
	hosts := slices.DeleteFunc(e.Cluster.Inventory.Names(), e.Cluster.OnStandby)
	sink, stop := s.Progress()
	defer stop()
	ended := false // else there is nothing to show
	err = images.Serve(ctx, e.Hosts, hosts, func() error {
		watchdog := &conformance.Watchdog{Limit: o.testTimeout}
		err := s.runSuite(ctx, run, e.DialAPI, watchdog, sink)
		ended = err == nil
		if watchdog.Stop() {
			return errors.Join(err, fmt.Errorf("the run was interrupted, because no test finished within --test-timeout (%s)", o.testTimeout))
		}
		return err
	})
	stop()
	if !ended {
		return err
	}
	return errors.Join(s.showResults(run), err)
}

// suite prepares a run on this machine: its programs, and the images that it starts.
func (s *session) suite(ctx context.Context, o conformanceOptions, programs conformance.Programs) (run conformance.Run, images conformance.Images, err error) {
	if err := requireLinux("the conformance suite", runtime.GOOS); err != nil {
		return run, images, err
	}
	b, err := s.OpenBundle()
	if err != nil {
		return run, images, err
	}
	admin, err := kubeconfig.Admin(ctx, s.Session)
	if err != nil {
		return run, images, err
	}
	run = conformance.Run{Selection: o.selection(), Programs: programs, Processes: o.processes}
	if run.Kubeconfig, err = filepath.Abs(admin); err != nil {
		return run, images, err
	}
	if run.Results, err = filepath.Abs(o.results); err != nil {
		return run, images, err
	}
	if err = programs.Link(b); err == nil {
		images, err = programs.Images(ctx, b.Arch)
		images.Parallel, run.MissingImages = s.parallel, images.Missing
	}
	return run, images, err
}

// conformancePhase is what progress calls a run of the suite; its steps are tests.
const conformancePhase = "conformance"

// runSuite runs the suite to its end. That specs have failed is in its results, and no error here.
func (s *session) runSuite(ctx context.Context, run conformance.Run, dial dialer, watchdog *conformance.Watchdog, sink event.Sink) error {
	f, err := run.Begin()
	if err != nil {
		return err
	}
	defer f.Close()
	// An interrupted suite removes what it has made in the cluster, so the way there stays open until it has ended.
	err = throughTunnel(context.WithoutCancel(ctx), dial, func(lost context.Context, address string) *exec.Cmd {
		c := run.Command(lost, address)
		c.Stdout = &conformance.Log{File: f, Progress: watchdog.Watch(sink), Phase: conformancePhase, Begun: func() {
			context.AfterFunc(ctx, func() { conformance.Interrupt(c) })
			watchdog.Start(func() { conformance.Interrupt(c) })
		}}
		c.Stderr = c.Stdout
		return c
	})
	if _, failed := errors.AsType[*exec.ExitError](err); failed {
		err = nil
	}
	err = errors.Join(ctx.Err(), err)
	sink.Emit(event.Event{Time: time.Now(), Kind: event.PhaseEnd, Phase: conformancePhase, Err: err})
	return err
}

func (s *session) showResults(run conformance.Run) error {
	results, err := run.ReadResults()
	if err != nil {
		return err
	}
	if s.format == view.JSON {
		return errors.Join(view.NewOutput(s.streams.Out, s.format).JSON(results), results.Verdict())
	}
	var text strings.Builder
	for _, f := range results.Failed {
		fmt.Fprintf(&text, "FAILED %s\n  %s\n", f.Name, f.Reason)
	}
	notRun := ""
	for _, f := range results.NotRun {
		fmt.Fprintf(&text, "NOT RUN %s\n  %s\n", f.Name, f.Reason)
		notRun = fmt.Sprintf(", %d not run", len(results.NotRun))
	}
	fmt.Fprintf(&text, "%d tests passed, %d failed%s. The logs and the JUnit report are in %s/\n", results.Passed, len(results.Failed), notRun, shorten(run.Results))
	_, err = io.WriteString(s.streams.Out, s.filter.Result(text.String()))
	return errors.Join(err, results.Verdict())
}
