// Package bucket keeps a cluster's state in an S3-compatible bucket. Every write is conditional on
// the version that its run has planned by (RFC 9110, If-Match and If-None-Match, which S3 has had for
// writes since 2024), so that nobody overwrites a newer state. Versions are entity tags.
package bucket

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// requestTime is more than any of our small objects takes.
const requestTime = time.Minute

// Place is where in which bucket the state is.
type Place struct {
	Endpoint string // URL of the server
	Region   string // empty: the server tells
	Bucket   string
	Prefix   string // of all object names, without a slash at the end
	CAPath   string // PEM file with additional CAs; empty: none

	ReadFile func(path string) ([]byte, error) // reads the CA; nil: os.ReadFile
}

// Store is a state.Store for one command, whose context ends its requests. It is safe for concurrent use.
type Store struct {
	// Warn prints a warning. Open sets one that discards it.
	Warn func(text string)
	// Grace is how long each request for a small object may still take once the command is interrupted.
	Grace time.Duration

	conditional func() error // runs checkConditions once
	ctx         context.Context
	client      *minio.Client
	place       Place
}

var _ state.Store = (*Store)(nil)

// Open makes the store for one command; it asks nobody yet. Credentials come from the AWS SDK's default chain.
func Open(ctx context.Context, p Place) (*Store, error) {
	u, err := url.Parse(p.Endpoint)
	if err != nil {
		return nil, fmt.Errorf("bucket: endpoint: %w", err)
	}
	retries := 3
	via, err := transport(p, u.Scheme == "https")
	if err != nil {
		via, retries = unusable{err}, 1
	}
	client, err := minio.New(u.Host, &minio.Options{
		Creds:      newCredentials(context.WithoutCancel(ctx), p.Region),
		Secure:     u.Scheme == "https",
		Region:     p.Region,
		MaxRetries: retries,
		Transport:  via,
	})
	if err != nil {
		return nil, fmt.Errorf("bucket: %w", err)
	}
	s := &Store{Warn: func(string) {}, ctx: ctx, client: client, place: p}
	s.conditional = sync.OnceValue(s.checkConditions)
	return s, nil
}

// request returns the context of a request for a small object.
func (s *Store) request() (context.Context, context.CancelFunc) {
	if s.Grace == 0 {
		return context.WithTimeout(s.ctx, requestTime)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), requestTime)
	stop := context.AfterFunc(s.ctx, func() { time.AfterFunc(s.Grace, cancel) })
	return ctx, func() {
		stop()
		cancel()
	}
}

// putOptions sends Content-MD5, which a bucket with Object Lock requires.
func putOptions() minio.PutObjectOptions {
	return minio.PutObjectOptions{ContentType: "application/octet-stream", SendContentMd5: true}
}

// String is where the state is, for people: s3://bucket/prefix/.
func (s *Store) String() string { return "s3://" + s.place.Bucket + "/" + s.object("") }

func (s *Store) object(name string) string {
	return strings.TrimSuffix(s.place.Prefix, "/") + "/" + name
}

// Read returns an object and its version; both are empty when it is not there.
func (s *Store) Read(name string) ([]byte, string, error) {
	ctx, cancel := s.request()
	defer cancel()
	o, err := s.client.GetObject(ctx, s.place.Bucket, s.object(name), minio.GetObjectOptions{})
	if err != nil {
		return nil, "", s.explain("read", name, err)
	}
	defer o.Close()
	data, err := io.ReadAll(o)
	if code(err) == minio.NoSuchKey {
		return nil, "", nil
	}
	if err != nil {
		return nil, "", s.explain("read", name, err)
	}
	info, err := o.Stat()
	if err != nil {
		return nil, "", s.explain("read", name, err)
	}
	return data, info.ETag, nil
}

