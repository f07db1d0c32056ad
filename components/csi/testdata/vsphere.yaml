---
apiVersion: v1
kind: Namespace
metadata:
  labels:
    pod-security.kubernetes.io/enforce: privileged
  name: vmware-system-csi
spec: {}
---
apiVersion: v1
data:
  trigger-csi-fullsync: "false"
kind: ConfigMap
metadata:
  name: internal-feature-states.csi.vsphere.vmware.com
  namespace: vmware-system-csi
---
apiVersion: v1
data:
  csi-vsphere.conf: W1ZpcnR1YWxDZW50ZXIgInZjZW50ZXIuZXhhbXBsZS5jb20iXQpwb3J0ID0gIjQ0MyIKZGF0YWNlbnRlcnMgPSAiZGMtMSIKdXNlciA9ICJjc2lAdnNwaGVyZS5sb2NhbCIKcGFzc3dvcmQgPSAiIgppbnNlY3VyZS1mbGFnID0gZmFsc2UK
kind: Secret
metadata:
  name: vsphere-config-secret
  namespace: vmware-system-csi
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: csi-vsphere-controller
  name: csi-vsphere-controller
  namespace: vmware-system-csi
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: clusterctl:csi-vsphere-controller
rules:
- apiGroups:
  - ""
  resources:
  - persistentvolumes
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - get
  - list
  - watch
  - update
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims/status
  verbs:
  - patch
- apiGroups:
  - ""
  resources:
  - nodes
  - pods
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - events
  verbs:
  - list
  - watch
  - create
  - update
  - patch
- apiGroups:
  - storage.k8s.io
  resources:
  - storageclasses
  - csinodes
  - volumeattributesclasses
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - storage.k8s.io
  resources:
  - volumeattachments
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - storage.k8s.io
  resources:
  - volumeattachments/status
  verbs:
  - patch
- apiGroups:
  - snapshot.storage.k8s.io
  resources:
  - volumesnapshots
  - volumesnapshotcontents
  verbs:
  - get
  - list
- apiGroups:
  - ""
  resources:
  - persistentvolumes
  verbs:
  - update
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - apiextensions.k8s.io
  resources:
  - customresourcedefinitions
  verbs:
  - get
  - create
  - update
- apiGroups:
  - cns.vmware.com
  resources:
  - csinodetopologies
  verbs:
  - get
  - list
  - watch
  - update
- apiGroups:
  - cns.vmware.com
  resources:
  - cnsvolumeoperationrequests
  verbs:
  - get
  - list
  - create
  - update
  - delete
- apiGroups:
  - cns.vmware.com
  resources:
  - cnsvspherevolumemigrations
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - delete
- apiGroups:
  - cns.vmware.com
  resources:
  - cnsvolumeinfoes
  verbs:
  - get
  - list
  - watch
  - create
  - delete
- apiGroups:
  - cns.vmware.com
  resources:
  - triggercsifullsyncs
  verbs:
  - get
  - list
  - watch
  - create
  - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: clusterctl:csi-vsphere-controller
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: clusterctl:csi-vsphere-controller
subjects:
- kind: ServiceAccount
  name: csi-vsphere-controller
  namespace: vmware-system-csi
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: csi-vsphere-controller
  name: csi-vsphere-controller
  namespace: vmware-system-csi
rules:
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - get
  - create
  - update
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: csi-vsphere-controller
  name: csi-vsphere-controller
  namespace: vmware-system-csi
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: csi-vsphere-controller
subjects:
- kind: ServiceAccount
  name: csi-vsphere-controller
  namespace: vmware-system-csi
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: csi-vsphere-node
  name: csi-vsphere-node
  namespace: vmware-system-csi
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: clusterctl:csi-vsphere-node
rules:
- apiGroups:
  - ""
  resources:
  - nodes
  verbs:
  - get
- apiGroups:
  - cns.vmware.com
  resources:
  - csinodetopologies
  verbs:
  - get
  - watch
  - create
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: clusterctl:csi-vsphere-node
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: clusterctl:csi-vsphere-node
subjects:
- kind: ServiceAccount
  name: csi-vsphere-node
  namespace: vmware-system-csi
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: csi-vsphere-node
  name: csi-vsphere-node
  namespace: vmware-system-csi
