package transport

import (
	"encoding/pem"
	"strings"
	"testing"
)

func TestOpenSSHSigningKeysAreExplained(t *testing.T) {
	const want = "not supported); generate a signing key: openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out bundle.key"
	_, err := ParsePrivateKey(pem.EncodeToMemory(&pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: []byte("openssh-key-v1")}))
	if err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("error %v", err)
	}
}

func TestEncryptedSigningKeysAreExplained(t *testing.T) {
	const want = "not supported; generate a signing key: openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out bundle.key"
	for _, kind := range []string{"ENCRYPTED SIGSTORE PRIVATE KEY", "ENCRYPTED PRIVATE KEY"} {
		_, err := ParsePrivateKey(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: []byte("{}")}))
		if err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: error %v", kind, err)
		}
	}
}
