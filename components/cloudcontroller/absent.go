package cloudcontroller

import (
	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/pki"
)

// AWSAbsent returns what must be gone from a host after the spec turns the AWS cloud controller off.
func AWSAbsent(host string) []resource.Resource {
	return []resource.Resource{
		resource.NoUnit{Host: host, Name: AWSName + ".service"},
		resource.NoFile{Host: host, Path: components.UnitDir + "/" + AWSName + ".service"},
		resource.NoFile{Host: host, Path: awsKubeconfig},
		resource.NoFile{Host: host, Path: awsConfigPath},
		resource.NoFile{Host: host, Path: components.Certificates[pki.CloudController].Path},
		resource.NoFile{Host: host, Path: components.Certificates[pki.CloudControllerServing].Path},
	}
}
