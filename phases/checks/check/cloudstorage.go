package check

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/components/csi"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// cloudVolumes refuses to remove the built-in CSI driver while it has volumes, which could then be neither mounted nor
// deleted.
func cloudVolumes(ctx context.Context, in Input) []finding.Finding {
	for s := range engine.Each(in.Planned) {
		gone, ok := s.Want.(resource.NoObject)
		if driver := csi.DriverOf(gone.Name); ok && driver != "" {
			ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
			defer cancel()
			return volumesOfDriver(ctx, in.Kube, driver)
		}
	}
	return nil
}

func volumesOfDriver(ctx context.Context, api kubernetes.Interface, driver string) []finding.Finding {
	f := finding.Finding{Check: "cloud-volumes", Severity: finding.SeverityError}
	volumes, err := api.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		f.Message = fmt.Sprintf("cannot check whether the CSI driver %s has volumes: %v", driver, err)
		return []finding.Finding{f}
	}
	var names []string
	for _, v := range volumes.Items {
		if v.Spec.CSI != nil && v.Spec.CSI.Driver == driver {
			names = append(names, v.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	f.Message = fmt.Sprintf("cannot remove the CSI driver %s while it has PersistentVolumes: %s", driver, prose.AtMost(5, names))
	f.Remedy = remedy.Do("keep spec.addons.storage: cloud, or delete these volumes and their claims first")
	return []finding.Finding{f}
}
