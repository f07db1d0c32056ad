package apply

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"clusterctl/components"
	"clusterctl/components/linux"
	"clusterctl/components/network"
	"clusterctl/components/resource"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

//go:embed remove.sh
var removeScript string

// removeFunctions are the shell functions that removeScript calls.
var removeFunctions = observe.TracesScript + components.TreeScript + swapScript + observe.UFWScript + settingsScript + originalsScript + adoptionScript

// ErrOther says that the machine belongs to another cluster, or is another host of this one.
var ErrOther = errors.New("cannot reset this host")

// Remove takes the cluster off a host: units, files, pods, network devices, rules, data. It may be run again.
// It returns nil when the host was seen to have nothing of the cluster any more, and the files of others that
// stay beside where the cluster's were. A host of another cluster is not touched, and neither is another host of this one,
// which is ErrOther; nor is one that cannot be told to be this cluster's.
func Remove(ctx context.Context, h host.Host, v resource.Vacant) (foreign []string, err error) {
	seen, err := observe.Whose(ctx, h)
	if err != nil {
		return nil, err
	}
	switch seen.Owner(v.Cluster) {
	case observe.Nobody:
		return nil, nil
	case observe.Other:
		return nil, fmt.Errorf("%w, because the machine now belongs to another cluster", ErrOther)
	case observe.Unknown:
		what, do := seen.Unclaimed(v.Cluster, v.Host)
		return nil, &remedy.Error{Err: fmt.Errorf("%s; the host was not changed", what), Remedy: do}
	}
	if name := seen.Successor(v.Cluster.UID, v.Host); !v.Any && name != "" {
		return nil, remedy.With(fmt.Errorf("%w, because its address now belongs to host %s", ErrOther, name), remedy.Do("check the addresses of both hosts in the spec"))
	}
	identity, err := linux.Identity(v.Cluster, v.Host)
	if err != nil {
		return nil, err
	}
	data := "keep"
	if v.Purge {
		data = "purge"
	} else if v.Reinstall {
		data = "reinstall"
	}
	args := []string{"sh", "-c", removeFunctions + removeScript, "remove", string(identity.Content), data}
	out, err := h.Run(ctx, host.Cmd{Args: args, Stdin: owned(v), Root: true})
	if err != nil {
		return nil, fmt.Errorf("cannot remove: %w", trim(err))
	}
	return removed(string(out.Stdout))
}

// owned lists what the script stops and deletes, and what networks may have left. What goes as a whole directory need not
// be named.
func owned(v resource.Vacant) *bytes.Buffer {
	var out bytes.Buffer
	left := network.LeftBy(v.Agent)
	for _, l := range []struct {
		kind  string
		names []string
	}{{"device", left.Devices}, {"table", left.Tables}, {"chain", left.Chains}, {"tree", append([]string{components.ViewsDir}, left.Paths...)}, {"mount", left.Mounts}} {
		for _, name := range l.names {
			fmt.Fprintf(&out, "%s\t%s\n", l.kind, name)
		}
	}
	for _, protocol := range left.RouteProtocols {
		for _, pods := range v.PodCIDRs {
			fmt.Fprintf(&out, "routes\t%s %s\n", pods, protocol)
		}
	}
	if v.KubeletDir != "" {
		fmt.Fprintf(&out, "kubelet\t%s\n", v.KubeletDir)
	}
	for _, r := range v.Owned {
		switch r.Key().Kind {
		case resource.KindUnit:
			fmt.Fprintf(&out, "unit\t%s\n", r.Key().Name)
		case resource.KindFile, resource.KindArtifact, resource.KindLink, resource.KindSeed:
			if r.Key().Name != components.IdentityPath { // goes last
				fmt.Fprintf(&out, "path\t%s\n", r.Key().Name)
			}
		}
	}
	return &out
}

// removed reads what the script saw at its end.
func removed(out string) (foreign []string, err error) {
	var left, mounted []string
	clean := false
	for line := range strings.Lines(out) {
		kind, what, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		switch kind {
		case "left":
			left = append(left, what)
		case "mounted":
			mounted = append(mounted, what)
		case "foreign":
			foreign = append(foreign, what)
		case "clean":
			clean = true
		}
	}
	switch {
	case len(mounted) > 0:
		err = remedy.With(fmt.Errorf("cannot unmount volumes, so no files were deleted; still mounted:\n  %s", strings.Join(mounted, "\n  ")), remedy.Do("unmount them and run the same command again"))
	case len(left) > 0:
		err = remedy.With(fmt.Errorf("some items could not be removed; remaining items:\n  %s", strings.Join(left, "\n  ")), remedy.Do("remove them manually and run the same command again"))
	case !clean:
		err = remedy.With(errors.New("cannot confirm that the cleanup finished, because its output was truncated"), remedy.Do("run the same command again"))
	}
	return foreign, err
}
