package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"clusterctl/components/offsite"
	"clusterctl/phases/model/access"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// OffSiteCheck is the name of the findings about the backup bucket.
const OffSiteCheck = spec.OffSiteCheck

// manualInterval is how often "etcd backup" is expected to run if hosts do not upload.
const manualInterval = 24 * time.Hour

// OffSite returns when the newest backup in the bucket was taken. It reports an error if there is none, if two in a row were
// missed, or if the bucket lacks the current keys. Hosts report their own uploads, so their time needs no credentials.
func (s Store) OffSite(ctx context.Context, e *access.Clients, now time.Time) (time.Time, []finding.Finding) {
	if s.Copies == nil {
		return time.Time{}, nil
	}
	keys := e.Cluster.Secrets
	in := &search{from: s.Copies, of: owner{uid: keys.ClusterUID(), history: e.Cluster.Identity.EtcdClusterID}, now: now}
	list := sync.OnceValues(func() ([]Kept, error) { return listCopies(s.Copies) })
	if s.Spec.Spec.Etcd.BackupUpload != nil {
		newest, err := newestUpload(ctx, e)
		if err != nil && overdue(newest, now, s.Spec.BackupEvery()) { // A host that does not respond may have made the newest upload.
			if ranked, unlisted := in.newestOf(list); unlisted == nil && len(ranked) > 0 {
				newest, err = ranked[0].Record.Taken, nil
			}
		}
		member := "HOST"
		if members := e.Cluster.Inventory.Members(); len(members) > 0 {
			member = members[0].Name
		}
		return newest, append(judgeOffSite(newest, now, s.Spec.BackupEvery(), err,
			remedy.Do("check the upload log").Run("clusterctl", "ssh", s.Spec.Path, member, "--root", "--", "journalctl", "--unit", "etcd-backup")), s.judgeContent(in, list, keys)...)
	}
	var newest time.Time
	ranked, err := in.newestOf(list)
	var missingKeys []finding.Finding
	if err == nil && len(ranked) > 0 {
		newest, missingKeys = ranked[0].Record.Taken, s.judgeContent(in, list, keys)
	} else if err == nil && len(in.skipped) > 0 {
		err = in.skipped[0].Unreadable
	}
	return newest, append(judgeOffSite(newest, now, manualInterval, err,
		remedy.Do("for automatic uploads, add bucket credentials to spec.etcd.backupUpload").Then("or run this command daily").Run("clusterctl", "etcd", "backup", s.Spec.Path)), missingKeys...)
}

func (in *search) newestOf(list func() ([]Kept, error)) ([]Kept, error) {
	listed, err := list()
	if err != nil {
		return nil, err
	}
	return in.newest(listed)
}

// judgeContent reports a damaged snapshot or missing keys. The callers report a bucket that cannot be read.
func (s Store) judgeContent(in *search, list func() ([]Kept, error), keys *pki.Secrets) []finding.Finding {
	if listed, err := list(); err == nil {
		if err := s.checkNewest(in, listed); errors.Is(err, ErrDamaged) {
			return s.damaged(err)
		}
	}
	return s.judgeKeys(in, list, keys)
}

func (s Store) damaged(err error) []finding.Finding {
	return []finding.Finding{{Check: OffSiteCheck, Severity: finding.SeverityError, Message: err.Error(),
		Remedy: remedy.Do("upload a new backup").Run("clusterctl", "etcd", "backup", s.Spec.Path)}}
}

// judgeKeys reports if the backups in the bucket could not be restored after a loss of the state directory.
func (s Store) judgeKeys(in *search, list func() ([]Kept, error), keys *pki.Secrets) []finding.Finding {
	if len(s.Spec.Spec.State.AgeRecipients) == 0 {
		return nil // Backups include no state.
	}
	var newest Kept
	var found bool
	listed, err := list()
	if err == nil {
		newest, found, err = in.newestState(listed)
	}
	if found && newest.Record.Turns >= keys.Turns() {
		if err = s.checkUploadedKeys(newest); err == nil {
			return nil
		} else if errors.Is(err, ErrDamaged) {
			return s.damaged(err)
		}
	}
	if i := slices.IndexFunc(in.skipped, func(k Kept) bool { return k.withState }); err == nil && i >= 0 {
		err = in.skipped[i].Unreadable
	}
	f := finding.Finding{
		Check: OffSiteCheck, Severity: finding.SeverityError,
		Message: "the backup bucket has no copy of the cluster's current keys, which a restore needs if the state is lost",
		Remedy:  remedy.Do("upload a backup that includes the keys").Run("clusterctl", "etcd", "backup", s.Spec.Path),
	}
	if err != nil {
		f.Severity, f.Message, f.Remedy = finding.SeverityWarning, fmt.Sprintf("cannot check whether the backup bucket has the cluster's current keys: %v", err), nil
	}
	return []finding.Finding{f}
}

// overdue reports whether two backups in a row were missed. systemd's timers are accurate to a minute.
func overdue(newest, now time.Time, interval time.Duration) bool {
	return now.Sub(newest) > 2*interval+time.Minute
}

func judgeOffSite(newest, now time.Time, interval time.Duration, err error, do remedy.Steps) []finding.Finding {
	f := finding.Finding{Check: "offsite-backup", Severity: finding.SeverityError, Remedy: do}
	switch {
	case !overdue(newest, now, interval):
		return nil
	case err != nil:
		f.Message, f.Remedy = fmt.Sprintf("cannot determine the newest off-site backup: %v", err), nil
	case newest.IsZero():
		f.Message = "no backup has been uploaded to spec.etcd.backupBucket yet"
	default:
		f.Message = fmt.Sprintf("the newest off-site backup is %s old", now.Sub(newest).Round(time.Minute))
	}
	return []finding.Finding{f}
}

func newestUpload(ctx context.Context, e *access.Clients) (newest time.Time, err error) {
	var errs []error
	if silent := len(e.Cluster.Inventory.Members()) - len(e.Cluster.EtcdHosts()); silent > 0 {
		errs = append(errs, fmt.Errorf("%d of the etcd hosts cannot be asked", silent))
	}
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

// borrowState gives a downloaded backup without keys the newest packed state of its cluster. Hosts have no state to upload.
func borrowState(from Copies, path string, dir *state.Dir) error {
	kept, _ := Read(path) // A command that uses the backup reports an unreadable record.
	if kept.Record == nil {
		return nil
	}
	listed, err := listCopies(from)
	if err != nil {
		return err
	}
	in := search{from: from, of: owner{uid: kept.Record.ClusterUID, history: kept.Record.ClusterID}, now: time.Now()}
	donor, found, err := in.newestState(listed)
	warnUnreadable(dir, in.skipped)
	if err != nil || !found {
		return err
	}
	return from.Download(copyName(from, donor)+state.PackedSuffix, path+state.PackedSuffix)
}
