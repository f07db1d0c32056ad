package inputs

import (
	"slices"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/inventory"
)

// restoring is the identity of the etcd cluster that begins with a backup: its members are the spec's, except for evicted hosts.
// One that was cut off is continued, unless the spec has other control planes since.
func restoring(id state.Identity, src Sources, token string) state.Identity {
	begun, founders := id.Restore, src.Inventory
	founders.Hosts = slices.DeleteFunc(slices.Clone(founders.Hosts), func(h inventory.Host) bool { return slices.Contains(src.Request.Evicted, h.Name) })
	if begun != nil && begun.SHA256 == src.Backup.SHA256 && slices.Equal(cluster.Founders(cluster.Founding(id.EtcdToken, founders)), id.EtcdMembers) {
		return id
	}
	next := &state.Restore{
		ID: src.Backup.Begun.UTC().Format("20060102T150405.000Z"), SHA256: src.Backup.SHA256, From: src.Backup.Path,
		Revision: src.Backup.Begun.UnixMicro(), Former: []string{id.EtcdClusterID},
		Token: id.EtcdToken, Members: id.EtcdMembers,
	}
	if begun != nil {
		next.Former, next.Token, next.Members = append(next.Former, begun.Former...), begun.Token, begun.Members
	}
	now := cluster.Founding(token+"-"+next.ID, founders) // another token than the former one: members of both never mix
	id.EtcdToken, id.EtcdMembers, id.EtcdClusterID, id.Restore = now.EtcdToken, cluster.Founders(now), now.EtcdClusterID, next
	return id
}

// Restored stores that every control plane has the data of the backup.
func (p Prepared) Restored(dir *state.Dir) error {
	id, _, err := dir.Identity()
	if err != nil {
		return err
	}
	id.Restore, id.RestoredAt = nil, p.Cluster.Restore.Begun
	return dir.SaveIdentity(id)
}

// EndsRestore reports whether the hosts have overruled the record of a restore, which Save then deletes.
func (p Prepared) EndsRestore() bool { return p.identity.Restore != nil && p.Cluster.Begun.ID == "" }
