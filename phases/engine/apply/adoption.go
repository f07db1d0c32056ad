package apply

import (
	"context"
	_ "embed"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/event"
)

var (
	//go:embed adoption.sh
	handoverScript string
	//go:embed adoptionfiles.sh
	hidingScript string
	//go:embed adoptionimages.sh
	pinningScript string

	adoptionScript = handoverScript + hidingScript + pinningScript
)

// handedBack returns the unit of a handback with the files that it needs to start again.
func handedBack(s plan.Step) reader {
	out := reader{unit: s}
	for _, path := range s.Want.(resource.Handback).Paths {
		out.paths = append(out.paths, keptFile{path, observe.StampName(path)})
	}
	return out
}

// replacesPod reports whether a step starts a unit in place of a static pod.
func replacesPod(s plan.Step) bool { return isUnit(s) && s.Have.Digest == resource.StaticPod }

// ProxyPod adds a node to kubeadm's kube-proxy DaemonSet, or removes it and waits for its pod to end.
func ProxyPod(ctx context.Context, api *kube.Client, want resource.ProxyPod, phase string, to event.Sink) error {
	if err := api.SetProxyPod(ctx, want); err != nil || want.Runs {
		return err
	}
	return health.Wait(ctx, []health.Condition{{
		Name: "kube-proxy pod has stopped", Host: want.Host, Timeout: goneTimeout, Every: 250 * time.Millisecond,
		Check: func(ctx context.Context) error { return api.ProxyPodGone(ctx, want.Host) },
	}}, phase, to)
}
