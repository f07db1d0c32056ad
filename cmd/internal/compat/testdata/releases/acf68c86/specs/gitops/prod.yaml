# A production cluster on existing hosts. Replace the addresses and names here, and the public keys in base.yaml, with your own.
apiVersion: clusterctl/v1alpha1
kind: Cluster
extends: base.yaml
metadata:
  name: prod
spec:
  controlPlane:
    # An unused address in the subnet of these hosts, and a DNS name that points to it.
    virtualIP: 192.0.2.10
    endpoint: k8s.corp.example
    hosts:
      - {name: cp-1, address: 192.0.2.11}
      - {name: cp-2, address: 192.0.2.12}
      - {name: cp-3, address: 192.0.2.13}

  workers:
    - name: default
      hosts:
        - {name: worker-1, address: 192.0.2.21}
        - {name: worker-2, address: 192.0.2.22}
        - {name: worker-3, address: 192.0.2.23}

  # To remove a control-plane host, delete it above and name it here in the same change:
  # allowRemove: [cp-0]
