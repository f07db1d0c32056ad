package history

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net/http"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	certutil "k8s.io/client-go/util/cert"

	"clusterctl/provision/host"
)

const volumeHost = "w-2"

// Client connects to a host's API server if it is ready. It signs its certificate with the host's CA, so it needs no state.
func Client(ctx context.Context, h host.Host) (api kubernetes.Interface, disconnect func(), err error) {
	config, err := credentials(ctx, h)
	if err != nil {
		return nil, nil, err
	}
	return connect(ctx, h, config)
}

func credentials(ctx context.Context, h host.Host) (*tls.Config, error) {
	files, err := h.Run(ctx, host.Cmd{Args: []string{"cat", "/etc/kubernetes/pki/ca.crt", "/etc/kubernetes/pki/ca.key"}, Root: true})
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	cas, _ := certutil.ParseCertsPEM(files.Stdout) // Without any, the request fails.
	for _, ca := range cas {
		config.RootCAs.AddCert(ca)
		pair, mismatch := tls.X509KeyPair(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Raw}), files.Stdout)
		if mismatch != nil {
			continue
		}
		leaf := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "tenant", Organization: []string{"system:masters"}}, NotBefore: ca.NotBefore, NotAfter: ca.NotAfter}
		der, err := x509.CreateCertificate(rand.Reader, leaf, ca, ca.PublicKey, pair.PrivateKey)
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: pair.PrivateKey}}
	}
	return config, nil
}

func connect(ctx context.Context, h host.Host, config *tls.Config) (api kubernetes.Interface, disconnect func(), err error) {
	transport := &http.Transport{DialContext: h.Dial, TLSClientConfig: config, ForceAttemptHTTP2: true} // An HTTP/1 server's read deadlines race in bufconn.
	if api, err = kubernetes.NewForConfig(&rest.Config{Host: "https://127.0.0.1:6443", Transport: transport, Timeout: 10 * time.Second, QPS: -1}); err == nil {
		err = api.Discovery().RESTClient().Get().AbsPath("/readyz").Do(ctx).Error()
	}
	return api, transport.CloseIdleConnections, err
}

// Deploy creates a Deployment whose budget requires half of its replicas.
func Deploy(ctx context.Context, api kubernetes.Interface, namespace, image string, replicas int32) error {
	d := Deployment("web", image, replicas)
	_, err := api.AppsV1().Deployments(namespace).Create(ctx, d, metav1.CreateOptions{})
	if err == nil {
		budget := policyv1.PodDisruptionBudgetSpec{Selector: d.Spec.Selector, MinAvailable: new(intstr.FromInt32(replicas / 2))}
		_, err = api.PolicyV1().PodDisruptionBudgets(namespace).Create(ctx, &policyv1.PodDisruptionBudget{ObjectMeta: d.ObjectMeta, Spec: budget}, metav1.CreateOptions{})
	}
	return err
}

// SingleReplica is the tenant's Deployment of one replica. No eviction may take it down while another node has room.
const SingleReplica = "solo"

// Deployment returns a Deployment whose pods have the label app=NAME.
func Deployment(name, image string, replicas int32) *appsv1.Deployment {
	meta := metav1.ObjectMeta{Name: name, Labels: map[string]string{"app": name}}
	return &appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: meta.Labels},
		Template: corev1.PodTemplateSpec{ObjectMeta: meta, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: name, Image: image}}}}}}
}

// PodWithCA returns a pod that mounts the cluster's CA. Unless ownerKind is empty, it has a controller of the same name.
func PodWithCA(name, image, ownerKind string) *corev1.Pod {
	ca := corev1.VolumeProjection{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: corev1.LocalObjectReference{Name: "kube-root-ca.crt"}}}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.PodSpec{
		Containers: []corev1.Container{{Name: name, Image: image}},
		Volumes:    []corev1.Volume{{Name: "ca", VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{ca}}}}},
	}}
	if ownerKind != "" {
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: ownerKind, Name: name, UID: types.UID(name), Controller: new(true)}}
	}
	if ownerKind == "Job" {
		pod.OwnerReferences[0].APIVersion, pod.Spec.RestartPolicy = "batch/v1", corev1.RestartPolicyNever
	}
	return pod
}

// withBarePod calls do while the tenant has a pod that nothing can restart.
func (p *Player) withBarePod(do func()) {
	ctx, pod := p.T.Context(), PodWithCA("bare", p.Image, "")
	p.eachServer(p.spec.planes[:1], func(_ string, api kubernetes.Interface) {
		_, err := api.CoreV1().Pods("default").Create(ctx, pod, metav1.CreateOptions{})
		p.must(err)
	})
	p.Pass(10 * time.Second)
	do()
	p.eachServer(p.spec.planes[:1], func(_ string, api kubernetes.Interface) {
		p.must(api.CoreV1().Pods("default").Delete(ctx, pod.Name, metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))}))
	})
}

// addTenant creates two Deployments and a bound local volume.
func (p *Player) addTenant() {
	ctx := p.T.Context()
	api, disconnect, err := Client(ctx, p.Console(Planes[0]))
	p.must(err)
	defer disconnect()
	p.must(Deploy(ctx, api, "default", p.Image, 2))
	_, err = api.AppsV1().Deployments("default").Create(ctx, Deployment(SingleReplica, p.Image, 1), metav1.CreateOptions{})
	p.must(err)
	p.must(BindVolume(ctx, api, volumeHost))
	p.Pass(10 * time.Second)
}

// BindVolume creates a local volume and its claim, which are both named data.
func BindVolume(ctx context.Context, api kubernetes.Interface, node string) error {
	name := metav1.ObjectMeta{Name: "data"}
	size, modes := corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}, []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	where := []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{node}}}}}
	_, err := api.CoreV1().PersistentVolumes().Create(ctx, &corev1.PersistentVolume{ObjectMeta: name, Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeBound}, Spec: corev1.PersistentVolumeSpec{
		Capacity: size, AccessModes: modes, ClaimRef: &corev1.ObjectReference{Namespace: "default", Name: name.Name},
		PersistentVolumeSource: corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: "/srv"}},
		NodeAffinity:           &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: where}},
	}}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	_, err = api.CoreV1().PersistentVolumeClaims("default").Create(ctx, &corev1.PersistentVolumeClaim{ObjectMeta: name, Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound},
		Spec: corev1.PersistentVolumeClaimSpec{AccessModes: modes, VolumeName: name.Name, Resources: corev1.VolumeResourceRequirements{Requests: size}}}, metav1.CreateOptions{})
	return err
}
