image: registry.example/web:1
replicas: 1
auth: {user: admin, password: ""}
cache: {enabled: true, size: 1}
missing: {enabled: false}
hosts: []
