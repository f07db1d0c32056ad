package backup

import (
	"bytes"
	"context"
	"crypto/aes"
	"maps"
	"path"
	"slices"

	"k8s.io/apiserver/pkg/storage/value"
	aescbc "k8s.io/apiserver/pkg/storage/value/encrypt/aes"
	"k8s.io/apiserver/pkg/storage/value/encrypt/secretbox"

	"clusterctl/pki"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// ciphertext is a stored value of the form "k8s:enc:PROVIDER:VERSION:KEY:DATA" (k8s.io/apiserver,
// pkg/server/options/encryptionconfig).
type ciphertext struct {
	provider, key string
	data          []byte // starts with the nonce or initialization vector
}

func parseCiphertext(value []byte) (ciphertext, bool) {
	if rest, encrypted := bytes.CutPrefix(value, []byte(encryptedPrefix)); encrypted {
		if fields := bytes.SplitN(rest, []byte(":"), 4); len(fields) == 4 {
			return ciphertext{string(fields[0]), string(fields[2]), fields[3]}, true
		}
	}
	return ciphertext{}, false
}

const secretboxKeySize = 32

// opensWith reports whether a key decrypts the value.
func (c ciphertext) opensWith(key []byte) bool {
	var transformer value.Transformer
	switch block, err := aes.NewCipher(key); {
	case c.provider == "secretbox" && len(key) == secretboxKeySize:
		transformer = secretbox.NewSecretboxTransformer([secretboxKeySize]byte(key))
	case c.provider == "aescbc" && err == nil && len(c.data) > aes.BlockSize: // The library panics without a block after the vector.
		transformer = aescbc.NewCBCTransformer(block)
	default:
		return false
	}
	plain, _, err := transformer.TransformFromStorage(context.Background(), c.data, nil) // These providers use neither context.
	// CBC does not authenticate its data, so a wrong key can pass the check of the padding.
	return err == nil && (c.provider == "secretbox" || bytes.HasPrefix(plain, []byte(protobufPrefix)) || bytes.HasPrefix(plain, []byte(`{"kind"`)))
}

// samples has, for each encryption key that the current objects use, a few of their values. One that decrypts proves the key,
// even if another is damaged.
type samples map[string][]ciphertext

func (s samples) add(c ciphertext) {
	if len(s[c.key]) < 3 {
		s[c.key] = append(s[c.key], c)
	}
}

func (s samples) names() []string { return slices.Sorted(maps.Keys(s)) }

// usesKMS reports whether a name is that of a KMS plugin.
func (s samples) usesKMS(name string) bool { return s[name][0].provider == "kms" }

// keyFor returns the key that decrypts the values of a name. Of a KMS plugin, only the name can be compared.
func (s samples) keyFor(name string, keys []pki.EncryptionKey) (pki.EncryptionKey, bool) {
	for _, k := range keys {
		if k.Name == name && (s.usesKMS(name) && k.Socket != "" || slices.ContainsFunc(s[name], func(c ciphertext) bool { return c.opensWith(k.Key.Reveal()) })) {
			return k, true
		}
	}
	return pki.EncryptionKey{}, false
}

// missingIn returns the names whose values the keys do not decrypt.
func (s samples) missingIn(keys *pki.Secrets) []string {
	return slices.DeleteFunc(s.names(), func(name string) bool {
		_, ok := s.keyFor(name, keys.AllEncryptionKeys())
		return ok
	})
}

// sample reads which keys the data of a snapshot needs. A restore compacts the earlier revisions, so their keys are not needed.
func sample(c *spec.Cluster, file string) (samples, error) {
	out, objects := samples{}, 0
	err := eachCurrent(file, registryPrefix(c), func(_ string, value []byte) {
		objects++
		if c, encrypted := parseCiphertext(value); encrypted {
			out.add(c)
		}
	})
	return out, checkData(file, objects, err)
}

// checkData refuses a snapshot that could not be read, or that has no objects.
func checkData(file string, objects int, unreadable error) error {
	switch {
	case unreadable != nil:
		return remedy.Refuse("%s is not a readable etcd database: %v", file, unreadable)
	case objects == 0:
		return remedy.Refuse("%s contains no Kubernetes data", file)
	}
	return nil
}

// registryPrefix returns what the keys of the cluster's objects start with.
func registryPrefix(c *spec.Cluster) string {
	if external := c.Spec.Etcd.External; external != nil {
		return path.Join("/", external.Prefix) + "/"
	}
	return "/registry/"
}
