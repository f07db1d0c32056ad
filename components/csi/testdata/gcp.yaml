---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: csi-gce-pd-controller
  name: csi-gce-pd-controller
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: clusterctl:csi-gce-pd-controller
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
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: clusterctl:csi-gce-pd-controller
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: clusterctl:csi-gce-pd-controller
subjects:
- kind: ServiceAccount
  name: csi-gce-pd-controller
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: csi-gce-pd-controller
  name: csi-gce-pd-controller
  namespace: kube-system
rules:
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - get
  - create
  - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: csi-gce-pd-controller
  name: csi-gce-pd-controller
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: csi-gce-pd-controller
subjects:
- kind: ServiceAccount
  name: csi-gce-pd-controller
  namespace: kube-system
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: csi-gce-pd-node
  name: csi-gce-pd-node
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: clusterctl:csi-gce-pd-node
rules:
- apiGroups:
  - ""
  resources:
  - nodes
  verbs:
  - get
  - list
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: clusterctl:csi-gce-pd-node
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: clusterctl:csi-gce-pd-node
subjects:
- kind: ServiceAccount
  name: csi-gce-pd-node
  namespace: kube-system
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: pd.csi.storage.gke.io
spec:
  attachRequired: true
  fsGroupPolicy: ReadWriteOnceWithFSType
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/name: csi-gce-pd-controller
  name: csi-gce-pd-controller
  namespace: kube-system
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: csi-gce-pd-controller
  strategy:
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
    type: RollingUpdate
  template:
    metadata:
      labels:
        app.kubernetes.io/name: csi-gce-pd-controller
    spec:
      containers:
      - args:
        - --endpoint=unix:/csi/csi.sock
        - --run-node-service=false
        - --extra-labels=environment=test,clusterctl-cluster=gcp
        command:
        - /gce-pd-csi-driver
        image: registry.k8s.io/cloud-provider-gcp/gcp-compute-persistent-disk-csi-driver:v1.26.6
        livenessProbe:
          failureThreshold: 10
          httpGet:
            host: 127.0.0.1
            path: /healthz
            port: 19808
          periodSeconds: 30
          timeoutSeconds: 60
        name: driver
        readinessProbe:
          failureThreshold: 5
          httpGet:
            host: 127.0.0.1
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
        - mountPath: /csi
          name: socket
      - args:
        - --csi-address=/csi/csi.sock
        - --leader-election
        - --timeout=250s
        - --default-fstype=ext4
        - --extra-create-metadata
        image: registry.k8s.io/sig-storage/csi-provisioner:v6.0.0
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
        - --timeout=250s
        image: registry.k8s.io/sig-storage/csi-attacher:v4.8.1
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
        - --timeout=250s
        - --handle-volume-inuse-error=false
        image: registry.k8s.io/sig-storage/csi-resizer:v2.0.0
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
        - --http-endpoint=127.0.0.1:19808
        image: registry.k8s.io/sig-storage/livenessprobe:v2.15.0
        name: liveness-probe
        ports:
        - containerPort: 19808
          hostPort: 19808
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
      hostNetwork: true
      nodeSelector:
        node-role.kubernetes.io/control-plane: ""
      priorityClassName: system-cluster-critical
      securityContext:
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
      serviceAccountName: csi-gce-pd-controller
      tolerations:
      - effect: NoSchedule
        key: node-role.kubernetes.io/control-plane
        operator: Exists
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/name: csi-gce-pd-controller
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - emptyDir:
          medium: Memory
        name: socket
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    app.kubernetes.io/name: csi-gce-pd-node
  name: csi-gce-pd-node
  namespace: kube-system
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: csi-gce-pd-node
  template:
    metadata:
      labels:
        app.kubernetes.io/name: csi-gce-pd-node
    spec:
      containers:
      - args:
        - --endpoint=unix:/csi/csi.sock
        - --run-controller-service=false
        - --node-name=$(KUBE_NODE_NAME)
        env:
        - name: KUBE_NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        image: registry.k8s.io/cloud-provider-gcp/gcp-compute-persistent-disk-csi-driver:v1.26.6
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
        - mountPath: /etc/udev
          name: etc-udev
        - mountPath: /lib/udev
          name: lib-udev
        - mountPath: /run/udev
          name: run-udev
        - mountPath: /sys
          name: sys
        - mountPath: /lib/modules
          name: lib-modules
        - mountPath: /csi
          name: socket
      - args:
        - --csi-address=/csi/csi.sock
        - --kubelet-registration-path=/var/lib/kubelet/plugins/pd.csi.storage.gke.io/csi.sock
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
      serviceAccountName: csi-gce-pd-node
      tolerations:
      - operator: Exists
      volumes:
      - hostPath:
          path: /var/lib/kubelet/plugins/pd.csi.storage.gke.io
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
          path: /etc/udev
          type: Directory
        name: etc-udev
      - hostPath:
          path: /lib/udev
          type: Directory
        name: lib-udev
      - hostPath:
          path: /run/udev
          type: Directory
        name: run-udev
      - hostPath:
          path: /sys
          type: Directory
        name: sys
      - hostPath:
          path: /lib/modules
          type: Directory
        name: lib-modules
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
  name: pd-balanced
parameters:
  type: pd-balanced
provisioner: pd.csi.storage.gke.io
volumeBindingMode: WaitForFirstConsumer
