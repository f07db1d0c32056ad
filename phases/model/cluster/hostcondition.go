package cluster

import (
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/provision/inventory"
)

// HostCondition is the state of a host. Only Resolve and Provisional decide it. The zero value is a host that was not probed.
type HostCondition string

// Values of HostCondition. HostConditions describes them.
const (
	NotProbed    HostCondition = ""
	Healthy      HostCondition = "Healthy"
	NotReady     HostCondition = "NotReady"
	Isolated     HostCondition = "Isolated"
	LoginRefused HostCondition = "LoginRefused"
	NoSSH        HostCondition = "NoSSH"
	Down         HostCondition = "Down"
	Unknown      HostCondition = "Unknown"
	Stopped      HostCondition = "Stopped"
	NotCreated   HostCondition = "NotCreated"
	Standby      HostCondition = "Standby"
)

// Described is a condition with its meaning, for the manual.
type Described[T ~string] struct {
	Condition T
	Meaning   string
}

// HostConditions lists the conditions of a surveyed host.
func HostConditions() []Described[HostCondition] {
	return []Described[HostCondition]{
		{Healthy, "The host accepts the login, and neither its Node nor its etcd member is known to be unhealthy."},
		{NotReady, "The host accepts the login, but its Node is not Ready or its etcd member does not respond."},
		{Isolated, "The host accepts the login, but its kubelet or etcd member is silent, and it reaches no server on another host."},
		{LoginRefused, "The host rejects the login or sudo, or its host key is not known."},
		{NoSSH, "The host does not accept SSH connections, but another host can connect to it."},
		{Down, "The host responds neither to clusterctl nor to other hosts, and it has no Ready Node."},
		{Unknown, "clusterctl cannot inspect the host, and has no evidence that it runs or that it is down."},
		{Stopped, "The provider has the machine, and can start it."},
		{NotCreated, "The provider has yet to create the machine, or the run deletes it."},
		{Standby, "The autoscaler has stopped the machine."},
	}
}

// Responds reports whether the host has answered the probe.
func (c HostCondition) Responds() bool { return c == Healthy || c == NotReady || c == Isolated }

// Unreachable reports whether the probe of the host failed.
func (c HostCondition) Unreachable() bool {
	return c == LoginRefused || c == NoSSH || c == Down || c == Unknown
}

// Absent reports whether the provider has to start or create the machine.
func (c HostCondition) Absent() bool { return c == Stopped || c == NotCreated }

// afterFailedProbe returns the status of a host whose probe ended with err.
func afterFailedProbe(name string, err error, snapshot Snapshot) HostStatus {
	s := HostStatus{Condition: Unknown, Evidence: err, Witness: snapshot.SeenBy[name]}
	switch {
	case snapshot.Rejected[name]:
		s.Condition = LoginRefused
	case s.Witness != "":
		s.Condition = NoSSH
	case snapshot.Down[name]:
		s.Condition = Down
	}
	return s
}

// readNodes copies the Ready condition and the zone of each Node to the status of its host.
func (c *Model) readNodes(nodes []corev1.Node) {
	for _, n := range nodes {
		s, known := c.Hosts[n.Name]
		if !known && !c.leaves(n.Name) {
			continue
		}
		s.Registered, s.NodeSince, s.Zone = true, n.CreationTimestamp.Time, n.Labels[corev1.LabelTopologyZone]
		for _, condition := range n.Status.Conditions {
			if condition.Type == corev1.NodeReady {
				s.NodeReady, s.NodeSince = condition.Status == corev1.ConditionTrue, condition.LastTransitionTime.Time
			}
		}
		c.Hosts[n.Name] = s
	}
}

func (c *Model) leaves(name string) bool {
	return slices.ContainsFunc(c.Leaving, func(l Leaver) bool { return l.Host.Name == name })
}

// resolveConditions completes the result of each host's probe with what etcd and the API report about the host.
func (c *Model) resolveConditions(snapshot Snapshot) {
	for _, h := range c.Inventory.Hosts {
		member, listed := c.Etcd.Members.Find(h.Name, PeerURL(h))
		c.update(h.Name, func(s *HostStatus) {
			switch {
			case s.Condition == Down && s.NodeReady: // A Node stays Ready for a minute after its host has gone down.
				s.Condition = Unknown
			case !s.Condition.Responds():
			case slices.Contains(snapshot.Isolated, h.Name) || slices.Contains(c.KnownIsolated, h.Name):
				s.Condition, s.Evidence = Isolated, isolation(h)
			case h.Role != inventory.Etcd && snapshot.Nodes != nil && !s.NodeReady:
				s.Condition, s.Evidence = NotReady, errors.New("its Node is not Ready")
			case listed && !member.Alive:
				s.Condition, s.Evidence = NotReady, errors.New("its etcd member does not respond")
			}
		})
	}
}

// isolation returns the evidence of the condition Isolated.
func isolation(h inventory.Host) error {
	switch h.Role {
	case inventory.ControlPlane:
		return errors.New("the node or its etcd member is unhealthy and reaches no API server on another host")
	case inventory.Etcd:
		return errors.New("the etcd member is unhealthy and reaches no other member")
	}
	return errors.New("the node is NotReady and reaches no API server")
}
