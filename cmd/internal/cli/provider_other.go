//go:build !linux

package cli

import "runtime"

func (s *session) chooseLocalProvider(string) error {
	return requireLinux("the local provider", runtime.GOOS)
}
