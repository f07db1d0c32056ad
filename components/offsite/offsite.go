// Package offsite configures the programs that upload and prune a host's automatic etcd backups.
package offsite

import (
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/offsite/retention"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

const (
	// ReportPath has the Prometheus metric of the host's last upload.
	ReportPath = components.StampDir + "/etcd-offsite.prom"
	// Metric is the time of the newest snapshot that the host uploaded.
	Metric = "clusterctl_offsite_backup_timestamp_seconds"
	// Name is the name of the binary.
	Name = "clusterctl-offsite"
	// ConfigPath is the uploader's configuration.
	ConfigPath = components.KubernetesDir + "/etcd-offsite.json"

	caPath = components.KubernetesDir + "/etcd-offsite-ca.crt"
)

// config is read by components/offsite/build.
type config struct {
	Endpoint, Region, Bucket, Prefix string
	AccessKeyID, SecretAccessKey     string
	Recipients                       []string
	Host, Directory, Report          string
	Timeout                          time.Duration
	Record                           record
	Retention                        retention.Policy
}

type record struct {
	Cluster    string   `json:"cluster"`
	ClusterUID string   `json:"clusterUID"`
	Encryption []string `json:"encryptionKeys"`
	Turns      int      `json:"turns"`
}

// Upload returns the uploader for the snapshots in dir, and the shell command that runs it. Both are empty if the spec
// asks for no upload. The command ends before the next backup is due.
func Upload(n components.Node, dir string) (files []resource.Resource, command string, err error) {
	upload, bucket := n.Spec.Spec.Etcd.BackupUpload, n.Spec.Spec.Etcd.BackupBucket
	if upload == nil {
		return nil, "", nil
	}
	binary, err := n.Program(Name, "offsite", Name)
	if err != nil {
		return nil, "", err
	}
	file, err := Config(n, dir, n.Secrets.Turns())
	files, command = []resource.Resource{binary}, binary.Path+" --config="+ConfigPath
	if upload.SecretAccessKeyPath == "" || n.Texts.File(upload.SecretAccessKeyPath) != nil { // Otherwise, the host keeps its configuration.
		files = append(files, file)
	}
	if bucket.CAPath != "" { // The uploader of every bundle adds this file to the system's CAs.
		files, command = append(files, components.Public(n.Host.Name, caPath, n.Texts.File(bucket.CAPath))), "SSL_CERT_FILE="+caPath+" "+command
	}
	return files, command, err
}

// Config returns the uploader's configuration, with the number of rotations that its records state. The spec must ask for uploads.
func Config(n components.Node, dir string, turns int) (resource.File, error) {
	upload, bucket := n.Spec.Spec.Etcd.BackupUpload, n.Spec.Spec.Etcd.BackupBucket
	policy, err := Policy(n.Spec)
	if err != nil {
		return resource.File{}, err
	}
	file, err := components.JSON(n.Host.Name, ConfigPath, config{
		Endpoint: bucket.Endpoint, Region: bucket.Region, Bucket: bucket.Bucket, Prefix: bucket.Prefix,
		AccessKeyID: upload.AccessKeyID, SecretAccessKey: strings.TrimSpace(string(n.Texts.File(upload.SecretAccessKeyPath))),
		Recipients: n.Spec.Spec.State.SafeRecipients(), Host: spec.ShortHostName(n.Host.Name), Directory: dir, Report: ReportPath, Timeout: n.Spec.BackupEvery() * 3 / 4,
		Record: record{n.Spec.Metadata.Name, n.Secrets.ClusterUID(), n.Secrets.EncryptionNames(), turns}, Retention: policy,
	})
	file.Mode, file.Secret = 0o600, true
	return file, err
}

// Absent returns what must be gone from a host that no longer uploads.
func Absent(host string) []resource.Resource {
	return []resource.Resource{resource.NoFile{Host: host, Path: ConfigPath}, resource.NoFile{Host: host, Path: caPath}, resource.NoFile{Host: host, Path: ReportPath}}
}
