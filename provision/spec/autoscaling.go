package spec

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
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

// maxAutoscaled is how many hosts fit into the autoscaler's record, which is one ConfigMap.
const maxAutoscaled = 1000

// AutoscaledHosts returns the hosts between each pool's minimum and maximum.
func (c *Cluster) AutoscaledHosts() (out []AutoscaledHost) {
	for _, pool := range c.Spec.Workers {
		for i := 0; pool.Autoscaling != nil && i < len(pool.Hosts)+pool.Replicas; i++ {
			if h, ok := c.autoscaledAt(&pool, i); ok {
				out = append(out, h)
			}
		}
	}
	return out
}

func (c *Cluster) autoscaledAt(pool *WorkerPool, i int) (AutoscaledHost, bool) {
	a := pool.Autoscaling
	if i < max(a.Min, 0) || i >= min(a.Max, len(pool.Hosts)+pool.Replicas) {
		return AutoscaledHost{}, false
	}
	h := AutoscaledHost{Name: c.HostName(pool.Name, i+1), Pool: pool.Name, ScaleDownAfter: rolloutWait(a.ScaleDownAfter), StartTimeout: rolloutWait(a.StartTimeout), MaxAwake: cmp.Or(a.MaxAwake, 5)}
	if i < len(pool.Hosts) {
		h.Name, h.Power = pool.Hosts[i].Name, *cmp.Or(pool.Hosts[i].Power, &Power{})
	}
	return h, true
}

// Autoscaled returns the settings of a host if the autoscaler starts and stops it.
func (c *Cluster) Autoscaled(host string) (AutoscaledHost, bool) {
	for _, pool := range c.Spec.Workers {
		if pool.Autoscaling == nil {
			continue
		}
		number, _ := strconv.Atoi(host[strings.LastIndex(host, "-")+1:])
		for i := range pool.Hosts {
			if pool.Hosts[i].Name == host {
				number = i + 1
			}
		}
		if h, ok := c.autoscaledAt(&pool, number-1); ok && h.Name == host {
			return h, true
		}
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
	if n := len(v.c.AutoscaledHosts()); n > maxAutoscaled {
		v.warn(at("workers"), fmt.Sprintf("%d hosts are autoscaled, but the autoscaler's ConfigMap holds only about %d", n, maxAutoscaled), nil)
	}
	for h, path := range v.c.hosts() {
		if _, autoscaled := v.c.Autoscaled(h.Name); autoscaled && h.Power == nil {
			v.add(path.Child("power"), "is required, because the autoscaler starts and stops this host", remedy.Do("set power.start to a command that powers the host on"))
		}
		if h.Power != nil {
			v.checkPowerCommand(path.Child("power", "start"), h.Power.Start)
		}
		if h.Power != nil && v.isSet(path.Child("power", "stop")) {
			v.checkPowerCommand(path.Child("power", "stop"), h.Power.Stop)
		}
	}
	if s, path := v.c.Spec.Provider.VSphere, at("provider", "vsphere", "autoscalerCredentials"); s != nil && s.AutoscalerCredentials != nil {
		v.checkCredentials(path, *s.AutoscalerCredentials)
	} else if s != nil && v.c.Autoscales() {
		v.add(path, "is required with autoscaling, because the autoscaler logs in to vCenter", nil)
	}
}

func (v *validator) checkPowerCommand(path *field.Path, argv []string) {
	v.checkCommand(path, argv)
	if i := slices.IndexFunc(argv, func(arg string) bool { return arg == "%n" || arg == "%h" }); i >= 0 {
		v.warn(path.Index(i), "is passed as it is, because power commands have no tokens", remedy.Do("read the host's name from the variable CLUSTERCTL_NODE"))
	}
}

func (v *validator) checkAutoscaledPool(poolPath *field.Path, pool WorkerPool) {
	a, path, provider := pool.Autoscaling, poolPath.Child("autoscaling"), v.c.Spec.Provider
	if a.Min > a.Max && a.Max > 0 {
		v.add(path.Child("min"), fmt.Sprintf("must not exceed max (%d), got %d", a.Max, a.Min), nil)
	}
	if provider.SSH == nil && v.isSet(poolPath.Child("replicas")) {
		if replicas := poolPath.Child("replicas"); v.position(replicas.String()).file == v.position(path.String()).file {
			v.add(replicas, "cannot be used with "+v.where(path), remedy.Do("remove this field"))
		} else if v.position(replicas.String()).file == "" {
			v.add(replicas, "cannot be used with "+v.where(path), removeInherited(pool.Name, "autoscaling"))
		} else {
			v.add(path, "cannot be used with "+v.where(replicas), removeInherited(pool.Name, "replicas"))
		}
	}
	if provider.SSH != nil && a.Max > 0 && a.Max != len(pool.Hosts) {
		v.add(path.Child("max"), fmt.Sprintf("must equal the number of hosts in the pool (%d), got %d", len(pool.Hosts), a.Max), nil)
	}
	if provider.Spot(pool.Name) {
		v.add(path, "cannot be used with spot instances, which cannot be stopped and started", remedy.Do("set spot to false for this pool"))
	}
	v.checkRolloutWait(path.Child("scaleDownAfter"), a.ScaleDownAfter, 0)
	// Karpenter gives up on a node after 15 minutes.
	if d := rolloutWait(a.StartTimeout); d < 10*time.Second || d > 15*time.Minute {
		v.add(path.Child("startTimeout"), fmt.Sprintf("must be a duration from 10s to 15m, got %q", a.StartTimeout), nil)
	}
	v.checkKarpenterLabels(poolPath.Child("labels"), pool.Labels)
	for i, h := range pool.Hosts {
		v.checkKarpenterLabels(poolPath.Child("hosts").Index(i).Child("labels"), h.Labels)
	}
}

func removeInherited(pool, name string) remedy.Steps {
	return remedy.Do("to drop the base's value, list spec.workers[%s].%s in remove", pool, name)
}

func (v *validator) checkKarpenterLabels(path *field.Path, labels map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if domain, _, _ := strings.Cut(key, "/"); strings.HasSuffix(domain, "karpenter.sh") {
			v.add(path.Key(key), "is reserved for the autoscaler", nil)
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
