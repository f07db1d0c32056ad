package cli

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/release"
	"clusterctl/phases/diagnostics/supportbundle"
	"clusterctl/phases/workflows/troubleshoot"
	"clusterctl/provision/file"
)

// supportHistory is the number of runs in a support bundle.
const supportHistory = 100

func newSupportBundleCommand(o *clusterOptions) *cobra.Command {
	var path string
	var hosts []string
	since := model.Duration(24 * time.Hour)
	cmd := &cobra.Command{
		Use:   "support-bundle SPEC",
		Short: "Collect diagnostics for a bug report",
		Long: "Writes one archive with versions, the spec, the history, the output of status and doctor, host\n" +
			"facts, service logs and events. It changes nothing and works while the API or hosts are down: the\n" +
			"archive lists what is missing.\n\n" +
			"Keys, passwords, tokens and the values of free-text fields, such as chart values, flags and file\n" +
			"contents, are removed. Host names, addresses and object names are not.",
		Example: "  clusterctl support-bundle cluster.yaml\n  clusterctl support-bundle cluster.yaml --hosts cp-1,worker-7 --since 2h --file bug.tar.gz",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if time.Duration(since) < time.Second {
				return usagef("--since must be at least 1s")
			}
			return o.on(args[0], func(s *session) error {
				return s.supportBundle(cmd.Context(), path, troubleshoot.SupportRequest{Hosts: hosts, Since: time.Duration(since)})
			})
		},
	}
	cmd.Flags().StringVar(&path, "file", "", "`path` of the archive (default NAME-support-TIME.tar.gz)")
	cmd.Flags().StringSliceVar(&hosts, "hosts", nil, "collect facts and logs only from these `hosts`")
	cmd.Flags().Var(&since, "since", "collect the logs of this `duration`")
	o.addFlags(cmd)
	return cmd
}

func (s *session) supportBundle(ctx context.Context, path string, r troubleshoot.SupportRequest) error {
	name := s.Spec.Metadata.Name + "-support-" + time.Now().UTC().Format("20060102T150405Z")
	path = cmp.Or(path, name+".tar.gz")
	if _, err := os.Lstat(path); err == nil {
		return usagef("%s already exists", path)
	}
	filter, err := troubleshoot.SupportFilter(s.Session)
	if err != nil {
		return err
	}
	f, err := file.New(path, 0o600)
	if err != nil {
		return fmt.Errorf("cannot create %s: %w", path, err)
	}
	defer func() { _ = f.Cleanup() }() // It does nothing after Commit.
	archive := supportbundle.NewArchive(f, name, filter)
	s.notice("", "collecting facts, logs and events")
	if err := troubleshoot.CollectSupport(ctx, s.Session, archive, r); err != nil {
		return err
	}
	s.notice("", "running status and doctor")
	s.addReports(ctx, archive)
	summary, err := archive.Close()
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	if err := f.Commit(); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return s.results().SupportBundle(view.SupportBundle{Cluster: s.Spec.Metadata.Name, Path: path, Files: summary.Files, Missing: summary.Missing})
}

// addReports adds the output of other commands. A command that fails after it has printed a result has found a problem,
// and its report is complete.
func (s *session) addReports(ctx context.Context, to *supportbundle.Archive) {
	for _, report := range []struct {
		name   string
		format view.Format
		run    func(*session) error
	}{
		{"version.txt", view.Text, func(s *session) error { return s.results().Version(currentVersion(release.Supported)) }},
		{"history.json", view.JSON, func(s *session) error { return s.showHistory(supportHistory) }},
		{"last-run.txt", view.Text, func(s *session) error { return s.showRun(latestRun) }},
		{"status.txt", view.Text, func(s *session) error { return s.status(ctx, false, 0) }},
		{"doctor.txt", view.Text, func(s *session) error { return s.doctor(ctx, true) }},
	} {
		var text bytes.Buffer
		own := *s.clusterOptions
		own.streams, own.format = Streams{Out: &text, Err: io.Discard}, report.format
		err := report.run(&session{clusterOptions: &own, Session: s.Session})
		if text.Len() > 0 {
			err = nil
		}
		to.Add(report.name, text.Bytes(), err)
	}
}
