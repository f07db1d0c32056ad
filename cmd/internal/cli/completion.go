package cli

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/components/network"
	"clusterctl/phases"
	"clusterctl/phases/backup"
	"clusterctl/phases/clients/drain"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// candidates lists the values of an argument or flag. It may read only the spec and the local state directory. The spec
// is nil if the command line has no valid one yet.
type candidates func(c *spec.Cluster) []string

// completions has the values of flags, and of the placeholders in usage lines, by command.
var completions = map[string]map[string]candidates{
	"up":             {"--phase": phaseCandidates, "--allow-remove": removedHosts},
	"upgrade":        {"--workers": poolCandidates, "--pause-after": either(hostCandidates, phaseCandidates), "--stuck-budget": stuckActions},
	"upgrade plan":   {"--workers": poolCandidates, "--stuck-budget": stuckActions},
	"replace":        {"[HOST]": hostCandidates},
	"reboot":         {"[HOST...]": hostCandidates},
	"ssh":            {"HOST": hostCandidates},
	"down":           {"--forget": either(hostCandidates, removedHosts)},
	"support-bundle": {"--hosts": hostCandidates},
	"history":        {"[RUN]": runCandidates},
	"certs rotate":   {"--only": either(hostCandidates, certificateCandidates), "--ca": fixed(append(slices.Sorted(maps.Keys(authorities)), "all")...)},
	"certs revoke":   {"--leaked": fixed(slices.Sorted(maps.Keys(leaks))...)},
	"spec init":      {"--provider": fixed(spec.ExampleKinds()...)},
	"etcd restore":   {"--from": backupCandidates},
}

var stuckActions = fixed(string(drain.Stop), string(drain.Skip), string(drain.Delete))

// addCompletions registers the completions of cmd and its subcommands.
func addCompletions(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		addCompletions(sub)
	}
	own := completions[strings.TrimPrefix(cmd.CommandPath(), "clusterctl ")]
	for name, list := range own {
		if flag, ok := strings.CutPrefix(name, "--"); ok {
			_ = cmd.RegisterFlagCompletionFunc(flag, completeFlag(flag, list)) // A test checks that the flag exists.
		}
	}
	if placeholders := strings.Fields(cmd.Use)[1:]; len(placeholders) > 0 && strings.HasPrefix(placeholders[0], "SPEC") && cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = completeArguments(placeholders, own)
	}
}

func completeArguments(placeholders []string, own map[string]candidates) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		placeholder := placeholders[min(len(args), len(placeholders)-1)]
		if len(args) >= len(placeholders) && !strings.Contains(placeholder, "...") {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		if strings.HasPrefix(placeholder, "SPEC") {
			if cmd.HasSubCommands() { // Shells would take the subcommands for file extensions.
				return nil, cobra.ShellCompDirectiveDefault
			}
			return []string{"yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt
		}
		list, known := own[placeholder]
		if !known {
			return nil, cobra.ShellCompDirectiveDefault
		}
		return matching(list(specOf(cmd, args)), typed, args[1:]), cobra.ShellCompDirectiveNoFileComp
	}
}

// completeFlag completes the last element of a comma-separated value if the flag takes one.
func completeFlag(flag string, list candidates) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		before := ""
		if cmd.Flag(flag).Value.Type() == "stringSlice" {
			before = typed[:strings.LastIndex(typed, ",")+1]
		}
		found := matching(list(specOf(cmd, args)), typed[len(before):], strings.Split(before, ","))
		for i := range found {
			found[i] = before + found[i]
		}
		if flag == "from" { // With no match, the shell offers files.
			return found, cobra.ShellCompDirectiveDefault
		}
		return found, cobra.ShellCompDirectiveNoFileComp
	}
}

func matching(values []string, prefix string, taken []string) []string {
	return slices.DeleteFunc(slices.Clone(values), func(v string) bool { return !strings.HasPrefix(v, prefix) || slices.Contains(taken, v) })
}

func specOf(cmd *cobra.Command, args []string) *spec.Cluster {
	if len(args) == 0 {
		path, _ := defaultSpec(cmd.Root(), func(string) {}) // Without one, Load fails.
		args = []string{path}
	}
	c, err := spec.Load(args[0])
	return cmp.Or(c, spec.Inspectable(err))
}

func fixed(values ...string) candidates { return func(*spec.Cluster) []string { return values } }

func either(a, b candidates) candidates {
	return func(c *spec.Cluster) []string { return append(a(c), b(c)...) }
}

func phaseCandidates(*spec.Cluster) (names []string) {
	for _, p := range phases.Up() {
		names = append(names, p.Name)
	}
	return names
}

func hostCandidates(c *spec.Cluster) []string {
	if c == nil {
		return nil
	}
	return c.HostNames()
}

func poolCandidates(c *spec.Cluster) (names []string) {
	if c == nil {
		return nil
	}
	for _, pool := range c.Spec.Workers {
		names = append(names, pool.Name)
	}
	return names
}

// removedHosts returns the hosts of the last run that are no longer in the spec.
func removedHosts(c *spec.Cluster) []string {
	if c == nil {
		return nil
	}
	inv, _, _ := state.Open(c.File, c.Metadata.Name).Inventory()
	return matching(inv.Names(), "", c.HostNames())
}

// certificateCandidates returns the certificate names of a cluster with the spec's settings and one host.
func certificateCandidates(c *spec.Cluster) (names []string) {
	if c == nil {
		return nil
	}
	sample := inventory.Inventory{Hosts: []inventory.Host{{Name: "sample", Role: inventory.ControlPlane, Address: netip.IPv6Loopback()}}}
	for _, r := range network.Certificates(c, sample) {
		names = append(names, r.Name)
	}
	return names
}

func runCandidates(c *spec.Cluster) []string {
	ids := []string{latestRun}
	if c == nil {
		return ids
	}
	runs, _ := state.Open(c.File, c.Metadata.Name).History(defaultHistoryLimit)
	for _, run := range runs {
		ids = append(ids, run.ID)
	}
	return ids
}

func backupCandidates(c *spec.Cluster) []string {
	sources := []string{backup.Latest, backup.Members}
	if c == nil {
		return sources
	}
	if c.Spec.Etcd.BackupBucket != nil {
		sources = append(sources, "s3://"+backup.Latest)
	}
	for _, host := range c.EtcdHostNames() {
		sources = append(sources, host+":"+backup.Latest)
	}
	paths, _ := state.Open(c.File, c.Metadata.Name).Backups()
	for _, path := range paths {
		sources = append(sources, shorten(path))
	}
	return sources
}
