package run

import (
	"bytes"
	"context"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components/resource"
	"clusterctl/components/resource/diff"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/model/survey"
)

// ReadContents completes the survey with the live content of the files that the plan updates. Only the plan tells which
// files differ, because the desired content depends on the resolved model.
func (r *Run) ReadContents(ctx context.Context) (err error) {
	var files []resource.File
	for s := range engine.Each(r.Planned) {
		if f, ok := s.Want.(resource.File); ok && s.Verb == plan.Update {
			f.Secret = f.IsPrivate(s.Have)
			files = append(files, f)
		}
	}
	r.contents, err = survey.ReadContents(ctx, r.Env.Clients, files, r.Parallel)
	return err
}

// changes describes what the steps of the plan change.
func (r *Run) changes() map[resource.Key][]resource.Change {
	nodes := map[string]corev1.Node{}
	if r.Observed.Nodes != nil {
		for _, n := range r.Observed.Nodes.Items {
			nodes[n.Name] = n
		}
	}
	out := map[resource.Key][]resource.Change{}
	files := map[[3]string][]resource.Change{} // Many hosts have the same change.
	for s := range engine.Each(r.Planned) {
		switch want := s.Want.(type) {
		case resource.File:
			want.Secret = want.IsPrivate(s.Have)
			if s.Verb == plan.Update || s.Verb == plan.Create && r.showsNewFile(want) {
				same := [3]string{want.Path, s.Have.Digest, want.Digest() + strconv.FormatBool(want.Secret)}
				if files[same] == nil {
					files[same] = r.fileChanges(s.Have, want)
				}
				out[s.Key] = files[same]
			}
		case resource.Dir, resource.Artifact, resource.Seed:
			if s.Verb == plan.Update {
				out[s.Key] = diff.Permissions(s.Have.Digest, want.Digest())
			}
		case resource.Node:
			if live, ok := nodes[want.Host]; ok && s.Verb == plan.Update && !s.Have.OtherMachine {
				out[s.Key] = diff.Node(kube.ManagedPart(live, want), want)
			}
		case resource.Release:
			out[s.Key] = want.Changes
		}
	}
	return out
}

// showsNewFile reports whether the plan lists the content of a file that it creates: only configuration, and only on a
// host that is already in use.
func (r *Run) showsNewFile(f resource.File) bool {
	return !f.Secret && !bytes.HasPrefix(f.Content, []byte("#!")) && len(r.Model().Running[f.Host]) > 0
}

func (r *Run) fileChanges(have resource.Fact, want resource.File) []resource.Change {
	var content []resource.Change
	sum, _, _, _ := resource.SplitDigest(have.Digest)
	switch live, read := r.contents[sum]; {
	case sum == resource.Sum(want.Content):
	case read || !have.Exists || !diff.NeedsContent(want):
		content = diff.File(live, want)
	default:
		content = []resource.Change{diff.Opaque("content", diff.Unreadable)}
	}
	return slices.Concat(diff.Permissions(have.Digest, want.Digest()), content)
}
