package kubeadm

import (
	"fmt"
	"path"
	"time"

	certutil "k8s.io/client-go/util/cert"
)

const onControlPlane = "[ -d /var/lib/etcd/member ] || exit 0\n"

// writeKeyPair returns a script that writes BASE.crt and BASE.key.
func writeKeyPair(base string, validFor time.Duration) string {
	const backdated = time.Hour
	cert, key, err := certutil.GenerateSelfSignedCertKeyWithOptions(certutil.SelfSignedCertKeyOptions{Host: "site.test", MaxAge: backdated + validFor})
	if err != nil {
		return fmt.Sprintf("echo %q >&2; exit 1", err)
	}
	return fmt.Sprintf("mkdir -p %s; echo '%s' >%s.crt; echo '%s' >%[3]s.key", path.Dir(base), cert, base, key)
}

// fileUserEdits depend on kubeadm's files, or on files that the spec does not carry.
func fileUserEdits() []Edit {
	const baseSpec = "echo '{}' >/etc/containerd/cri-base.json"
	const provider = `mkdir -p /opt/providers; cp /bin/false /opt/providers/site
echo '{"apiVersion": "kubelet.config.k8s.io/v1", "kind": "CredentialProviderConfig", "providers": [
{"name": "site", "matchImages": ["site.test"], "defaultCacheDuration": "1m", "apiVersion": "credentialprovider.kubelet.k8s.io/v1"}]}' >/etc/providers.json`
	return []Edit{
		{Name: "image policy", Named: "the admission configuration, through /etc/site-admission/hook.conf, uses /etc/kubernetes/",
			Finalize: Obstacle{"point it at /etc/kubernetes/pki/apiserver.pem", onControlPlane + `sed -i -E 's/apiserver\.(crt|key)/apiserver.pem/g' /etc/site-admission/hook.conf`},
			ControlPlanes: `mkdir /etc/site-admission; cd /etc/site-admission; pki=$(readlink -m /etc/kubernetes/pki)
cat >config.yaml <<END
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins: [{name: ImagePolicyWebhook, configuration: {imagePolicy: {kubeConfigFile: /admission/hook.conf, allowTTL: 50, denyTTL: 50, retryBackoff: 1, defaultAllow: true}}}]
END
cat >hook.conf <<END
current-context: hook
contexts: [{name: hook, context: {cluster: hook, user: api}}]
clusters: [{name: hook, cluster: {server: "https://127.0.0.1:1/images"}}]
users: [{name: api, user: {client-certificate: $pki/apiserver.crt, client-key: $pki/apiserver.key}}]
END`,
			Config: `apiServer:
  extraArgs: [{name: enable-admission-plugins, value: "NodeRestriction,ImagePolicyWebhook"}, {name: admission-control-config-file, value: /admission/config.yaml}]
  extraVolumes: [{name: admission, hostPath: /etc/site-admission, mountPath: /admission}]`},
		{Name: "SNI certificate", Carried: "/etc/site-tls/tls.crt,/etc/site-tls/tls.key:site.test", Named: "/etc/site-tls/tls.key, which new hosts will not have",
			ControlPlanes: writeKeyPair("/etc/site-tls/tls", 365*24*time.Hour),
			Config: `apiServer:
  extraArgs: [{name: tls-sni-cert-key, value: "/certs/tls.crt,/certs/tls.key:site.test"}]
  extraVolumes: [{name: site-tls, hostPath: /etc/site-tls, mountPath: /certs}]`},
		{Name: "expiring certificate", Nodes: writeKeyPair("/etc/kubernetes/pki/intern", 3*time.Minute)},
		{Name: "node agent", Named: "DaemonSet kube-system/scanner uses /var/lib/kubelet/config.yaml, /var/lib/kubelet/pki",
			Finalize: Obstacle{"DaemonSet kube-system/scanner", onControlPlane + "kubectl --namespace kube-system delete daemonset scanner --ignore-not-found"},
			Objects: `kubectl create --validate=false --filename - <<END
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: scanner, namespace: kube-system}
spec:
  selector: {matchLabels: {static: scanner}}
  template:
    metadata: {labels: {static: scanner}}
    spec:
      hostNetwork: true
      containers: [{name: scanner, image: "` + kubeadmPause + `", imagePullPolicy: Never, volumeMounts: [{name: config, mountPath: /config}, {name: pki, mountPath: /pki}]}]
      volumes: [{name: config, hostPath: {path: /var/lib/kubelet/config.yaml, type: File}}, {name: pki, hostPath: {path: /var/lib/kubelet/pki, type: Directory}}]
END`},
		{Name: "cron job", Named: "/etc/cron.d/snapshot, through /usr/local/sbin/snapshot, uses /etc/kubernetes/pki/etcd/server.crt",
			ControlPlanes: `mkdir -p /etc/cron.d; echo '0 3 * * * root /usr/local/sbin/snapshot' >/etc/cron.d/snapshot
echo 'PKI=/etc/kubernetes/pki/etcd; etcdctl --cert "$PKI/server.crt" --key "$PKI/server.key" snapshot save /root/etcd.db' >/usr/local/sbin/snapshot`},
		{Name: "base runtime spec", Named: "/etc/containerd/cri-base.json", NewHost: Obstacle{"/etc/containerd/cri-base.json", baseSpec}, Nodes: baseSpec + `
printf '[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.based]\nruntime_type = "io.containerd.runc.v2"\nbase_runtime_spec = "/etc/containerd/cri-base.json"\n' >>/etc/containerd/config.toml`},
		{Name: "credential provider", Named: "/opt/providers, which new hosts will not have", NewHost: Obstacle{"/etc/providers.json", provider},
			Nodes: provider + "\n" + kubeletFlags("--image-credential-provider-config=/etc/providers.json --image-credential-provider-bin-dir=/opt/providers")},
	}
}

