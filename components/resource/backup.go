package resource

import (
	"fmt"
	"io"
	"path"
)

const (
	KindUpload   Kind = "upload"
	KindRestored Kind = "restored"
)

// Upload is a file of this machine that a host needs until something is made of it.
type Upload struct {
	Host, Path string
	SHA256     string
	Size       int64
	Open       func() (io.ReadCloser, error)
	Until      []string // paths; once one of them is there, the file counts for nothing
}

func (u Upload) Key() Key       { return Key{u.Host, KindUpload, u.Path} }
func (u Upload) Digest() string { return FileDigest(u.SHA256, 0o600, "") }
func (u Upload) Title() string  { return fmt.Sprintf("%s (%d MB)", u.Path, u.Size/1e6) }
func (Upload) resource()        {}

// Restored is the data that an etcd member starts with, made of a backup: a directory that takes its place as the Next
// of a Data. The backup was held to its own digest then, and its file is gone.
type Restored struct {
	Host, Path string
	Backup     string   // path of the file on the host
	Revision   int64    // where it continues, or further where the backup itself has come as far
	Member     []string // etcdutl's arguments for whom it is; none has a space
	Until      string   // a path; once it is there, the data is in use
}

func (r Restored) Key() Key       { return Key{r.Host, KindRestored, r.Path} }
func (r Restored) Digest() string { return r.Path }
func (r Restored) Title() string  { return path.Base(r.Backup) + " to a new etcd data directory" }
func (Restored) resource()        {}
