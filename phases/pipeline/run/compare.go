package run

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/survey"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/file"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Revision is one version of a cluster's spec, with stand-ins for what only a provider or a holder of secrets knows.
type Revision struct {
	Spec         *spec.Cluster
	Inventory    inventory.Inventory
	Placeholders components.Texts
}

// Comparison is the input of Compare.
type Comparison struct {
	Base     *Revision // nil for a new cluster
	Next     Revision
	Machines []provision.Change
}

// Compare plans a spec for a cluster that has exactly what the base revision asks for. It uses throwaway keys and no bundle,
// contacts no host, and runs no command of a spec. The run can only be shown.
func Compare(ctx context.Context, s session.Session, in Comparison) (*Run, error) {
	scratch, err := os.MkdirTemp("", "clusterctl-preview-")
	if err != nil {
		return nil, fmt.Errorf("cannot create a temporary directory: %w", err)
	}
	defer func() { _ = file.RemoveTree(scratch) }() // It has no real key.
	s.State = state.Open(filepath.Join(scratch, "spec"), s.Name())
	r := &Run{Session: s, Intent: Intent{Primary: true}, Machines: in.Machines, fresh: in.Base == nil}
	if err := r.modelBase(ctx, in.Base); err != nil {
		return nil, fmt.Errorf("cannot model the base revision: %w", err)
	}
	if r.Prepared, err = r.prepareRevision(ctx, in.Next); err != nil {
		return nil, err
	}
	if r.Observed, err = r.modelled.Collect(ctx, r.Model()); err != nil {
		return nil, err
	}
	if r.Prepared.Cluster, err = cluster.Resolve(r.Model().Desired, r.Observed, r.Model().Request); err != nil {
		return nil, err
	}
	c := r.Model()
	r.Path, err = upgrade.Find(upgrade.Request{Spec: r.Spec.Path, Emulate: r.Spec.Spec.UpgradePolicy.Emulate, Running: c.Running, To: c.Release,
		Held: c.HeldHosts(), Supported: release.Supported()})
	if err != nil {
		return nil, session.WithCode("upgrade-path", err)
	}
	if r.Planned, err = engine.Plan(c, r.Intent.runbook(), c.Facts); err != nil {
		return nil, err
	}
	r.Refusals, r.contents = cluster.Refusals(c), r.modelled.Contents()
	r.withdrawals = r.findWithdrawals(ctx)
	return r, nil
}

// modelBase stores the state that a run of the base revision leaves behind, and models its cluster.
func (r *Run) modelBase(ctx context.Context, base *Revision) (err error) {
	var installed *cluster.Model
	if base != nil {
		p, err := r.prepareRevision(ctx, *base)
		if err == nil {
			err = p.Save(r.State)
		}
		if err != nil {
			return err
		}
		installed = p.Cluster
		r.Recipients = state.CompareRecipients(base.Spec.Spec.State.AgeRecipients, r.Spec.Spec.State.AgeRecipients)
	}
	r.modelled, err = survey.Install(ctx, installed, survey.Options{
		Wants: func(c *cluster.Model) ([]resource.Resource, error) { return engine.Wants(c, r.Intent.runbook()) },
		Bundle: func(kubernetes, _ string) (map[string]components.Binary, error) {
			b, err := PinnedBundle(kubernetes, "amd64")
			if err != nil {
				return nil, err
			}
			return cluster.Binaries(b), nil
		},
	})
	return err
}

func (r *Run) prepareRevision(ctx context.Context, revision Revision) (inputs.Prepared, error) {
	s := *revision.Spec
	s.Spec.PKI.Authorities = spec.Authorities{} // Generated CAs need no key file and no signCommand.
	b, err := PinnedBundle(s.Spec.Kubernetes.Version, "amd64")
	if err != nil {
		return inputs.Prepared{}, err
	}
	return inputs.Prepare(ctx, inputs.Sources{
		Spec: &s, Inventory: revision.Inventory, State: r.State, Bundle: b, Now: time.Now(), Rand: r.Rand, Getenv: r.Getenv,
		Placeholders: revision.Placeholders, Request: r.Intent.request(revision.Inventory),
		OwnAddons: func(ctx context.Context, c *spec.Cluster, before []addon.Addon) ([]addon.Addon, error) {
			return r.OwnAddons(ctx, c, before, false)
		},
	})
}

// PinnedBundle describes the bundle that this release would build. Its digests follow from the names and versions.
func PinnedBundle(kubernetes, arch string) (*bundle.Bundle, error) {
	pinned, err := release.For(kubernetes)
	if err != nil {
		return nil, err
	}
	m := bundle.Manifest{Schema: bundle.Schema, Kubernetes: pinned.Kubernetes, OS: "linux", Arch: arch}
	for _, c := range pinned.Components {
		for _, a := range c.Artifacts {
			described := bundle.Artifact{Name: a.Name, Kind: a.Kind, Version: c.Version, SHA256: resource.SumStrings(a.Name, c.Version), Reference: a.Image.Reference}
			if a.Kind == release.Image {
				described.ImageDigest = "sha256:" + described.SHA256
			}
			m.Artifacts = append(m.Artifacts, described)
		}
	}
	return bundle.DescribeRemote("", m), nil
}

func (r *Run) modelledObject(_ context.Context, like *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if found := r.modelled.Object(like); found != nil {
		return found, nil
	}
	return nil, os.ErrNotExist
}