// ownershipEdits use clusterctl's names, or have a state that a rollback must restore.
func ownershipEdits() []Edit {
	const kubectl = "kubectl --kubeconfig /etc/kubernetes/admin.conf --namespace kube-system "
	return []Edit{
		{Name: "backup timer", Probe: "systemctl is-enabled site-backup.timer; systemctl is-active site-backup.timer",
			Import: Obstacle{"etcd-backup.service, etcd-backup.timer", onControlPlane + `cd /etc/systemd/system; systemctl disable --now etcd-backup.timer
mv etcd-backup.service site-backup.service; mv etcd-backup.timer site-backup.timer; systemctl enable --now site-backup.timer`},
			ControlPlanes: `cd /etc/systemd/system; printf '[Service]\nType=oneshot\nExecStart=/bin/true\n' >etcd-backup.service
printf '[Timer]\nOnCalendar=daily\n[Install]\nWantedBy=timers.target\n' >etcd-backup.timer; systemctl enable --now etcd-backup.timer`},
		{Name: "metrics Service", Named: "kube-system/etcd-metrics stays unchanged", Config: "controllerManager: {extraArgs: [{name: bind-address, value: 0.0.0.0}]}",
			Objects: kubectl + "create service clusterip etcd-metrics --tcp=2381", Probe: kubectl + "get service etcd-metrics --output=jsonpath={.metadata.resourceVersion}"},
		{Name: "kubelet command", Carried: "registryBurst: 17", Restored: "grep -zc registry-burst /proc/$(systemctl show --property MainPID --value kubelet)/cmdline",
			Nodes: `mkdir -p /etc/systemd/system/kubelet.service.d
sed -n '/^\[/p; s/^ExecStart=..*/ExecStart=\n& --registry-burst=17/p' /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf >/etc/systemd/system/kubelet.service.d/20-site.conf`},
		{Name: "containerd command", Named: "--log-level", Nodes: `mkdir -p /etc/systemd/system/containerd.service.d
printf '[Service]\nExecStart=\nExecStart=/usr/bin/containerd --log-level=warn\n' >/etc/systemd/system/containerd.service.d/override.conf`},
		// Without the filter, a pod cannot reach a Service's pod on the same node, so the tenant must run elsewhere.
		{Name: "bridge filter", NeedsWorker: true, Objects: "! kubectl get node worker1.internal || echo 0 >/proc/sys/net/bridge/bridge-nf-call-iptables",
			Restored: "cat /proc/sys/net/bridge/bridge-nf-call-iptables"},
		{Name: "etcd user", Restored: "stat -c %U /var/lib/etcd/member /var/lib/etcd/member/snap/db",
			Nodes: onControlPlane + "useradd --system etcd; chown etcd:etcd /var/lib/etcd; chown -R etcd:etcd /var/lib/etcd/member"},
		{Name: "label of another client", Named: "example.test/rack", Kubectl: []string{"label", "nodes", "--all", "--field-manager=inventory", "example.test/rack=7"}},
		{Name: "team taint", Named: "node.example.test/team", Kubectl: []string{"taint", "nodes", "--all", "node.example.test/team=a:PreferNoSchedule"}},
		{Name: "dormant manifest", NeedsWorker: true, Import: Obstacle{"the adoption would start pods that do not run now", "rm -f /etc/kubernetes/manifests/old.yaml"},
			Before: "grep -q ^worker /proc/sys/kernel/hostname || exit 0\n" + kubeletFlags("--pod-manifest-path="),
			Nodes:  "[ -d /var/lib/etcd/member ] || echo 'kind: Pod' >/etc/kubernetes/manifests/old.yaml"},
	}
}

// layoutEdits are defaults of installers that wrap kubeadm.
func layoutEdits() []Edit {
	return []Edit{
		{Name: "linked key directory", Before: "mkdir /etc/kubernetes/ssl; ln -sT ssl /etc/kubernetes/pki", Config: "certificatesDir: /etc/kubernetes/ssl", Probe: "readlink /etc/kubernetes/pki"},
		{Name: "booleans", Config: `apiServer: {extraArgs: [{name: anonymous-auth, value: "True"}, {name: allow-privileged, value: "1"}]}`},
		{Name: "trust store", Config: "apiServer: {extraVolumes: [{name: tls, hostPath: /etc/pki/tls, mountPath: /etc/pki/tls, pathType: DirectoryOrCreate}]}"},
		{Name: "kubelet address", Named: "limit port 10250", Nodes: `set -- $SSH_CONNECTION; echo "address: $3" >>/var/lib/kubelet/config.yaml`},
		{Name: "DNS address", Carried: "address: 10.96.0.3", Nodes: "sed -i 's/- 10.96.0.10$/- 10.96.0.53/' /var/lib/kubelet/config.yaml",
			Probe: "cat /var/lib/kubelet/config.yaml /etc/kubernetes/kubelet-config.yaml 2>/dev/null | grep -e '- 10.96' | sort -u",
			Objects: `dns=$(kubectl --namespace kube-system get service kube-dns --output=yaml); kubectl --namespace kube-system delete service kube-dns
{ echo "$dns" | sed s/10.96.0.10/10.96.0.3/; echo ---; echo "$dns" | sed 's/10.96.0.10/10.96.0.53/; s/name: kube-dns/name: dns-cache/'; } | kubectl create --validate=false --filename -`},
	}
}
