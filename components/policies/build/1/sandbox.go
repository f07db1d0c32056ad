package main

import (
	"context"
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"github.com/fsnotify/fsnotify"
	"k8s.io/klog/v2"
)

// sandboxes is the directory where the container runtime notes which addresses each pod of this host has got
// (containernetworking/cni, libcni/api.go, cacheAdd). The API has them up to a second later, when the pod may run
// already; but pods "will be isolated before they are started" (kubernetes.io, "Network Policies", "Pod lifecycle").
type sandboxes string

// addresses returns those of each pod, by namespace/name.
func (s sandboxes) addresses() map[string][]string {
	out := map[string][]string{}
	files, _ := filepath.Glob(string(s) + "/*-eth0")
	for _, file := range files {
		var sandbox struct {
			CNIArgs [][2]string
			Result  struct {
				IPs []struct{ Address netip.Prefix }
			}
		}
		if text, err := os.ReadFile(file); err != nil || json.Unmarshal(text, &sandbox) != nil {
			continue // it is just being written or deleted
		}
		args := map[string]string{}
		for _, a := range sandbox.CNIArgs {
			args[a[0]] = a[1]
		}
		pod := args["K8S_POD_NAMESPACE"] + "/" + args["K8S_POD_NAME"]
		for _, ip := range sandbox.Result.IPs {
			out[pod] = append(out[pod], ip.Address.Addr().String())
		}
	}
	return out
}

// watch calls added for each new pod until ctx ends.
func (s sandboxes) watch(ctx context.Context, added func()) {
	w, err := fsnotify.NewWatcher()
	if err == nil {
		defer w.Close()
		os.MkdirAll(string(s), 0o700)
		err = w.Add(string(s))
	}
	for err == nil {
		select {
		case <-ctx.Done():
			return
		case err = <-w.Errors:
		case event := <-w.Events:
			if event.Has(fsnotify.Write) && strings.HasSuffix(event.Name, "-eth0") {
				added()
			}
		}
	}
	klog.ErrorS(err, "Cannot watch the CNI results directory for new pods; NetworkPolicies may apply to new pods with a delay", "directory", string(s))
}
