package spec

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Autoscaling starts and stops the hosts of a pool with demand. up installs all of them.
type Autoscaling struct {
	// Number of hosts that always run. These are the pool's first hosts. Default 0.
	Min int `json:"min,omitempty" jsonschema:"minimum=0"`
	// Number of hosts to install. With the ssh provider, it must equal the number of listed hosts.
	Max int `json:"max" jsonschema:"minimum=1,maximum=200"`
	// How long the pods of a host must be unchanged before the host may be stopped. Default 10m.
	ScaleDownAfter string `json:"scaleDownAfter,omitempty" jsonschema:"default=10m"`
	// How long a host may take to start or to stop, at most 15m. Default 10m.
	StartTimeout string `json:"startTimeout,omitempty" jsonschema:"default=10m"`
	// Number of standby hosts that a run starts at a time in order to update them. Default 5.
	MaxAwake int `json:"maxAwake,omitempty" jsonschema:"minimum=1"`
}

// Power has the commands that switch a host on and off. They run as root on a control-plane host, without a shell, with the host's name in CLUSTERCTL_NODE.
type Power struct {
	// Command and arguments that power the host on.
	Start []string `json:"start" sensitive:"text"`
	// Command and arguments that shut the host down. Default: the host shuts itself down, as Wake-on-LAN requires.
	Stop []string `json:"stop,omitempty" sensitive:"text"`
}

// AutoscaledHost is a host that the autoscaler starts and stops.
type AutoscaledHost struct {
	Name, Pool                   string
	ScaleDownAfter, StartTimeout time.Duration
	MaxAwake                     int
	Power                        Power
}

// DefaultStartTimeout is the default of Autoscaling.StartTimeout.
const DefaultStartTimeout = defaultRolloutWait

// AutoscaledHosts returns the hosts between each pool's minimum and maximum.
func (c *Cluster) AutoscaledHosts() (out []AutoscaledHost) {
	for _, pool := range c.Spec.Workers {
		a := pool.Autoscaling
		if a == nil {
			continue
		}
		for i, name := range c.poolNames(pool.Name, pool.Hosts, pool.Replicas) {
			h := AutoscaledHost{Name: name, Pool: pool.Name, ScaleDownAfter: rolloutWait(a.ScaleDownAfter), StartTimeout: rolloutWait(a.StartTimeout), MaxAwake: cmp.Or(a.MaxAwake, 5)}
			if i < len(pool.Hosts) && pool.Hosts[i].Power != nil {
				h.Power = *pool.Hosts[i].Power
			}
			if a.Min <= i && i < a.Max {
				out = append(out, h)
			}
		}
	}
	return out
}

// Autoscaled returns the settings of a host if the autoscaler starts and stops it.
func (c *Cluster) Autoscaled(host string) (AutoscaledHost, bool) {
	all := c.AutoscaledHosts()
	if i := slices.IndexFunc(all, func(h AutoscaledHost) bool { return h.Name == host }); i >= 0 {
		return all[i], true
	}
	return AutoscaledHost{}, false
}

// Autoscales reports whether the cluster needs the autoscaler.
func (c *Cluster) Autoscales() bool { return len(c.AutoscaledHosts()) > 0 }

// setAutoscalingDefaults makes the provider create each pool's maximum.
func (c *Cluster) setAutoscalingDefaults() {
	for i, pool := range c.Spec.Workers {
		if pool.Autoscaling != nil && c.Spec.Provider.SSH == nil {
			c.Spec.Workers[i].Replicas = pool.Autoscaling.Max
		}
	}
}

func (v *validator) checkAutoscaling() {
	for i, pool := range v.c.Spec.Workers {
		if pool.Autoscaling != nil {
			v.checkAutoscaledPool(at("workers").Index(i), pool)
		}
	}
	for h, path := range v.c.hosts() {
		if _, autoscaled := v.c.Autoscaled(h.Name); autoscaled && h.Power == nil {
			v.add(path.Child("power"), "is required, because the autoscaler starts and stops this host", "set power.start to a command that powers the host on")
		}
		if h.Power != nil {
			v.checkCommand(path.Child("power", "start"), h.Power.Start)
		}
		if h.Power != nil && v.isSet(path.Child("power", "stop")) {
			v.checkCommand(path.Child("power", "stop"), h.Power.Stop)
		}
	}
	if s, path := v.c.Spec.Provider.VSphere, at("provider", "vsphere", "autoscalerCredentials"); s != nil && s.AutoscalerCredentials != nil {
		v.checkCredentials(path, *s.AutoscalerCredentials)
	} else if s != nil && v.c.Autoscales() {
		v.add(path, "is required with autoscaling, because the autoscaler logs in to vCenter", "")
	}
}

func (v *validator) checkAutoscaledPool(poolPath *field.Path, pool WorkerPool) {
	a, path, provider := pool.Autoscaling, poolPath.Child("autoscaling"), v.c.Spec.Provider
	if a.Min > a.Max && a.Max > 0 {
		v.add(path.Child("min"), fmt.Sprintf("must not exceed max (%d), got %d", a.Max, a.Min), "")
	}
	if provider.SSH == nil && v.isSet(poolPath.Child("replicas")) {
		v.add(poolPath.Child("replicas"), "cannot be used with "+v.where(path), "remove this field")
	}
	if provider.SSH != nil && a.Max > 0 && a.Max != len(pool.Hosts) {
		v.add(path.Child("max"), fmt.Sprintf("must equal the number of hosts in the pool (%d), got %d", len(pool.Hosts), a.Max), "")
	}
	if provider.Spot(pool.Name) {
		v.add(path, "cannot be used with spot instances, which cannot be stopped and started", "set spot: false for this pool")
	}
	v.checkRolloutWait(path.Child("scaleDownAfter"), a.ScaleDownAfter, 0)
	// Karpenter gives up on a node after 15 minutes.
	if d := rolloutWait(a.StartTimeout); d < 10*time.Second || d > 15*time.Minute {
		v.add(path.Child("startTimeout"), fmt.Sprintf("must be a duration from 10s to 15m, got %q", a.StartTimeout), "")
	}
	v.checkKarpenterLabels(poolPath.Child("labels"), pool.Labels)
	for i, h := range pool.Hosts {
		v.checkKarpenterLabels(poolPath.Child("hosts").Index(i).Child("labels"), h.Labels)
	}
}

func (v *validator) checkKarpenterLabels(path *field.Path, labels map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if domain, _, _ := strings.Cut(key, "/"); strings.HasSuffix(domain, "karpenter.sh") {
			v.add(path.Key(key), "is reserved for the autoscaler", "")
		}
	}
}

// PowerService returns the address at which this machine starts and stops local hosts for the autoscaler.
func (l *Local) PowerService() netip.AddrPort {
	subnets := ParseCIDRs(l.Subnet)
	if len(subnets) == 0 {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(NthAddress(subnets[0].Masked(), 1), 10246)
}
