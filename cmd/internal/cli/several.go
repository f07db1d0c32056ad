package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/provision/fanout"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// specPaths lists the spec files that arguments name: files as they are, of directories those YAML
// files that are specs. The order is that of the arguments, in a directory that of the names. Bases are omitted.
func specPaths(args []string, note func(string)) ([]string, error) {
	var out []string
	for _, arg := range args {
		info, err := os.Stat(arg)
		if err != nil || !info.IsDir() {
			out = append(out, arg) // what is wrong with it is said when it is read
			continue
		}
		found, err := specsIn(arg, note)
		switch {
		case err != nil:
			return nil, err
		case len(found.Specs) == 0 && found.HasBases:
			return nil, usagef("directory %s has only bases: none of its spec files sets metadata.name", arg)
		case len(found.Specs) == 0:
			return nil, usagef("directory %s has no spec file: none of its YAML or JSON files contains \"apiVersion: %s\"", arg, spec.APIVersion)
		}
		out = append(out, found.Specs...)
	}
	sorted := slices.Sorted(slices.Values(out))
	for i := 1; i < len(sorted); i++ {
		if filepath.Clean(sorted[i]) == filepath.Clean(sorted[i-1]) {
			return nil, usagef("%s is listed twice", sorted[i])
		}
	}
	if clusters := spec.WithoutBases(out); len(clusters) > 0 { // Bases in a cycle extend each other.
		return clusters, nil
	}
	return out, nil
}

// specsIn searches a directory, and warns about the files that it skips.
func specsIn(dir string, note func(string)) (spec.Directory, error) {
	found, err := spec.Find(dir)
	if err != nil {
		return found, usagef("cannot read specs: %w", err)
	}
	for _, s := range found.Skipped {
		note("warning: skipping " + s.Path + ": " + s.Reason)
	}
	return found, nil
}

// severalUsage is the part of the help of commands that take several specs.
const severalUsage = "\n\nMultiple specs or directories are processed in parallel and summarized in one table. The worst\n" +
	"result sets the exit code (see \"clusterctl --help\")."

// work is what a command does for one spec.
type work func(ctx context.Context, s *session) error

// addClustersFlag gives cmd the bound for several specs.
func (o *clusterOptions) addClustersFlag(cmd *cobra.Command) {
	cmd.Flags().IntVar(&o.clusters, "clusters", 4, "`number` of clusters to process in parallel")
}

// each does the work of a command for all specs that args name: for one as it stands, for several
// side by side with one table at the end.
func (o *clusterOptions) each(ctx context.Context, args []string, table view.ClusterTable, do work) error {
	paths, err := specPaths(args, o.streams.notes(o.format))
	if err != nil {
		return o.notPlanned(strings.Join(args, " "), err)
	}
	if len(paths) == 1 {
		s, err := o.open(paths[0])
		if err != nil {
			return o.notPlanned(cmp.Or(spec.NameIn(paths[0]), paths[0]), withSpecPath(err, paths[0]))
		}
		return do(ctx, s)
	}
	if o.format == view.Prometheus {
		return usagef("-o prometheus accepts only one spec")
	}
	o.outcome.several = true
	o.prompts() // made here, before clusters ask side by side
	loaded := spec.LoadAll(paths)
	results := make([]view.ClusterResult, len(paths))
	errs := make([]error, len(paths))
	var mu sync.Mutex // of the streams
	var failed atomic.Bool
	err = fanout.Each(ctx, o.clusters, loaded, func(i int, l spec.Loaded) error {
		if failed.Load() && o.failFast {
			results[i] = view.ClusterResult{Cluster: clusterName(l), Spec: l.Path, ExitCode: exitFailed, NotStarted: true}
			return nil
		}
		if results[i], errs[i] = o.one(ctx, l, table, do, &mu); results[i].Error != "" {
			failed.Store(true)
		}
		return nil
	})
	if err := errors.Join(err, view.NewOutput(o.streams.Out, o.format).Clusters(table, results)); err != nil {
		return err
	}
	return worst(results, errs)
}

// one does the work for one of several specs. What it would write to standard output becomes a part
// of the answer for all; where a table is made of it, it is asked for as JSON.
func (o *clusterOptions) one(ctx context.Context, l spec.Loaded, table view.ClusterTable, do work, mu *sync.Mutex) (view.ClusterResult, error) {
	result := view.ClusterResult{Cluster: clusterName(l), Spec: l.Path}
	err := l.Err
	if err == nil || spec.Inspectable(err) != nil {
		var out bytes.Buffer
		own := *o
		own.log = o.log.With("cluster", result.Cluster)
		own.streams = Streams{In: strings.NewReader(""), Out: view.Filtered{Writer: &out, Filter: o.filter.Result}, Err: view.Labelled(o.streams.Err, mu, result.Cluster)}
		own.whose, own.notes = result.Cluster+": ", view.Notes(own.streams.Err, o.format) // somebody may have to do something
		if table.Reads && o.format == view.Text {
			own.format = view.JSON
			own.streams.Err = io.Discard // the table tells how it went; one spec alone tells it all
		}
		if o.dryRun && o.format == view.Text {
			own.streams.Out = view.Filtered{Writer: own.streams.Err, Filter: o.filter.Result}
		}
		err = own.reported(ctx, func() error { return own.on(l.Path, func(s *session) error { return do(ctx, s) }) })
		result.Text = out.String()
		if own.format == view.JSON && json.Valid(out.Bytes()) {
			result.Result = out.Bytes()
		}
	}
	result.ExitCode = exitCode(ctx, err)
	if err != nil && result.ExitCode != exitChanges {
		result.Problems = remedy.Explain(o.filter.Error(withSpecPath(err, l.Path)))
		result.Error = result.Problems.Error()
	}
	return result, err
}

func clusterName(l spec.Loaded) string {
	if l.Cluster == nil {
		return strings.TrimSuffix(filepath.Base(l.Path), filepath.Ext(l.Path))
	}
	return l.Cluster.Metadata.Name
}

// severity orders exit codes from the worst.
var severity = []int{exitInterrupted, exitUsage, exitFailed, exitUnreachable, exitLocked, exitDeadline, exitAdvisories, exitChanges, exitDone}

// severalError is how a command ended that worked on several clusters.
type severalError struct {
	text string
	code int
}

func (e *severalError) Error() string { return e.text }

// ExitCode is the worst of all clusters'.
func (e *severalError) ExitCode() int { return e.code }

func worst(results []view.ClusterResult, errs []error) error {
	code, bad := exitDone, 0
	var notStarted []string
	for _, r := range results {
		if r.NotStarted {
			notStarted = append(notStarted, r.Cluster)
			continue
		}
		if rank(r.ExitCode) < rank(code) {
			code = r.ExitCode
		}
		if r.Error != "" {
			bad++
		}
	}
	if code == exitDone {
		return errors.Join(errs...) // nil
	}
	text := fmt.Sprintf("%d of %d clusters failed", bad, len(results))
	if len(notStarted) > 0 {
		text += "; not started: " + strings.Join(notStarted, ", ")
	}
	return &severalError{text, code}
}

// rank is the place in severity; a command's own code counts as a failure.
func rank(code int) int {
	if i := slices.Index(severity, code); i >= 0 {
		return i
	}
	return slices.Index(severity, exitFailed)
}
