package offsite

import (
	"encoding/json"

	"clusterctl/components"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// HostSecrets returns the secret access key of the uploads, if the spec has one.
func HostSecrets(s *spec.Cluster) []components.HostSecret {
	upload := s.Spec.Etcd.BackupUpload
	if upload == nil || upload.SecretAccessKeyPath == "" {
		return nil
	}
	return []components.HostSecret{{
		Field: "spec.etcd.backupUpload.secretAccessKeyPath", From: spec.Elsewhere{Path: upload.SecretAccessKeyPath},
		Path: ConfigPath, On: inventory.Inventory.RunsEtcd, Without: "upload backups",
		Extract: func(content []byte) []byte {
			var have config
			if json.Unmarshal(content, &have) != nil || have.AccessKeyID != upload.AccessKeyID {
				return nil
			}
			return []byte(have.SecretAccessKey)
		},
	}}
}
