// Command testcloud runs Kubernetes' cloud node controller for an imaginary cloud. Like a cloud without a private
// network, it reports each node's address as an ExternalIP. The variable REGION stands in for credentials.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	cloudprovider "k8s.io/cloud-provider"
	cloudapi "k8s.io/cloud-provider/api"
	"k8s.io/cloud-provider/controllers/node"
	"k8s.io/component-base/metrics/prometheus/controllers"
)

func main() {
	if err := run(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	config, err := rest.InClusterConfig()
	if err != nil {
		return err
	}
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	factory := informers.NewSharedInformerFactory(client, 0)
	controller, err := node.NewCloudNodeController(factory.Core().V1().Nodes(), client, cloud{region: os.Getenv("REGION")}, 5*time.Second, 1, 1)
	if err != nil {
		return err
	}
	factory.Start(ctx.Done())
	controller.RunWithContext(ctx, controllers.NewControllerManagerMetrics("testcloud"))
	return nil
}

// cloud has the methods that the node controller calls.
type cloud struct {
	cloudprovider.Interface
	region string
}

func (cloud) ProviderName() string                                         { return "testcloud" }
func (cloud) Instances() (cloudprovider.Instances, bool)                   { return nil, false }
func (c cloud) InstancesV2() (cloudprovider.InstancesV2, bool)             { return c, true }
func (cloud) InstanceExists(context.Context, *corev1.Node) (bool, error)   { return true, nil }
func (cloud) InstanceShutdown(context.Context, *corev1.Node) (bool, error) { return false, nil }

func (c cloud) InstanceMetadata(_ context.Context, n *corev1.Node) (*cloudprovider.InstanceMetadata, error) {
	return &cloudprovider.InstanceMetadata{
		ProviderID: "testcloud://" + n.Name,
		Region:     c.region,
		NodeAddresses: []corev1.NodeAddress{
			{Type: corev1.NodeHostName, Address: n.Name},
			{Type: corev1.NodeExternalIP, Address: n.Annotations[cloudapi.AnnotationAlphaProvidedIPAddr]},
		},
	}, nil
}
