package cli

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

func newStateTrustCommand(o *clusterOptions) *cobra.Command {
	var from, digest string
	cmd := &cobra.Command{
		Use:   "trust SPEC",
		Short: "Review and sign a cluster state",
		Long: "With spec.state.ageRecipients, commands refuse a state that no recipient has signed. This command shows\n" +
			"the fingerprint of the state's CA, its hosts and their SSH keys, and how they differ from the last signed\n" +
			"state. If you confirm them, it signs the state with the key in CLUSTERCTL_AGE_IDENTITY. No host is contacted.\n\n" +
			"Run it once for a state that is not encrypted yet, or that an earlier release wrote. Compare the\n" +
			"fingerprint with the CA certificate in a kubeconfig that you already have.\n\n" +
			"There is no --yes. Without a terminal, the command prints a digest of the state for --digest.",
		Example: "  clusterctl state trust cluster.yaml",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := o.openUnchecked(args[0])
			if err != nil {
				return err
			}
			return s.trustState(cmd.Context(), from, digest)
		},
	}
	cmd.Flags().StringVar(&digest, "digest", "", "sign without a prompt if the state has this `digest`")
	cmd.Flags().StringVar(&from, "from", "", "`URL` of the bucket that holds the state before a migration")
	addOutputFlag(cmd, &o.format)
	return cmd
}

func (s *session) trustState(ctx context.Context, fromURL, digest string) error {
	if len(s.Spec.Spec.State.AgeRecipients) == 0 {
		return remedy.With(remedy.Refuse("%s: a state without recipients cannot be signed", s.Spec.Path), remedy.Do("set spec.state.ageRecipients (docs/guides/state.md)"))
	}
	dir, review, err := s.stateToReview(ctx, fromURL)
	if err != nil {
		return err
	}
	if review.Problem != "" {
		s.showReview(review)
		if err := s.confirmReview(ctx, review, digest); err != nil {
			return err
		}
	}
	if err := s.SignState(ctx, dir); err != nil {
		return err
	}
	return s.results().Signed(view.Signed{Cluster: s.Spec.Metadata.Name, Location: dir.String()})
}

// stateToReview returns the state in the spec's location, or the source of a pending migration if only that needs a review.
func (s *session) stateToReview(ctx context.Context, fromURL string) (*state.Dir, state.Review, error) {
	s.State.AllowUnverified = true
	var review state.Review
	arrived, err := s.State.HasKeys() // The host keys stay in the directory, so an empty destination can lack a signature too.
	if err == nil && arrived {
		review, err = s.State.Review()
	}
	if err != nil || review.Problem != "" && fromURL == "" {
		return s.State, review, err
	}
	from, err := s.previousState(ctx, fromURL)
	if err != nil {
		return nil, review, err
	}
	for _, dir := range []*state.Dir{from, s.State} {
		if dir == nil {
			continue
		}
		review, err := dir.Review()
		if err != nil || review.Problem != "" {
			return dir, review, err
		}
		if found, err := dir.HasKeys(); err != nil || found {
			return dir, review, err
		}
	}
	return nil, review, s.NoState()
}

// confirmReview ignores --yes. A digest confirms only one state, so it cannot be left in a script.
func (s *session) confirmReview(ctx context.Context, review state.Review, digest string) error {
	switch {
	case digest == review.Digest:
		return nil
	case digest != "":
		return remedy.With(remedy.Refuse("the state does not have the digest %s", digest), remedy.Do("review it again without --digest"))
	case !s.streams.IsTerminal():
		return remedy.With(remedy.Refuse("signing the state requires confirmation, but no terminal is available"),
			remedy.Do("if the CA and the hosts are yours, run the command again with --digest %s", review.Digest))
	}
	return confirm(ctx, s.streams, "Are this CA and these hosts yours?", false)
}

func (s *session) showReview(review state.Review) {
	s.State.Events.Emit(event.Event{Kind: event.Warning, Text: review.Problem + "\n" + strings.Join(review.Facts, "\n")})
	changes := event.Event{Kind: event.Note, Text: "the CA, the hosts and their SSH host keys are those of the last signed state"}
	if len(review.Changes) > 0 {
		changes = event.Event{Kind: event.Warning, Text: "compared with the last signed state:\n" + strings.Join(review.Changes, "\n")}
	}
	s.State.Events.Emit(changes)
}

// inEmergency is on for a restore, a recovery or a revocation. It describes a state that is not authentic, and continues.
func (o *clusterOptions) inEmergency(path string, do func(*session) error) error {
	s, err := o.openUnchecked(path)
	if err != nil {
		return err
	}
	s.State.AllowUnverified = true
	review, err := s.State.Review()
	if err != nil {
		return errors.Join(s.SpecError, err)
	}
	if review.Problem != "" {
		review.Problem += "; this command uses the state anyway, and signs it with its first change"
		s.showReview(review)
	}
	if _, err := o.checked(s, nil); err != nil {
		return err
	}
	s.fallBackToRecordedBundle()
	return do(s)
}
