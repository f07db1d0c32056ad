package spec

// BackupUpload holds the credentials with which etcd hosts upload their automatic backups. Set instanceRole or an access key.
type BackupUpload struct {
	// Use the IAM role of each host.
	InstanceRole bool `json:"instanceRole,omitempty"`
	// ID of an access key that only the hosts use. Write access is sufficient.
	AccessKeyID string `json:"accessKeyID,omitempty"`
	// File with the secret of that access key. Relative to the spec file.
	SecretAccessKeyPath string `json:"secretAccessKeyPath,omitempty" sensitive:"secret"`
}

func (v *validator) checkBackupUpload() {
	path, etcd := at("etcd", "backupUpload"), v.c.Spec.Etcd
	u := etcd.BackupUpload
	if u == nil {
		return
	}
	if u.InstanceRole == (u.AccessKeyID != "") || u.InstanceRole == (u.SecretAccessKeyPath != "") {
		v.add(path, "requires either instanceRole or an access key (accessKeyID and secretAccessKeyPath), but not both", nil)
	}
	if etcd.BackupBucket == nil {
		v.add(path, "requires spec.etcd.backupBucket", nil)
	}
	if len(v.c.Spec.State.AgeRecipients) == 0 {
		v.add(path, "requires spec.state.ageRecipients, because uploads are always encrypted", nil)
	}
	if etcd.External != nil {
		v.add(path, "requires automatic backups, which are not available with spec.etcd.external", nil)
	} else if etcd.BackupEvery == never {
		v.add(path, "requires automatic backups, but spec.etcd.backupEvery is \"never\"", nil)
	}
}
