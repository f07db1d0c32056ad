package world

import (
	"crypto"
	"time"

	"k8s.io/client-go/util/keyutil"
)

// tokenLifetime is that of a pod's service account token.
const tokenLifetime = time.Hour

// acceptsTokens reports whether an API server verifies all tokens that the servers have signed and that are still valid.
// API servers read these keys only when they start.
func (w *World) acceptsTokens(server *process, servers []*process) bool {
	for _, signer := range servers {
		w.signed[string(signer.atStart("service-account-signing-key-file").bytes())] = time.Now()
	}
	for private, used := range w.signed {
		if time.Since(used) < tokenLifetime && !w.verifies(server.atStart("service-account-key-file"), private) {
			return false
		}
	}
	return true
}

type keyPair struct {
	publicKeys *file
	private    string
}

// verifies caches its result, because parsing an RSA key is slow.
func (w *World) verifies(publicKeys *file, private string) bool {
	pair := keyPair{publicKeys, private}
	if _, known := w.keyPairs[pair]; !known {
		key := must(keyutil.ParsePrivateKeyPEM([]byte(private))).(crypto.Signer).Public().(interface{ Equal(crypto.PublicKey) bool })
		w.keyPairs[pair] = false
		for _, public := range must(keyutil.ParsePublicKeysPEM(publicKeys.bytes())) {
			w.keyPairs[pair] = w.keyPairs[pair] || key.Equal(public)
		}
	}
	return w.keyPairs[pair]
}
