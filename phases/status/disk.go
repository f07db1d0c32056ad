package status

import (
	"fmt"
	"strings"

	"clusterctl/components"
	"clusterctl/phases/finding"
)

// Below these limits etcd is about to crash. It allocates its write-ahead log in files of 64 MB.
const (
	minEtcdBytes  = 128 << 20
	minEtcdInodes = 100
)

// etcdDisk reports an etcd file system that is almost full.
func etcdDisk(host, answer string) []finding.Finding {
	for line := range strings.Lines(answer) {
		var blocks, blockSize, inodes, allInodes uint64
		if _, err := fmt.Sscanf(line, "etcd-disk %d %d %d %d", &blocks, &blockSize, &inodes, &allInodes); err != nil {
			continue
		}
		if free := blocks * blockSize; free < minEtcdBytes || allInodes > 0 && inodes < minEtcdInodes {
			left := fmt.Sprintf("%d MiB", free>>20)
			if free >= minEtcdBytes {
				left = fmt.Sprintf("%d inodes", inodes)
			}
			return []finding.Finding{{Host: host, Code: "disk", Remedy: "free up space or enlarge the file system",
				Message: fmt.Sprintf("%s: the file system of %s is almost full: only %s free", host, components.EtcdDataDir, left)}}
		}
	}
	return nil
}
