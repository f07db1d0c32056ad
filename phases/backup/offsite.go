package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/components/offsite"
	"clusterctl/phases/access"
	"clusterctl/phases/finding"
	"clusterctl/phases/state"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// manualInterval is how often "etcd backup" is expected to run if hosts do not upload.
const manualInterval = 24 * time.Hour

// OffSite returns when the newest backup in the bucket was taken, with a warning if there is none or two in a row were
// missed. Hosts report their own uploads, so that needs no credentials for the bucket.
func (s Store) OffSite(ctx context.Context, e *access.Clients, now time.Time) (time.Time, []finding.Finding) {
	if s.Copies == nil {
		return time.Time{}, nil
	}
	if s.Spec.Spec.Etcd.BackupUpload != nil {
		newest, err := newestUpload(ctx, e)
		member := "HOST"
		if members := e.Cluster.Inventory.Members(); len(members) > 0 {
			member = members[0].Name
		}
		return newest, judgeOffSite(newest, now, s.Spec.BackupEvery(), err,
			remedy.Textf("check the upload log: clusterctl ssh %s %s --root -- journalctl --unit etcd-backup", s.Spec.Path, member))
	}
	var newest time.Time
	all, err := CopiesIn(s.Copies)
	if k, ok := Newest(all, e.Cluster.Secrets.ClusterUID(), now); ok {
		newest = k.Record.Taken
	}
	return newest, judgeOffSite(newest, now, manualInterval, err, remedy.Textf("for automatic uploads, add bucket credentials to spec.etcd.backupUpload; or run this command daily: clusterctl etcd backup %s", s.Spec.Path))
}

func judgeOffSite(newest, now time.Time, interval time.Duration, err error, do remedy.Text) []finding.Finding {
	f := finding.Finding{Check: "offsite-backup", Severity: finding.SeverityWarning, Remedy: do}
	switch {
	case now.Sub(newest) <= 2*interval+time.Minute: // systemd's timers are accurate to a minute
		return nil
	case err != nil:
		f.Message, f.Remedy = fmt.Sprintf("cannot determine the newest off-site backup: %v", err), ""
	case newest.IsZero():
		f.Message = "no backup has been uploaded to spec.etcd.backupBucket yet"
	default:
		f.Message = fmt.Sprintf("the newest off-site backup is %s old", now.Sub(newest).Round(time.Minute))
	}
	return []finding.Finding{f}
}

func newestUpload(ctx context.Context, e *access.Clients) (newest time.Time, err error) {
	var errs []error
	for _, member := range e.Cluster.EtcdHosts() {
		h, err := e.Hosts.Get(member.Name)
		if err != nil {
			return newest, err
		}
		out, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", `[ ! -e "$1" ] || cat "$1"`, "offsite", offsite.ReportPath}, Root: true})
		errs = append(errs, err)
		_, value, _ := strings.Cut(string(out.Stdout), "\n"+offsite.Metric+" ")
		if seconds, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); err == nil && seconds > newest.Unix() {
			newest = time.Unix(seconds, 0).UTC()
		}
	}
	return newest, errors.Join(errs...)
}

// borrowState gives a downloaded backup that a host uploaded the newest packed state of its cluster. Hosts have no state to upload.
func borrowState(from Copies, path string) error {
	kept, err := Read(path)
	if err != nil || kept.Record == nil {
		return err
	}
	all, err := CopiesIn(from)
	if donor, ok := newestWithState(all, kept.Record.ClusterUID); ok {
		return from.Download(copyName(from, donor)+state.PackedSuffix, path+state.PackedSuffix)
	}
	return err
}

// newestWithState returns the newest backup of a cluster in the bucket that includes its state.
func newestWithState(all []Kept, uid string) (Kept, bool) {
	return Newest(slices.DeleteFunc(slices.Clone(all), func(k Kept) bool { return !k.withState }), uid, time.Now())
}
