package triage

import (
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/component-helpers/storage/volume"
	"k8s.io/utils/ptr"
)

// noPreemption ends what the scheduler says of a pod that none with a lower priority makes room for.
const noPreemption = " preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling."

// claims gives the pod a volume claim of a class that binds as told; no class: the cluster has none.
func (s *shop) claims(class *string, mode storagev1.VolumeBindingMode) *corev1.PersistentVolumeClaim {
	s.pends("0/2 nodes are available: pod has unbound immediate PersistentVolumeClaims." + noPreemption)
	s.pod.Spec.Volumes = []corev1.Volume{{Name: "data",
		VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
	c := &corev1.PersistentVolumeClaim{ObjectMeta: meta("data", nil),
		Spec:   corev1.PersistentVolumeClaimSpec{StorageClassName: class},
		Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimPending}}
	s.more = append(s.more, c)
	if mode != "" {
		s.more = append(s.more,
			&storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "fast"}, VolumeBindingMode: &mode})
	}
	return c
}

func TestClaimsWithoutAVolumeAreNamedWithWhatTheyWaitFor(t *testing.T) {
	const classes = "list the storage classes: clusterctl kubectl dev.yaml -- get storageclasses"
	all(t, map[string]fault{
		"no class": {
			broken: func(s *shop) { s.claims(nil, "") },
			step:   "volumes", component: storage,
			seen:   `PVC "data" is pending: the cluster has no StorageClass`,
			remedy: "to install a storage provisioner, set spec.addons.storage and run: clusterctl up dev.yaml",
		},
		"no default": {
			broken: func(s *shop) { s.claims(nil, storagev1.VolumeBindingImmediate) },
			step:   "volumes", component: storage,
			seen:   "it specifies no StorageClass, and there is no default",
			remedy: classes,
		},
		"no such class": {
			broken: func(s *shop) { s.claims(ptr.To("slow"), storagev1.VolumeBindingImmediate) },
			step:   "volumes", component: storage,
			seen:   "there is no StorageClass slow",
			remedy: classes,
		},
		"by hand": {
			broken: func(s *shop) { s.claims(ptr.To(""), "") },
			step:   "volumes", component: storage,
			seen:   "no PersistentVolume matches",
			remedy: classes,
		},
		"provisioner": {
			broken: func(s *shop) {
				s.claims(ptr.To("fast"),
					storagev1.VolumeBindingWaitForFirstConsumer).Annotations = map[string]string{volume.AnnSelectedNode: "worker-1"}
				s.warns("PersistentVolumeClaim", "data", "ProvisioningFailed",
					`failed to provision volume with StorageClass "fast": disk quota exceeded`)
			},
			step: "volumes", component: storage,
			seen:   `PVC "data" is pending: failed to provision volume with StorageClass "fast": disk quota exceeded`,
			remedy: "check the events: clusterctl kubectl dev.yaml -- describe pvc/data -n shop",
		},
		"no such claim": {
			broken: func(s *shop) { s.claims(nil, "").Name = "other" },
			step:   "volumes", component: itself,
			seen:   `is waiting for PVC "data", which does not exist`,
			remedy: "list the PVCs: clusterctl kubectl dev.yaml -- get pvc -n shop",
		},
	})
}

// TestAVolumeThatWaitsForItsPodIsNoFault: the scheduler has the next word.
func TestAVolumeThatWaitsForItsPodIsNoFault(t *testing.T) {
	all(t, map[string]fault{
		"first consumer": {
			broken: func(s *shop) {
				s.claims(ptr.To("fast"), storagev1.VolumeBindingWaitForFirstConsumer)
				s.pends("0/2 nodes are available: 1 node(s) had untolerated taint(s), 1 node(s) were unschedulable." + noPreemption)
				s.worker.Spec.Unschedulable = true
			},
			step: "scheduling", component: scheduler,
			seen:   "pod web-7d9c5 cannot be scheduled; 1 node ruled out: cordoned; 1 node ruled out: untolerated taints (node-role.kubernetes.io/control-plane)",
			remedy: "when maintenance is complete, uncordon each cordoned node: clusterctl kubectl dev.yaml -- uncordon worker-1",
		},
	})
}

