package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/resource"
	"clusterctl/phases/pipeline/run"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/provision/file"
	"clusterctl/provision/spec"
)

const (
	savedPlansFormat  = "clusterctl/plan/v1"
	maxSavedPlansSize = 256 << 20
)

// savedPlans is the file of "plan --out" and "up --plan".
type savedPlans struct {
	Format   string          `json:"format"`
	Clusters []run.SavedPlan `json:"clusters"`
	SHA256   string          `json:"sha256"` // of Clusters, to detect damage

	mu sync.Mutex
}

func (p *savedPlans) add(plan run.SavedPlan) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.Clusters = append(p.Clusters, plan)
}

func (p *savedPlans) checksum() (string, error) {
	data, err := json.Marshal(p.Clusters)
	return resource.Sum(data), err
}

// write replaces no file other than an earlier plan or an empty one.
func (p *savedPlans) write(path string) (err error) {
	if err := spec.CheckRegular(path); err != nil {
		return usagef("--out %s: not a regular file", path)
	}
	if start, _ := spec.ReadPrefix(path, 64); len(start) > 0 && !bytes.Contains(start, []byte(savedPlansFormat)) {
		return usagef("--out %s: the file exists and is not a saved plan", path)
	}
	slices.SortFunc(p.Clusters, func(a, b run.SavedPlan) int { return cmp.Compare(a.Cluster, b.Cluster) })
	p.Format = savedPlansFormat
	if p.SHA256, err = p.checksum(); err != nil {
		return err
	}
	data, err := json.MarshalIndent(p, "", "  ")
	if err == nil {
		err = file.Write(path, append(data, '\n'), 0o644)
	}
	if err != nil {
		return fmt.Errorf("cannot save the plan: %w", err)
	}
	return nil
}

// reviewedPlans reads the file of --plan. It returns nil if the flag is not set.
func (o *clusterOptions) reviewedPlans(cmd *cobra.Command) (*savedPlans, error) {
	if !cmd.Flags().Changed("plan") {
		if o.approved {
			return nil, usagef("--approved requires --plan")
		}
		return nil, nil
	}
	if resumed := o.streams.resumed; resumed != nil && resumed.plans != nil {
		return resumed.plans, nil
	}
	return readSavedPlans(flagValue(cmd, "plan"))
}

func (o *clusterOptions) addPlanFlags(cmd *cobra.Command) {
	cmd.Flags().String("plan", "", "refuse every change that is not in this `file` from \"plan --out\"")
	cmd.Flags().BoolVar(&o.approved, "approved", false, "state that a person has reviewed the saved plan, so that --yes also confirms deletions that revert another operator's change")
}

func newShowCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "show FILE",
		Short:   "Print a saved plan",
		Long:    "Lists the impact, the safeguards and the steps that a file from \"plan --out\" allows. It contacts no host.",
		Example: "  clusterctl show reviewed.json",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			saved, err := readSavedPlans(args[0])
			if err != nil {
				return err
			}
			return view.NewOutput(o.streams.Out, o.format).SavedPlans(saved.Clusters)
		},
	}
	addOutputFlag(cmd, &o.format)
	return cmd
}

func readSavedPlans(path string) (*savedPlans, error) {
	data, err := spec.ReadFile(path, maxSavedPlansSize)
	if err != nil {
		return nil, workflow.WithCode("invalid-plan", usagef("cannot read the saved plan: %w", err))
	}
	p := new(savedPlans)
	err = json.Unmarshal(data, p)
	if sum, unsummed := p.checksum(); errors.Join(err, unsummed) != nil || p.Format != savedPlansFormat || sum != p.SHA256 {
		return nil, workflow.WithCode("invalid-plan", usagef("%s: the file is damaged, or was not written by \"plan --out\" of this version", path))
	}
	return p, nil
}

// of returns the plan of a cluster. Without a file, it returns nil.
func (p *savedPlans) of(cluster string) (*run.SavedPlan, error) {
	if p == nil {
		return nil, nil
	}
	i := slices.IndexFunc(p.Clusters, func(s run.SavedPlan) bool { return s.Cluster == cluster })
	if i < 0 {
		return nil, workflow.WithCode("stale-plan", usagef("--plan: the file has no plan for cluster %q", cluster))
	}
	return &p.Clusters[i], nil
}
