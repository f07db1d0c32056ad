// Command gce is a cloud controller manager made of k8s.io/cloud-provider and Google's provider code. The Go proxy does
// not serve the module of Google's own binary.
//
// The value of GCE_CONFIG is appended to the configuration file, to name a simulator instead of the metadata server.
package main

import (
	"context"
	"errors"
	"log"
	"maps"
	"os"
	"strings"

	"k8s.io/apimachinery/pkg/util/wait"
	cloudprovider "k8s.io/cloud-provider"
	_ "k8s.io/cloud-provider-gcp/providers/gce"
	"k8s.io/cloud-provider/app"
	"k8s.io/cloud-provider/app/config"
	"k8s.io/cloud-provider/names"
	"k8s.io/cloud-provider/options"
	"k8s.io/component-base/cli"
	"k8s.io/component-base/cli/flag"
	controllermanager "k8s.io/controller-manager/app"
	"k8s.io/controller-manager/controller"
)

func newCloud(c *config.CompletedConfig) cloudprovider.Interface {
	settings := c.ComponentConfig.KubeCloudShared.CloudProvider
	text, err := os.ReadFile(settings.CloudConfigFile)
	if err != nil {
		log.Fatal(err)
	}
	cloud, err := cloudprovider.GetCloudProvider(settings.Name, strings.NewReader(string(text)+os.Getenv("GCE_CONFIG")))
	if err != nil {
		log.Fatal(err)
	}
	return cloud
}

// nodeIPAM replaces the controller that Google's binary adds, which fails unless it assigns the pod ranges.
func nodeIPAM(app.ControllerInitContext, *config.CompletedConfig, cloudprovider.Interface) app.InitFunc {
	return func(context.Context, controllermanager.ControllerContext) (controller.Interface, bool, error) {
		return nil, false, errors.New("node-ipam-controller is enabled")
	}
}

func main() {
	o, err := options.NewCloudControllerManagerOptions()
	if err != nil {
		log.Fatal(err)
	}
	controllers := maps.Clone(app.DefaultInitFuncConstructors)
	controllers["node-ipam-controller"] = app.ControllerInitFuncConstructor{Constructor: nodeIPAM}
	os.Exit(cli.Run(app.NewCloudControllerManagerCommand(o, newCloud, controllers, names.CCMControllerAliases(), flag.NamedFlagSets{}, wait.NeverStop)))
}
