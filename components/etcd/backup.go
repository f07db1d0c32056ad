package etcd

import (
	"cmp"
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/offsite"
	res "clusterctl/components/resource"
	"clusterctl/provision/inventory"
)

// BackupDir is where hosts of etcd keep their own backups. They go with the member's data, and stay where that stays.
const BackupDir = components.EtcdDataDir + "/backups"

const (
	backupScript = components.StampDir + "/etcd-backup"
	backupUnit   = "etcd-backup"
	drillScript  = components.StampDir + "/etcd-drill"
	drillUnit    = "etcd-drill"
	// keysPath names the keys that Secrets were ever encrypted with; drill.sh reads it.
	keysPath = components.StampDir + "/encryption-keys"
	// PackedKeysPath names the encryption keys that "etcd backup" has saved in a packed state; drill.sh reads it.
	PackedKeysPath = components.StampDir + "/packed-keys"
	// BackupReport and DrillReport have metrics for Prometheus: of the last backup, and of the last that was proven.
	BackupReport = components.StampDir + "/etcd-backup.prom"
	DrillReport  = components.StampDir + "/etcd-drill.prom"
)

//go:embed backup.sh
var script string

// Drill is a script that proves a backup: the file $1, or the newest in the directory $1. Where $2 is given, metrics are
// written there.
var Drill = "#!/bin/sh\n" + components.TreeScript + drill

//go:embed drill.sh
var drill string

// backups has a host keep a snapshot of its member from time to time, and prove the newest in some nights, without
// anybody's doing. The hosts of etcd share the time between two backups, so that one does at a time, and the nights of
// the week.
func backups(n components.Node) ([]res.Resource, error) {
	every := n.Spec.BackupEvery()
	if every == 0 {
		return []res.Resource{res.NoUnit{Host: n.Host.Name, Name: backupUnit + ".timer"}, res.NoUnit{Host: n.Host.Name, Name: drillUnit + ".timer"}}, nil
	}
	members := n.Inventory.Members()
	i := slices.IndexFunc(members, func(h inventory.Host) bool { return h.Name == n.Host.Name })
	first := firstBackup(n.Host.Name, every*time.Duration(i+1)/time.Duration(len(members)+1))
	prove := res.File{Host: n.Host.Name, Path: drillScript, Mode: 0o755, Content: []byte(Drill)}
	save, helpers, err := backupProgram(n)
	if err != nil {
		return nil, err
	}
	drillArgs := BackupDir + " " + DrillReport
	if len(n.Spec.Spec.State.AgeRecipients) > 0 {
		drillArgs += " " + PackedKeysPath
	}
	return slices.Concat(
		helpers,
		scheduled(n, save, backupUnit, "Backup of etcd", BackupDir+" "+BackupReport, fmt.Sprintf("OnUnitActiveSec=%ds", int(every.Seconds())), every, first),
		scheduled(n, prove, drillUnit, "Restore test of the newest etcd backup", drillArgs, "OnCalendar="+nights(i, len(members))+" 02:30:00", time.Duration(len(members))*24*time.Hour),
	), nil
}

// backupProgram returns the backup script, and the binaries and files that it uses.
func backupProgram(n components.Node) (res.File, []res.Resource, error) {
	helpers, upload, err := offsite.Upload(n, BackupDir)
	if err != nil {
		return res.File{}, nil, err
	}
	binary, prune, err := offsite.Prune(n)
	if err != nil {
		return res.File{}, nil, err
	}
	text := strings.NewReplacer("ETCDCTL", components.Etcdctl, "PRUNE", prune, "UPLOAD", cmp.Or(upload, ":"), "OFFSITE", strconv.Itoa(min(len(upload), 1))).Replace(script)
	return res.File{Host: n.Host.Name, Path: backupScript, Mode: 0o755, Content: []byte(text)}, append(helpers, binary...), nil
}

// nights are the days of the week of the one with index i of n.
func nights(i, n int) string {
	var out []string
	for day, name := range []string{"Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"} {
		if day%n == i {
			out = append(out, name)
		}
	}
	return strings.Join(out, ",")
}

// scheduled is a script that a timer runs. The unit files in wants start with the timer.
func scheduled(n components.Node, script res.File, name, what, args, when string, interval time.Duration, wants ...res.Resource) []res.Resource {
	var units []string
	for _, file := range wants {
		units = append(units, path.Base(file.Key().Name))
	}
	return slices.Concat([]res.Resource{script}, wants, components.Timer{
		Name: name, Description: what, Command: "/bin/sh " + script.Path + " " + args + "\nNice=10\nIOSchedulingClass=idle", After: "etcd.service", When: when,
		Wants: strings.Join(units, " "), Interval: interval,
	}.On(n).Resources(script.Host, wants...))
}
