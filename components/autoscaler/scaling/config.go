// Package scaling defines the two documents that clusterctl shares with the autoscaler: the configuration file on each
// control-plane host, and the record of the autoscaled hosts in the Kubernetes API.
package scaling

import (
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// ConfigPath is where a control-plane host has the Config.
const ConfigPath = "/etc/kubernetes/autoscaler.json"

// KubeconfigPath is where a control-plane host has the autoscaler's credentials.
const KubeconfigPath = "/etc/kubernetes/autoscaler.conf"

// ExitLoginRejected is the exit code of --start if the provider rejects the password.
const ExitLoginRejected = 77

// Config is the autoscaler's configuration file. At most one provider is set. Without one, machines have power commands.
type Config struct {
	Machines    []Machine     `json:"machines"`
	WaitForPods []PodSelector `json:"waitForPods,omitempty"`

	AWS     *AWS     `json:"aws,omitempty"`
	GCP     *GCP     `json:"gcp,omitempty"`
	VSphere *VSphere `json:"vsphere,omitempty"`
	Local   *Local   `json:"local,omitempty"`
}

// Machine is a host that the autoscaler may start and stop.
type Machine struct {
	Name           string         `json:"name"`
	ProviderID     string         `json:"providerID,omitempty"` // set for cloud machines
	Kubelet        netip.AddrPort `json:"kubelet"`
	ScaleDownAfter time.Duration  `json:"scaleDownAfter"`
	StartTimeout   time.Duration  `json:"startTimeout"`

	// Devices are the extended resources that the Node will have once its device plugins run.
	Devices corev1.ResourceList `json:"devices,omitempty"`
	// StartupTaints are added to a new Node and removed again by its CNI.
	StartupTaints []corev1.Taint `json:"startupTaints,omitempty"`

	Start []string `json:"start,omitempty"`
	Stop  []string `json:"stop,omitempty"` // empty if the host shuts itself down; see PowerOffAnnotation
}

// PodSelector selects pods that keep their host running.
type PodSelector struct {
	Namespace string `json:"namespace,omitempty"`
	Selector  string `json:"selector,omitempty"`
}

// AWS locates EC2. The credentials are those of the instance's role.
type AWS struct {
	Region   string `json:"region"`
	Endpoint string `json:"endpoint,omitempty"`
}

// GCP locates Compute Engine. The credentials are those of the instance's service account.
type GCP struct {
	Endpoint string `json:"endpoint"`
}

// VSphere locates vCenter.
type VSphere struct {
	Server       string `json:"server"`
	Insecure     bool   `json:"insecure,omitempty"`
	Username     string `json:"username"`
	PasswordFile string `json:"passwordFile"`
}

// Local locates the power service of the local provider.
type Local struct {
	Endpoint string `json:"endpoint"`
}
