package source

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strings"

	seccomp "github.com/elastic/go-seccomp-bpf"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// KustomizerName is the process name under which a binary that reads kustomizations must call Kustomize.
const KustomizerName = "clusterctl-kustomize"

// kustomizerFlag precedes the directory. A binary that does not call Kustomize rejects it as an unknown flag.
const kustomizerFlag = "--kustomization"

// kustomizerResult is the output of the kustomizer process.
type kustomizerResult struct {
	Objects  []json.RawMessage
	Read     []string // paths, also after an error
	NotLocal string   // a source that is missing or remote
	Error    string
}

// Kustomize is the main function of the kustomizer process. It returns the exit code.
func Kustomize(args []string, out io.Writer) int {
	if len(args) != 2 || args[0] != kustomizerFlag {
		return 2
	}
	if json.NewEncoder(out).Encode(kustomize(args[1])) != nil {
		return 1
	}
	return 0
}

func kustomize(dir string) (result kustomizerResult) {
	if err := confine(); err != nil {
		return kustomizerResult{Error: fmt.Sprintf("cannot isolate kustomize: %v", err)}
	}
	files := &disk{FileSystem: filesys.MakeFsOnDisk()}
	defer func() { result.Read = files.read }()
	built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(files, dir)
	switch {
	case files.notLocal != "":
		return kustomizerResult{NotLocal: files.notLocal}
	case errors.Is(err, errNotLocal), errors.Is(err, os.ErrNotExist), err != nil && strings.Contains(err.Error(), exec.ErrNotFound.Error()): // kustomize does not wrap all errors.
		return kustomizerResult{NotLocal: dir + ": a source of the kustomization"}
	case err != nil:
		return kustomizerResult{Error: err.Error()}
	}
	for _, o := range built.Resources() {
		text, err := o.MarshalJSON()
		if err != nil {
			return kustomizerResult{Error: err.Error()}
		}
		result.Objects = append(result.Objects, text)
	}
	return result
}

// confine permanently removes this process's means to start a program or use the network. On every system, kustomize
// finds no program, because the environment has no PATH, and its HTTP client fails. With seccomp, the kernel enforces both.
func confine() error {
	http.DefaultTransport = noNetwork{}
	if !seccomp.Supported() {
		return nil
	}
	runtime.LockOSThread() // no_new_privs is set for one thread, which must also load the filter.
	defer runtime.UnlockOSThread()
	return seccomp.LoadFilter(seccomp.Filter{NoNewPrivs: true, Flag: seccomp.FilterFlagTSync, Policy: seccomp.Policy{
		DefaultAction: seccomp.ActionAllow,
		Syscalls:      []seccomp.SyscallGroup{{Action: seccomp.ActionErrno, Names: []string{"execve", "execveat", "socket", "io_uring_setup"}}},
	}})
}

type noNetwork struct{}

func (noNetwork) RoundTrip(*http.Request) (*http.Response, error) { return nil, errNotLocal }
