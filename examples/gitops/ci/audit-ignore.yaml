# Advisories that the audit job accepts. Review an entry again when it expires.
ignore:
  - id: GO-2025-3521
    component: kubernetes
    reason: The kubelet refuses gitRepo volumes unless the feature gate GitRepoVolumeDriver is set.
    expires: 2027-12-31
  - id: GO-2025-3547
    component: kubernetes
    reason: The deletion of a namespace removes its pods before its NetworkPolicies.
    expires: 2027-12-31
