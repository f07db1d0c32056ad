replicas: 0
size: 1Gi
password: ""
