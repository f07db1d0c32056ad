package kubeadm

import (
	"context"
	"fmt"
	"slices"

	"sigs.k8s.io/yaml"
)

const (
	podSubnet      = "10.244.0.0/16"
	encryptionPath = "/etc/kubernetes/enc/enc.yaml"
)

// settings is the input of the configuration templates.
type settings struct {
	facts
	imageNames
	Version, PodSubnet string
	Endpoint           string // empty with a single control plane
	EtcdAddress        string // empty with stacked etcd
	EncryptionPath     string // empty without encryption
	Schedulable        bool   // pods may run on the control-plane nodes
}

// initConfiguration returns the documents for kubeadm init.
func (c *Cluster) initConfiguration(ctx context.Context) ([]byte, error) {
	s := settings{Version: c.options.Version, PodSubnet: podSubnet, Schedulable: c.options.Workers == 0}
	var err error
	if s.facts, err = c.facts(ctx, c.Inventory.Hosts[0].Name); err != nil {
		return nil, err
	}
	if s.imageNames, err = c.imageNames(); err != nil {
		return nil, err
	}
	if c.options.ControlPlanes > 1 {
		s.Endpoint = c.Endpoint
	}
	if h, ok := c.Inventory.Get(EtcdHost); ok {
		s.EtcdAddress = h.Address.String()
	}
	if c.options.Encrypt {
		s.EncryptionPath = encryptionPath
	}
	base, err := render("cluster.yaml", s)
	if err != nil {
		return nil, err
	}
	cluster, err := mergeYAML(base, []byte(c.options.ClusterConfiguration))
	if err != nil {
		return nil, fmt.Errorf("merge the ClusterConfiguration: %w", err)
	}
	for _, e := range c.options.Edits {
		if cluster, err = mergeYAML(cluster, []byte(e.Config)); err != nil {
			return nil, fmt.Errorf("merge the edit %q: %w", e.Name, err)
		}
	}
	rest, err := render("components.yaml", s)
	return slices.Concat(cluster, rest), err
}

func mergeYAML(base, extra []byte) ([]byte, error) {
	var into, from map[string]any
	if err := yaml.UnmarshalStrict(base, &into); err != nil {
		return nil, err
	}
	if err := yaml.UnmarshalStrict(extra, &from); err != nil {
		return nil, err
	}
	return yaml.Marshal(merge(into, from))
}

// merge combines maps, appends lists and replaces other values. It may modify base.
func merge(base, extra any) any {
	switch extra := extra.(type) {
	case map[string]any:
		if base, ok := base.(map[string]any); ok {
			for key, value := range extra {
				base[key] = merge(base[key], value)
			}
			return base
		}
	case []any:
		if base, ok := base.([]any); ok {
			return append(base, extra...)
		}
	}
	return extra
}
