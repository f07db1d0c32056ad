# Three PostgreSQL instances for CloudNativePG, each on its own node with a local volume.
# A commit returns when one standby has it.
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: db
  namespace: default
spec:
  instances: 3
  imageName: ghcr.io/cloudnative-pg/postgresql:15
  postgresql:
    synchronous: {method: any, number: 1}
    parameters:
      wal_retrieve_retry_interval: 1s   # After a switchover, commits wait until a standby has reconnected.
  primaryLease: {retryPeriodSeconds: 1}
  probes:
    readiness: {periodSeconds: 2, failureThreshold: 15}
  affinity:
    podAntiAffinityType: required
  storage:
    storageClass: local-path
    size: 1Gi
