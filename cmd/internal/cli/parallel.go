package cli

import "strconv"

// defaultParallel limits the hosts that are inspected or receive files at the same time. It does not limit a rollout.
const defaultParallel = 16

// parallelFlag is --parallel. Only an explicit value caps a rollout.
type parallelFlag struct{ hosts, rollout *int }

func (f parallelFlag) Set(text string) error {
	n, err := strconv.ParseInt(text, 0, strconv.IntSize)
	if err != nil {
		return err
	}
	*f.hosts, *f.rollout = int(n), max(int(n), 1)
	return nil
}

func (f parallelFlag) String() string { return strconv.Itoa(*f.hosts) }

func (parallelFlag) Type() string { return "int" }
