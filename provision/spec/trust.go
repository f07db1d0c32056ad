package spec

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"clusterctl/provision/remedy"
)

// CommandDir returns the directory in which the spec's proxy and sign commands run.
func (c *Cluster) CommandDir() string { return filepath.Dir(cmp.Or(c.TrustedFile, c.File)) }

// LoadUntrusted is Load for a spec that is under review. checkout is a trusted version of the working directory.
// The spec is refused if it runs a program, reads a variable or a file outside the working directory, or sends credentials
// to a server, unless the trusted specs do the same. Its commands will run in that checkout, so they use its scripts.
func LoadUntrusted(path, checkout string) (*Cluster, error) {
	if err := CheckUntrusted(path, checkout); err != nil { // Validation reads the files that a spec names, so this comes first.
		return nil, err
	}
	c, err := Load(path)
	if loaded := cmp.Or(c, Inspectable(err)); loaded != nil {
		loaded.TrustedFile = filepath.Join(checkout, path)
	}
	return c, err
}

// CheckUntrusted returns the error with which LoadUntrusted refuses a spec, or nil.
func CheckUntrusted(path, checkout string) error {
	if !filepath.IsLocal(path) {
		return remedy.Refuse("%s: with a trusted checkout, the spec's path must be relative and below the working directory", remedy.Word(path))
	}
	t, err := newTrust(path, checkout)
	if err != nil {
		return err
	}
	if reasons := t.refusals(path); len(reasons) > 0 {
		return &remedy.RefusedError{Reasons: append(reasons, string(remedy.Text("review this change, and merge it in a separate pull request")))}
	}
	return nil
}

// PrivateFiles returns a function that reports whether a path leads to anything but the own files of the checkout that has
// the spec. It is for the files that the spec does not name itself.
func PrivateFiles(path, checkout string) (func(string) bool, error) {
	t, err := newTrust(path, checkout)
	if err != nil {
		return nil, err
	}
	return t.private, nil
}

// trust is what the specs of a trusted checkout permit.
type trust struct {
	root, checkout string // without symbolic links
	dir            string // of the spec, relative to both
	permitted      map[use]bool
	untracked      map[string]bool // files that a trusted spec names and its checkout lacks, such as a secret that a job writes
}

func newTrust(path, checkout string) (*trust, error) {
	t := &trust{root: realPath("."), checkout: realPath(checkout), dir: filepath.Dir(path), permitted: map[use]bool{}, untracked: map[string]bool{}}
	if _, err := os.Stat(checkout); err != nil {
		return nil, remedy.Refuse("cannot read the trusted checkout: %v", err)
	}
	own := filepath.Join(checkout, path)
	others, err := Find(filepath.Dir(own))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, trusted := range append(others.Specs, own) {
		for _, u := range usesOf(trusted) {
			if u.effect != runsProgram || trusted == own { // A command gets the names of its own cluster's hosts.
				t.permitted[u] = true
			}
			if _, err := os.Lstat(t.resolve(t.checkout, u.value)); u.effect == readsFile && err != nil {
				t.untracked[realPath(t.resolve(t.root, u.value))] = true
			}
		}
	}
	return t, nil
}

// usesOf returns the uses of a spec file and of its hosts. Of the files that the spec names, it reads only the bases.
func usesOf(path string) []use {
	d := peek(path)
	if d == nil {
		return nil
	}
	var out []use
	for _, l := range d.layers {
		for _, base := range l.Extends {
			out = append(out, use{effect: readsFile, field: "extends", value: d.fromCluster(l, base)})
		}
	}
	if d.root == nil {
		return out
	}
	c, r := &Cluster{File: path}, newReader()
	r.origin = d.origin
	r.value(nil, d.root, reflect.ValueOf(c).Elem(), fieldInfo{})
	c.normalize()
	c.setDefaults()
	out = append(out, c.uses()...)
	for h := range c.hosts() {
		route := fmt.Sprintf("%s:%d", h.Address, cmp.Or(h.Port, 22))
		if h.Bastion != nil {
			route += fmt.Sprintf(" through %s:%d", h.Bastion.Address, cmp.Or(h.Bastion.Port, 22))
		}
		out = append(out, use{effect: sendsHostSecrets, field: "host", value: route})
		out = append(out, c.hostKeyUses(h.SSHSettings, h.Address, route)...)
		if h.SudoPassword {
			out = append(out, use{effect: sendsLogin, field: "sudoPassword", value: route})
		}
	}
	return out
}

