// Package helm plans, installs, upgrades and uninstalls Helm releases with the Helm SDK.
//
// Helm renders charts, runs hooks and keeps the history. The objects of a release are also in the cluster's inventory,
// so drift repair and the protection of data work as they do for all other objects.
package helm

import (
	"context"
	"log/slog"
	"net/http"
	"sync"

	"helm.sh/helm/v4/pkg/action"
	helmkube "helm.sh/helm/v4/pkg/kube"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"clusterctl/phases/clients/kube"
)

// connection gives the SDK access to the cluster without reading the user's kubeconfig.
type connection struct {
	config    *rest.Config
	discovery discovery.CachedDiscoveryInterface
}

// connect returns a connection that stops working when ctx ends. The SDK would continue to apply objects in the
// background, also after the cluster lock is lost.
func connect(ctx context.Context, api *kube.Client) (connection, error) {
	base := api.RESTConfig()
	transport, err := rest.TransportFor(base) // shared, because the SDK creates a client for each object
	if err != nil {
		return connection{}, err
	}
	config := &rest.Config{
		Host: base.Host, Transport: cancelable{ctx, transport}, QPS: base.QPS, Burst: base.Burst, Timeout: base.Timeout,
		UserAgent: kube.UserAgent(ctx), WarningHandler: base.WarningHandler,
	}
	return connection{config, memory.NewMemCacheClient(api.Discovery())}, nil
}

func (c connection) ToRESTConfig() (*rest.Config, error) { return rest.CopyConfig(c.config), nil }

func (c connection) ToDiscoveryClient() (discovery.CachedDiscoveryInterface, error) {
	return c.discovery, nil
}

func (c connection) ToRESTMapper() (meta.RESTMapper, error) {
	return restmapper.NewDeferredDiscoveryRESTMapper(c.discovery), nil
}

func (connection) ToRawKubeConfigLoader() clientcmd.ClientConfig {
	return clientcmd.NewDefaultClientConfig(*clientcmdapi.NewConfig(), &clientcmd.ConfigOverrides{})
}

type cancelable struct {
	ctx  context.Context
	next http.RoundTripper
}

func (c cancelable) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := c.ctx.Err(); err != nil {
		return nil, err
	}
	return c.next.RoundTrip(r)
}

// setFieldManager replaces the SDK's default, which is the file name of the running binary.
var setFieldManager = sync.OnceFunc(func() { helmkube.ManagedFieldsManager = kube.HelmManager })

// configure returns the configuration for an action that changes the cluster through client.
func configure(client *inventoryClient) (*action.Configuration, error) {
	setFieldManager()
	conn, err := connect(client.ctx, client.API)
	if err != nil {
		return nil, err
	}
	config := action.NewConfiguration(action.ConfigurationSetLogger(slog.DiscardHandler)) // its log may quote secrets
	if err := config.Init(conn, client.release.Namespace, "secret"); err != nil {
		return nil, err
	}
	client.Client = helmkube.New(conn)
	client.Namespace = client.release.Namespace
	client.SetLogger(slog.DiscardHandler)
	config.KubeClient, config.Releases = client, store(client.API, client.release.Namespace)
	return config, nil
}
