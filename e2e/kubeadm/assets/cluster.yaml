apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: {{.Version}}
{{- with .Endpoint}}
controlPlaneEndpoint: {{.}}
{{- end}}
networking:
  podSubnet: {{.PodSubnet}}
dns:
  imageTag: {{.CoreDNSTag}}
etcd:
{{- with .EtcdAddress}}
  external:
    endpoints: ["https://{{.}}:2379"]
    caFile: /etc/kubernetes/pki/etcd/ca.crt
    certFile: /etc/kubernetes/pki/apiserver-etcd-client.crt
    keyFile: /etc/kubernetes/pki/apiserver-etcd-client.key
{{- else}}
  local:
    imageTag: {{.EtcdTag}}
{{- end}}
{{- with .EncryptionPath}}
apiServer:
  extraArgs:
  - {name: encryption-provider-config, value: {{.}}}
  extraVolumes:
  - {name: enc, hostPath: /etc/kubernetes/enc, mountPath: /etc/kubernetes/enc, readOnly: true, pathType: DirectoryOrCreate}
{{- end}}
