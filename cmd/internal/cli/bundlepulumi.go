package cli

import (
	"path/filepath"

	"github.com/spf13/cobra"

	"clusterctl/components/bundle"
)

func (o *bundleOptions) pulumiCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "pulumi",
		Short:   "Build the Pulumi CLI for the cloud providers",
		Long:    "Builds the pinned version of the Pulumi CLI into clusterctl's cache. Requires Go.",
		Example: "  clusterctl bundle pulumi",
		RunE: func(cmd *cobra.Command, _ []string) error {
			store, err := bundleDir(o.dir)
			if err != nil {
				return err
			}
			root, err := sourceRoot(o.source, store)
			if err != nil {
				return err
			}
			path, err := pulumiPath()
			if err != nil {
				return err
			}
			return bundle.BuildPulumi(cmd.Context(), root, path, progressLines(o.streams))
		},
	}
	o.addSource(cmd)
	return cmd
}

// pulumiPath is where the cloud providers look for the CLI first.
func pulumiPath() (string, error) {
	cache, err := cacheDir()
	return filepath.Join(cache, "pulumi", "bin", "pulumi"), err
}