func TestWhatKeepsAPodFromItsNodesIsSaidWithNumbers(t *testing.T) {
	all(t, map[string]fault{
		"memory": {
			broken: func(s *shop) {
				other := s.pod.DeepCopy()
				other.Name, other.Labels = "other", nil
				s.more = append(s.more, other)
				s.pod.Spec.Containers[0].Resources.Requests[corev1.ResourceMemory] = resource.MustParse("64Gi")
				s.pends("0/2 nodes are available: 1 Insufficient memory, 1 node(s) had untolerated taint(s)." + noPreemption)
			},
			step: "scheduling", component: scheduler,
			seen:   "1 node ruled out: insufficient memory (64Gi requested, at most 3677Mi available); 1 node ruled out: untolerated taint",
			remedy: "lower the requests or add a worker; check current allocations: clusterctl kubectl dev.yaml -- describe nodes",
		},
		"labels": {
			broken: func(s *shop) {
				s.pod.Spec.NodeSelector = map[string]string{"disk": "fast"}
				s.pends("0/2 nodes are available: 2 node(s) didn't match Pod's node affinity/selector." + noPreemption)
			},
			step: "scheduling", component: scheduler,
			seen:   "2 nodes ruled out: labels do not match the node selector disk=fast",
			remedy: "list the node labels: clusterctl kubectl dev.yaml -- get nodes --show-labels",
		},
		"taints": {
			broken: func(s *shop) {
				s.worker.Spec.Taints = []corev1.Taint{{Key: "team", Value: "blue", Effect: corev1.TaintEffectNoSchedule}}
				s.pends("0/2 nodes are available: 2 node(s) had untolerated taint(s)." + noPreemption)
			},
			step: "scheduling", component: scheduler,
			seen:   "2 nodes ruled out: untolerated taints (node-role.kubernetes.io/control-plane, team)",
			remedy: "add a toleration to the pod, or add an untainted worker; list the taints: clusterctl kubectl dev.yaml -- describe nodes",
		},
		"dead node": {
			broken: func(s *shop) {
				s.worker.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeUnreachable,
					Effect: corev1.TaintEffectNoSchedule}}
				s.pends("0/2 nodes are available: 2 node(s) had untolerated taint(s)." + noPreemption)
			},
			step: "scheduling", component: scheduler,
			seen:   "node.kubernetes.io/unreachable",
			remedy: "diagnose the cluster: clusterctl doctor dev.yaml",
		},
		"volume elsewhere": {
			broken: func(s *shop) {
				s.pends("0/2 nodes are available: 1 node(s) didn't match PersistentVolume's node affinity, 1 node(s) had untolerated taint(s)." + noPreemption)
			},
			step: "scheduling", component: scheduler,
			seen:   "1 node ruled out: volume node affinity conflict",
			remedy: "check the volume's node affinity: clusterctl kubectl dev.yaml -- describe persistentvolumes",
		},
		"another reason": {
			broken: func(s *shop) {
				s.pends("0/2 nodes are available: 2 node(s) didn't have free ports for the requested pod ports." + noPreemption)
			},
			step: "scheduling", component: scheduler,
			seen:   "2 nodes ruled out: node(s) didn't have free ports",
			remedy: "check the events: clusterctl kubectl dev.yaml -- describe pod/web-7d9c5 -n shop",
		},
		"no node at all": {
			broken: func(s *shop) { s.pends("no nodes available to schedule pods") },
			step:   "scheduling", component: scheduler,
			seen:   "no nodes available to schedule pods",
			remedy: "check the events: clusterctl kubectl dev.yaml -- describe pod/web-7d9c5 -n shop",
		},
		"nobody looked": {
			broken: func(s *shop) { s.pends(""); s.pod.Status.Conditions = nil },
			step:   "scheduling", component: scheduler,
			seen:   "default-scheduler has not processed it",
			remedy: "check that the control plane components are running: clusterctl status dev.yaml",
		},
		"no such scheduler": {
			broken: func(s *shop) {
				s.pends("")
				s.pod.Status.Conditions, s.pod.Spec.SchedulerName = nil, "nobody"
			},
			step: "scheduling", component: itself,
			seen:   "is waiting for the custom scheduler nobody, which has not processed it",
			remedy: "install that scheduler, or correct the pod's schedulerName: clusterctl kubectl dev.yaml -- edit deployment/web -n shop",
		},
		"gate": {
			broken: func(s *shop) {
				s.pends("Scheduling is blocked due to non-empty scheduling gates")
				s.pod.Status.Conditions[0].Reason = corev1.PodReasonSchedulingGated
			},
			step: "scheduling", component: itself,
			seen:   "cannot be scheduled until its spec.schedulingGates are removed",
			remedy: "check the events: clusterctl kubectl dev.yaml -- describe pod/web-7d9c5 -n shop",
		},
	})
}

