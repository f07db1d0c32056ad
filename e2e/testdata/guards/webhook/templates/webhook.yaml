{{- $ca := genCA "pools" 30 }}
{{- $cert := genSignedCert "pools" nil (list "pools.default.svc") 30 $ca }}
apiVersion: v1
kind: Secret
metadata: {name: pools}
data:
  tls.crt: {{ b64enc $cert.Cert }}
  tls.key: {{ b64enc $cert.Key }}
---
apiVersion: v1
kind: Service
metadata: {name: pools}
spec:
  selector: {app: pools}
  ports: [{port: 443, targetPort: 8443}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: pools}
spec:
  selector:
    matchLabels: {app: pools}
  template:
    metadata:
      labels: {app: pools}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: webhook
        image: localhost/clusterctl-testpod:1
        imagePullPolicy: Never
        args: [webhook, /tls]
        readinessProbe: {tcpSocket: {port: 8443}, initialDelaySeconds: 2, periodSeconds: 1}
        volumeMounts: [{name: tls, mountPath: /tls}]
      volumes: [{name: tls, secret: {secretName: pools}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: pools}
webhooks:
- name: pools.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Fail
  clientConfig:
    service: {namespace: default, name: pools}
    caBundle: {{ b64enc $ca.Cert }}
  rules: [{apiGroups: [example.com], apiVersions: [v1], resources: [pools], operations: [CREATE, UPDATE]}]
---
apiVersion: example.com/v1
kind: Pool
metadata: {name: pools}
value: {{ .Values.value }}
