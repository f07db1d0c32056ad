package kube

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/cert"
	"k8s.io/utils/ptr"
)

const (
	// trustName is the object of each namespace with the authorities that its pods trust
	// (kubernetes, pkg/controller/certificates/rootcacertpublisher).
	trustName = "kube-root-ca.crt"
	trustKey  = "ca.crt"
	// TrustLag is how long a node may give a new pod the object as it was.
	TrustLag = 10 * time.Second
	// restartedAnnotation has a workload's controller replace its pods, as "kubectl rollout restart" does.
	restartedAnnotation = "kubectl.kubernetes.io/restartedAt"
	// extensionTrustName is the object in kube-system with the authorities that extension API servers trust
	// (apiserver, DelegatingAuthenticationOptions).
	extensionTrustName = "extension-apiserver-authentication"
)

// Workload is what owns pods, or a pod that nobody replaces.
type Workload struct{ Kind, Namespace, Name string }

func (w Workload) String() string {
	return strings.ToLower(w.Kind) + " " + w.Namespace + "/" + w.Name
}

// Distrusting returns the workloads with pods that began before their namespace had these authorities, or before a moment:
// programs may read them only when they start. It is an error when a namespace does not have them yet.
func (c *Client) Distrusting(ctx context.Context, authorities []byte, moment time.Time) (out []Workload, err error) {
	published, err := c.RootCAs(ctx, metav1.NamespaceAll, authorities)
	if err != nil {
		return nil, err
	}
	for _, namespace := range slices.Sorted(maps.Keys(published)) {
		if published[namespace].Outdated {
			return nil, fmt.Errorf("pods in namespace %s have not received the new CA yet", namespace)
		}
	}
	seen := map[Workload]bool{}
	err = c.EachDistrusting(ctx, authorities, moment, func(w Workload, _ *corev1.Pod) {
		if !seen[w] {
			seen[w], out = true, append(out, w)
		}
	})
	return out, err
}

// EachDistrusting calls visit for each pod that makes its workload a result of Distrusting. If a namespace lacks the CAs,
// so do all of its pods. Without namespaces, it reads all.
func (c *Client) EachDistrusting(ctx context.Context, authorities []byte, moment time.Time, visit func(Workload, *corev1.Pod), namespaces ...string) error {
	down, err := SilentNodes(ctx, c)
	if err != nil {
		return err
	}
	if len(namespaces) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}
	for _, namespace := range namespaces {
		published, err := c.RootCAs(ctx, namespace, authorities)
		if err != nil {
			return err
		}
		owners, err := c.replicaSetOwners(ctx, namespace)
		if err != nil {
			return err
		}
		err = EachPod(ctx, c, namespace, metav1.ListOptions{FieldSelector: "status.phase=Running"}, func(p *corev1.Pod) {
			late := published[p.Namespace].Since
			if moment.After(late) {
				late = moment
			}
			old := published[p.Namespace].Outdated || BeganBefore(p, late.Add(TrustLag))
			if old && readsTrust(*p) && !down[p.Spec.NodeName] {
				visit(workloadOf(*p, owners), p)
			}
		})
		if err != nil {
			return fmt.Errorf("cannot list pods: %w", err)
		}
	}
	return nil
}

// Restartable reports whether RestartPods can restart the workload.
func (w Workload) Restartable() bool {
	return w.Kind == "Deployment" || w.Kind == "DaemonSet" || w.Kind == "StatefulSet"
}

// RootCA is the state of a namespace's ConfigMap kube-root-ca.crt.
type RootCA struct {
	Since     time.Time // of its last change
	Outdated  bool      // it has other CAs than the cluster
	Immutable bool      // Kubernetes cannot update it
}

// RootCAs compares the ConfigMap of a namespace, or those of all namespaces, with the cluster's CAs.
func (c *Client) RootCAs(ctx context.Context, namespace string, authorities []byte) (map[string]RootCA, error) {
	list, err := c.CoreV1().ConfigMaps(namespace).List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + trustName})
	if err != nil {
		return nil, fmt.Errorf("cannot list root CA ConfigMaps: %w", err)
	}
	out := map[string]RootCA{}
	for _, m := range list.Items {
		ca := RootCA{
			Since:     m.CreationTimestamp.Time,
			Outdated:  !bytes.Equal(bytes.TrimSpace([]byte(m.Data[trustKey])), bytes.TrimSpace(authorities)),
			Immutable: ptr.Deref(m.Immutable, false),
		}
		for _, f := range m.ManagedFields {
			if f.Time != nil && f.Time.After(ca.Since) {
				ca.Since = f.Time.Time
			}
		}
		out[m.Namespace] = ca
	}
	return out, nil
}

