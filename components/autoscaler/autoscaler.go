// Package autoscaler configures Karpenter with the provider that starts and stops standby hosts.
package autoscaler

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	quantity "k8s.io/apimachinery/pkg/api/resource"

	"clusterctl/components"
	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

const (
	user           = "clusterctl:autoscaler"
	linkPath       = components.LinkDir + "/" + scaling.Name
	kubeconfigPath = scaling.KubeconfigPath
	passwordPath   = components.KubernetesDir + "/autoscaler-password"
	caPath         = components.KubernetesDir + "/autoscaler-ca.crt"
)

// Component runs on every control-plane host of a cluster with autoscaled hosts.
type Component struct{}

// Name returns the unit name without suffix.
func (Component) Name() string { return scaling.Name }

// Resources returns the binary, its configuration and credentials, and the unit.
func (Component) Resources(n components.Node) ([]resource.Resource, error) {
	host := n.Host.Name
	binary, err := n.Program(scaling.Name, "autoscaler", scaling.Name)
	if err != nil {
		return nil, err
	}
	login, err := n.Login(pki.Autoscaler, components.BalancedAPI(), kubeconfigPath)
	if err != nil {
		return nil, err
	}
	settings := Config(n.Spec, n.Inventory)
	if settings.Local != nil {
		settings.Local.Endpoint = strings.Replace(settings.Local.Endpoint, "//", "//autoscaler:"+powerToken(n.Secrets)+"@", 1)
	}
	config, err := components.JSON(host, scaling.ConfigPath, settings)
	if err != nil {
		return nil, err
	}
	cas, env := environment(n)
	reads := slices.Concat([]resource.Resource{binary, components.Secret(host, config.Path, config.Content)}, login, cas)
	service, view := components.Service{
		Name: scaling.Name, Description: "Autoscaler for standby hosts", Type: "notify",
		After: []string{"network-online.target", "kube-apiserver.service", "clusterctl-balancer.service"}, Wants: []string{"network-online.target"},
		Args: []string{binary.Path, "--kubeconfig=" + kubeconfigPath}, Web: n.Spec.Spec.Provider.Cloud() != nil, Environment: env,
		Confined: true, Hidden: []string{components.ClusterCAKeyPath, components.ServiceKeyPath, components.EtcdClientPath, components.PKIDir + "/etcd", components.EtcdDataDir},
	}.On(n).Isolated(n, isolation(n, binary.Version, reads))
	reads = append(reads, view...)
	unit, err := service.Resources(host, reads...)
	others := []resource.Resource{resource.Link{Host: host, Path: linkPath, Target: binary.Path}}
	if v := n.Spec.Spec.Provider.VSphere; v != nil && v.AutoscalerCredentials != nil {
		if password, known := n.Texts[v.AutoscalerCredentials.Password()]; known { // Otherwise, the host keeps its copy.
			others = append(others, components.Secret(host, passwordPath, password))
		}
	}
	return slices.Concat(reads, others, unit), err
}

// HostSecrets returns the autoscaler's password for vSphere, if the spec has one.
func HostSecrets(s *spec.Cluster) []components.HostSecret {
	v := s.Spec.Provider.VSphere
	if v == nil || v.AutoscalerCredentials == nil || !s.Autoscales() {
		return nil
	}
	return []components.HostSecret{{Field: "spec.provider.vsphere.autoscalerCredentials", From: v.AutoscalerCredentials.Password(),
		Path: passwordPath, On: components.OnControlPlanes, Without: "start and stop standby hosts"}}
}

// powerToken returns the password for the power service of the local provider. It changes with the service account key.
func powerToken(s *pki.Secrets) string {
	mac := hmac.New(sha256.New, s.ServiceAccount().KeyPEM.Reveal())
	mac.Write([]byte("local power service"))
	return hex.EncodeToString(mac.Sum(nil))
}

// StartCommand returns the command that starts a host from a control-plane host. It does not need the Kubernetes API.
func StartCommand(from components.Node, host string) []string {
	_, env := environment(from)
	return slices.Concat([]string{"env"}, env, []string{linkPath, "--start=" + host})
}

