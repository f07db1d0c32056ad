package sshkey

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/crypto/ssh"

	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
)

const revokedInfix = ".revoked-"

// Replace generates a new key at path, and returns its public half. It first copies the old key to a file that Revoked lists,
// because hosts may accept only that key. If there is no key, the error is fs.ErrNotExist.
func Replace(path, comment string) (public string, err error) {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() { // A link can lead to any of the operator's keys.
		return "", remedy.With(fmt.Errorf("the SSH key %s is not a regular file", path), remedy.Do("put the generated key itself there, or delete the file if the cluster has none"))
	}
	old, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	if err := file.Write(fmt.Sprintf("%s%s%.6x", path, revokedInfix, sha256.Sum256(old)), old, 0o600); err != nil {
		return "", err
	}
	if err := os.Remove(path + ".pub"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	data, err := Make(path, comment)
	if err != nil {
		return "", err
	}
	return publicHalf(path, data)
}

// Revoked returns the files of the keys that Replace has replaced at path.
func Revoked(path string) (paths []string, err error) {
	entries, err := os.ReadDir(filepath.Dir(path))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if e.Type().IsRegular() && strings.HasPrefix(e.Name(), filepath.Base(path)+revokedInfix) {
			paths = append(paths, filepath.Join(filepath.Dir(path), e.Name()))
		}
	}
	return paths, err
}

// Public returns the public half of an unencrypted key file, as the base64 field of a line in authorized_keys.
func Public(path string) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	return publicHalf(path, data)
}

func publicHalf(path string, data []byte) (string, error) {
	key, err := ssh.ParsePrivateKey(data)
	if err != nil {
		return "", fmt.Errorf("cannot read SSH key %s: %w", path, err)
	}
	return strings.Fields(string(ssh.MarshalAuthorizedKey(key.PublicKey())))[1], nil
}
