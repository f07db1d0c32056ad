package kube

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/provision/fanout"
	"clusterctl/provision/remedy"
)

const (
	parallelRewrites = 16
	maxNamedSecrets  = 10 // in an error
)

var secretsResource = corev1.SchemeGroupVersion.WithResource("secrets")

// Admit returns how many Secrets may be written before it is called again. The number is at least 1.
type Admit func(ctx context.Context, done, total int) (int, error)

// RewriteSecrets makes the API server encrypt every Secret with its first key, and returns how many Secrets have that key.
// An empty patch is enough, because the server rewrites an object whose stored form is stale (k8s.io/apiserver,
// pkg/storage/etcd3, GuaranteedUpdate). The client reads only metadata.
func (c *Client) RewriteSecrets(ctx context.Context, admit Admit) (int, error) {
	secrets, err := c.secretsInStorageOrder(ctx)
	if err != nil {
		return 0, err
	}
	var (
		mu      sync.Mutex
		written int
		failed  []string
	)
	for done := 0; done < len(secrets); {
		n, err := admit(ctx, done, len(secrets))
		if err != nil {
			return written, err
		}
		batch := secrets[done:min(done+n, len(secrets))]
		writing, stop := context.WithCancelCause(ctx)
		err = fanout.Each(writing, parallelRewrites, batch, func(_ int, s storedSecret) error {
			_, err := c.metadata.Resource(secretsResource).Namespace(s.Namespace).Patch(writing, s.Name, types.MergePatchType, []byte("{}"), metav1.PatchOptions{FieldManager: FieldManager})
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil || apierrors.IsNotFound(err):
				written++
			case writing.Err() != nil:
				return writing.Err()
			case strings.Contains(err.Error(), "database space exceeded"): // The API server passes on only etcd's text.
				stop(remedy.With(fmt.Errorf("etcd is full, so the previous key is kept: %w", err), remedy.Do("reclaim space").Run("clusterctl", "etcd", "defrag", "SPEC").Then("then run the same command again")))
			default:
				failed = append(failed, fmt.Sprintf("%s: %v", s.NamespacedName, err))
			}
			return nil
		})
		err = cmp.Or(context.Cause(writing), err)
		if stop(nil); err != nil {
			return written, err
		}
		done += len(batch)
	}
	if len(failed) == 0 {
		return written, nil
	}
	slices.Sort(failed)
	return written, remedy.With(fmt.Errorf("%d of %d Secrets could not be written with the new key, so the previous key is kept:\n  %s",
		len(failed), len(secrets), strings.Join(failed[:min(len(failed), maxNamedSecrets)], "\n  ")), remedy.Do("fix these errors, then run the same command again"))
}

type storedSecret struct {
	types.NamespacedName
	version string
}

// secretsInStorageOrder lists the Secrets by their last write, which is their order in etcd's file. If they are rewritten in
// that order, a compaction frees whole pages. In any other order, it copies each page from which it deletes a value.
func (c *Client) secretsInStorageOrder(ctx context.Context) (out []storedSecret, err error) {
	err = Each(ctx, c.metadata.Resource(secretsResource).List, metav1.ListOptions{}, func(s *metav1.PartialObjectMetadata) {
		out = append(out, storedSecret{types.NamespacedName{Namespace: s.Namespace, Name: s.Name}, s.ResourceVersion})
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list Secrets: %w", err)
	}
	slices.SortStableFunc(out, func(a, b storedSecret) int { // Resource versions are decimal numbers.
		return cmp.Or(cmp.Compare(len(a.version), len(b.version)), cmp.Compare(a.version, b.version))
	})
	return out, nil
}
