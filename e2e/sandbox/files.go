package sandbox

import (
	"io/fs"
	"maps"
	"path"
	"slices"
	"syscall"
)

// File is a regular file, a directory or a symbolic link.
type File struct {
	Mode    fs.FileMode
	Content string // the target of a link
}

// Files maps absolute paths to files.
type Files map[string]File

// Text returns a file that everyone can read.
func Text(content string) File { return File{0o644, content} }

// Link returns a symbolic link.
func Link(target string) File { return File{fs.ModeSymlink | fs.ModePerm, target} }

// Files returns the machine's disk and its kernel parameters.
func (m *Machine) Files() Files {
	files := Files{}
	for _, dir := range []string{"etc", "opt", "usr/local", "var", "proc/sys"} {
		m.check(fs.WalkDir(m.root.FS(), dir, func(name string, entry fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if "/"+name == shimDir || "/"+name == path.Dir(bootID) {
				return fs.SkipDir
			}
			info, err := entry.Info()
			if err != nil {
				return err
			}
			f := File{Mode: info.Mode()}
			if f.Mode.IsRegular() {
				f.Content = m.Read("/" + name)
			} else if !f.Mode.IsDir() {
				f.Content, err = m.root.Readlink(name)
			}
			files["/"+name] = f
			return err
		}))
	}
	return files
}

// Read returns the content of a file, or "" if there is none.
func (m *Machine) Read(name string) string {
	content, _ := m.root.ReadFile("." + name)
	return string(content)
}

// Write creates or replaces a file that everyone can read.
func (m *Machine) Write(name, content string) { m.put(name, Text(content)) }

// load writes in the order of the paths, so the stamps in /var are not older than the files that they describe.
func (m *Machine) load(files Files) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		m.put(name, files[name])
	}
}

func (m *Machine) put(name string, f File) {
	name = "." + name
	m.check(m.root.MkdirAll(path.Dir(name), 0o755))
	switch f.Mode.Type() {
	case fs.ModeSymlink:
		m.check(m.root.RemoveAll(name))
		m.check(m.root.Symlink(f.Content, name))
		return
	case fs.ModeDir:
		m.check(m.root.MkdirAll(name, f.Mode.Perm()))
	default:
		// A process that another test forks now would inherit the open file, and keep the sandbox from executing it.
		syscall.ForkLock.RLock()
		m.check(m.root.WriteFile(name, []byte(f.Content), f.Mode))
		syscall.ForkLock.RUnlock()
	}
	m.check(m.root.Chmod(name, f.Mode.Perm()))
}

func (m *Machine) remove(pattern string) {
	for _, name := range m.glob(pattern) {
		m.check(m.root.RemoveAll("." + name))
	}
}

func (m *Machine) glob(pattern string) []string {
	names, err := fs.Glob(m.root.FS(), pattern[1:])
	m.check(err)
	for i := range names {
		names[i] = "/" + names[i]
	}
	return names
}