// ExtensionsTrust has extension API servers trust these authorities and no others, as PEM: those that sign for clients, and
// those that sign for API servers which pass requests on. API servers add theirs by themselves, but for those that have
// ended, and take none out (kubernetes, clusterauthenticationtrust). It is an error until that was seen to be so; then
// ask again.
func (c *Client) ExtensionsTrust(ctx context.Context, clients, proxies []byte, now time.Time) error {
	told, err := c.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, extensionTrustName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil // they trust nobody until an API server has made it
	}
	if err != nil {
		return fmt.Errorf("cannot read ConfigMap kube-system/%s: %w", extensionTrustName, err)
	}
	former := false
	for key, authorities := range map[string][]byte{"client-ca-file": clients, "requestheader-client-ca-file": proxies} {
		trusted, err := cert.ParseCertsPEM(authorities)
		if err != nil {
			return err
		}
		have, _ := cert.ParseCertsPEM([]byte(told.Data[key])) // what cannot be read is added again
		if slices.ContainsFunc(trusted, func(t *x509.Certificate) bool { return now.Before(t.NotAfter) && !slices.ContainsFunc(have, t.Equal) }) {
			return fmt.Errorf("kube-apiserver has not added the new CA to ConfigMap kube-system/%s yet", extensionTrustName)
		}
		kept := slices.DeleteFunc(slices.Clone(have), func(h *x509.Certificate) bool { return !slices.ContainsFunc(trusted, h.Equal) })
		if len(kept) < len(have) {
			text, err := cert.EncodeCertificates(kept...)
			if err != nil {
				return err
			}
			former, told.Data[key] = true, string(text)
		}
	}
	if !former {
		return nil
	}
	if _, err := c.CoreV1().ConfigMaps(metav1.NamespaceSystem).Update(ctx, told, metav1.UpdateOptions{FieldManager: FieldManager}); err != nil {
		return fmt.Errorf("cannot remove the previous CA from ConfigMap kube-system/%s: %w", extensionTrustName, err)
	}
	return fmt.Errorf("ConfigMap kube-system/%s still contained the previous CA", extensionTrustName)
}

// readsTrust reports whether a pod is given the object, as all are that may ask the API.
func readsTrust(p corev1.Pod) bool {
	return slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool {
		return v.Projected != nil && slices.ContainsFunc(v.Projected.Sources, func(s corev1.VolumeProjection) bool {
			return s.ConfigMap != nil && s.ConfigMap.Name == trustName
		})
	})
}

// BeganBefore reports whether a running container of a pod started before a time.
func BeganBefore(p *corev1.Pod, at time.Time) bool {
	return slices.ContainsFunc(p.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool {
		return s.State.Running != nil && s.State.Running.StartedAt.Time.Before(at)
	})
}

// replicaSetOwners returns the controller of each ReplicaSet, by the ReplicaSet's UID.
func (c *Client) replicaSetOwners(ctx context.Context, namespace string) (map[types.UID]*metav1.OwnerReference, error) {
	out := map[types.UID]*metav1.OwnerReference{}
	err := Each(ctx, c.AppsV1().ReplicaSets(namespace).List, metav1.ListOptions{}, func(s *appsv1.ReplicaSet) { out[s.UID] = metav1.GetControllerOf(s) })
	if err != nil {
		return nil, fmt.Errorf("cannot list ReplicaSets: %w", err)
	}
	return out, nil
}

func workloadOf(p corev1.Pod, replicaSetOwners map[types.UID]*metav1.OwnerReference) Workload {
	owner := metav1.GetControllerOf(&p)
	if owner == nil {
		return Workload{"Pod", p.Namespace, p.Name}
	}
	owner = cmp.Or(replicaSetOwners[owner.UID], owner)
	return Workload{owner.Kind, p.Namespace, owner.Name}
}

// RestartPods has a workload's controller replace its pods in the way that its own strategy says. It reports whether the
// workload is of a kind that does.
func (c *Client) RestartPods(ctx context.Context, w Workload, now time.Time) (bool, error) {
	template := map[string]any{"metadata": map[string]any{"annotations": map[string]string{restartedAnnotation: now.Format(time.RFC3339)}}}
	patch, err := json.Marshal(map[string]any{"spec": map[string]any{"template": template}})
	if err != nil {
		return false, err
	}
	options := metav1.PatchOptions{FieldManager: FieldManager}
	switch w.Kind {
	case "Deployment":
		_, err = c.AppsV1().Deployments(w.Namespace).Patch(ctx, w.Name, types.StrategicMergePatchType, patch, options)
	case "DaemonSet":
		_, err = c.AppsV1().DaemonSets(w.Namespace).Patch(ctx, w.Name, types.StrategicMergePatchType, patch, options)
	case "StatefulSet":
		_, err = c.AppsV1().StatefulSets(w.Namespace).Patch(ctx, w.Name, types.StrategicMergePatchType, patch, options)
	default:
		return false, nil
	}
	if err != nil {
		return true, fmt.Errorf("cannot restart the pods of %v: %w", w, err)
	}
	return true, nil
}
