package etcdsnapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/backup"
	"clusterctl/phases/backup/extract"
	"clusterctl/phases/backup/replica"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/command"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Serve calls use with a read-only copy of the control plane that serves a backup. It connects to hosts only if they are
// the source.
func Serve(ctx context.Context, s session.Session, source Source, use func(*replica.Replica) error) error {
	index, err := indexOf(ctx, s, source)
	if err != nil {
		return err
	}
	b, err := bundleToRead(s, index.Kept)
	if err != nil {
		return err
	}
	options := replica.Options{Snapshot: index, Kubernetes: b, Etcd: b, Spec: s.Spec, Args: replica.SpecArgs(s.Spec).APIs(), ReadOnly: true}
	r, err := replica.Start(ctx, options)
	if failed, ok := errors.AsType[*replica.ComponentError](err); ok && len(options.Args[failed.Component]) > 0 { // They may be for another version.
		s.Warnf("backup", "%v; retrying without the arguments that the spec sets for %s", failed, spec.APIServer)
		options.Args = nil
		r, err = replica.Start(ctx, options)
	}
	if err != nil {
		return err
	}
	if err = use(r); err != nil {
		err = cmp.Or(r.Err(), err)
	}
	return errors.Join(err, r.Close())
}

func indexOf(ctx context.Context, s session.Session, source Source) (*backup.Index, error) {
	from, release, err := Locate(s, source)
	defer release()
	if err != nil {
		return nil, err
	}
	kept, err := Fetch(ctx, s, run.Intent{}, from)
	if err != nil {
		return nil, err
	}
	if err := s.Backups().VerifyToOpen(kept, source.Database); err != nil {
		return nil, err
	}
	keys, err := s.Keys()
	if err != nil {
		return nil, err
	}
	return s.Backups().Index(kept, keys)
}

// bundleToRead prefers a bundle of the backup's minor version. It falls back to the spec's, if that is newer.
func bundleToRead(s session.Session, kept backup.Kept) (*bundle.Bundle, error) {
	wrote, current := backup.Version(kept), s.Spec.Spec.Kubernetes.Version
	var versions []string
	if CompareMinor(wrote, s.Spec) == 0 {
		versions = append(versions, current)
	}
	if wrote != nil {
		versions = append(versions, "v"+wrote.String())
		if r, err := release.For(wrote.String()); err == nil {
			versions = append(versions, r.Pinned)
		}
	}
	if CompareMinor(wrote, s.Spec) < 0 {
		versions = append(versions, current)
	}
	var first error
	for _, version := range slices.Compact(versions) {
		b, err := s.Bundles.Open(version, runtime.GOARCH)
		if err == nil {
			return b, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// Import creates the objects of a file that "etcd extract" wrote, and returns their number. It continues after a failed one.
func Import(ctx context.Context, s session.Session, path string) (int, error) {
	text, err := spec.ReadFile(path, spec.MaxDataSize)
	if err != nil {
		return 0, err
	}
	objects, err := extract.Decode(text)
	if err != nil {
		return 0, remedy.Refuse("%s: %v", path, err)
	}
	if _, err := s.Keys(); err != nil {
		return 0, err
	}
	inv, err := s.Inventory(ctx)
	if err != nil {
		return 0, err
	}
	if err := s.Admit(run.RestoreEvidence(ctx, s, run.Intent{}), command.Import); err != nil {
		return 0, err
	}
	if err := s.MayStart(func() (session.Plan, error) { return importPlan(s.Name(), objects), nil }); err != nil {
		return 0, err
	}
	return len(objects), s.Exclusively(ctx, session.LockRequest{Hosts: inv}, func(ctx context.Context, l *session.Locked) error {
		return run.ConnectTo(ctx, l.Session, run.Intent{Command: command.Import}, inv, func(r *run.Run) (failed error) {
			reported := map[kube.TerminatingError]bool{} // One namespace can affect many objects.
			for _, u := range objects {
				if err := s.Deadline.Check("the import of " + u.GetKind() + " " + u.GetName()); err != nil {
					return cmp.Or(failed, err)
				}
				err := r.Env.Kube.Import(ctx, u)
				switch terminating, ok := errors.AsType[*kube.TerminatingError](err); {
				case err == nil:
					l.Record("import", "", "import "+u.GetKind()+" "+u.GetName(), state.Done)
				case !ok:
					failed = errors.Join(failed, fmt.Errorf("cannot import %s %s: %w", u.GetKind(), u.GetName(), err))
				case !reported[*terminating]:
					reported[*terminating] = true
					failed = errors.Join(failed, remedy.With(fmt.Errorf("the import is incomplete, because %w", err),
						remedy.Do("when it is gone, import the file again").Run("clusterctl", "etcd", "import", s.Spec.Path, path)))
				}
				if ctx.Err() != nil || host.IsTransport(failed) {
					break
				}
			}
			return cmp.Or(failed, ctx.Err())
		})
	})
}

func importPlan(cluster string, objects []*unstructured.Unstructured) session.Plan {
	plan := session.Plan{Cluster: cluster, Whole: true, Notes: remedy.Notes("the preview also lists objects that already exist, which only gain their missing fields")}
	for _, u := range objects {
		title := u.GetKind() + " " + strings.TrimPrefix(u.GetNamespace()+"/"+u.GetName(), "/")
		plan.Actions = append(plan.Actions, session.Action{Phase: "import", Verb: "import", Kind: string(resource.KindManifest), Title: title})
	}
	return plan
}
