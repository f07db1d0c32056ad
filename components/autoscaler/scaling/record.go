package scaling

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// Name is the name of the binary, the unit, the Lease and the ConfigMap in kube-system that holds the Record.
	Name = "clusterctl-autoscaler"
	// PowerOffAnnotation is "true" on a Node whose host is being stopped.
	PowerOffAnnotation = "clusterctl/power-off"
	// UnregisteredTaint keeps pods away from a started host until Karpenter or clusterctl admits it.
	UnregisteredTaint = "karpenter.sh/unregistered"

	recordKey = "hosts.json"
)

// Phase is the state of an autoscaled host.
type Phase string

// The autoscaler moves a host through the first five phases, in this order. clusterctl uses the other two.
const (
	Standby     Phase = "Standby"
	Starting    Phase = "Starting"
	Running     Phase = "Running"
	Draining    Phase = "Draining"
	Stopping    Phase = "Stopping"
	Maintenance Phase = "Maintenance" // the host is on, and Karpenter does not manage it
	Released    Phase = "Released"    // the autoscaler is about to stop the host, or to keep it for its pods
)

// Record is the state of all autoscaled hosts. It is one object, so that every change is one compare-and-swap.
type Record struct {
	// EtcdClusterID reveals a record that was restored from a backup.
	EtcdClusterID string          `json:"etcdClusterID"`
	Hosts         map[string]Host `json:"hosts"`
}

// Host is the state of one autoscaled host.
type Host struct {
	Phase   Phase     `json:"phase"`
	Claim   string    `json:"claim,omitempty"`   // the NodeClaim that uses the host
	Failure string    `json:"failure,omitempty"` // why the last start or stop failed
	RetryAt time.Time `json:"retryAt,omitzero"`

	Installed Installation `json:"installed"`
	Node      Node         `json:"node"`
}

// Installation is what clusterctl last applied to a host.
type Installation struct {
	Revision  string    `json:"revision,omitempty"`  // digest of the host's resources; empty if the host is outdated
	Passwords string    `json:"passwords,omitempty"` // the same digest with the passwords from the environment
	Firewall  bool      `json:"firewall,omitempty"`  // the host's firewall lists the addresses of all hosts
	Expires   time.Time `json:"expires,omitzero"`    // when the host can no longer renew a certificate

	Labels      map[string]string `json:"labels,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
	Taints      []corev1.Taint    `json:"taints,omitempty"`
}

// Node is what the autoscaler last saw of a host's Node.
type Node struct {
	ProviderID  string              `json:"providerID,omitempty"`
	Labels      map[string]string   `json:"labels,omitempty"`
	Allocatable corev1.ResourceList `json:"allocatable,omitempty"`
}

// The beginnings of Host.Failure for a host that is still on.
const (
	CannotDrain = "cannot drain: "
	CannotStop  = "cannot stop: "
)

// Stuck reports whether a scale-down of the host has begun and does not finish.
func (h Host) Stuck() bool {
	return h.Phase == Draining && strings.HasPrefix(h.Failure, CannotDrain) || h.Phase == Stopping && strings.HasPrefix(h.Failure, CannotStop)
}

// Leaving reports whether the host is still on, but takes no more pods.
func (h Host) Leaving() bool { return h.Phase == Draining || h.Stuck() }

// Awake reports whether the host is on, and stays on while a run holds the cluster lock.
func (h Host) Awake() bool { return h.Phase == Running || h.Phase == Maintenance || h.Leaving() }

// Settled reports whether the autoscaler is done with the host for now.
func (h Host) Settled() bool {
	return h.Awake() || h.Phase == Standby || h.Phase == Stopping && h.Failure != ""
}

// Available reports whether the host may be started for workloads.
func (h Host) Available(now time.Time) bool {
	return h.Phase == Standby && h.Installed.Revision != "" && h.Node.ProviderID != "" && now.Before(h.Installed.Expires) && !now.Before(h.RetryAt)
}

// Decode reads the record from the data of its ConfigMap, which may be empty.
func Decode(data map[string]string) (Record, error) {
	r := Record{Hosts: map[string]Host{}}
	if text := data[recordKey]; text != "" {
		if err := json.Unmarshal([]byte(text), &r); err != nil {
			return r, fmt.Errorf("cannot read ConfigMap kube-system/%s: %w", Name, err)
		}
	}
	return r, nil
}

// Encode returns the data of the record's ConfigMap.
func (r Record) Encode() (map[string]string, error) {
	text, err := json.MarshalIndent(r, "", " ")
	return map[string]string{recordKey: string(text)}, err
}
