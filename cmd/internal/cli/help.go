package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// Cobra has only a global setting to list commands in the order in which they were added.
func init() { cobra.EnableCommandSorting = false }

// arrangeHelp moves the exit codes from the root's description, which the man page uses, to the end of its help.
func arrangeHelp(root *cobra.Command) {
	standard := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if cmd != root {
			standard(cmd, args)
			return
		}
		_, _ = fmt.Fprintf(cmd.OutOrStdout(), "%s%s\n%s\n", strings.TrimSuffix(cmd.Long, exitCodesHelp()), cmd.UsageString(), exitCodesHelp())
	})
}
