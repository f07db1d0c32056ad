package retention

import (
	"fmt"
	"regexp"
	"strconv"
	"time"
)

const (
	// TimeLayout starts the name of every snapshot.
	TimeLayout = "etcd-20060102T150405Z"
	// RevisionSuffix is added to the name of a snapshot on a host for the file with its history and revision.
	RevisionSuffix = ".revision"
)

// ParseSnapshot describes a snapshot on a host, from its file name and the content of its revision file, which may be
// missing. It returns false for a file that the backup script did not write.
func ParseSnapshot(name, revisionFile string) (Backup, bool) {
	taken, err := time.Parse(TimeLayout+".db", name)
	b := Backup{Name: name, Taken: taken}
	if _, err := fmt.Sscanf(revisionFile, "%s %d", &b.History, &b.Revision); err != nil {
		b.History, b.Revision = "", 0
	}
	return b, err == nil
}

// Tag identifies a cluster in the names of its uploads.
func Tag(clusterUID string) string { return fmt.Sprintf("%.8s", clusterUID) }

// UploadName returns the name under which a host uploads a snapshot. It has all that ranking needs, so that hosts can
// prune without read access. Host names cannot contain an underscore.
func UploadName(b Backup, host, clusterUID string) string {
	if b.Revision > 0 {
		host += fmt.Sprintf("_%s_r%d", b.History, b.Revision)
	}
	return b.Taken.UTC().Format(TimeLayout) + "-" + host + "-" + Tag(clusterUID) + ".db"
}

var uploadName = regexp.MustCompile(`^(etcd-\w+)-[^_/]+(?:_([0-9a-f]+)_r(\d{1,18}))?-([0-9a-f]{8})\.db$`)

// ParseUpload reverses UploadName and returns the cluster's tag, which is empty for any other name.
func ParseUpload(name string) (b Backup, tag string) {
	m := uploadName.FindStringSubmatch(name)
	if m == nil {
		return Backup{}, ""
	}
	taken, err := time.Parse(TimeLayout, m[1])
	if err != nil {
		return Backup{}, ""
	}
	revision, _ := strconv.ParseInt(m[3], 10, 64) // zero if the name has none
	return Backup{Name: name, Taken: taken, History: m[2], Revision: revision}, m[4]
}