// TestAnImageThatIsNotPulledIsNamedWithWhatTheRegistrySays: the messages are those of the kubelet and of containerd.
func TestAnImageThatIsNotPulledIsNamedWithWhatTheRegistrySays(t *testing.T) {
	pull := func(why string) func(*shop) {
		return func(s *shop) {
			s.waits("ImagePullBackOff",
				`Back-off pulling image "registry.example/web:v1": ErrImagePull: failed to pull and unpack image "registry.example/web:v1": failed to resolve image: `+why)
		}
	}
	all(t, map[string]fault{
		"no such image": {
			broken: pull("registry.example/web:v1: not found"),
			step:   "containers", component: registry,
			seen:   "web:v1: not found",
			remedy: "correct the name of the image: clusterctl kubectl dev.yaml -- set image deployment/web -n shop web=IMAGE",
		},
		"no way": {
			broken: pull(`failed to do request: Head "https://registry.example/v2/web/manifests/v1": dial tcp 192.0.2.7:443: i/o timeout`),
			step:   "containers", component: registry,
			seen:   "i/o timeout",
			remedy: "try pulling the image on the host: clusterctl ssh dev.yaml worker-1 --root -- crictl pull registry.example/web:v1",
		},
		"no name": {
			broken: pull(`failed to do request: Head "https://registry.example/v2/web/manifests/v1": dial tcp: lookup registry.example on 10.255.255.53:53: read udp 10.91.7.21:56214->10.255.255.53:53: i/o timeout`),
			step:   "containers", component: registry,
			seen:   "lookup registry.example",
			remedy: "check that the host can resolve the registry: clusterctl ssh dev.yaml worker-1 -- getent hosts registry.example",
		},
		"too often": {
			broken: pull("unexpected status from HEAD request to https://registry.example/v2/web/manifests/v1: 429 Too Many Requests\n" +
				"toomanyrequests: You have reached your unauthenticated pull rate limit."),
			step: "containers", component: registry,
			remedy: "add a mirror or credentials to spec.registries, and run: clusterctl up dev.yaml",
		},
		"blocked redirect": {
			broken: pull(`failed to do request: destination policy: Head "http://10.0.0.1/x": dial tcp 10.0.0.1:80: callscreen: blocked 10.0.0.1 port 80 (private): class not permitted`),
			step:   "containers", component: registry,
			remedy: "make the registry name only HTTPS servers in public ranges or in its own kind of range, or relax containerd's policy (docs/guides/registries.md)",
		},
		"unknown authority": {
			broken: pull(`failed to do request: Head "https://registry.example/v2/web/manifests/v1": tls: failed to verify certificate: x509: certificate signed by unknown authority`),
			step:   "containers", component: registry,
			remedy: "set caPath in spec.registries to the registry's CA, and run: clusterctl up dev.yaml",
		},
		"full disk": {
			broken: pull("failed to copy: write /var/lib/containerd/io.containerd.content.v1.content/ingest/7d/data: no space left on device"),
			step:   "containers", component: engine,
			remedy: "check disk usage on the host and free up space: clusterctl ssh dev.yaml worker-1 -- \"df -h; df -i\"",
		},
		"no login": {
			broken: pull("pull access denied, repository does not exist or may require authorization: authorization failed: no basic auth credentials"),
			step:   "containers", component: registry,
			remedy: "correct the image name, or add an image pull secret; to list the existing Secrets, run: clusterctl kubectl dev.yaml -- get secrets -n shop",
		},
	})
}

