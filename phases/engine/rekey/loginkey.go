package rekey

import (
	"context"
	_ "embed"
	"errors"
	"fmt"

	"clusterctl/provision/host"
	"clusterctl/provision/host/sshkey"
	"clusterctl/provision/inventory"
)

//go:embed authorizedkeys.sh
var authorizedKeysScript string

// LoginKeys is the replacement of an SSH login key on hosts.
type LoginKeys struct {
	Current string   // file of the new key
	Revoked []string // files of the keys that it replaces
	Login   func(inventory.Host) host.Host
}

// Replace returns nil once a host has refused the revoked keys. It removes them only after a login with the new key.
func (k LoginKeys) Replace(ctx context.Context, h inventory.Host) error {
	var public []string
	for _, path := range append([]string{k.Current}, k.Revoked...) {
		key, err := sshkey.Public(path)
		if err != nil {
			return err
		}
		public = append(public, key)
	}
	if accepted, err := k.accepts(ctx, h, k.Revoked...); !accepted {
		return err
	}
	session := k.Login(h)
	defer func() { _ = session.Close() }()
	edit := func(action string) error {
		args := append([]string{"sh", "-c", authorizedKeysScript, "authorized-keys", action, h.SSH.User}, public...)
		if _, err := session.Run(ctx, host.Cmd{Args: args, Root: true}); err != nil {
			return fmt.Errorf("cannot edit authorized_keys: %w", err)
		}
		return nil
	}
	if err := edit("add"); err != nil {
		return err
	}
	if accepted, err := k.accepts(ctx, h, k.Current); !accepted {
		return errors.Join(errors.New("cannot log in with the new key, so the old key was kept"), err)
	}
	if err := edit("remove"); err != nil {
		return err
	}
	accepted, err := k.accepts(ctx, h, k.Revoked...)
	if accepted {
		return errors.New("sshd accepts the old key although it was removed from authorized_keys")
	}
	return err
}

// accepts opens a new connection that offers only the given keys.
func (k LoginKeys) accepts(ctx context.Context, h inventory.Host, keys ...string) (bool, error) {
	h.SSH.KeyPath, h.SSH.Identities, h.SSH.IdentitiesOnly, h.SSH.Certificates = "", keys, true, nil
	session := k.Login(h)
	defer func() { _ = session.Close() }()
	_, err := session.Run(ctx, host.Cmd{Args: []string{"true"}})
	if errors.Is(err, host.ErrKeysRefused) {
		return false, nil
	}
	return err == nil, err
}
