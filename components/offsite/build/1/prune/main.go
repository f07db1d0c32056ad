// Command clusterctl-prune applies the retention policy to a host's directory of etcd snapshots.
package main

import (
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"clusterctl/components/offsite/build/1/retention"
	"clusterctl/components/offsite/build/1/snapshots"
)

// version is set by the linker.
var version = "unknown"

func main() {
	var policy retention.Policy
	flag.DurationVar(&policy.All, "all", 0, "keep all snapshots up to this age")
	flag.DurationVar(&policy.Hourly, "hourly", 0, "keep one snapshot per hour up to this age")
	flag.DurationVar(&policy.Daily, "daily", 0, "keep one snapshot per day up to this age")
	flag.DurationVar(&policy.Weekly, "weekly", 0, "keep one snapshot per week up to this age")
	showVersion := flag.Bool("version", false, "print the version and exit")
	flag.Parse()
	if *showVersion {
		fmt.Println("clusterctl-prune", version)
		return
	}
	if flag.NFlag() != 4 || flag.NArg() != 1 { // a forgotten period would delete snapshots
		fmt.Fprintln(os.Stderr, "usage: clusterctl-prune --all=AGE --hourly=AGE --daily=AGE --weekly=AGE DIRECTORY")
		os.Exit(2)
	}
	if err := prune(flag.Arg(0), policy, time.Now()); err != nil {
		slog.Error("Cannot delete old snapshots", "error", err)
		os.Exit(1)
	}
}

// prune leaves the revision files to the backup script.
func prune(dir string, policy retention.Policy, now time.Time) error {
	all, err := snapshots.List(dir)
	if err != nil {
		return err
	}
	for _, old := range policy.Expired(all, all[len(all)-1].History, now) {
		err = errors.Join(err, os.Remove(filepath.Join(dir, old.Name)))
	}
	return err
}