func TestContainersThatDoNotRunSayWhy(t *testing.T) {
	const describe = "check the events: clusterctl kubectl dev.yaml -- describe pod/web-7d9c5 -n shop"
	const otherUser = "in the securityContext, either set runAsUser to a non-root UID, or set runAsNonRoot to false"
	const edit = "; to edit the workload, run: clusterctl kubectl dev.yaml -- edit deployment/web -n shop"
	crash := func(reason string, code int32) func(*shop) {
		return func(s *shop) {
			s.waits("CrashLoopBackOff", "back-off 5m0s restarting failed container=web pod=web-7d9c5_shop(4fd0)")
			s.pod.Spec.Containers[0].Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("256Mi")}
			s.pod.Status.ContainerStatuses[0].RestartCount = 6
			s.pod.Status.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ExitCode: code,
				Reason: reason}
		}
	}
	all(t, map[string]fault{
		"crash loop": {
			broken: crash("Error", 1),
			step:   "containers", component: itself,
			seen:   "container web has exited 7 times (last exit code: 1, reason: Error)\nlast log lines:\nfake logs",
			remedy: "read the full log: clusterctl kubectl dev.yaml -- logs -n shop web-7d9c5 -c web --previous",
		},
		"crash loop with hidden logs": {
			broken: func(s *shop) { crash("Error", 1)(s); s.hideLogs = true },
			step:   "containers", component: itself,
			seen:   "exit code: 1, reason: Error); log lines are hidden because they may contain a secret value",
			remedy: "read the full log: clusterctl kubectl dev.yaml -- logs -n shop web-7d9c5 -c web --previous",
		},
		"out of memory": {
			broken: crash("OOMKilled", 137),
			step:   "containers", component: itself,
			seen:   "exit code: 137, reason: OOMKilled)",
			remedy: "raise the memory limit: clusterctl kubectl dev.yaml -- set resources deployment/web -n shop -c web --limits=memory=512Mi",
		},
		"out of memory before it began": {
			broken: func(s *shop) {
				crash("StartError", 128)(s)
				s.pod.Status.ContainerStatuses[0].LastTerminationState.Terminated.Message = "unable to start container process: container init was OOM-killed (memory limit too low?)"
			},
			step: "containers", component: itself,
			seen:   "container web cannot start: unable to start",
			remedy: "raise the memory limit: clusterctl kubectl dev.yaml -- set resources deployment/web -n shop -c web --limits=memory=512Mi",
		},
		"no such command": {
			broken: func(s *shop) {
				crash("StartError", 128)(s)
				s.pod.Status.ContainerStatuses[0].LastTerminationState.Terminated.Message = `error during container init: exec: "/nope": stat /nope: no such file or directory`
			},
			step: "containers", component: itself,
			seen:   `exec: "/nope": stat /nope: no such file or directory`,
			remedy: "correct the container's command or image" + edit,
		},
		"without a token": {
			broken: func(s *shop) {
				crash("Error", 1)(s)
				s.pod.Status.ContainerStatuses[0].LastTerminationState.Terminated.Message = "open /var/run/secrets/kubernetes.io/serviceaccount/token: no such file or directory"
			},
			step: "containers", component: itself,
			seen:   "serviceaccount/token: no such file",
			remedy: "to mount the service account token, set automountServiceAccountToken to true in the pod spec" + edit,
		},
		"killed by its probe": {
			broken: func(s *shop) {
				crash("Error", 143)(s)
				s.warns("Pod", "web-7d9c5", "Unhealthy", "Liveness probe failed: HTTP probe failed with statuscode: 500")
			},
			step: "containers", component: itself,
			seen:   "\npossible cause: Liveness probe failed: HTTP probe failed with statuscode: 500",
			remedy: "read the full log: clusterctl kubectl dev.yaml -- logs -n shop web-7d9c5 -c web --previous",
		},
		"between two crashes": {
			broken: func(s *shop) {
				crash("Error", 2)(s)
				s.pod.Status.ContainerStatuses[0].State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: before(time.Second)}}
			},
			step: "containers", component: itself,
			seen:   "container web has restarted 6 times (last exit code: 2, reason: Error)",
			remedy: "read the full log: clusterctl kubectl dev.yaml -- logs -n shop web-7d9c5 -c web --previous",
		},
		"missing ConfigMap": {
			broken: func(s *shop) {
				s.waits("CreateContainerConfigError", `configmap "cart" not found`)
			},
			step: "containers", component: itself,
			seen:   `has a configuration error: configmap "cart" not found`,
			remedy: "create the missing object or correct its name; list the candidates: clusterctl kubectl dev.yaml -- get configmaps,secrets -n shop",
		},
		"missing key": {
			broken: func(s *shop) {
				s.waits("CreateContainerConfigError", "couldn't find key token in Secret shop/cart")
			},
			step: "containers", component: itself,
			remedy: "add the key or correct its name; list the keys: clusterctl kubectl dev.yaml -- describe secret cart -n shop",
		},
		"root by its spec": {
			broken: func(s *shop) {
				s.waits("CreateContainerConfigError", `container's runAsUser breaks non-root policy (pod: "web-7d9c5_shop(4fd0)", container: web)`)
			},
			step: "containers", component: itself,
			seen:   "runAsUser breaks non-root policy",
			remedy: otherUser + edit,
		},
		"root by its image, asked for the pod": {
			target: "po/shop/web-7d9c5",
			broken: func(s *shop) {
				s.waits("CreateContainerConfigError", `container has runAsNonRoot and image will run as root (pod: "web-7d9c5_shop(4fd0)", container: web)`)
			},
			step: "containers", component: itself,
			remedy: otherUser + edit,
		},
		"a user with a name, in a pod that nothing makes": {
			target: "po/shop/secret-1",
			broken: func(s *shop) {
				s.waits("CreateContainerConfigError",
					`container has runAsNonRoot and image has non-numeric user (web), cannot verify user is non-root (pod: "secret-1_shop(4fd0)", container: web)`)
				s.pod.Name, s.pod.Labels = "secret-1", nil
			},
			step: "containers", component: itself,
			remedy: otherUser + "; then recreate pod/secret-1 from your corrected manifest file: clusterctl kubectl dev.yaml -- replace --force -n shop -f MANIFEST",
		},
		"a path that is none": {
			broken: func(s *shop) {
				s.waits("CreateContainerConfigError", "error SubPath `/etc` must not be an absolute path")
			},
			step: "containers", component: itself,
			seen:   "must not be an absolute path",
			remedy: describe,
		},
		"missing ConfigMap of a volume": {
			broken: func(s *shop) {
				s.waits("ContainerCreating", "")
				s.warns("Pod", "web-7d9c5", "FailedMount",
					`MountVolume.SetUp failed for volume "conf" : configmap "cart" not found`)
			},
			step: "containers", component: itself,
			seen:   `configmap "cart" not found`,
			remedy: "create the missing object or correct its name; list the candidates: clusterctl kubectl dev.yaml -- get configmaps,secrets -n shop",
		},
		"no such program": {
			broken: func(s *shop) {
				s.waits("CreateContainerError", "failed to generate container spec: no command specified")
			},
			step: "containers", component: itself,
			seen:   "no command specified",
			remedy: describe,
		},
		"volume": {
			broken: func(s *shop) {
				s.waits("ContainerCreating", "")
				s.warns("Pod", "web-7d9c5", "FailedAttachVolume",
					`Multi-Attach error for volume "pvc-1" Volume is already used by pod(s) web-old`)
			},
			step: "containers", component: storage,
			seen:   "is waiting for a volume: Multi-Attach error",
			remedy: describe,
		},
		"no address": {
			broken: func(s *shop) {
				s.waits("ContainerCreating", "")
				s.warns("Pod", "web-7d9c5", "FailedCreatePodSandBox",
					`Failed to create pod sandbox: rpc error: code = Unknown desc = failed to setup network for sandbox "8d": plugin type="flannel" failed (add): no subnet`)
			},
			step: "containers", component: podNetwork,
			seen:   "cannot get an IP address",
			remedy: "diagnose the cluster: clusterctl doctor dev.yaml",
		},
		"no sandbox": {
			broken: func(s *shop) {
				s.waits("ContainerCreating", "")
				s.warns("Pod", "web-7d9c5", "FailedCreatePodSandBox",
					"Failed to create pod sandbox: rpc error: code = Unknown desc = failed to start sandbox: no space left on device")
			},
			step: "containers", component: engine,
			seen:   "no space left",
			remedy: "read the containerd log: clusterctl ssh dev.yaml worker-1 --root -- journalctl --unit containerd --lines 50",
		},
		"a long pull": {
			broken: func(s *shop) {
				s.waits("ContainerCreating", "")
				s.warns("Pod", "web-7d9c5", "Pulling", `Pulling image "registry.example/web:v1"`)
			},
			step: "containers", component: registry,
			seen:   `is still waiting for an image after 1m0s: Pulling image "registry.example/web:v1"`,
			remedy: describe,
		},
		"no word": {
			broken: func(s *shop) { s.waits("ContainerCreating", "") },
			step:   "containers", component: kubelet,
			seen:   "has been waiting 1h0m0s for its containers to be created",
			remedy: describe,
		},
		"dead node": {
			broken: func(s *shop) { s.worker.Status.Conditions[0].Status = corev1.ConditionUnknown },
			step:   "containers", component: kubelet,
			seen:   "is on node worker-1, which is not ready",
			remedy: "diagnose the cluster: clusterctl doctor dev.yaml",
		},
		"an init container that hangs": {
			broken: func(s *shop) {
				s.waits("PodInitializing", "")
				s.pod.Spec.InitContainers = []corev1.Container{{Name: "migrate"}}
				s.pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "migrate",
					State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: before(40 * time.Minute)}}}}
			},
			step: "containers", component: itself,
			seen:   "init container migrate has been running for 40m0s and blocks the other containers",
			remedy: "read the full log: clusterctl kubectl dev.yaml -- logs -n shop web-7d9c5 -c migrate",
		},
		"evicted": {
			target: "po/shop/web-7d9c5",
			broken: func(s *shop) {
				s.pod.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted",
					Message: "The node was low on resource: memory."}
			},
			step: "containers", component: kubelet,
			seen:   "was evicted (The node was low on resource: memory)",
			remedy: describe,
		},
	})
}