// sendsHostSecrets needs trust only if a unit or a containerd drop-in is private, because a plan validates those on the hosts.
const sendsHostSecrets effect = "receives private units and drop-ins"

// refusals returns the uses of a spec that the trusted specs do not permit.
func (t *trust) refusals(path string) (out []string) {
	uses := append(usesOf(path), use{effect: readsFile, field: "the spec's path", value: filepath.Base(path)})
	privateUnits := slices.ContainsFunc(uses, func(u use) bool {
		return strings.HasSuffix(u.field, ".source") && !strings.HasSuffix(u.field, ".files.source") && t.private(t.resolve(t.root, u.value))
	})
	for _, u := range uses {
		reason := fmt.Sprintf("%s %s, and is new or differs from the trusted checkout", u.field, u.effect)
		switch {
		case u.effect == readsFile:
			reason = t.fileRefusal(u)
		case u.effect == acceptsHostKey:
			reason = t.hostKeyRefusal(u)
		case t.permitted[u], u.effect == sendsHostSecrets && !privateUnits:
			reason = ""
		case u.effect == sendsHostSecrets, u.field == "sudoPassword":
			reason = fmt.Sprintf("the host at %s %s, and is not in the trusted checkout", u.value, u.effect)
		}
		if line := remedy.Word(path) + ": " + reason; reason != "" && !slices.Contains(out, line) {
			out = append(out, line)
		}
	}
	return out
}

// fileRefusal returns why a plan must not read a file or a directory, or "".
func (t *trust) fileRefusal(u use) (reason string) {
	path := t.resolve(t.root, u.value)
	changedLink := func(path string) bool {
		rel, inside := strings.CutPrefix(path, t.root+"/")
		return inside && realPath(path) != path && t.private(path) && realPath(path) != realPath(filepath.Join(t.checkout, rel))
	}
	if changedLink(path) || t.private(path) && !t.permitted[u] && u.field != "the spec's path" {
		return fmt.Sprintf("%s reads %q, which is not one of the checkout's own files, and the trusted checkout does not read it for this purpose", u.field, u.value)
	}
	if t.private(path) {
		return ""
	}
	// A link or a private file can also hide in a chart or in a directory of manifests.
	seen := map[string]bool{}
	var visit fs.WalkDirFunc
	visit = func(entry string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist), seen[entry]: // Whatever reads a missing file reports it.
		case err != nil:
			reason = fmt.Sprintf("%s reads %q, whose content cannot be checked: %v", u.field, u.value, errors.Unwrap(err))
		case d.Type()&fs.ModeSymlink == 0:
			if !t.permitted[u] && t.private(entry) {
				reason = fmt.Sprintf("%s reads %q, which contains a file that is not one of the checkout's own", u.field, u.value)
				return fs.SkipAll
			}
		case changedLink(entry):
			reason = fmt.Sprintf("%s reads %q, which contains a link that leaves the checkout", u.field, u.value)
		case !t.private(entry):
			seen[entry] = true
			return filepath.WalkDir(realPath(entry), visit)
		}
		return nil
	}
	_ = filepath.WalkDir(realPath(path), visit) // visit returns no error of its own
	return reason
}

// resolve returns the absolute path that a value of the spec names in a checkout. It keeps a leading ~.
func (t *trust) resolve(root, value string) string {
	if strings.HasPrefix(value, "~") {
		return value
	}
	return JoinPath(filepath.Join(root, t.dir), value)
}

// private reports whether a path leads to something other than a file that the pull request could contain itself.
func (t *trust) private(path string) bool {
	target := realPath(path)
	rel, inside := strings.CutPrefix(target+"/", t.root+"/")
	names := strings.Split(rel, "/")
	return strings.HasPrefix(path, "~") || !inside || t.untracked[target] || slices.Contains(names, ".git") || slices.Contains(names, ".clusterctl")
}

// realPath returns an absolute path without symbolic links. The last names of the path need not exist. If a link cannot be
// resolved, the result is inside no directory, so the path counts as private.
func realPath(path string) string {
	path = absolutePath(path)
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
		return filepath.Join(realPath(filepath.Dir(path)), filepath.Base(path))
	}
	return "unresolved:" + path
}
