package survey

import (
	"context"
	"time"

	"clusterctl/components/autoscaler/scaling"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/access"
	"clusterctl/provision/timescale"
)

// scalingTimeout is short, because the hosts are probed only afterwards.
const scalingTimeout = 10 * time.Second

// readScaling returns the autoscaler's record, or nil if the cluster has no autoscaler or the API does not respond.
func readScaling(ctx context.Context, clients *access.Clients) *scaling.Record {
	if c := clients.Cluster; !c.HasAutoscaler() || len(c.Before.Hosts) == 0 {
		return nil
	}
	ctx, cancel := timescale.WithTimeout(ctx, scalingTimeout)
	defer cancel()
	record, err := kube.Scaling(ctx, clients.Kube)
	if err != nil {
		return nil
	}
	return &record
}

// SkipStandby makes the clients leave out the standby hosts. Collect does that by itself.
func SkipStandby(ctx context.Context, clients *access.Clients) {
	if record := readScaling(ctx, clients); record != nil {
		clients.Use(clients.Cluster.WithScaling(record))
	}
}
