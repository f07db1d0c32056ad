package main

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"clusterctl/components/offsite/build/1/retention"
	"clusterctl/components/offsite/build/1/snapshots"
)

const (
	dataSuffix   = ".age"
	recordSuffix = ".json"
	// partSize bounds memory use. S3 allows 10,000 parts, which is more than the largest etcd quota needs.
	partSize = 16 << 20
)

type bucket struct {
	config
	client *minio.Client
}

// openBucket uses the default transport if transport is nil. That one also trusts the CA in $SSL_CERT_FILE.
func openBucket(c config, transport http.RoundTripper) (bucket, error) {
	u, err := url.Parse(c.Endpoint)
	if err != nil {
		return bucket{}, err
	}
	creds := credentials.NewStaticV4(c.AccessKeyID, c.SecretAccessKey, "")
	if c.AccessKeyID == "" {
		direct := &http.Client{Transport: &http.Transport{}, Timeout: 10 * time.Second} // bypasses the host's HTTP proxy
		creds = credentials.New(&credentials.IAM{Client: direct})
	}
	client, err := minio.New(u.Host, &minio.Options{Creds: creds, Secure: u.Scheme == "https", Region: c.Region, MaxRetries: 5, Transport: transport})
	return bucket{c, client}, err
}

// uploadNewest uploads the snapshot and then its record, which marks the backup as complete.
func (b bucket) uploadNewest(ctx context.Context) (retention.Backup, error) {
	all, err := snapshots.List(b.Directory)
	if err != nil {
		return retention.Backup{}, err
	}
	newest := all[len(all)-1]
	name := path.Join(b.Prefix, retention.UploadName(newest, b.Host, b.Record.ClusterUID))
	r := b.Record
	r.Taken, r.Revision, r.ClusterID, r.Member = newest.Taken, newest.Revision, newest.History, b.Host
	if r.Bytes, err = b.putEncrypted(ctx, name+dataSuffix, filepath.Join(b.Directory, newest.Name)); err != nil {
		return newest, err
	}
	about, err := json.Marshal(r)
	if err != nil {
		return newest, err
	}
	return newest, b.put(ctx, name+recordSuffix, bytes.NewReader(about), int64(len(about)))
}

// putEncrypted uploads a file and returns its unencrypted size. It encrypts into a temporary file, because Google Cloud
// Storage needs the size in advance. The backup script has checked that there is room for it.
func (b bucket) putEncrypted(ctx context.Context, name, file string) (int64, error) {
	plain, err := os.Open(file)
	if err != nil {
		return 0, err
	}
	defer func() { _ = plain.Close() }()
	info, err := plain.Stat()
	if err != nil {
		return 0, err
	}
	encrypted, err := encrypt(plain, b.Recipients)
	if err != nil {
		return 0, err
	}
	temporary, err := os.CreateTemp(b.Directory, ".upload-")
	if err != nil {
		return 0, err
	}
	defer func() { _ = temporary.Close() }()
	if err := os.Remove(temporary.Name()); err != nil { // frees the space however the process exits
		return 0, err
	}
	size, err := io.Copy(temporary, encrypted)
	if err != nil {
		return 0, fmt.Errorf("encrypt %s: %w", file, err)
	}
	return info.Size(), b.put(ctx, name, io.NewSectionReader(temporary, 0, size), size)
}

func (b bucket) put(ctx context.Context, name string, content io.Reader, size int64) error {
	// Over HTTP, the client would sign each part in chunks, which not every server decodes. Content-MD5 covers the part.
	options := minio.PutObjectOptions{PartSize: partSize, SendContentMd5: true, DisableContentSha256: true}
	if _, err := b.client.PutObject(ctx, b.Bucket, name, content, size, options); err != nil {
		if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
			err = fmt.Errorf("%w; set spec.etcd.backupBucket.caPath to the server's CA certificate and run \"clusterctl up\"", err)
		}
		return fmt.Errorf("upload s3://%s/%s: %w", b.Bucket, name, err)
	}
	slog.Info("Uploaded", "object", name)
	return nil
}

func encrypt(plain io.Reader, keys []string) (io.Reader, error) {
	var recipients []age.Recipient
	for _, key := range keys {
		parsed, err := parseRecipient(key)
		if err != nil {
			return nil, err
		}
		recipients = append(recipients, parsed)
	}
	return age.EncryptReader(plain, recipients...)
}

func parseRecipient(key string) (age.Recipient, error) {
	if strings.HasPrefix(key, "ssh-") {
		return agessh.ParseRecipient(key)
	}
	list, err := age.ParseRecipients(strings.NewReader(key))
	if err != nil {
		return nil, err
	}
	return list[0], nil
}
