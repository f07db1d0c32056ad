package bucket

import (
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/minio/minio-go/v7"

	"clusterctl/provision/remedy"
)

// checkConditions runs before the first write. A server that ignores conditions lets one run overwrite the state of
// another, so it gets no new state. A state that is already there stays usable, with a warning.
func (s *Store) checkConditions() error {
	ignored, err := s.ignoredCondition()
	if err != nil || ignored == "" {
		return err
	}
	problem := remedy.With(fmt.Errorf("%s ignores the %s header on writes, so concurrent runs can overwrite each other's state in %s", s.place.Endpoint, ignored, s),
		remedy.Do("keep the state in Git, or on a server that supports conditional writes"))
	keys, err := s.List("secrets")
	if err != nil {
		return err
	}
	if len(keys) == 0 {
		return problem
	}
	s.Warn(problem.Error())
	return nil
}

// ignoredCondition overwrites a temporary object under false conditions. It returns the first header that the server
// ignores, or nothing. Any error counts as a refusal: the real write reports a fault of the server.
func (s *Store) ignoredCondition() (string, error) {
	name := "write-test-" + rand.Text()
	ctx, cancel := s.request()
	defer cancel()
	put := func(content string, opts minio.PutObjectOptions) error {
		_, err := s.client.PutObject(ctx, s.place.Bucket, s.object(name), strings.NewReader(content), int64(len(content)), opts)
		return err
	}
	if err := put("first", putOptions()); err != nil {
		return "", s.explain("write", "", err)
	}
	defer func() { _ = s.Remove(name) }() // nothing reads a leftover
	absent, other := putOptions(), putOptions()
	absent.SetMatchETagExcept("*")
	other.SetMatchETag(strings.Repeat("0", 32))
	if put("second", other) == nil {
		return "If-Match", nil
	}
	if put("third", absent) == nil {
		return "If-None-Match", nil
	}
	return "", nil
}