rules:
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: csi-vsphere-node
  name: csi-vsphere-node
  namespace: vmware-system-csi
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: csi-vsphere-node
subjects:
- kind: ServiceAccount
  name: csi-vsphere-node
  namespace: vmware-system-csi
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: csi.vsphere.vmware.com
spec:
  attachRequired: true
  fsGroupPolicy: ReadWriteOnceWithFSType
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/name: csi-vsphere-controller
  name: csi-vsphere-controller
  namespace: vmware-system-csi
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: csi-vsphere-controller
  template:
    metadata:
      labels:
        app.kubernetes.io/name: csi-vsphere-controller
    spec:
      containers:
      - args:
        - --fss-name=internal-feature-states.csi.vsphere.vmware.com
        - --fss-namespace=vmware-system-csi
        env:
        - name: VSPHERE_CSI_CONFIG
          value: /etc/cloud/csi-vsphere.conf
        - name: CSI_ENDPOINT
          value: unix:///csi/csi.sock
        - name: X_CSI_MODE
          value: controller
        - name: X_CSI_SPEC_DISABLE_LEN_CHECK
          value: "true"
        - name: CSI_NAMESPACE
          value: vmware-system-csi
        - name: LOGGER_LEVEL
          value: PRODUCTION
        image: registry.k8s.io/csi-vsphere/driver:v3.7.3
        livenessProbe:
          failureThreshold: 10
          httpGet:
            path: /healthz
            port: 19808
          periodSeconds: 30
          timeoutSeconds: 60
        name: driver
        readinessProbe:
          failureThreshold: 5
          httpGet:
            path: /healthz
            port: 19808
          periodSeconds: 10
          timeoutSeconds: 60
        resources:
          requests:
            cpu: 10m
            memory: 40Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/cloud
          name: config
          readOnly: true
        - mountPath: /csi
          name: socket
      - args:
        - --fss-name=internal-feature-states.csi.vsphere.vmware.com
        - --fss-namespace=vmware-system-csi
        - --leader-election
        env:
        - name: VSPHERE_CSI_CONFIG
          value: /etc/cloud/csi-vsphere.conf
        - name: CSI_NAMESPACE
          value: vmware-system-csi
        - name: LOGGER_LEVEL
          value: PRODUCTION
        image: registry.k8s.io/csi-vsphere/syncer:v3.7.3
        name: syncer
        resources:
          requests:
            cpu: 10m
            memory: 40Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/cloud
          name: config
          readOnly: true
        - mountPath: /csi
          name: socket
      - args:
        - --csi-address=/csi/csi.sock
        - --leader-election
        - --timeout=300s
        - --default-fstype=ext4
        - --extra-create-metadata
        image: registry.k8s.io/sig-storage/csi-provisioner:v4.0.1
        name: csi-provisioner
        resources:
          requests:
            cpu: 10m
            memory: 40Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /csi
          name: socket
      - args:
        - --csi-address=/csi/csi.sock
        - --leader-election
        - --timeout=300s
        image: registry.k8s.io/sig-storage/csi-attacher:v4.9.0
        name: csi-attacher
        resources:
          requests:
            cpu: 10m
            memory: 40Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /csi
          name: socket
      - args:
        - --csi-address=/csi/csi.sock
        - --leader-election
        - --timeout=300s
        - --handle-volume-inuse-error=false
        image: registry.k8s.io/sig-storage/csi-resizer:v1.12.0
        name: csi-resizer
        resources:
          requests:
            cpu: 10m
            memory: 40Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /csi
          name: socket
      - args:
        - --csi-address=/csi/csi.sock
        - --probe-timeout=60s
        - --http-endpoint=:19808
        image: registry.k8s.io/sig-storage/livenessprobe:v2.15.0
        name: liveness-probe
        ports:
        - containerPort: 19808
          name: healthz
          protocol: TCP
        resources:
          requests:
            cpu: 10m
            memory: 40Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /csi
          name: socket
      dnsPolicy: Default
      nodeSelector:
        node-role.kubernetes.io/control-plane: ""
      priorityClassName: system-cluster-critical
      securityContext:
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
      serviceAccountName: csi-vsphere-controller
      tolerations:
      - effect: NoSchedule
        key: node-role.kubernetes.io/control-plane
        operator: Exists
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/name: csi-vsphere-controller
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - name: config
        secret:
          secretName: vsphere-config-secret
      - emptyDir:
          medium: Memory
        name: socket
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    app.kubernetes.io/name: csi-vsphere-node
  name: csi-vsphere-node
  namespace: vmware-system-csi
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: csi-vsphere-node
  template:
    metadata:
      labels:
        app.kubernetes.io/name: csi-vsphere-node
    spec:
      containers:
      - args:
        - --fss-name=internal-feature-states.csi.vsphere.vmware.com
        - --fss-namespace=vmware-system-csi
        env:
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: CSI_ENDPOINT
          value: unix:///csi/csi.sock
        - name: X_CSI_MODE
          value: node
        - name: X_CSI_SPEC_DISABLE_LEN_CHECK
          value: "true"
        - name: CSI_NAMESPACE
          value: vmware-system-csi
        - name: LOGGER_LEVEL
          value: PRODUCTION
        image: registry.k8s.io/csi-vsphere/driver:v3.7.3
        name: driver
        resources:
          requests:
            cpu: 10m
            memory: 40Mi
        securityContext:
          privileged: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/kubelet
          mountPropagation: Bidirectional
          name: kubelet
        - mountPath: /dev
          name: dev
        - mountPath: /sys/block
          name: sys-block
        - mountPath: /sys/devices
          name: sys-devices
        - mountPath: /csi
          name: socket
      - args:
        - --csi-address=/csi/csi.sock
        - --kubelet-registration-path=/var/lib/kubelet/plugins/csi.vsphere.vmware.com/csi.sock
        image: registry.k8s.io/sig-storage/csi-node-driver-registrar:v2.13.0
        name: node-driver-registrar
        resources:
          requests:
            cpu: 10m
            memory: 40Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /registration
          name: registration
        - mountPath: /csi
          name: socket
      dnsPolicy: Default
      hostNetwork: true
      priorityClassName: system-node-critical
      securityContext:
        runAsGroup: 0
        runAsUser: 0
      serviceAccountName: csi-vsphere-node
      tolerations:
      - operator: Exists
      volumes:
      - hostPath:
          path: /var/lib/kubelet/plugins/csi.vsphere.vmware.com
          type: DirectoryOrCreate
        name: socket
      - hostPath:
          path: /var/lib/kubelet/plugins_registry
          type: Directory
        name: registration
      - hostPath:
          path: /var/lib/kubelet
          type: Directory
        name: kubelet
      - hostPath:
          path: /dev
          type: Directory
        name: dev
      - hostPath:
          path: /sys/block
          type: Directory
        name: sys-block
      - hostPath:
          path: /sys/devices
          type: Directory
        name: sys-devices
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 10%
---
allowVolumeExpansion: true
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  annotations:
    storageclass.kubernetes.io/is-default-class: "true"
  name: vsphere
provisioner: csi.vsphere.vmware.com
volumeBindingMode: WaitForFirstConsumer
