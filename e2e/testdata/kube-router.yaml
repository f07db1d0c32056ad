# kube-router as the CNI of test hosts, which share one subnet. It routes with BGP, masquerades and enforces NetworkPolicies.
apiVersion: v1
kind: ServiceAccount
metadata: {name: kube-router}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: kube-router}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: kube-router, namespace: kube-system}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: kube-router}
data: {FLAGS: --bgp-graceful-restart}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: kube-router}
spec:
  selector: {matchLabels: {app: kube-router}}
  template:
    metadata: {labels: {app: kube-router}}
    spec:
      serviceAccountName: kube-router
      hostNetwork: true
      tolerations: [{operator: Exists}]
      volumes: [{name: cni, hostPath: {path: /etc/cni/net.d, type: DirectoryOrCreate}}]
      containers:
      - name: router
        image: localhost/kube-router:test
        imagePullPolicy: Never
        command:
        - sh
        - -ec
        - |
          [ -s "$KUBE_ROUTER_CNI_CONF_FILE" ] || echo "$CONFIG" >"$KUBE_ROUTER_CNI_CONF_FILE"
          exec /kube-router --run-service-proxy=false --enable-overlay=false $FLAGS
        envFrom: [{configMapRef: {name: kube-router}}]
        env:
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: KUBE_ROUTER_CNI_CONF_FILE, value: /etc/cni/net.d/10-router.conflist}
        - name: CONFIG
          value: '{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "kube-bridge", "isDefaultGateway": true, "ipam": {"type": "host-local"}}]}'
        readinessProbe: {httpGet: {path: /healthz, port: 20244}, periodSeconds: 2}
        securityContext: {privileged: true}
        volumeMounts: [{name: cni, mountPath: /etc/cni/net.d}]
