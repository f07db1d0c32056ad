apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.38.0, podSecurity: privileged}
  controlPlane: {replicas: 1}
  addons: {metrics: none}
  registries:
    - {name: registry.example.test, serversOnly: true, servers: [{url: "http://RELAY"}]}
  provider:
    aws:
      region: eu-central-1
      zones: [eu-central-1a]
      network: {cidr: 10.181.0.0/16}
      access: {ssh: private, sshFrom: [], apiFrom: [10.181.0.0/24]}
      proxyCommand: [bash, -c, 'echo "$0" >>tunnels; exec 3<>"/dev/tcp/$1/$2"; cat <&3 & exec cat >&3', "%n %i %z", "%h", "%p"]
      cloudController: {enabled: false}
      workloadIdentity:
        bucket: dev-issuer
        keyPropagationDelay: 45s
        roles: [{name: shop, namespace: default, serviceAccounts: [api]}]
