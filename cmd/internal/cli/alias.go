package cli

import "github.com/spf13/cobra"

// addFlagAlias gives the flag name a second spelling that sets the same value.
func addFlagAlias(cmd *cobra.Command, name, alias string) {
	flag := *cmd.Flags().Lookup(name)
	flag.Name, flag.Shorthand, flag.Hidden = alias, "", true
	cmd.Flags().AddFlag(&flag)
}