// environment returns the CAs and the proxy for the cloud's API.
func environment(n components.Node) ([]resource.Resource, []string) {
	p := n.Spec.Spec.Provider
	if p.Cloud() == nil {
		return nil, nil
	}
	ca := ec2Endpoint(p.AWS).CAPath
	if p.VSphere != nil {
		ca = p.VSphere.CAPath
	}
	files, trust := n.ExtraCAs(caPath, ca)
	return files, append(n.CloudAPIEnvironment(), trust...)
}

func ec2Endpoint(a *spec.AWS) spec.AWSEndpoint {
	if a != nil {
		for _, e := range a.CloudController.Endpoints {
			if e.Service == "ec2" {
				return e
			}
		}
	}
	return spec.AWSEndpoint{}
}

// Config returns the autoscaler's configuration.
func Config(s *spec.Cluster, inv inventory.Inventory) (c scaling.Config) {
	for _, a := range s.AutoscaledHosts() {
		h, _ := inv.Get(a.Name)
		c.Machines = append(c.Machines, scaling.Machine{
			Name: a.Name, ProviderID: h.Place.ProviderID, Kubelet: netip.AddrPortFrom(h.Address, components.KubeletPort),
			ScaleDownAfter: a.ScaleDownAfter, StartTimeout: a.StartTimeout, Start: a.Power.Start, Stop: a.Power.Stop,
			Devices: devices(s.Spec.Provider.Pool(a.Pool).Accelerators), StartupTaints: startupTaints(s),
		})
	}
	for _, w := range s.Spec.UpgradePolicy.WaitForPods {
		c.WaitForPods = append(c.WaitForPods, scaling.PodSelector{Namespace: w.Namespace, Selector: w.Selector})
	}
	switch p := s.Spec.Provider; {
	case p.AWS != nil:
		c.AWS = &scaling.AWS{Region: p.AWS.Region, Endpoint: ec2Endpoint(p.AWS).URL}
	case p.GCP != nil:
		c.GCP = &scaling.GCP{Endpoint: "https://compute.googleapis.com"}
	case p.VSphere != nil && p.VSphere.AutoscalerCredentials != nil:
		c.VSphere = &scaling.VSphere{Server: p.VSphere.Server, Insecure: p.VSphere.AllowUnverifiedTLS, Username: p.VSphere.AutoscalerCredentials.Username, PasswordFile: passwordPath}
	case p.Local != nil:
		c.Local = &scaling.Local{Endpoint: "http://" + p.Local.PowerService().String()}
	}
	return c
}

// devices returns the resources under which the vendors' device plugins offer GPUs.
func devices(gpus []spec.Accelerator) corev1.ResourceList {
	out := corev1.ResourceList{}
	for _, gpu := range gpus {
		if vendor, _, _ := strings.Cut(gpu.Type, "-"); vendor == "nvidia" || vendor == "amd" {
			out[corev1.ResourceName(vendor+".com/gpu")] = *quantity.NewQuantity(int64(gpu.Count), quantity.DecimalSI)
		}
	}
	return out
}

func startupTaints(s *spec.Cluster) []corev1.Taint {
	if s.Spec.Network.CNI != "cilium" {
		return nil
	}
	return []corev1.Taint{{Key: "node.cilium.io/agent-not-ready", Effect: corev1.TaintEffectNoSchedule}}
}

// Absent returns what must be gone from a control-plane host after autoscaling is removed from the spec.
func Absent(host string) []resource.Resource {
	return absent(host, scaling.Name+".service", append(components.ViewUnitPaths(scaling.Name),
		linkPath, scaling.ConfigPath, kubeconfigPath, passwordPath, caPath, components.Certificates[pki.Autoscaler].Path)...)
}

func absent(host, unit string, files ...string) []resource.Resource {
	out := []resource.Resource{resource.NoUnit{Host: host, Name: unit}}
	for _, path := range append(files, components.UnitDir+"/"+unit) {
		out = append(out, resource.NoFile{Host: host, Path: path})
	}
	return out
}

// Certificates returns the client certificate of a host's autoscaler.
func Certificates(h inventory.Host) []pki.Request {
	return []pki.Request{{Host: h.Name, Name: pki.Autoscaler, CA: pki.ClusterCA, Usage: pki.Client, CommonName: user, Readers: []string{scaling.Name}}}
}
