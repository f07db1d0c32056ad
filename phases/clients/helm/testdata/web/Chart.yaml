apiVersion: v2
name: web
version: 1.0.0
kubeVersion: ">=1.30.0-0"
dependencies:
- {name: cache, version: 1.x, condition: cache.enabled}
- {name: missing, version: 1.x, condition: missing.enabled}
