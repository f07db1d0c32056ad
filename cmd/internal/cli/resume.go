package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/pipeline/run"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// resumption is what "resume" passes to the command that it runs.
type resumption struct {
	line       remedy.Command
	plans      *savedPlans // replaces the file of --plan; may be nil
	identities func() ([]age.Identity, error)
}

func newResumeCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "resume SPEC",
		Short: "Continue a paused, failed or interrupted run",
		Long: "Continues the open run from any operator's machine, with its recorded flags and saved plan. It shows\n" +
			"them first, and refuses if the spec differs from that run's. The run's deadline does not apply.\n\n" +
			"--run, --force and skipped checks need a new confirmation on a terminal, also with --yes. Without a\n" +
			"terminal, the command refuses the first two and runs the checks.",
		Example: "  clusterctl resume cluster.yaml\n  clusterctl resume cluster.yaml --yes --deadline 2h",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var resumed *resumption
			err := o.on(args[0], func(s *session) (err error) {
				resumed, err = s.prepareResume(cmd.Context())
				return err
			})
			if err != nil {
				o.outcome.repeat = remedy.Clusterctl("resume", state.SpecPlaceholder)
				return o.reported(cmd.Context(), func() error { return err })
			}
			return resumed.execute(cmd, o.streams)
		},
	}
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	o.addControlFlags(cmd)
	return cmd
}

// execute runs the recorded command, with the flags of "resume" added.
func (r *resumption) execute(cmd *cobra.Command, s Streams) error {
	args := slices.Clone(r.line[1:])
	cmd.Flags().Visit(func(f *pflag.Flag) { args = append(args, "--"+f.Name+"="+f.Value.String()) })
	s.resumed = r
	root := newRootCommand(s)
	root.SetArgs(args)
	return root.ExecuteContext(cmd.Context())
}

// prepareResume shows the open run, and returns how to continue it.
func (s *session) prepareResume(ctx context.Context) (*resumption, error) {
	records, err := s.Records(nil)
	if err != nil {
		return nil, err
	}
	open, line := records.OpenRun()
	if line == nil {
		return nil, s.noOpenRun(pending.List(records))
	}
	request, err := s.requestOf(open, line)
	if err != nil {
		return nil, err
	}
	if i := slices.Index(line, "--run"); i >= 0 {
		line[i+1] = request.Run
	}
	if open.Result != state.Done && request.PauseAfter != "" { // The run has not reached its pause.
		line = append(line, "--pause-after="+request.PauseAfter)
	}
	out := &resumption{identities: s.State.Sealed.Identities}
	if request.Plan != nil {
		out.plans = &savedPlans{Clusters: make([]run.SavedPlan, 1)}
		if err := json.Unmarshal(request.Plan, &out.plans.Clusters[0]); err != nil {
			return nil, fmt.Errorf("cannot read the saved plan of run %s: %w", open.ID, err)
		}
	}
	if err := s.showOpenRun(open, line, out.plans); err != nil {
		return nil, err
	}
	out.line, err = s.confirmAgain(ctx, line, request)
	return out, err
}

func (s *session) noOpenRun(unfinished []pending.Operation) error {
	err := remedy.Refuse("cluster %q has no run that can be resumed", s.Name())
	for _, op := range unfinished {
		err = errors.Join(err, remedy.Problems{op.Problem()})
	}
	return workflow.WithCode("nothing-to-resume", err)
}

// requestOf returns the request of a run, unless this machine cannot repeat it faithfully.
func (s *session) requestOf(open state.Run, line remedy.Command) (state.Request, error) {
	refuse := func(code, why string, first remedy.Steps) error {
		return workflow.WithCode(code, remedy.With(remedy.Refuse("cannot resume run %s: %s", open.ID, why), first.Then("to start a new run that continues its work").Run(line...)))
	}
	if open.Rollout.Request == "" {
		return state.Request{}, refuse("nothing-to-resume", "an earlier release has started it", nil)
	}
	request, err := s.State.DecodeRequest(open.Rollout)
	switch {
	case err != nil:
		return request, refuse("nothing-to-resume", err.Error(), nil)
	case request.Spec != s.Request.Spec:
		return request, refuse("spec-changed", s.Spec.Path+" differs from the spec of that run", remedy.Do("update the checkout"))
	case request.Run == "" && slices.Contains(line, "--run"):
		return request, refuse("nothing-to-resume", "a state without recipients does not store the command of --run", nil)
	}
	return request, nil
}

// showOpenRun quotes the author and the error, which are not signed.
func (s *session) showOpenRun(open state.Run, line remedy.Command, plans *savedPlans) error {
	s.notice("", fmt.Sprintf("resuming run %s, which %q started at %s", open.ID, open.Origin.Who(), open.Started.Format(time.RFC3339)))
	if open.Error != "" {
		s.notice("", fmt.Sprintf("it stopped with %.400q", open.Error))
	}
	s.notice("", "its command is: "+line.String())
	if plans == nil || s.format == view.JSON {
		return nil
	}
	return view.NewOutput(view.Filtered{Writer: s.streams.Err, Filter: s.filter.Result}, view.Text).SavedPlans(plans.Clusters)
}

// confirmAgain asks for the flags that override a safeguard, because the first operator's reasons may no longer hold.
func (s *session) confirmAgain(ctx context.Context, line remedy.Command, request state.Request) (remedy.Command, error) {
	for _, q := range [][2]string{{"--run", "Run this command as root on the remaining hosts?"}, {"--force", "Replace the host even if it is healthy?"}} {
		if !slices.Contains(line, q[0]) || s.dryRun {
			continue
		}
		if !s.streams.IsTerminal() {
			return nil, workflow.WithCode("confirmation-required", remedy.With(remedy.Refuse("%s requires a new confirmation, but no terminal is available", q[0]),
				remedy.Do("resume on a terminal, or run the command that is shown above")))
		}
		if err := confirm(ctx, s.streams, q[1], false); err != nil {
			return nil, err
		}
	}
	for _, name := range request.SkipChecks {
		err := errDeclined
		if s.streams.IsTerminal() {
			err = confirm(ctx, s.streams, fmt.Sprintf("Skip the check %q again?", name), false)
		}
		switch {
		case err == nil:
			line = append(line, "--skip-check="+name)
		case errors.Is(err, errDeclined):
			s.notice("", fmt.Sprintf("the check %q is no longer skipped", name))
		default:
			return nil, err
		}
	}
	return line, nil
}
