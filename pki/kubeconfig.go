package pki

import (
	clientcmd "k8s.io/client-go/tools/clientcmd/api/v1"
	"sigs.k8s.io/yaml"
)

// APIEndpoint is where an API server is reached.
type APIEndpoint struct {
	Host string // control plane; empty for an address in front of all
	URL  string // https://192.0.2.1:6443

	ServerName string // that the server's certificate must have; empty: the host of URL
}

// Kubeconfig gives a kubeconfig file with everything embedded, so that it can be moved and is
// replaced as a whole. It holds the leaf's private key. There is a context for each endpoint;
// the first is current. With several, a person whose control plane is unreachable chooses another with
// kubectl --context.
func Kubeconfig(cluster string, endpoints []APIEndpoint, caPEM []byte, leaf Leaf) []byte {
	return kubeconfig(cluster, endpoints, caPEM, leaf.Name, clientcmd.AuthInfo{
		ClientCertificateData: leaf.CertPEM, ClientKeyData: leaf.KeyPEM.Reveal(),
	})
}

// KubeconfigOf gives one for a program on a host, whose certificate and key are in the file at path. A program reads
// them again when the file has changed (client-go, transport/cert_rotation.go: within 5 minutes).
func KubeconfigOf(user, path, cluster string, server APIEndpoint, caPEM []byte) []byte {
	return kubeconfig(cluster, []APIEndpoint{server}, caPEM, user, clientcmd.AuthInfo{ClientCertificate: path, ClientKey: path})
}

// KubeconfigWithLogin gives one without any key: whoever uses it is asked by a command who they are, such as "kubectl
// oidc-login get-token" (client-go credential plugins, client.authentication.k8s.io/v1).
func KubeconfigWithLogin(cluster string, endpoints []APIEndpoint, caPEM []byte, command []string) []byte {
	return kubeconfig(cluster, endpoints, caPEM, "login", clientcmd.AuthInfo{Exec: &clientcmd.ExecConfig{
		APIVersion: "client.authentication.k8s.io/v1", InteractiveMode: clientcmd.IfAvailableExecInteractiveMode,
		Command: command[0], Args: command[1:],
	}})
}

func kubeconfig(cluster string, endpoints []APIEndpoint, caPEM []byte, user string, login clientcmd.AuthInfo) []byte {
	config := clientcmd.Config{
		APIVersion: "v1",
		Kind:       "Config",
		AuthInfos:  []clientcmd.NamedAuthInfo{{Name: user, AuthInfo: login}},
	}
	for i, e := range endpoints {
		name := cluster
		if i > 0 {
			name = e.Host
		}
		context := user + "@" + name
		config.Clusters = append(config.Clusters, clientcmd.NamedCluster{
			Name: name, Cluster: clientcmd.Cluster{Server: e.URL, TLSServerName: e.ServerName, CertificateAuthorityData: caPEM},
		})
		config.Contexts = append(config.Contexts, clientcmd.NamedContext{
			Name: context, Context: clientcmd.Context{Cluster: name, AuthInfo: user},
		})
		if i == 0 {
			config.CurrentContext = context
		}
	}
	data, err := yaml.Marshal(config)
	if err != nil {
		panic("kubeconfig of plain strings and bytes did not marshal: " + err.Error()) // cannot happen
	}
	return data
}
