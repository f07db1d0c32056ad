package fileuse

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/provision/host"
	"clusterctl/provision/spec"
)

// Kind classifies a User.
type Kind uint8

// Values of Kind.
const (
	Component Kind = iota // a setting of the cluster's own services
	Job                   // a unit or cron job
	Workload              // a pod, a pod template or a volume
)

// User is something that needs files on a host.
type User struct {
	Name  string
	Kind  Kind
	Node  string // the only node of a workload; empty means any
	Paths []string
	// Through has, for each path that Follow has added, the file that names it.
	Through map[string]string
}

// Follow adds the paths that the users' files name, and passes all paths to Stat. It does not follow a workload's
// files, whose paths apply inside a container.
func (f *Files) Follow(ctx context.Context, users []User) error {
	const depth = 4 // for example: a unit, its script, a file of variables, a kubeconfig
	var all []string
	pending := make([][]string, len(users))
	for i, u := range users {
		if all = append(all, u.Paths...); u.Kind != Workload {
			pending[i], users[i].Paths, users[i].Through = u.Paths, slices.Clone(u.Paths), map[string]string{}
		}
	}
	for range depth {
		if err := f.Read(ctx, slices.DeleteFunc(slices.Concat(pending...), opaque)...); err != nil {
			return err
		}
		for i := range users {
			pending[i] = f.extend(&users[i], pending[i])
			all = append(all, pending[i]...)
		}
	}
	return f.Stat(ctx, all...)
}

// extend adds the paths in some files to a user, and returns the new ones.
func (f *Files) extend(u *User, files []string) (added []string) {
	for _, file := range files {
		for _, named := range PathsInFile(file, f.Text(file)) {
			if !slices.Contains(u.Paths, named) {
				u.Paths, u.Through[named], added = append(u.Paths, named), file, append(added, named)
			}
		}
	}
	return added
}

// opaque reports whether a file is part of the system, a log or a key. The paths in such a file are not dependencies.
func opaque(file string) bool {
	return slices.Contains([]string{".key", ".log"}, path.Ext(file)) || strings.Contains(file, "/.ssh/") || !Within(file, "/usr/lib/systemd/system", "/lib/systemd/system") &&
		Within(file, "/bin", "/dev", "/etc/fstab", "/etc/gshadow", "/etc/mtab", "/etc/passwd", "/etc/shadow", "/etc/ssh", "/lib", "/proc", "/sbin", "/sys",
			"/usr/bin", "/usr/lib", "/usr/libexec", "/usr/sbin", "/usr/share", "/var/lib/dpkg", "/var/log", components.StampDir)
}

const listScript = `lib=/lib/systemd/system; [ ! -h /lib ] || lib=
find -H /etc/systemd/system /usr/local/lib/systemd/system /usr/lib/systemd/system $lib /root/.config/systemd \
  \( -name '*.wants' -o -name '*.requires' \) -prune -o -xtype f \( -name '*.service' -o -name '*.path' -o -name '*.mount' -o -name '*.conf' \) -print
find -H /etc/crontab /etc/anacrontab /etc/cron.* /var/spool/cron /etc/rc.local -xtype f
find -H /etc/containerd/certs.d /etc/containerd/conf.d /etc/cni/net.d -xtype f \( -name '*.toml' -o -name '*.conf' -o -name '*.conflist' \)
exit 0`

// HostUsers returns the host's units and cron files, and the files that add settings to the cluster's services. Each
// is named by its path.
func (f *Files) HostUsers(ctx context.Context) (users []User, err error) {
	var out strings.Builder
	if _, err := f.host.Run(ctx, host.Cmd{Args: []string{"sh", "-c", listScript, "list-jobs"}, Stdout: &out, Root: true}); err != nil {
		return nil, fmt.Errorf("cannot list the units and cron files of %s: %w", f.host.Name(), err)
	}
	for _, file := range unique(strings.FieldsFunc(out.String(), func(r rune) bool { return r == '\n' })) {
		u := User{Name: file, Kind: Job, Paths: []string{file}}
		if Within(file, "/etc/containerd", "/etc/cni") || spec.IsClusterUnit(strings.TrimSuffix(path.Base(path.Dir(file)), ".d")) {
			u.Kind = Component
		}
		users = append(users, u)
	}
	return users, nil
}
