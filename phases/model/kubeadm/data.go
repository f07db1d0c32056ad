package kubeadm

import (
	"bytes"
	"cmp"
	"path"
	"strings"

	"clusterctl/components"
	"clusterctl/components/adoption"
	etcdcomponent "clusterctl/components/etcd"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// A remedy for a setting that locates data must keep that data in use.

const auditLog = "/var/log/kubernetes/audit.log"

// dataDir returns the host directory of an etcd pod's data, or "" if the data is not on the host.
func (p *pod) dataDir() string { return p.onHost(p.flags["data-dir"]) }

// sameDir reports whether two paths lead to one directory, for example through a link or a bind mount.
func (m *Machine) sameDir(a, b string) bool {
	inode := m.Files["inode "+a]
	return a == b || len(inode) > 0 && bytes.Equal(inode, m.Files["inode "+b])
}

// checkEtcdDir requires that clusterctl's data directory is the one that the member uses.
func (t *translation) checkEtcdDir(p *pod) {
	m, dir := p.machine, p.dataDir()
	delete(p.flags, "data-dir")
	p.used[components.EtcdDataDir] = true // A pod can keep kubeadm's mount after its data has moved.
	switch {
	case dir == "":
		t.block(m, remedy.Do("save an etcd snapshot, restore it into a hostPath volume at %s, and set --data-dir to that directory", components.EtcdDataDir),
			"etcd does not keep its data in a hostPath volume")
	case !m.sameDir(dir, components.EtcdDataDir):
		link := remedy.Command{"ln", "-sT", dir, components.EtcdDataDir}
		if m.Files["inode "+components.EtcdDataDir] != nil {
			link = remedy.Script("mv -T %[1]s %[2]s && ln -sT %[3]s %[1]s", components.EtcdDataDir, components.EtcdDataDir+".unused", dir)
		}
		if strings.HasPrefix(dir, components.EtcdDataDir+"/") {
			t.block(m, remedy.Do("save an etcd snapshot, stop the etcd pod, move its directory \"member\" into %s, and set --data-dir=%s", components.EtcdDataDir, components.EtcdDataDir),
				"etcd keeps its data in %s, but clusterctl uses %s", dir, components.EtcdDataDir)
			break
		}
		t.block(m, remedy.Do("save an etcd snapshot, then link the directory on the host, while etcd keeps running").Run(link...),
			"etcd keeps its data in %s, but clusterctl uses %s", dir, components.EtcdDataDir)
	}
	t.checkPruned(m, etcdcomponent.BackupDir)
}

// customKubeletDir returns the kubelet's data directory, or "" for the default.
func (m *Machine) customKubeletDir() string {
	if dir := path.Clean(cmp.Or(m.kubeletFlags()["root-dir"], inventory.DefaultKubeletDir)); dir != inventory.DefaultKubeletDir {
		return dir
	}
	return ""
}

// relocation returns the remedy for a flag that locates data, or "" for any other flag.
func relocation(component, flag string) remedy.Steps {
	switch component + " " + flag {
	case etcd + " wal-dir":
		return remedy.Do("save an etcd snapshot, stop the etcd pod, move the directory to %s/wal, and remove the flag from %s", components.EtcdMemberDir, adoption.Manifest(etcd))
	case apiServer + " etcd-prefix", apiServer + " etcd-servers-overrides":
		return remedy.Do("keep the flag, because the API server finds its data through it").Then("create a new cluster and migrate the workloads to it")
	}
	return nil
}

// checkPruned refuses files in a directory that clusterctl's retention would take for its own.
func (t *translation) checkPruned(m *Machine, dir string) {
	var names []string
	for file := range strings.Lines(string(m.Files["prunable"])) {
		if file = strings.TrimSpace(file); path.Dir(file) == dir {
			names = append(names, path.Base(file))
		}
	}
	if len(names) > 0 {
		t.block(m, remedy.Do("move these files to another directory"), "clusterctl would delete files in %s when they are old, because its own have such names: %s", dir, prose.Few(names))
	}
}
