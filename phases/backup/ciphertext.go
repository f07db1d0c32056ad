package backup

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/crypto/nacl/secretbox"

	"clusterctl/pki"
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

// opensWith reports whether a key decrypts the value.
func (c ciphertext) opensWith(key []byte) bool {
	const nonceSize, keySize = 24, 32
	if len(c.data) < 2*aes.BlockSize {
		return false
	}
	if c.provider == "secretbox" && len(key) == keySize {
		_, ok := secretbox.Open(nil, c.data[nonceSize:], (*[nonceSize]byte)(c.data), (*[keySize]byte)(key))
		return ok
	}
	block, err := aes.NewCipher(key)
	if err != nil || c.provider != "aescbc" {
		return false
	}
	start := make([]byte, aes.BlockSize)
	cipher.NewCBCDecrypter(block, c.data[:aes.BlockSize]).CryptBlocks(start, c.data[aes.BlockSize:2*aes.BlockSize])
	return bytes.HasPrefix(start, []byte(protobufPrefix)) || bytes.HasPrefix(start, []byte(`{"kind"`))
}

// keysFor returns the current or rotated key for each sample. It tries each key, because the keys of different adopted
// clusters can have the same name.
func keysFor(samples map[string]ciphertext, stored *pki.Secrets) ([]pki.EncryptionKey, error) {
	var out []pki.EncryptionKey
	for _, name := range slices.Sorted(maps.Keys(samples)) {
		if err := stored.Recall(name); err != nil {
			return nil, err
		}
		all := stored.Encryption()
		i := slices.IndexFunc(all, func(k pki.EncryptionKey) bool { return k.Name == name && samples[name].opensWith(k.Key.Reveal()) })
		if i < 0 {
			return nil, fmt.Errorf("encryption key %q in the cluster state does not decrypt them", name)
		}
		out = append(out, all[i])
	}
	return out, nil
}
