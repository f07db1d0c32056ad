---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
{{- if .Schedulable}}
nodeRegistration:
  taints: []
{{- end}}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
{{- if not .CgroupV2}}
cgroupDriver: cgroupfs
failCgroupV1: false
{{- end}}
{{- if .Swap}}
failSwapOn: false
{{- end}}
# The hosts share this machine's disk, and no registry can replace a deleted image.
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi, nodefs.available: 1%, imagefs.available: 1%}
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
# A container cannot resize this machine's connection tracking table.
conntrack:
  maxPerCore: 0
