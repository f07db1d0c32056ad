package sshhost

import (
	"bytes"
	"context"
	_ "embed" // put.sh
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"

	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

//go:embed put.sh
var putScript string

const (
	putMark   = "clusterctl-put"
	putBuffer = 256 << 10
)

// Put installs files; see host.Host. All files of a call travel in one session. A connection
// that is lost on the way is made again and the files are put once more: that is safe, as
// each file is the old one or the new one.
func (h *Host) Put(ctx context.Context, files ...host.File) error {
	if len(files) == 0 {
		return nil
	}
	for _, f := range files {
		if err := checkFile(f); err != nil {
			return host.At(h.name, fmt.Errorf("cannot write %s: %w", f.Path, err))
		}
	}
	err := h.put(ctx, files)
	var lost *host.UnreachableError
	var silent *silentError
	if errors.As(err, &lost) && (errors.As(err, &silent) || isTransient(err)) && ctx.Err() == nil {
		h.log.Debug("put again", "error", err)
		err = h.put(ctx, files)
	}
	return err
}

// checkFile refuses what the script cannot be told.
func checkFile(f host.File) error {
	switch {
	case !path.IsAbs(f.Path), path.Clean(f.Path) != f.Path, f.Path == "/":
		return errors.New("the path must be an absolute file path without \".\", \"..\" or extra slashes")
	case strings.ContainsRune(f.Path, 0):
		return errors.New("the path contains a NUL byte")
	case f.Owner != "" && strings.ContainsAny(f.Owner, " \t\n\\"), strings.HasPrefix(f.Owner, "-"):
		return fmt.Errorf("internal error: invalid file owner %q", f.Owner)
	case len(f.SHA256) != 64 || strings.Trim(f.SHA256, "0123456789abcdef") != "":
		return fmt.Errorf("internal error: malformed SHA-256 checksum %q", f.SHA256)
	case f.Size < 0 || f.Open == nil:
		return errors.New("internal error: no content to upload")
	}
	return nil
}

func (h *Host) put(ctx context.Context, files []host.File) error {
	var out bytes.Buffer
	_, err := h.execute(ctx, execution{
		args:   []string{"sh", "-c", putScript, putMark},
		root:   true,
		stdout: &out,
		feed:   func(w io.Writer) error { return sendFiles(w, files) },
	})
	var exit *host.ExitError
	switch {
	case errors.Is(err, errDetached):
		return ctx.Err()
	case errors.As(err, &exit):
		return h.putError(exit, files)
	case err != nil:
		return err
	}
	if n, _ := strconv.Atoi(strings.TrimSpace(out.String())); n != len(files) {
		return host.At(h.name, fmt.Errorf("only %d of %d uploaded files arrived", n, len(files)))
	}
	return nil
}

// sendFiles writes the stream that put.sh reads.
func sendFiles(w io.Writer, files []host.File) error {
	buf := make([]byte, putBuffer)
	for _, f := range files {
		owner := f.Owner
		if owner == "" {
			owner = "root:root"
		}
		durable := "sync"
		if f.Lazy {
			durable = "lazy"
		}
		_, err := fmt.Fprintf(w, "%04o %s %d %s %s %s\n", f.Mode.Perm(), owner, f.Size, f.SHA256, durable, escape(f.Path, ` \`))
		if err != nil {
			return err
		}
		if err := sendContent(w, f, buf); err != nil {
			return err
		}
	}
	return nil
}

func sendContent(w io.Writer, f host.File, buf []byte) error {
	r, err := f.Open()
	if err != nil {
		return fmt.Errorf("cannot upload %s from this machine: %w", f.Path, err)
	}
	defer func() { _ = r.Close() }() // only read
	// One byte more than announced is asked for, to see a source that grew.
	src := &sized{r: io.LimitReader(r, f.Size+1), left: f.Size, name: "copy"}
	if file, ok := r.(interface{ Name() string }); ok {
		src.name = "file " + file.Name()
	}
	if _, err := io.CopyBuffer(struct{ io.Writer }{w}, src, buf); err != nil {
		return fmt.Errorf("cannot upload %s: %w", f.Path, err)
	}
	return nil
}

// sized gives exactly left bytes or an error.
type sized struct {
	r    io.Reader
	left int64
	name string // of the source, for errors
}

// changed reports a source that no longer has its recorded size.
func (s *sized) changed(how string) error {
	return remedy.With(fmt.Errorf("the local %s is %s than expected", s.name, how),
		remedy.Do("replace the local file with an intact copy"))
}

func (s *sized) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	s.left -= int64(n)
	switch {
	case s.left < 0:
		return 0, s.changed("larger")
	case err == io.EOF && s.left > 0:
		return n, s.changed(fmt.Sprintf("%d bytes smaller", s.left))
	}
	return n, err
}

// putError reads the script's reason.
func (h *Host) putError(exit *host.ExitError, files []host.File) error {
	exit.Args = []string{putMark} // the script itself says nothing to people
	_, line, found := cutLast(exit.Stderr, putMark+" ")
	fields := strings.SplitN(strings.TrimSpace(line), " ", 3)
	if !found || len(fields) < 2 {
		return fmt.Errorf("cannot upload %s: %w", files[0].Path, exit)
	}
	i, err := strconv.Atoi(fields[0])
	if err != nil || i < 0 || i >= len(files) {
		return fmt.Errorf("cannot upload %s: %w", files[0].Path, exit)
	}
	f, detail := files[i], strings.Join(fields[2:], " ")
	if fields[1] == "nospace" {
		free, _ := strconv.ParseInt(detail, 10, 64) // 0 when df said nothing
		return &host.NoSpaceError{Host: h.name, Path: f.Path, Free: free, Need: f.Size}
	}
	before, _, _ := cutLast(exit.Stderr, putMark+" ")
	return &host.UploadError{Host: h.name, Path: f.Path, Reason: putReason(fields[1], detail, f, strings.TrimSpace(before))}
}

var sendAgain = remedy.Do("run the same command again")

func putReason(kind, detail string, f host.File, said string) string {
	if said != "" {
		said = ": " + said
	}
	switch kind {
	case "short":
		return fmt.Sprintf("only %s of %d bytes arrived; %s", detail, f.Size, sendAgain)
	case "digest":
		return fmt.Sprintf("checksum mismatch after the upload (SHA-256 %.12s, expected %.12s); %s", detail, f.SHA256, sendAgain)
	case "directory":
		return fmt.Sprintf("a directory exists at that path; %s", remedy.Do("move or delete the directory"))
	case "mkdir":
		return "create directory " + detail + said
	case "owner":
		return "set owner " + detail + said
	default:
		return kind + said
	}
}

func cutLast(s, sep string) (before, after string, found bool) {
	i := strings.LastIndex(s, sep)
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+len(sep):], true
}
