// Command clusterctl-offsite encrypts a host's newest etcd snapshot with age and uploads it to an S3 bucket.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"time"

	"clusterctl/components/offsite/build/1/retention"
)

// version is set by the linker.
var version = "unknown"

// config is written by package components/offsite.
type config struct {
	Endpoint, Region, Bucket, Prefix string
	AccessKeyID, SecretAccessKey     string // empty: use the instance role
	Recipients                       []string
	Host, Directory, Report          string
	Timeout                          time.Duration
	Record                           record
	Retention                        *retention.Policy
}

// record describes a backup. It is a subset of Record in package phases/backup.
type record struct {
	Cluster    string    `json:"cluster"`
	ClusterUID string    `json:"clusterUID"`
	Encryption []string  `json:"encryptionKeys"`
	Turns      int       `json:"turns"`
	Taken      time.Time `json:"taken"`
	Bytes      int64     `json:"bytes"`
	Revision   int64     `json:"revision,omitempty"`
	ClusterID  string    `json:"clusterID,omitempty"`
	Member     string    `json:"member,omitempty"`
}

func main() {
	path := flag.String("config", "", "configuration `file`")
	showVersion := flag.Bool("version", false, "print the version and exit")
	flag.Parse()
	if *showVersion {
		fmt.Println("clusterctl-offsite", version)
		return
	}
	if err := run(context.Background(), *path); err != nil {
		slog.Error("Off-site backup failed", "error", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var c config
	if err := json.Unmarshal(text, &c); err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	b, err := openBucket(c, nil)
	if err != nil {
		return err
	}
	snapshot, err := b.uploadNewest(ctx)
	if err != nil {
		return err
	}
	if err := report(c.Report, snapshot.Taken); err != nil {
		return err
	}
	return b.prune(ctx, snapshot.History, time.Now())
}

// report writes a metric for the node exporter's textfile collector.
func report(path string, taken time.Time) error {
	text := fmt.Appendf(nil, "# HELP %[1]s Time of the newest etcd snapshot that this host uploaded.\n# TYPE %[1]s gauge\n%[1]s %[2]d\n",
		"clusterctl_offsite_backup_timestamp_seconds", taken.Unix())
	if err := os.WriteFile(path+".new", text, 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