func TestAJobThatFailedSaysHowItsPodsEnded(t *testing.T) {
	job := func(s *shop) {
		labels := map[string]string{"batch.kubernetes.io/job-name": "report"}
		s.more = append(s.more,
			&batchv1.Job{ObjectMeta: meta("report", nil),
				Spec: batchv1.JobSpec{Selector: &metav1.LabelSelector{MatchLabels: labels}},
				Status: batchv1.JobStatus{
					Conditions: []batchv1.JobCondition{{Type: batchv1.JobFailed, Status: corev1.ConditionTrue,
						Reason: "BackoffLimitExceeded", Message: "Job has reached the specified backoff limit"}}}})
		s.pod.Labels, s.pod.Status.Phase = labels, corev1.PodFailed
		s.pod.Status.ContainerStatuses[0].State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 3,
			Reason: "Error"}}
	}
	all(t, map[string]fault{
		"its pod is there": {
			target: "job/shop/report",
			broken: job,
			step:   "containers", component: itself,
			seen:   "container web has exited once (last exit code: 3, reason: Error)",
			remedy: "read the full log: clusterctl kubectl dev.yaml -- logs -n shop web-7d9c5 -c web",
		},
		"its pod is gone": {
			target: "job/shop/report",
			broken: func(s *shop) { job(s); s.pod = nil },
			step:   "pods", component: itself,
			seen:   "its pods are gone: Job has reached the specified backoff limit",
			remedy: "check the events: clusterctl kubectl dev.yaml -- describe job/report -n shop",
		},
		"it is suspended": {
			target: "job/shop/report",
			broken: func(s *shop) {
				s.more = append(s.more,
					&batchv1.Job{ObjectMeta: meta("report", nil),
						Spec: batchv1.JobSpec{Suspend: ptr.To(true),
							Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"a": "b"}}}})
			},
			step: "pods", component: itself,
			seen:   "job/report is suspended",
			remedy: `resume the Job: clusterctl kubectl dev.yaml -- patch job/report -n shop --patch '{"spec":{"suspend":false}}'`,
		},
	})
}

