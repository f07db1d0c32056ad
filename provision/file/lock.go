package file

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// between two attempts to take a lock that another holds.
const between = 50 * time.Millisecond

// errReplaced says that a lock was taken on a file that lost its name meanwhile, where it keeps nobody out.
var errReplaced = errors.New("the lock file was replaced")

// Lock takes the kernel's lock on a file (flock(2)), which is made with mode 0600 where there is none, and writes into
// it who the owner is. The lock ends when the file is closed, which the kernel does for a process that dies; a process
// that inherited the file keeps it.
//
// While somebody else has the lock, busy is told repeatedly who, and an error that it returns ends the waiting.
// The text is empty where the owner has not written it yet. The end of ctx ends the waiting, too.
func Lock(ctx context.Context, path, owner string, busy func(owner string) error) (*os.File, error) {
	f, err := lock(ctx, path, os.O_RDWR|os.O_CREATE, func(f *os.File) error { return busy(ownerIn(f)) })
	if err != nil {
		return nil, err
	}
	err = f.Truncate(0)
	if err == nil {
		_, err = f.WriteAt([]byte(owner), 0)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// LockDir is Lock for a directory. It must be there, and no owner can be written into it.
func LockDir(ctx context.Context, path string, busy func() error) (*os.File, error) {
	return lock(ctx, path, os.O_RDONLY, func(*os.File) error { return busy() })
}

func lock(ctx context.Context, path string, flag int, busy func(*os.File) error) (*os.File, error) {
	tick := time.NewTicker(between)
	defer tick.Stop()
	for ctx.Err() == nil {
		f, err := open(path, flag)
		if err != nil {
			return nil, err
		}
		if err = take(f); err == nil {
			return f, nil
		}
		if errors.Is(err, unix.EWOULDBLOCK) {
			err = busy(f)
		} else if errors.Is(err, errReplaced) {
			err = nil
		}
		if err := errors.Join(err, f.Close()); err != nil {
			return nil, err
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	return nil, fmt.Errorf("cannot lock %s: %w", path, context.Cause(ctx))
}

// open gives a file that it makes its mode whatever the umask is.
func open(path string, flag int) (*os.File, error) {
	f, err := os.OpenFile(path, flag, 0o600)
	if err == nil && flag&os.O_CREATE != 0 {
		if err = f.Chmod(0o600); err != nil {
			return nil, errors.Join(err, f.Close())
		}
	}
	return f, err
}

func take(f *os.File) error {
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return err
	}
	mine, err := f.Stat()
	if err != nil {
		return err
	}
	if there, err := os.Stat(f.Name()); err != nil || !os.SameFile(mine, there) {
		return errReplaced
	}
	return nil
}

func ownerIn(f *os.File) string {
	text, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<16))
	if err != nil {
		return "" // who it is helps people, and decides nothing
	}
	return string(text)
}

// Owner returns the text of who has the lock on a file, and false when nobody has. It takes no lock where none may be
// held, which would turn others away.
func Owner(path string) (string, bool, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", false, nil
	}
	if err != nil {
		return "", false, err
	}
	defer f.Close()
	held, err := isLocked(f, "/proc/locks")
	if err != nil || !held {
		return "", false, err
	}
	return ownerIn(f), true, nil
}

// isLocked looks the file's inode up in the kernel's list of locks: proc_locks(5). The device is omitted: file systems
// in layers show another there than stat(2) does. So a file that is listed is asked itself: another one may have its
// number on another file system.
func isLocked(f *os.File, locks string) (bool, error) {
	var stat unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &stat); err != nil {
		return false, err
	}
	list, err := os.Open(locks)
	if errors.Is(err, fs.ErrNotExist) { // macOS has no such list
		return errors.Is(unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK), nil
	}
	if err != nil {
		return false, err
	}
	defer list.Close()
	inode := ":" + strconv.FormatUint(stat.Ino, 10)
	lines := bufio.NewScanner(list)
	for lines.Scan() {
		// 1: FLOCK  ADVISORY  WRITE 4711 08:01:393217 0 EOF
		if fields := strings.Fields(lines.Text()); len(fields) > 5 && fields[1] == "FLOCK" && strings.HasSuffix(fields[5], inode) {
			err := unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) // ends with the file's closing
			return errors.Is(err, unix.EWOULDBLOCK), nil
		}
	}
	return false, lines.Err()
}
