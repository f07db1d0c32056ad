// Package optional is the table of host components that a spec can turn on and off. Installation, certificates, port
// checks, health gates, bundle checks and removal all read it.
package optional

import (
	"slices"

	"clusterctl/components"
	"clusterctl/components/autoscaler"
	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/cloudcontroller"
	"clusterctl/components/offsite"
	"clusterctl/components/resource"
	"clusterctl/components/vip"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Component is one row of the table. It runs on control-plane or etcd hosts.
type Component struct {
	// Name is the name of the unit and of the binary in the bundle. The release says which bundle part has that binary.
	Name    string
	Enabled func(*spec.Cluster) bool
	RunsOn  func(inventory.Inventory, inventory.Host) bool

	// Unit returns the files and the unit on a host, and Stage says when they are applied. Unit is nil if another
	// component installs and runs the binary.
	Unit  components.Component
	Stage Stage
	// HealthPort is the loopback port on which the unit serves /healthz over HTTPS, or 0.
	HealthPort int

	Certificates func(inventory.Host) []pki.Request  // may be nil
	Objects      func() ([]resource.Resource, error) // API objects that an AfterNodes unit needs; may be nil
	Absent       func(host string) []resource.Resource
}

// Stage is a position in the runbook.
type Stage uint8

// Values of Stage.
const (
	WithControllers Stage = iota + 1 // with kube-controller-manager, under the same version skew rules
	AfterNodes                       // when the API servers are ready and the nodes have registered
)

// All returns the table.
func All() []Component {
	return []Component{
		{
			Name: cloudcontroller.AWSName, RunsOn: components.OnControlPlanes,
			Enabled: func(s *spec.Cluster) bool { return s.Spec.Provider.OwnCloudController() },
			Unit:    cloudcontroller.AWS{}, Stage: WithControllers, HealthPort: components.CloudControllerPort,
			Certificates: func(h inventory.Host) []pki.Request { return pki.CloudControllerTable(h, cloudcontroller.AWSName) },
			Absent:       cloudcontroller.AWSAbsent,
		},
		{
			Name: vip.Name, RunsOn: components.OnControlPlanes,
			Enabled: func(s *spec.Cluster) bool { return s.VirtualIP().IsValid() },
			Unit:    vip.Component{}, Stage: AfterNodes,
			Certificates: func(h inventory.Host) []pki.Request { return []pki.Request{vip.Certificate(h)} },
			Objects:      vip.Objects, Absent: vip.Absent,
		},
		{
			Name: offsite.Name, RunsOn: inventory.Inventory.RunsEtcd,
			Enabled: func(s *spec.Cluster) bool { return s.Spec.Etcd.BackupUpload != nil },
			Absent:  offsite.Absent,
		},
		{
			Name: scaling.Name, RunsOn: components.OnControlPlanes, Enabled: (*spec.Cluster).Autoscales,
			Unit: autoscaler.Component{}, Stage: AfterNodes,
			Certificates: autoscaler.Certificates, Objects: autoscaler.Objects, Absent: autoscaler.Absent,
		},
	}
}

// Enabled returns the components that a spec turns on.
func Enabled(s *spec.Cluster) []Component {
	return slices.DeleteFunc(All(), func(c Component) bool { return !c.Enabled(s) })
}

// On returns the components that a host runs, and those that it does not run.
func On(s *spec.Cluster, inv inventory.Inventory, h inventory.Host) (on, off []Component) {
	for _, c := range All() {
		if c.Enabled(s) && c.RunsOn(inv, h) {
			on = append(on, c)
		} else {
			off = append(off, c)
		}
	}
	return on, off
}

// Names returns the names of the components of a stage.
func Names(stage Stage) []string {
	var out []string
	for _, c := range All() {
		if c.Stage == stage {
			out = append(out, c.Name)
		}
	}
	return out
}

// Certificates returns the certificates that components need on a host.
func Certificates(of []Component, h inventory.Host) []pki.Request {
	var out []pki.Request
	for _, c := range of {
		if c.Certificates != nil {
			out = append(out, c.Certificates(h)...)
		}
	}
	return out
}
