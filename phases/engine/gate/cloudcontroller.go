package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/cloudcontroller"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// InitialisedGates: the cloud controller has told the node where its machine is, and taken off the taint
// that keeps pods away until then. Without it nothing that follows would run.
func InitialisedGates(e *engine.Env, h inventory.Host) []health.Condition {
	if p := e.Cluster.Spec.Spec.Provider; !p.CloudControlled() || p.CloudControllerAddon() != "" { // See InitializedByAddon.
		return nil
	}
	return []health.Condition{{
		Name: "node initialized by the cloud controller", Host: h.Name, Timeout: nodeTimeout, Explain: func(ctx context.Context) string { return explainCloudController(ctx, e) },
		Remedy: func(context.Context) remedy.Steps {
			if e.Cluster.Spec.Spec.Provider.OwnCloudController() {
				return nil
			}
			return remedy.Do("check that its pods are running").Run("clusterctl", "kubectl", e.Cluster.Spec.Path, "--", "get", "pods", "--all-namespaces")
		},
		Check: func(ctx context.Context) error {
			n, err := e.Node(ctx, h.Name)
			if err != nil {
				return err
			}
			return Initialised(n)
		},
	}}
}

func Initialised(n *corev1.Node) error {
	if slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == cloudcontroller.Uninitialised }) {
		return errors.New("the node still has the taint " + cloudcontroller.Uninitialised)
	}
	return nil
}

// explainCloudController gives the last lines of the controller that leads, or says whose it is.
func explainCloudController(ctx context.Context, e *engine.Env) string {
	if !e.Cluster.Spec.Spec.Provider.OwnCloudController() {
		return "this cluster uses a custom cloud controller"
	}
	name, err := cloudLeader(ctx, e)
	if apierrors.IsNotFound(err) || errors.Is(err, errNoCloudLeader) {
		return cloudcontroller.AWSName + " should remove the taint, but has no elected leader"
	}
	if err != nil {
		return fmt.Sprintf("%s should remove the taint, and its log cannot be read: %v", cloudcontroller.AWSName, err)
	}
	return e.LastLines(name, cloudcontroller.AWSName)(ctx)
}

var errNoCloudLeader = errors.New("no leader is elected")

// cloudLeader is the control plane whose cloud controller leads. Who leads is written down as the host's
// name and what makes it unique.
func cloudLeader(ctx context.Context, e *engine.Env) (string, error) {
	held, err := e.Kube.CoordinationV1().Leases(metav1.NamespaceSystem).Get(ctx, cloudcontroller.Lease, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	holder := ""
	if held.Spec.HolderIdentity != nil {
		holder, _, _ = strings.Cut(*held.Spec.HolderIdentity, "_")
	}
	for _, h := range e.Cluster.Planes() {
		if h.Name == holder {
			return h.Name, nil
		}
	}
	if holder == "" {
		return "", errNoCloudLeader
	}
	return "", fmt.Errorf("the controller runs on %s, which is unreachable", holder)
}
