package cli

import "clusterctl/phases/pipeline/run"

// etcdStarted tells the cloud provider whether its machines may hold data. An unreadable state counts as started, and
// so does any installation with an external etcd, which leaves no data on the hosts.
func (s *session) etcdStarted() bool {
	id, found, err := s.State.Identity()
	return err != nil || id.EtcdRan || id.Restore != nil || found && s.Spec.Spec.Etcd.External != nil
}

// revokesLoginKey reports whether this machine has the keys of a replacement that the state records.
func (s *session) revokesLoginKey() bool {
	revoked, _ := run.RevokedLoginKeys(s.State) // The run reports the error.
	return len(revoked) > 0
}