// Write replaces an object that has this version, empty for one that must not be there, and returns the new
// version, or a *state.ChangedError.
func (s *Store) Write(name string, data []byte, version string) (string, error) {
	if err := s.conditional(); err != nil {
		return "", err
	}
	opts := putOptions()
	opts.DisableMultipart = true
	if version != "" {
		opts.SetMatchETag(version)
	} else {
		opts.SetMatchETagExcept("*")
	}
	ctx, cancel := s.request()
	defer cancel()
	info, err := s.client.PutObject(ctx, s.place.Bucket, s.object(name), bytes.NewReader(data), int64(len(data)), opts)
	if err == nil {
		return info.ETag, nil
	}
	if !slices.Contains([]string{minio.PreconditionFailed, "ConditionalRequestConflict", minio.NoSuchKey}, code(err)) {
		return "", s.explain("write", name, err)
	}
	// A write whose answer was lost is tried again by the client, and then meets itself.
	there, now, err := s.Read(name)
	if err != nil {
		return "", err
	}
	if now != "" && bytes.Equal(there, data) {
		return now, nil
	}
	return "", &state.ChangedError{File: s.String() + name}
}

// Remove deletes an object; one that is not there is no error.
func (s *Store) Remove(name string) error {
	ctx, cancel := s.request()
	defer cancel()
	if err := s.client.RemoveObject(ctx, s.place.Bucket, s.object(name), minio.RemoveObjectOptions{}); err != nil {
		return s.explain("remove", name, err)
	}
	return nil
}

// List gives the names that begin with prefix, sorted. It omits those with elements such as "..".
func (s *Store) List(prefix string) ([]string, error) {
	ctx, cancel := s.request()
	defer cancel()
	var out []string
	for o := range s.client.ListObjects(ctx, s.place.Bucket, minio.ListObjectsOptions{Prefix: s.object(prefix), Recursive: true}) {
		if o.Err != nil {
			return nil, s.explain("list", prefix, o.Err)
		}
		if name, below := strings.CutPrefix(o.Key, s.object("")); below && fs.ValidPath(name) { // Others may write to the bucket.
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out, nil
}

// Size returns the size of an object, or 0 if it does not exist.
func (s *Store) Size(name string) (int64, error) {
	ctx, cancel := s.request()
	defer cancel()
	info, err := s.client.StatObject(ctx, s.place.Bucket, s.object(name), minio.StatObjectOptions{})
	if err != nil && code(err) != "NoSuchKey" {
		return 0, s.explain("read", name, err)
	}
	return info.Size, nil
}

// Upload writes a file of any size as an object.
func (s *Store) Upload(name, path string) error {
	if _, err := s.client.FPutObject(s.ctx, s.place.Bucket, s.object(name), path, putOptions()); err != nil {
		return s.explain("write", name, err)
	}
	return nil
}

// Download writes an object of any size to a file, which has its name when it is whole.
func (s *Store) Download(name, path string) error {
	if err := s.client.FGetObject(s.ctx, s.place.Bucket, s.object(name), path, minio.GetObjectOptions{}); err != nil {
		return s.explain("read", name, err)
	}
	return nil
}

func code(err error) string { return minio.ToErrorResponse(err).Code }

// explain says what was done where and what to do next.
func (s *Store) explain(verb, name string, err error) error {
	said := fmt.Errorf("cannot %s %s at %s: %w", verb, s.String()+name, s.place.Endpoint, err)
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return remedy.With(said, remedy.Do("if the server has a private CA, set the bucket's caPath in the spec to a PEM file with the CA certificate"))
	}
	switch code(err) {
	case minio.NoSuchBucket:
		return remedy.With(said, remedy.Do("create the bucket, or correct its name in the spec"))
	case minio.AccessDenied, "InvalidAccessKeyId", "SignatureDoesNotMatch":
		return remedy.With(said, remedy.Do("check that your AWS credentials (AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile or a role) are valid and have read, write, list and delete permissions on the bucket"))
	}
	return said
}