func TestAPodThatIsNotReadyIsNamedWithWhatItsProbeSaid(t *testing.T) {
	unready := func(s *shop) {
		s.pod.Status.Conditions[1] = corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse,
			Reason: "ContainersNotReady", Message: "containers with unready status: [web]"}
	}
	all(t, map[string]fault{
		"probe": {
			broken: func(s *shop) {
				unready(s)
				s.warns("Pod", "web-7d9c5", "Unhealthy", "Readiness probe failed: HTTP probe failed with statuscode: 503")
			},
			step: "readiness", component: itself,
			seen:   "pod web-7d9c5 is not ready: Readiness probe failed: HTTP probe failed with statuscode: 503",
			remedy: "read the full log: clusterctl kubectl dev.yaml -- logs -n shop web-7d9c5 -c web",
		},
		"no event": {
			broken: unready,
			step:   "readiness", component: itself,
			seen:   "containers with unready status: [web]",
			remedy: "check the events: clusterctl kubectl dev.yaml -- describe pod/web-7d9c5 -n shop",
		},
	})
}

func TestAServiceThatLeadsNowhereIsNamed(t *testing.T) {
	const labels = "compare the selector with the pod labels: clusterctl kubectl dev.yaml -- get pods -n shop --show-labels"
	all(t, map[string]fault{
		"other labels": {
			broken: func(s *shop) { s.service.Spec.Selector = map[string]string{"app": "wep"} },
			step:   "services", component: theService,
			seen:   "Service web has the selector app=wep, which matches no pod",
			remedy: labels,
		},
		"other labels, asked for itself": {
			target: "svc/shop/web",
			broken: func(s *shop) { s.service.Spec.Selector = map[string]string{"app": "wep"} },
			step:   "pods", component: theService,
			seen:   "Service web has the selector app=wep, which matches no pod",
			remedy: labels,
		},
		"no such port": {
			broken: func(s *shop) { s.service.Spec.Ports[0].TargetPort = intstr.FromString("web") },
			step:   "services", component: theService,
			seen:   `Service web targets port web, which pod web-7d9c5 does not declare (declared ports: 8080 http)`,
			remedy: "correct the target port of the Service: clusterctl kubectl dev.yaml -- edit service web -n shop",
		},
		"a number that no container has": {
			broken: func(s *shop) {
				s.service.Spec.Ports[0].TargetPort = intstr.FromInt32(80)
				s.closed = map[string]error{"cp-1 10.244.1.4:80": errRefused, "worker-1 10.244.1.4:80": errRefused}
			},
			step: "network", component: theService,
			seen:   "Service web targets port 80, which pod web-7d9c5 does not declare (declared ports: 8080 http)",
			remedy: "correct the target port of the Service: clusterctl kubectl dev.yaml -- edit service web -n shop",
		},
		"a number, and no container mentions one": {
			broken: func(s *shop) {
				s.pod.Spec.Containers[0].Ports, s.service.Spec.Ports[0].TargetPort = nil, intstr.FromInt32(81)
				s.closed = map[string]error{"cp-1 10.244.1.4:81": errRefused, "worker-1 10.244.1.4:81": errRefused}
			},
			step: "network", component: theService,
			seen:   "cannot connect to pod web-7d9c5 on port 81, the target port of Service web: ssh: rejected",
			remedy: "if the pod listens on another port, correct the Service's target port: clusterctl kubectl dev.yaml -- edit service web -n shop",
		},
		"no endpoint": {
			broken: func(s *shop) { s.slice.Endpoints = nil },
			step:   "services", component: controllers,
			seen:   "is ready but is not an endpoint of Service web",
			remedy: "check that the control plane components are running: clusterctl status dev.yaml",
		},
		"no load balancer": {
			target: "svc/shop/web",
			broken: func(s *shop) { s.service.Spec.Type = corev1.ServiceTypeLoadBalancer },
			step:   "services", component: theService,
			seen: "Service web has no load balancer: EXTERNAL-IP is pending",
			remedy: "set spec.addons.loadBalancer or install your own load balancer controller; alternatively, change the Service type to NodePort: " +
				"clusterctl kubectl dev.yaml -- edit service web -n shop",
		},
		"a load balancer that the cloud refuses": {
			target: "svc/shop/web",
			broken: func(s *shop) {
				s.service.Spec.Type = corev1.ServiceTypeLoadBalancer
				s.warns("Service", "web", "SyncLoadBalancerFailed", "Error syncing load balancer: quota exceeded")
			},
			step: "services", component: theService,
			seen:   "EXTERNAL-IP is pending: Error syncing load balancer: quota exceeded",
			remedy: "check the events: clusterctl kubectl dev.yaml -- describe service/web -n shop",
		},
		"nothing behind it": {
			target: "svc/shop/web",
			broken: func(s *shop) { s.service.Spec.Selector, s.slice.Endpoints = nil, nil },
			step:   "services", component: theService,
			seen:   "has neither a selector nor endpoints",
			remedy: "add a selector or endpoints: clusterctl kubectl dev.yaml -- edit service web -n shop",
		},
	})
}

