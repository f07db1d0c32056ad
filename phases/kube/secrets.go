package kube

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/provision/remedy"
)

// RewriteSecrets writes every Secret as it is, and returns how many there were. An API server encrypts what it writes
// with its first key, also where nothing else changes: it finds that the stored form is stale (kubernetes,
// apiserver/pkg/storage/etcd3, GuaranteedUpdate). One that somebody else has changed or deleted meanwhile needs nothing. The error names those that could not be written.
// reserve is called with the size of each Secret before it is written, and its error ends the rewrite.
func (c *Client) RewriteSecrets(ctx context.Context, reserve func(ctx context.Context, size int) error) (n int, err error) {
	var failed []string
	options := metav1.ListOptions{Limit: 500}
	for {
		page, err := c.CoreV1().Secrets(metav1.NamespaceAll).List(ctx, options)
		if next := continued(err); next != "" { // what is new since the list began has the new key
			options.Continue = next
			continue
		}
		if err != nil {
			return n, fmt.Errorf("cannot list Secrets: %w", err)
		}
		for _, s := range page.Items {
			if err := reserve(ctx, s.Size()); err != nil {
				return n, err
			}
			_, err := c.CoreV1().Secrets(s.Namespace).Update(ctx, &s, metav1.UpdateOptions{FieldManager: FieldManager})
			switch {
			case ctx.Err() != nil:
				return n, ctx.Err()
			case err == nil || apierrors.IsConflict(err) || apierrors.IsNotFound(err):
				n++
			case strings.Contains(err.Error(), "database space exceeded"): // The API server passes on only etcd's text.
				return n, remedy.With(fmt.Errorf("etcd is full, so the previous key is kept: %w", err), "reclaim space: clusterctl etcd defrag SPEC; then run the same command again")
			default:
				failed = append(failed, fmt.Sprintf("%s/%s: %v", s.Namespace, s.Name, err))
			}
		}
		if page.Continue == "" {
			break
		}
		options.Continue = page.Continue
	}
	if len(failed) > 0 {
		return n, remedy.With(fmt.Errorf("these Secrets could not be written with the new key, so the previous key is kept:\n  %s",
			strings.Join(failed, "\n  ")), "fix these errors, then run the same command again")
	}
	return n, nil
}

// continued returns where a list goes on whose state of the first page etcd has no more: API servers forget it after five to ten
// minutes (Kubernetes API concepts, "Retrieving large results sets in chunks"); empty: that is not what the error says.
func continued(err error) string {
	var status apierrors.APIStatus
	if !apierrors.IsResourceExpired(err) || !errors.As(err, &status) {
		return ""
	}
	return status.Status().ListMeta.Continue
}

// KeptTokens returns the Secrets, as namespace/name, with a service account's token that one of these public keys verifies, as
// PEM. Such a token has no end, and is made again only where there is none (kubernetes, pkg/controller/serviceaccount,
// TokensController).
func (c *Client) KeptTokens(ctx context.Context, keys []byte) (out []string, err error) {
	ids := map[string]bool{}
	for b, rest := pem.Decode(keys); b != nil; b, rest = pem.Decode(rest) {
		sum := sha256.Sum256(b.Bytes) // kubernetes, pkg/serviceaccount, keyIDFromPublicKey
		ids[base64.RawURLEncoding.EncodeToString(sum[:])] = true
	}
	list, err := c.CoreV1().Secrets(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "type=" + string(corev1.SecretTypeServiceAccountToken)})
	if err != nil {
		return nil, fmt.Errorf("cannot list tokens of service accounts: %w", err)
	}
	for _, s := range list.Items {
		var by struct {
			Key string `json:"kid"`
		}
		head, _, _ := bytes.Cut(s.Data[corev1.ServiceAccountTokenKey], []byte("."))
		text, err := base64.RawURLEncoding.DecodeString(string(head))
		if err == nil && json.Unmarshal(text, &by) == nil && ids[by.Key] { // what is no token lets nobody in
			out = append(out, s.Namespace+"/"+s.Name)
		}
	}
	return out, nil
}
