package cli

import (
	"context"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/workflows/migration"
	"clusterctl/provision/spec"
)

func newStateCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{Use: "state", Short: "Manage the cluster state"}
	cmd.AddCommand(newStateMigrateCommand(o), newStateRecoverCommand(o), newStateTrustCommand(o), newStateWaiveCommand(o))
	return cmd
}

func newStateMigrateCommand(o *clusterOptions) *cobra.Command {
	var from string
	var keepDestination bool
	cmd := &cobra.Command{
		Use:   "migrate SPEC",
		Short: "Move the cluster state to the location in the spec",
		Long: "Run this command after you add, change or remove spec.state.s3. It copies the keys, inventory and\n" +
			"history to the new location, verifies the copy, and deletes the original. If the spec names a Pulumi\n" +
			"backend, it also moves a local Pulumi state there. No host is changed.\n\n" +
			"The source is the local state directory, or the bucket that this machine last moved the state to.\n" +
			"To read another bucket, pass its URL to --from:\n  " + spec.BucketURLSyntax + "\n\n" +
			"The command never overwrites a state. To resume after an interruption, run it again.",
		Example: "  clusterctl state migrate cluster.yaml\n  clusterctl state migrate cluster.yaml --from s3://old-states/clusterctl/prod",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := o.openUnchecked(args[0])
			if err != nil {
				return err
			}
			return s.migrateState(cmd.Context(), from, keepDestination)
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "`URL` of the bucket that holds the state now")
	cmd.Flags().BoolVar(&keepDestination, "keep-destination", false, "if both locations hold different versions of the cluster's state, delete the source after confirmation")
	addOutputFlag(cmd, &o.format)
	o.addYesFlag(cmd)
	return cmd
}

func (s *session) migrateState(ctx context.Context, fromURL string, keepDestination bool) error {
	from, err := s.previousState(ctx, fromURL)
	if err != nil {
		return err
	}
	done, err := migration.Migrate(ctx, s.Session, from, keepDestination)
	if err != nil {
		return err
	}
	out := view.Migrated{Cluster: s.Spec.Metadata.Name, To: s.State.String(), Directory: shorten(s.State.Path())}
	if done.State {
		out.From = from.String()
	}
	if c := s.Spec.Spec.Provider.Cloud(); c != nil {
		out.Pulumi = view.PulumiInBackend
		if done.Provider {
			out.Pulumi = view.PulumiMoved
		} else if c.Backend == "" {
			out.Pulumi = view.PulumiLocal
		}
	}
	return s.results().Migrated(out)
}

// previousState opens the source of a migration. It returns nil if none is named or known.
func (s *session) previousState(ctx context.Context, url string) (*state.Dir, error) {
	if url == "" {
		previous, found, err := s.State.PreviousLocation()
		if err != nil || !found {
			return nil, err
		}
		if url = previous; url == "" {
			return s.State.Local(), nil
		}
	}
	b, err := spec.ParseStateURL(url, s.Spec.Metadata.Name)
	if err != nil {
		return nil, usagef("invalid --from: %v", err)
	}
	if current := s.Spec.Spec.State.S3; current != nil {
		b.CAPath = current.CAPath // a URL cannot name one
	}
	return stateAt(ctx, s.Spec, s.State, b)
}
