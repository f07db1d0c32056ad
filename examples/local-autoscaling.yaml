# One control-plane host, and a pool that grows from 0 to 3 workers with demand. See docs/guides/autoscaling.md.
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  name: local-autoscaling
spec:
  kubernetes:
    version: v1.38.0
  provider:
    local: {}
  controlPlane:
    replicas: 1
  workers:
    - name: burst
      autoscaling: {min: 0, max: 3, scaleDownAfter: 30s}
      taints: [{key: burst, effect: NoSchedule}]
