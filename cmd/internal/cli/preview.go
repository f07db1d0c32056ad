package cli

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"clusterctl/cmd/internal/view"
	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/phases/pipeline/run"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/redact"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

const previewLimits = "this preview assumes a healthy, idle cluster that matches the base revision; " +
	"it cannot know drift, workloads, the results of checks, changed secrets or the contents of a bundle"

// preview compares specs with their other revisions below a path.
func (o *clusterOptions) preview(ctx context.Context, args []string, basePath string, full, detailed bool) error {
	o.offline = true
	bases, err := baseSpecs(basePath)
	if err != nil {
		return o.notPlanned(basePath, err)
	}
	return o.each(ctx, args, view.PlanTable(), func(ctx context.Context, s *session) error {
		v, err := s.compare(ctx, bases[s.Name()])
		if err != nil {
			return s.notPlanned(s.Name(), withSpecPath(err, s.Spec.Path))
		}
		return s.showPlanOf(v, full, detailed, nil)
	})
}

// baseSpecs returns the paths of the specs in a file or a directory, by the names of their clusters.
func baseSpecs(path string) (map[string]string, error) {
	info, err := os.Stat(path)
	found := spec.Directory{Specs: []string{path}}
	if err == nil && info.IsDir() {
		found, err = spec.Find(path)
	}
	if err != nil {
		return nil, usagef("--base: %w", err)
	}
	out := map[string]string{}
	for _, file := range found.Specs {
		name := spec.NameIn(file)
		if name == "" { // Its cluster would look new.
			return nil, usagef("--base: cannot read the cluster's name in %s", file)
		}
		out[name] = file
	}
	return out, nil
}

// openOffline returns a session without a state, a provider or a login. Each variable of the spec has a placeholder.
func (o *clusterOptions) openOffline(path string) (*session, error) {
	c, err := o.loadRevision(path)
	if err != nil {
		return nil, err
	}
	return &session{clusterOptions: o, Session: workflow.Session{Spec: c, Filter: o.filter, Log: o.log, Rand: rand.Reader, Getenv: placeholderOf}}, nil
}

func (o *clusterOptions) loadRevision(path string) (*spec.Cluster, error) {
	c, err := spec.Load(path)
	if err != nil {
		return nil, err
	}
	o.filter.Add(func() []string { return redact.OfSpec(c, os.Environ()) })
	return c, checkRelease(c)
}

func placeholderOf(name string) string { return "placeholder-for-" + name }

// compare plans the session's spec against another revision. basePath is empty for a new cluster.
func (s *session) compare(ctx context.Context, basePath string) (_ *run.Run, err error) {
	in, notes := run.Comparison{Next: run.Revision{Spec: s.Spec}}, []string{previewLimits}
	revisions := []*run.Revision{&in.Next}
	if basePath != "" {
		in.Base = &run.Revision{}
		if in.Base.Spec, err = s.loadRevision(basePath); err != nil {
			return nil, err
		}
		revisions = append(revisions, in.Base)
		if !reflect.DeepEqual(in.Base.Spec.Spec.PKI.Authorities, s.Spec.Spec.PKI.Authorities) {
			notes = append(notes, "spec.pki.authorities has changed, which the preview omits")
		}
	}
	if missing := setPlaceholders(revisions); len(missing) > 0 {
		notes = append(notes, "the preview does not compare these secret files, because they are missing: "+prose.Few(missing))
	}
	if err := planMachines(&in); err != nil {
		return nil, err
	}
	s.OwnAddons = publicAddons(func(c spec.Chart, why error) {
		notes = append(notes, fmt.Sprintf("the preview omits the objects of chart %s, because it is unavailable: %v", c.Chart, why))
	})
	v, err := run.Compare(ctx, s.Session, in)
	if err != nil {
		return nil, err
	}
	v.Notes = append(v.Notes, remedy.Notes(slices.Compact(notes)...)...)
	return v, nil
}

// publicAddons reads the add-ons of a spec without credentials.
func publicAddons(unavailable func(spec.Chart, error)) workflow.OwnAddons {
	return func(ctx context.Context, c *spec.Cluster, before []addon.Addon, _ bool) ([]addon.Addon, error) {
		cache, err := cacheDir()
		if err != nil {
			return nil, err
		}
		files := source.ReaderOf(c)
		files.Cache, files.Getenv, files.Unavailable = cache, placeholderOf, unavailable
		return addon.Own(ctx, c, files, before)
	}
}

// setPlaceholders replaces each secret file that one of the revisions lacks in all of them, so that it shows no change.
// It returns their paths.
func setPlaceholders(revisions []*run.Revision) (paths []string) {
	missing := components.Texts{}
	for _, r := range revisions {
		r.Placeholders = missing
		for _, in := range r.Spec.SecretInputs() {
			if _, err := os.Stat(r.Spec.Beside(in.Path)); err == nil || in.Path == "" {
				continue
			}
			text := "# " + placeholderOf(in.Path) + "\n"
			if strings.HasSuffix(in.Field, ".configPath") {
				text += "{apiVersion: v1, kind: Config}\n"
			}
			missing[spec.Elsewhere{Path: in.Path}] = []byte(text)
			paths = append(paths, in.Path)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(paths)))
}
