# The pipeline applies each change to this cluster first, and stops if that fails.
# To try a change only on staging, make it here. Move it to base.yaml when it works.
apiVersion: clusterctl/v1alpha1
kind: Cluster
extends: base.yaml
metadata:
  name: staging
spec:
  controlPlane:
    hosts:
      - {name: staging-cp-1, address: 198.51.100.11}

  workers:
    - name: default
      hosts:
        - {name: staging-worker-1, address: 198.51.100.21}
        - {name: staging-worker-2, address: 198.51.100.22}

  # This list has no names, so it replaces the one in the base.
  access:
    - {role: cluster-admin, groups: [platform]}
    - {role: edit, groups: [developers]}
