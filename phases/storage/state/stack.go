package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// CloudOfStack returns the provider whose resources the local Pulumi state of a cluster records, such as aws.
// It returns "" if the directory has no such state, or if that has no resources.
func (d *Dir) CloudOfStack(cluster string) (string, error) {
	path := filepath.Join(d.file("pulumi"), "state", ".pulumi", "stacks", "clusterctl", cluster+".json")
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	var stack struct {
		Checkpoint struct {
			Latest struct {
				Resources []struct {
					Type string `json:"type"`
				} `json:"resources"`
			} `json:"latest"`
		} `json:"checkpoint"`
	}
	if err == nil {
		err = json.Unmarshal(text, &stack)
	}
	if err != nil {
		return "", fmt.Errorf("cannot read the Pulumi state %s: %w", path, err)
	}
	for _, r := range stack.Checkpoint.Latest.Resources {
		if provider, _, _ := strings.Cut(r.Type, ":"); provider == "aws" || provider == "gcp" || provider == "vsphere" {
			return provider, nil
		}
	}
	return "", nil
}
