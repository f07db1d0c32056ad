package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// nameLayout starts the name of every snapshot.
	nameLayout   = "etcd-20060102T150405Z"
	dataSuffix   = ".db.age"
	recordSuffix = ".db.json"
	// partSize bounds memory use. S3 allows 10,000 parts, which is more than the largest etcd quota needs.
	partSize = 16 << 20
)

type bucket struct {
	config
	client *minio.Client
}

func openBucket(c config) (bucket, error) {
	u, err := url.Parse(c.Endpoint)
	if err != nil {
		return bucket{}, err
	}
	creds := credentials.NewStaticV4(c.AccessKeyID, c.SecretAccessKey, "")
	if c.AccessKeyID == "" {
		direct := &http.Client{Transport: &http.Transport{}, Timeout: 10 * time.Second} // bypasses the host's HTTP proxy
		creds = credentials.New(&credentials.IAM{Client: direct})
	}
	client, err := minio.New(u.Host, &minio.Options{Creds: creds, Secure: u.Scheme == "https", Region: c.Region, MaxRetries: 5})
	return bucket{c, client}, err
}

// tag ends the names of this cluster's uploads, so that retention recognizes them without read access.
func (b bucket) tag() string { return fmt.Sprintf("-%.8s", b.Record.ClusterUID) }

// uploadNewest uploads the snapshot and then its record, which marks the backup as complete.
func (b bucket) uploadNewest(ctx context.Context) (time.Time, error) {
	taken, err := newest(b.Directory)
	if err != nil {
		return taken, err
	}
	snapshot, err := os.Open(filepath.Join(b.Directory, taken.Format(nameLayout)+".db"))
	if err != nil {
		return taken, err
	}
	defer func() { _ = snapshot.Close() }()
	info, err := snapshot.Stat()
	if err != nil {
		return taken, err
	}
	b.Record.Taken, b.Record.Bytes = taken, info.Size()
	about, err := json.Marshal(b.Record)
	if err != nil {
		return taken, err
	}
	encrypted, err := encrypt(snapshot, b.Recipients)
	if err != nil {
		return taken, err
	}
	name := path.Join(b.Prefix, taken.Format(nameLayout)+"-"+b.Host+b.tag())
	if err := b.put(ctx, name+dataSuffix, encrypted, -1); err != nil {
		return taken, err
	}
	return taken, b.put(ctx, name+recordSuffix, bytes.NewReader(about), int64(len(about)))
}

func (b bucket) put(ctx context.Context, name string, content io.Reader, size int64) error {
	// Over HTTP, the client would sign each part in chunks, which not every server decodes. Content-MD5 covers the part.
	options := minio.PutObjectOptions{PartSize: partSize, SendContentMd5: true, DisableContentSha256: true}
	if _, err := b.client.PutObject(ctx, b.Bucket, name, content, size, options); err != nil {
		return fmt.Errorf("upload s3://%s/%s: %w", b.Bucket, name, err)
	}
	slog.Info("Uploaded", "object", name)
	return nil
}

// newest returns the time of the newest complete snapshot in a directory.
func newest(dir string) (time.Time, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return time.Time{}, err
	}
	for _, e := range slices.Backward(entries) {
		if taken, err := time.Parse(nameLayout+".db", e.Name()); err == nil {
			return taken, nil
		}
	}
	return time.Time{}, fmt.Errorf("no snapshot in %s", dir)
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
