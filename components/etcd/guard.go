package etcd

import (
	"fmt"

	"clusterctl/components"
	res "clusterctl/components/resource"
	"clusterctl/provision/remedy"
)

const (
	// PermitPath allows etcd to start without data. The first successful start deletes it, and so does a reboot.
	PermitPath = "/run/clusterctl-etcd-first-start"

	guardPath = components.UnitDir + "/" + unitName + ".service.d/require-data.conf"
	// walDir holds the write-ahead log. Without a log file, etcd bootstraps a member (server/etcdserver/bootstrap.go).
	walDir = components.EtcdMemberDir + "/wal"
)

// guardScript fails unless the directory $0 has a log file or the permit $1 exists.
var guardScript = `for f in "$0"/*.wal; do [ ! -e "$f" ] || exec rm -f "$1"; done; [ -e "$1" ] || ` +
	fmt.Sprintf(`{ echo "fatal: the etcd data is missing from ${0%%/*}; %s" >&2; exit 1; }`, guardAdvice)

var guardAdvice = remedy.Do("mount its disk, or run clusterctl doctor")

// guard returns the drop-in that keeps a member from starting with an empty data directory. Such a member would create a
// second cluster, or vote without the writes that it has acknowledged. Adding the drop-in does not restart etcd.
func guard(host string) res.File {
	return res.File{Host: host, Path: guardPath, Mode: 0o600, Content: []byte("[Service]\n" +
		"ExecStartPre=" + components.CommandLine([]string{"+/bin/sh", "-c", guardScript, walDir, PermitPath}) + "\n" +
		"ExecStartPost=+/bin/rm -f " + PermitPath + "\n")}
}

// permit must be written after the member list and the certificates, because systemd may already be retrying the start.
func permit(host string) res.Seed {
	return res.Seed{File: components.Public(host, PermitPath, []byte("etcd may start once without data.\n")), Until: walDir}
}
