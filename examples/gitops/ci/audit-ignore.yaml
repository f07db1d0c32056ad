# Advisories that the audit job accepts. For example:
#   - {id: GO-2030-0001, component: containerd, reason: no pod uses checkpoints, expires: 2030-03-31}
ignore: []