// TestAnAddressThatDoesNotAnswerIsNamedWithWhoCarriesIt: the pod's own host tells the workload from the way to it.
func TestAnAddressThatDoesNotAnswerIsNamedWithWhoCarriesIt(t *testing.T) {
	const far, near = "cp-1 10.244.1.4:8080", "worker-1 10.244.1.4:8080"
	policy := &networkingv1.NetworkPolicy{ObjectMeta: meta("deny-all", nil)}
	all(t, map[string]fault{
		"nothing listens": {
			broken: func(s *shop) { s.closed = map[string]error{far: errRefused, near: errRefused} },
			step:   "network", component: itself,
			seen:   "cannot connect to port 8080 of pod web-7d9c5: ssh: rejected",
			remedy: "check the log to see whether the container listens on that port: clusterctl kubectl dev.yaml -- logs -n shop web-7d9c5 -c web",
		},
		"pod network": {
			broken: func(s *shop) { s.closed = map[string]error{far: errRefused} },
			step:   "network", component: podNetwork,
			seen:   "port 8080 of pod web-7d9c5 is reachable from its node worker-1 but not from cp-1",
			remedy: "check connectivity between hosts: clusterctl status dev.yaml",
		},
		"policy": {
			broken: func(s *shop) {
				s.closed, s.more = map[string]error{far: errRefused}, append(s.more, policy)
			},
			step: "network", component: policies,
			seen:   "all ingress to pod web-7d9c5 is denied by NetworkPolicy deny-all",
			remedy: "add an ingress rule: clusterctl kubectl dev.yaml -- edit networkpolicy deny-all -n shop",
		},
		"service address": {
			broken: func(s *shop) { s.closed = map[string]error{"cp-1 10.96.3.4:80": errRefused} },
			step:   "network", component: proxy,
			seen:   "the Service's pods are reachable, but port 80 of Service web at 10.96.3.4 is unreachable from host cp-1",
			remedy: "check whether other Services are reachable from that host: clusterctl status dev.yaml",
		},
		"name": {
			broken: func(s *shop) { s.lost = errRefused },
			step:   "network", component: dns,
			seen:   "the DNS name of Service web does not resolve",
			remedy: "diagnose cluster DNS: clusterctl doctor dev.yaml --for deployment/kube-system/coredns",
		},
		"the name of cluster DNS": {
			target: "svc/kube-system/kube-dns",
			broken: func(s *shop) {
				s.service.Namespace, s.service.Name, s.service.Spec.Selector, s.lost = "kube-system", "kube-dns", nil, errRefused
				s.slice.Namespace, s.slice.Labels[discoveryv1.LabelServiceName] = "kube-system", "kube-dns"
			},
			step: "network", component: dns,
			seen:   "the DNS name of Service kube-dns does not resolve",
			remedy: "read the CoreDNS log: clusterctl kubectl dev.yaml -- logs -n kube-system -l k8s-app=kube-dns",
		},
	})
}

