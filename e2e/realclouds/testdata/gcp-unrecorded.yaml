# The permissions in docs/gcp-role.yaml that no recorded request needs.
includedPermissions:
# The stub completes operations immediately.
- compute.globalOperations.get
- compute.regionOperations.get
- compute.zoneOperations.get
# Spec changes, drift repairs and deletions that the tests do not perform.
- compute.addresses.deleteInternal
- compute.disks.update
- compute.firewalls.update
- compute.forwardingRules.update
- compute.instances.attachDisk
- compute.instances.detachDisk
- compute.instances.setMachineType
- compute.instances.update
- compute.regionBackendServices.update
- compute.regionHealthChecks.update
- iam.roles.undelete
- iam.roles.update
- iam.serviceAccounts.update
# Only for a machine that does not answer.
- compute.instances.getSerialPortOutput
# Only for the preflight checks of the first-up test.
- orgpolicy.policy.get
# Only for autoscaled hosts.
- compute.instances.getIamPolicy
- compute.instances.setIamPolicy
# Lookups that depend on the spec or on the provider's version.
- compute.diskTypes.get
- compute.images.get
- compute.machineTypes.get
- compute.projects.get
- compute.regions.get
- compute.regions.list
- resourcemanager.projects.get
# Granted with their regional counterparts. Only a real project can show whether they are needed.
- compute.healthChecks.create
- compute.healthChecks.delete
- compute.healthChecks.get
- compute.healthChecks.update
- compute.healthChecks.useReadOnly
