package etcd

import (
	"fmt"
	"time"

	"clusterctl/components"
	res "clusterctl/components/resource"
)

const firstBackupUnit = backupUnit + "-first.service"

// firstBackup starts the first backup some time after the timer has started; the timer counts from that backup on.
// OnActiveSec= cannot do this, because each daemon-reload restarts its countdown.
func firstBackup(host string, delay time.Duration) res.File {
	return res.File{Host: host, Path: components.UnitDir + "/" + firstBackupUnit, Mode: 0o644, Content: fmt.Appendf(nil, `[Unit]
Description=First etcd backup after the timer starts
PartOf=%[1]s.timer

[Service]
LimitCORE=0
Restart=on-failure
ExecStart=/bin/sh -c "sleep %[2]d && systemctl start --no-block %[1]s.service"
`, backupUnit, int(delay.Seconds()))}
}
