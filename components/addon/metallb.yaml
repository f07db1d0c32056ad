# MetalLB in layer-2 mode. The controller assigns addresses to Services, and one speaker answers ARP for each address.
# It has a dedicated namespace because speakers read all Secrets in theirs.
apiVersion: v1
kind: Namespace
metadata:
  name: metallb-system
  labels:
    pod-security.kubernetes.io/enforce: privileged
    pod-security.kubernetes.io/audit: privileged
    pod-security.kubernetes.io/warn: privileged
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: controller
  namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: controller
  namespace: metallb-system
rules:
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, list, watch, create]
- apiGroups: [""]
  resources: [pods]
  verbs: [get]
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get]
- apiGroups: [metallb.io]
  resources: [ipaddresspools, l2advertisements, bgpadvertisements, bgppeers, bfdprofiles, communities]
  verbs: [get, list, watch]
- apiGroups: [metallb.io]
  resources: [ipaddresspools/status]
  verbs: [update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: controller
  namespace: metallb-system
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "controller"}
subjects:
- {kind: ServiceAccount, name: controller, namespace: metallb-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: clusterctl:metallb-controller
rules:
- apiGroups: [""]
  resources: [services, namespaces]
  verbs: [get, list, watch]
- apiGroups: [""]
  resources: [services/status]
  verbs: [update]
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
- apiGroups: [metallb.io]
  resources: [configurationstates, configurationstates/status]
  verbs: [get, list, watch, create, update, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: clusterctl:metallb-controller
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "clusterctl:metallb-controller"}
subjects:
- {kind: ServiceAccount, name: controller, namespace: metallb-system}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: speaker
  namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: speaker
  namespace: metallb-system
rules:
- apiGroups: [""]
  resources: [pods, secrets, configmaps]
  verbs: [get, list, watch]
- apiGroups: [metallb.io]
  resources: [ipaddresspools, l2advertisements, bgpadvertisements, bgppeers, bfdprofiles, communities]
  verbs: [get, list, watch]
- apiGroups: [metallb.io]
  resources: [servicebgpstatuses, servicebgpstatuses/status]
  verbs: [get, list, watch, create, update, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: speaker
  namespace: metallb-system
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "speaker"}
subjects:
- {kind: ServiceAccount, name: speaker, namespace: metallb-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: clusterctl:metallb-speaker
rules:
- apiGroups: [""]
  resources: [services, nodes, namespaces]
  verbs: [get, list, watch]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [get, list, watch]
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
- apiGroups: [metallb.io]
  resources: [configurationstates, configurationstates/status, servicel2statuses, servicel2statuses/status]
  verbs: [get, list, watch, create, update, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: clusterctl:metallb-speaker
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "clusterctl:metallb-speaker"}
subjects:
- {kind: ServiceAccount, name: speaker, namespace: metallb-system}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: speaker
  namespace: metallb-system
data:
  excludel2.yaml: | # devices of pods and overlays
    announcedInterfacesToExclude: ["^lo$", "^(veth|cni|flannel|kube-ipvs|cali|tunl|lxc|cilium|docker)"]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller
  namespace: metallb-system
spec:
  replicas: 1
  strategy: {type: Recreate} # The controller has no leader election.
  selector:
    matchLabels: {app: metallb, component: controller}
  template:
    metadata:
      labels: {app: metallb, component: controller}
    spec:
      serviceAccountName: controller
      priorityClassName: system-cluster-critical
      nodeSelector: {kubernetes.io/os: linux}
      terminationGracePeriodSeconds: 5
      tolerations:
      - {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
      - {key: CriticalAddonsOnly, operator: Exists}
      containers:
      - name: controller
        image: clusterctl.local/metallb-controller:v0.16.2
        imagePullPolicy: IfNotPresent
        args:
        - --port=0
        - --webhook-mode=disabled # A webhook would block the pool until pods run, and plan has validated it.
        - --deployment=controller
        - --ml-secret-name=memberlist
        env:
        - {name: METALLB_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        resources:
          requests: {cpu: 10m, memory: 32Mi}
        readinessProbe:
          httpGet: {path: /readyz, port: 17472}
          periodSeconds: 2
        livenessProbe:
          httpGet: {path: /healthz, port: 17472}
          initialDelaySeconds: 30
          timeoutSeconds: 5
        securityContext:
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          runAsUser: 65535
          allowPrivilegeEscalation: false
          seccompProfile: {type: RuntimeDefault}
          capabilities: {drop: [ALL]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: speaker
  namespace: metallb-system
spec:
  selector:
    matchLabels: {app: metallb, component: speaker}
  updateStrategy:
    rollingUpdate: {maxUnavailable: 10%}
  template:
    metadata:
      labels: {app: metallb, component: speaker}
    spec:
      serviceAccountName: speaker
      priorityClassName: system-node-critical
      nodeSelector: {kubernetes.io/os: linux}
      hostNetwork: true
      terminationGracePeriodSeconds: 5
      tolerations: # With externalTrafficPolicy: Local, only the nodes of a Service's pods can announce it.
      - {operator: Exists}
      containers:
      - name: speaker
        image: clusterctl.local/metallb-speaker:v0.16.2
        imagePullPolicy: IfNotPresent
        args:
        - --port=0
        - --ml-bindport=7946
        - --ml-labels=app=metallb,component=speaker
        - --ml-secret-key-path=/etc/memberlist
        env:
        - {name: METALLB_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: METALLB_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: METALLB_ML_BIND_ADDR, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        resources:
          requests: {cpu: 10m, memory: 32Mi}
        readinessProbe:
          httpGet: {host: 127.0.0.1, path: /readyz, port: 17472}
          periodSeconds: 2
        livenessProbe:
          httpGet: {host: 127.0.0.1, path: /healthz, port: 17472}
          initialDelaySeconds: 30
          timeoutSeconds: 5
        securityContext:
          readOnlyRootFilesystem: true
          allowPrivilegeEscalation: false
          seccompProfile: {type: RuntimeDefault}
          capabilities: {drop: [ALL], add: [NET_RAW]}
        volumeMounts:
        - {name: memberlist, mountPath: /etc/memberlist, readOnly: true}
        - {name: config, mountPath: /etc/metallb, readOnly: true}
      volumes:
      - {name: memberlist, secret: {secretName: memberlist}} # created by the controller
      - {name: config, configMap: {name: speaker}}
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata:
  name: clusterctl
  namespace: metallb-system
spec:
  ipAddressPools: [clusterctl]
