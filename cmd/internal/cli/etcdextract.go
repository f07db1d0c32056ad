package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/backup/extract"
	"clusterctl/phases/backup/replica"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/provision/file"
)

func newEtcdExtractCommand(o *clusterOptions) *cobra.Command {
	var source etcdsnapshot.Source
	var selection extract.Selection
	var to string
	cmd := &cobra.Command{
		Use:   "extract SPEC --from BACKUP --to FILE",
		Short: "Write objects from a backup as manifests",
		Long: "Writes namespaces, kinds or single objects from a backup to a file for \"etcd import\". Does not\n" +
			"change the cluster, and works while it is down. Requires Linux.\n\n" +
			"Leaves out server-set fields, owner references, and objects that an extracted owner or Kubernetes\n" +
			"creates again. Secrets are decrypted, so only you can read the file. Exits with 1 if a selected\n" +
			"object is unreadable; the other objects are still written.",
		Example: "  clusterctl etcd extract cluster.yaml --from latest --namespace shop --to shop.yaml\n" +
			"  clusterctl etcd extract cluster.yaml --from cp-1:latest -n shop --object secret/login --to login.yaml\n" +
			"  clusterctl etcd extract cluster.yaml --from s3://latest --kind ingresses,networkpolicies --to network.yaml",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, name := range []string{"namespace", "kind", "object"} { // An unset shell variable must not widen the selection.
				if values, _ := cmd.Flags().GetStringSlice(name); cmd.Flags().Changed(name) && len(values) == 0 {
					return usagef("--%s cannot be empty", name)
				}
			}
			if err := errors.Join(selection.Validate(), checkNewFile(to)); err != nil {
				return &UsageError{err}
			}
			return o.on(args[0], func(s *session) error { return s.extract(cmd.Context(), source, selection, to) })
		},
	}
	addBackupFlags(cmd, &source)
	flags := cmd.Flags()
	flags.StringVar(&to, "to", "", "new `file` for the manifests")
	flags.StringSliceVarP(&selection.Namespaces, "namespace", "n", nil, "extract the namespace with this `name` and its contents, or limit --kind and --object to it; can be repeated")
	flags.StringSliceVar(&selection.Kinds, "kind", nil, "extract all objects of this `kind`, such as deployments or cm; can be repeated")
	flags.StringSliceVar(&selection.Objects, "object", nil, "extract the object `kind/name`, even if it would be left out; can be repeated")
	_, _ = cmd.MarkFlagRequired("from"), cmd.MarkFlagRequired("to") // both flags exist
	o.addFlags(cmd)
	return cmd
}

// checkNewFile requires an unused name in an existing directory.
func checkNewFile(path string) error {
	_, err := os.Lstat(path)
	switch {
	case path == "" || path == "-":
		return errors.New("--to must name a file")
	case err == nil:
		return fmt.Errorf("--to: %s already exists", path)
	case errors.Is(err, fs.ErrNotExist):
		_, err = os.Stat(filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("--to: %w", err)
	}
	return nil
}

func (s *session) extract(ctx context.Context, source etcdsnapshot.Source, selection extract.Selection, to string) error {
	return s.withBackup(ctx, source, func(r *replica.Replica) error {
		manifests, err := file.New(to, 0o600)
		if err != nil {
			return err
		}
		defer func() { _ = manifests.Cleanup() }()
		result, err := extract.Manifests(ctx, r, selection, manifests)
		if err != nil {
			return err
		}
		if err := manifests.Commit(); err != nil {
			return fmt.Errorf("cannot write the manifests: %w", err)
		}
		out := view.Extracted{Cluster: s.Spec.Metadata.Name, Path: to, Spec: s.Spec.Path, Result: result}
		return errors.Join(view.NewOutput(s.streams.Out, s.format).Extracted(out), result.Verdict())
	})
}

func newEtcdImportCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import SPEC FILE",
		Short: "Create the objects that were extracted from a backup",
		Long: "Creates the objects in a file from \"etcd extract\" with their original field managers, so that Helm,\n" +
			"add-ons and \"kubectl apply\" can still remove their fields. An existing object gains the missing\n" +
			"fields. If one of its fields has another value, it stays unchanged and the command exits with 1.",
		Example: "  clusterctl etcd import cluster.yaml shop.yaml",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				count, err := etcdsnapshot.Import(cmd.Context(), s.Session, args[1])
				if err != nil {
					return err
				}
				return s.results().ImportedObjects(count)
			})
		},
	}
	o.addFlags(cmd)
	o.addControls(cmd)
	return cmd
}
