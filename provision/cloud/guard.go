package cloud

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/cloud/gcp"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// guard refuses spec changes that would break a running cluster or lock the operator out of it.
func (p *Provider) guard(ctx context.Context, k known, steps []engine.Step) error {
	if err := refuseExisting(k, steps); err != nil {
		return err
	}
	if len(k.cluster.Seen.Machines) == 0 {
		return refuseCreation(k)
	}
	if err := refusePermanent(k, steps); err != nil {
		return err
	}
	keys, err := p.readHostKeys()
	if err != nil {
		return err
	}
	hosts := slices.DeleteFunc(p.inventory(k).Hosts, func(h inventory.Host) bool { return !keys.has(k.cluster.Seen.Machines[h.Name]) })
	var closed []string
	for _, s := range steps {
		switch {
		case s.Op == engine.Create && s.Drifted && s.Type == gcp.OIDCProviderType:
			return remedy.With(remedy.Refuse("the workload identity pool or its provider was deleted in GCP, which reserves its ID for 30 days"),
				remedy.Do("restore it with the undelete command of gcloud, or run up once without workloadIdentity"))
		case s.Op == engine.Replace && s.Type == k.kind.keyPair && len(hosts) == 0:
			return remedy.With(remedy.Refuse("%s.keyPath: cannot test the new SSH key, because the cluster state has no SSH host keys yet", k.kind.field),
				remedy.Do("to record the host keys, put the old key back in keyPath and run").Run("clusterctl", "up", k.cluster.Spec.Path).Then("then switch to the new key"))
		case s.Op == engine.Replace && s.Type == k.kind.keyPair:
			if _, err := p.probe(ctx, hosts); err != nil {
				if u, ok := errors.AsType[*host.UnreachableError](err); ok && len(u.Remedy) > 0 {
					return remedy.Refuse("%s.keyPath: cannot log in to the existing hosts with the new key; %v", k.kind.field, err)
				}
				return remedy.With(remedy.Refuse("%s.keyPath: cannot log in to the existing hosts with the new key; %v", k.kind.field, err),
					remedy.Do("add the new public key to authorized_keys on every host and any bastion, or go back to the old key"))
			}
		case s.Op == engine.Delete && s.Type == k.kind.machine && s.Name == bastionOf(k.cluster.Spec) && !s.Drifted && len(hosts) > 0:
			if _, err := p.probe(ctx, withoutBastion(hosts)); err != nil {
				if u, ok := errors.AsType[*host.UnreachableError](err); ok && !u.Cause.Rejected() {
					err = fmt.Errorf("%s (%s): %w", u.Host, u.Addr, u.Err) // without its remedy
				}
				return remedy.With(remedy.Refuse("%s.access.ssh: cannot remove the bastion yet, because the hosts are unreachable without it; %v", k.kind.field, err),
					remedy.Do("first, set access.ssh back to bastion").
						Then("next, allow tcp/22 from your private network in access.additionalRules and run").Run("clusterctl", "up", k.cluster.Spec.Path).
						Then("after that, you can remove the bastion from the spec"))
			}
		case s.Op != engine.Same && !s.Drifted && k.kind.sshSources != nil:
			closed = append(closed, k.kind.sshSources(s.Old)...)
		}
	}
	return p.refuseLockout(ctx, k, hosts, slices.DeleteFunc(closed, func(cidr string) bool { return slices.Contains(k.kind.access.SSHFrom, cidr) }))
}

// refusePermanent refuses changes to resources that cannot be replaced under a running cluster.
func refusePermanent(k known, steps []engine.Step) error {
	var lines []string
	for _, s := range steps {
		identity := isHost(k, s) && slices.Contains(s.Fields, k.kind.identity)
		if identity || s.Op == engine.Replace && k.kind.permanent != nil && k.kind.permanent(k.cluster.Spec.Metadata.Name, s.Type, s.Name) {
			lines = append(lines, fmt.Sprintf("%s %s (%s)", k.kind.word(s.Type), s.Name, detail(s)))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return remedy.With(remedy.Refuse("%s: cannot apply this change to an existing cluster, because it would replace %s",
		k.kind.field, strings.Join(lines, ", ")), remedy.Do("revert the change, or create a new cluster"))
}

// refuseLockout refuses to close the range that the operator connects from. An operator who cannot connect now loses
// nothing, and may be correcting the ranges.
func (p *Provider) refuseLockout(ctx context.Context, k known, hosts []inventory.Host, closed []string) error {
	if len(closed) == 0 || len(hosts) == 0 {
		return nil
	}
	if k.kind.access.SSH != "bastion" {
		hosts = withoutBastion(hosts)
	} else if bastion := hosts[0].SSH.Bastion; bastion != nil {
		hosts = []inventory.Host{{Name: bastionOf(k.cluster.Spec), SSH: *bastion}}
	}
	source, err := p.probe(ctx, hosts)
	if err != nil || !covers(closed, source) || covers(k.kind.access.SSHFrom, source) {
		return ctx.Err()
	}
	return remedy.With(remedy.Refuse("%s.access.sshFrom: this change would lock you out, because you connect from %s", k.kind.field, source),
		remedy.Do("keep that address in sshFrom until you connect from one of the new ranges"))
}

func covers(ranges []string, a netip.Addr) bool {
	return slices.ContainsFunc(ranges, func(text string) bool {
		p, err := netip.ParsePrefix(text)
		return err == nil && p.Contains(a)
	})
}

func withoutBastion(hosts []inventory.Host) []inventory.Host {
	out := slices.Clone(hosts)
	for i := range out {
		out[i].SSH.Bastion = nil
	}
	return out
}

// probe logs in to one of the first hosts and returns the client address that the host sees. The address is invalid
// if the host does not report it.
func (p *Provider) probe(ctx context.Context, hosts []inventory.Host) (netip.Addr, error) {
	fleet := sshhost.NewFleet(p.opts.SSH)
	defer func() { _ = fleet.Close() }()
	err := fmt.Errorf("no host key is recorded in %s", p.knownHostsPath())
	for _, h := range hosts[:min(len(hosts), 2)] {
		handle := fleet.Open(h)
		var out strings.Builder
		_, err = handle.Run(ctx, host.Cmd{Args: []string{"sh", "-c", `echo "$SSH_CONNECTION"`}, Stdout: &out})
		_ = handle.Close()
		if err == nil {
			client, _, _ := strings.Cut(out.String(), " ")
			source, _ := netip.ParseAddr(client)
			return source, nil
		}
	}
	return netip.Addr{}, err
}