// TestAPolicyThatLetsSomebodyInIsNoFault: a host may not ask then, and that says nothing of those who may.
func TestAPolicyThatLetsSomebodyInIsNoFault(t *testing.T) {
	s := open()
	s.closed = map[string]error{"cp-1 10.244.1.4:8080": errRefused, "cp-1 10.96.3.4:80": errRefused}
	s.more = append(s.more,
		&networkingv1.NetworkPolicy{ObjectMeta: meta("friends", nil),
			Spec: networkingv1.NetworkPolicySpec{Ingress: []networkingv1.NetworkPolicyIngressRule{{}}}})
	got := s.walk(t, "deploy/shop/web")
	if got.Fault != nil || got.Steps[7].Seen != "port 8080 of web-7d9c5 is reachable from the pod's own node; NetworkPolicy friends restricts access from other nodes" {
		t.Errorf("%+v, %v", got.Steps[7], got.Fault)
	}
}

// TestAPolicyThatLetsPodsAskClusterDNSIsNoFault: the question comes from a host, which is none.
func TestAPolicyThatLetsPodsAskClusterDNSIsNoFault(t *testing.T) {
	for rules, fault := range map[int]bool{0: true, 1: false} {
		s := open()
		s.lost = errRefused
		s.more = append(s.more, &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "dns"}, Spec: networkingv1.NetworkPolicySpec{
			PodSelector: metav1.LabelSelector{MatchLabels: map[string]string{"k8s-app": "kube-dns"}}, Ingress: make([]networkingv1.NetworkPolicyIngressRule, rules)}})
		if got := s.walk(t, "deploy/shop/web"); (got.Fault != nil) != fault {
			t.Errorf("%d rules: %v", rules, got.Fault)
		}
	}
}

func TestAnIngressNeedsAClassSomebodyWhoServesItAndBackends(t *testing.T) {
	enter := func(class, port string) func(*shop) {
		return func(s *shop) {
			backend := networkingv1.IngressBackend{Service: &networkingv1.IngressServiceBackend{Name: "web",
				Port: networkingv1.ServiceBackendPort{Name: port}}}
			s.service.Spec.Ports[0].Name = "http"
			s.more = append(s.more,
				&networkingv1.Ingress{ObjectMeta: meta("web", nil),
					Spec: networkingv1.IngressSpec{IngressClassName: ptr.To(class), DefaultBackend: &backend}},
				&networkingv1.IngressClass{ObjectMeta: metav1.ObjectMeta{Name: "traefik"},
					Spec: networkingv1.IngressClassSpec{Controller: "traefik.io/ingress-controller"}})
		}
	}
	serve := func(s *shop) {
		p := s.pod.DeepCopy()
		p.Name, p.Namespace, p.Labels = "traefik-x", "kube-system", map[string]string{"app": "traefik"}
		s.more = append(s.more, p)
	}
	all(t, map[string]fault{
		"no such class": {
			target: "ing/shop/web",
			broken: enter("nginx", "http"),
			step:   "class", component: ingress,
			seen:   "there is no IngressClass nginx",
			remedy: "list the ingress classes: clusterctl kubectl dev.yaml -- get ingressclasses",
		},
		"no class": {
			target: "ing/shop/web",
			broken: enter("", "http"),
			step:   "class", component: ingress,
			seen:   "it specifies no IngressClass, and there is no default",
			remedy: "list the ingress classes: clusterctl kubectl dev.yaml -- get ingressclasses",
		},
		"nobody": {
			target: "ing/shop/web",
			broken: enter("traefik", "http"),
			step:   "class", component: ingress,
			seen:   "no ready pod appears to run the controller traefik.io/ingress-controller",
			remedy: "check that the ingress controller is running: clusterctl kubectl dev.yaml -- get pods --all-namespaces",
		},
		"no such port": {
			target: "ing/shop/web",
			broken: func(s *shop) { enter("traefik", "https")(s); serve(s) },
			step:   "backends", component: itself,
			seen:   "Ingress web routes to port https of Service web, but the Service or the port does not exist",
			remedy: "list the Services and their ports: clusterctl kubectl dev.yaml -- get services -n shop",
		},
		"a backend that is not ready": {
			target: "ing/shop/web",
			broken: func(s *shop) {
				enter("traefik", "http")(s)
				serve(s)
				s.waits("CreateContainerConfigError", `secret "cart" not found`)
			},
			step: "containers", component: itself,
			seen:   `secret "cart" not found`,
			remedy: "create the missing object or correct its name; list the candidates: clusterctl kubectl dev.yaml -- get configmaps,secrets -n shop",
		},
	})
	s := open()
	enter("traefik", "http")(s)
	serve(s)
	if got := s.walk(t, "ing/shop/web"); got.Fault != nil || len(got.Steps) != 10 {
		t.Errorf("%+v %v", got.Steps, got.Fault)
	}
}
