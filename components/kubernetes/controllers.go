package kubernetes

import (
	"bytes"
	"strconv"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/pki"
)

// ControllerManager is kube-controller-manager on a control plane, bound to its own host's API
// server.
type ControllerManager struct{}

// Name is the unit's name without suffix.
func (ControllerManager) Name() string { return "kube-controller-manager" }

const (
	controllerManagerConf  = components.KubernetesDir + "/controller-manager.conf"
	schedulerConf          = components.KubernetesDir + "/scheduler.conf"
	leaderElectionDuration = "15s"
)

// Resources gives kubeconfig, certificates and the unit.
func (c ControllerManager) Resources(n components.Node) ([]resource.Resource, error) {
	host := n.Host.Name
	reads, err := controllerCredentials(n, pki.ControllerManager, pki.ControllerManagerServing, controllerManagerConf)
	if err != nil {
		return nil, err
	}
	reads = append(reads, components.Secret(host, components.ServiceKeyPath, n.Secrets.ServiceAccount().KeyPEM.Reveal()))
	if path := rootPath(n); path != components.ClusterCAPath {
		reads = append(reads, components.Public(host, path, n.Secrets.Chains(pki.ClusterCA)))
	}
	if signer := n.Secrets.Signer(pki.ClusterCA); !signer.Remote() {
		reads = append(reads, components.Secret(host, components.ClusterCAKeyPath, signer.KeyPEM.Reveal()))
		if path := signingCertPath(n); path != components.ClusterCAPath {
			reads = append(reads, components.Public(host, path, signer.Alone()))
		}
	}
	unit, err := service(n, c.Name(), "exec", ControllerManagerArgs(n), []string{"kube-apiserver.service"}, reads)
	return append(reads, unit...), err
}

// controllerCredentials returns the kubeconfig, the certificates and the CAs of a controller manager or scheduler.
func controllerCredentials(n components.Node, client, server, kubeconfig string) ([]resource.Resource, error) {
	login, err := n.Login(client, components.LocalAPI(), kubeconfig)
	if err != nil {
		return nil, err
	}
	serving, err := n.LeafFile(server)
	return append(login, serving, components.Public(n.Host.Name, components.ClusterCAPath, n.Secrets.Trusted(pki.ClusterCA)), n.FrontProxyCA()), err
}

// rootPath is the file of the authorities that pods are given: one of its own where there are others above them.
func rootPath(n components.Node) string {
	if bytes.Equal(n.Secrets.Trusted(pki.ClusterCA), n.Secrets.Chains(pki.ClusterCA)) {
		return components.ClusterCAPath
	}
	return ChainsPath
}

// ChainsPath has the cluster CA with its issuers, if it is an intermediate CA.
const ChainsPath = components.PKIDir + "/root-ca.crt"

// signingCertPath is the file of the authority that signs what people ask the API for. Where several are trusted it is one of its
// own: the controller manager refuses a file with more than one certificate (pkg/controller/certificates/signer).
func signingCertPath(n components.Node) string {
	if bytes.Equal(n.Secrets.Trusted(pki.ClusterCA), n.Secrets.Signer(pki.ClusterCA).Alone()) {
		return components.ClusterCAPath
	}
	return components.PKIDir + "/ca-signing.crt"
}

// ControllerManagerArgs is kube-controller-manager's argument vector without the program.
func ControllerManagerArgs(n components.Node) []string {
	net := n.Spec.Spec.Network
	own := map[string]string{
		"kubeconfig":                       controllerManagerConf,
		"authentication-kubeconfig":        controllerManagerConf,
		"authorization-kubeconfig":         controllerManagerConf,
		"bind-address":                     controllerAddress(n),
		"secure-port":                      strconv.Itoa(components.ControllerManagerPort),
		"tls-cert-file":                    components.Certificates[pki.ControllerManagerServing].Path,
		"tls-private-key-file":             components.Certificates[pki.ControllerManagerServing].Path,
		"client-ca-file":                   components.ClusterCAPath,
		"requestheader-client-ca-file":     components.FrontProxyCAPath,
		"root-ca-file":                     rootPath(n),
		"service-account-private-key-file": components.ServiceKeyPath,
		"use-service-account-credentials":  "true",
		"terminated-pod-gc-threshold":      "12500", // its default, which auditors want to see
		"leader-elect":                     "true",
		"leader-elect-lease-duration":      leaderElectionDuration,
		"cluster-name":                     n.Spec.Metadata.Name,
		"allocate-node-cidrs":              "true",
		"cluster-cidr":                     net.PodCIDR,
		"service-cluster-ip-range":         net.ServiceCIDR,
		"profiling":                        "false",
		// The default of 20 a second is spent for seconds when some forty controllers make their
		// service accounts at the first start, and in large clusters all the time; the API server's
		// priority and fairness is what bounds clients.
		"kube-api-qps":   "100",
		"kube-api-burst": "200",
	}
	if net.IsDualStack() { // The flag without a family is refused with two ranges.
		own["node-cidr-mask-size-ipv4"], own["node-cidr-mask-size-ipv6"] = strconv.Itoa(net.NodeMask), strconv.Itoa(net.NodeMaskIPv6)
	} else {
		own["node-cidr-mask-size"] = strconv.Itoa(net.NodeMask)
	}
	if !n.Secrets.Signer(pki.ClusterCA).Remote() {
		own["cluster-signing-cert-file"], own["cluster-signing-key-file"] = signingCertPath(n), components.ClusterCAKeyPath
	}
	scaleLeases(n, own, n.Spec.Spec.Kubernetes.ControllerManagerArgs)
	return components.Flags(emulate(n, own), n.Spec.Spec.Kubernetes.ControllerManagerArgs)
}

// Scheduler is kube-scheduler on a control plane, bound to its own host's API server.
type Scheduler struct{}

// Name is the unit's name without suffix.
func (Scheduler) Name() string { return "kube-scheduler" }

// Resources gives kubeconfig, certificate and the unit.
func (c Scheduler) Resources(n components.Node) ([]resource.Resource, error) {
	reads, err := controllerCredentials(n, pki.Scheduler, pki.SchedulerServing, schedulerConf)
	if err != nil {
		return nil, err
	}
	config, err := schedulerFiles(n)
	if err != nil {
		return nil, err
	}
	reads = append(reads, config...)
	unit, err := service(n, c.Name(), "exec", SchedulerArgs(n), []string{"kube-apiserver.service"}, reads)
	return append(reads, unit...), err
}

// SchedulerArgs is kube-scheduler's argument vector without the program.
func SchedulerArgs(n components.Node) []string {
	own := map[string]string{
		"kubeconfig":                   schedulerConf,
		"authentication-kubeconfig":    schedulerConf,
		"authorization-kubeconfig":     schedulerConf,
		"bind-address":                 controllerAddress(n),
		"secure-port":                  strconv.Itoa(components.SchedulerPort),
		"tls-cert-file":                components.Certificates[pki.SchedulerServing].Path,
		"tls-private-key-file":         components.Certificates[pki.SchedulerServing].Path,
		"client-ca-file":               components.ClusterCAPath,
		"requestheader-client-ca-file": components.FrontProxyCAPath,
		"leader-elect":                 "true",
		"leader-elect-lease-duration":  leaderElectionDuration,
		"profiling":                    "false",
	}
	schedulerConfigArgs(n, own)
	scaleLeases(n, own, n.Spec.Spec.Kubernetes.SchedulerArgs)
	return components.Flags(emulate(n, own), n.Spec.Spec.Kubernetes.SchedulerArgs)
}
