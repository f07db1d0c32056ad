# Samples for the tests that edit every field of the spec (edits_test.go).
#
# A sample is a part of "spec" that is laid over its base. In a sample:
#   "A => B"     is a field to edit. The test sets A, changes it to B, and removes it. A must not be the default.
#   "A => "      is a field that has only one valid value there.
#   "refuses A"  is a field that the spec does not accept in that place.
#   "omit"       deletes a field of the base.
# Any other value is context. The samples of "world" run on simulated hosts, and the others on a model.

withoutEffect:
- reason: They say how clusterctl connects or logs in during a run.
  fields: ['(ssh|hosts|aws|gcp|vsphere)\.(port|keyPath|knownHostsPath|insecureHostKey|sudoPassword|useSSHConfig)', '(ssh|hosts)\.(user|bastion)', '(aws|vsphere)\.user', proxyCommand]
- reason: They say how a run proceeds, or what it may do.
  fields: ['upgradePolicy\.(maxUnavailable|drainTimeout|maxGracePeriod|stuckBudget|workloadTimeout|surge|surgeWithLocalData|checks|hooks|testImagePulls|emulate)', 'waitForPods\.timeout', 'workers\.maxUnavailable', 'autoscaling\.maxAwake',
    allowRemove, ignorePreflight, skipChecks, 'state\.unencrypted', peers, after, 'charts\.timeout', keyPropagationDelay, 'network\.(daemonSet|rollout)', 'manifests\.name', 'files\.validate', 'staticPods\.secret']
- reason: They say where a run finds the state, the bundle or a chart. The content decides the plan.
  fields: ['state\.s3', backend, backendCAPath, 'spec\.bundle', 'charts?\.(caPath|credentials)']
- reason: Only the creation of a cluster and a rotation read a CA's key.
  fields: ['authorities\.\w+\.keyPath']
- reason: They apply to certificates that are issued later. The plan warns if the current ones are valid for longer.
  fields: [certificateValidityPeriod, successors]
- reason: Only autoscaled workers are powered on and off.
  fields: ['(controlPlane|etcd)\.hosts\.power']
- reason: vSphere has no such settings. Released specs have them, so the plan only says that they have no effect.
  fields: ['vsphere\..*Disk\.(iops|throughputMiB)']

keptIfUnset: [spec.controlPlane.schedulable]

files:
  secret: "secret$N"
  text: "text $N\n"
  values.yaml: "file: $N\n"
  unit: "[Service]\nExecStart=/bin/sleep $N\n"
  drop-in.toml: "version = 3\n[debug]\nuid = $N\n"
  pod.yaml: "apiVersion: v1\nkind: Pod\nmetadata: {name: file, namespace: default}\nspec: {containers: [{name: c, image: 'example.test/c:$N'}]}"
  manifest.yaml: "{apiVersion: v1, kind: ConfigMap, metadata: {name: sample}, data: {a: '$N'}}"
  chart/Chart.yaml: "{apiVersion: v2, name: chart, version: 1.0.$N}"
  chart/templates/map.yaml: "{apiVersion: v1, kind: ConfigMap, metadata: {name: chart}, data: {all: {{ toJson .Values | quote }}}}"
  audit.yaml: "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata, users: [u$N]}]"
  admission.yaml: "apiVersion: apiserver.config.k8s.io/v1\nkind: AdmissionConfiguration\nplugins: [{name: ResourceQuota, configuration: {apiVersion: apiserver.config.k8s.io/v1, kind: ResourceQuotaConfiguration, limitedResources: [{resource: r$N}]}}]"
  scheduler.yaml: "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nparallelism: $N"
  webhook.yaml: "{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: c}}], users: [{name: c, user: {}}], clusters: [{name: c, cluster: {server: 'https://127.0.0.1:$N'}}]}"

shared:
  ca: &ca a/ca.pem => b/ca.pem
  flag: &flag true => false
  credentials: &credentials {username: a@vsphere.local => b@vsphere.local, passwordVariable: SECRET_A => SECRET_B}
  passwordFile: &passwordFile {username: a@vsphere.local, passwordPath: a/secret => b/secret}
  staticPods: &staticPods
  - {name: one => two, secret: *flag,
    content: "apiVersion: v1\nkind: Pod\nmetadata: {name: inline}\nspec: {containers: [{name: c, image: a}]} => apiVersion: v1\nkind: Pod\nmetadata: {name: inline}\nspec: {containers: [{name: c, image: b}]}"}
  - {name: file, source: a/pod.yaml => b/pod.yaml}
  hostConfig: &hostConfig
    files:
    - {path: /etc/a => /etc/b, content: a => b, mode: 0640 => 0755, owner: nobody:root => root:adm, restart: [a.service => b.service], reload: [c.service => d.service], validate: test -s %s => test -f %s}
    - {path: /etc/c, source: a/text => b/text, secret: *flag, reboot: *flag}
    sysctls: {vm.max_map_count: 262144 => 524288}
    modules: [dummy => tun]
    packages: [jq => curl]
    units:
    - {name: one => two, content: "[Service]\nExecStart=/bin/a\n => [Service]\nExecStart=/bin/b\n", enabled: false => true, secret: *flag}
    - name: file
      source: a/unit => b/unit
      dropIns: [{name: one => two, content: "[Service]\nNice=1\n => [Service]\nNice=2\n", secret: *flag}, {name: file, source: a/unit => b/unit}]
    staticPods: *staticPods
    containerdDropIns: [{name: one => two, content: "version = 3\n[debug]\ngid = 1\n => version = 3\n[debug]\ngid = 2\n", secret: *flag}, {name: file, source: a/drop-in.toml => b/drop-in.toml}]
  login: &login
    user: a => b
    port: 2222 => 2223
    keyPath: a/secret => b/secret
    knownHostsPath: a/text => b/text
    sudoPassword: *flag
    bastion: {address: 192.0.2.1 => 192.0.2.2, user: c => d, port: 2224 => 2225, keyPath: a/secret => b/secret}
  proxy: &proxy {proxyCommand: [nc => socat], insecureHostKey: *flag}
  node: &node {<<: *login, name: one => two, labels: {a: b => c}, staticPods: *staticPods, kubeletDir: /data/a => /data/b}
  noPower: &noPower {start: [a => b], stop: [a => b]}
  bucket: &bucket {bucket: one => two, prefix: a => b, endpoint: 'https://127.0.0.1:1 => https://127.0.0.1:2', caPath: *ca, region: a => b}
  pods: &pods
    resources: {requests: {cpu: 150m => 250m}, limits: {memory: 1Gi => 2Gi}}
    nodeSelector: {a: b => c}
    tolerations: [{key: a => b, value: c => d, effect: NoSchedule => NoExecute}]
  script: &script "#!/bin/sh\necho a\n => #!/bin/sh\necho b\n"
  tags: &tags {team: a => b}
  cloud: &cloud
    user: a => b
    keyPath: a/secret => b/secret
    useSSHConfig: *flag
    skipChecks: [permissions => quotas]
    backend: 'https://127.0.0.1:1 => https://127.0.0.1:2'
    backendCAPath: *ca
    packages: [jq => curl]
    userData: *script
  access: &access
    ssh: public => private
    sshFrom: [198.51.100.0/26 => 198.51.100.0/25]
    apiFrom: [203.0.113.0/24 => 203.0.113.0/25]
    nodePortsFrom: [192.0.2.0/24 => 192.0.2.0/25]
    internalAPI: *flag
    nodeToNodePorts: [tcp/9100 => tcp/9101]
    additionalRules: [{ports: [tcp/443 => tcp/444], from: [192.0.2.0/26 => 192.0.2.0/27], to: [workers => controlPlane]}]
  awsDisk: &awsDisk
    sizeGiB: 60 => 70
    iops: 4000 => 5000
    throughputMiB: 200 => 300
    kmsKey: 'arn:aws:kms:eu-central-1:123456789012:key/1 => arn:aws:kms:eu-central-1:123456789012:key/2'
  awsType: &awsType {type: io1 => io2, iops: 400}
  awsMachine: &awsMachine {instanceType: m6i.xlarge => m6i.2xlarge, rootDisk: *awsDisk, metadataHopLimit: 2 => 1, detailedMonitoring: *flag}
  awsMember: &awsMember {<<: *awsMachine, spot: refuses true, etcdDisk: *awsDisk, userData: *script, tags: *tags, additionalSecurityGroups: [sg-1 => sg-2]}
  awsPolicies: &awsPolicies
    policyARNs: ['arn:aws:iam::aws:policy/A => arn:aws:iam::aws:policy/B']
    inlinePolicy: '{"Statement": []} => {"Statement": [], "Id": "b"}'
  gcpDisk: &gcpDisk {sizeGiB: 60 => 70, type: pd-standard => pd-balanced, kmsKey: projects/p/locations/europe-west3/keyRings/r/cryptoKeys/a => projects/p/locations/europe-west3/keyRings/r/cryptoKeys/b}
  gcpFast: &gcpFast {type: hyperdisk-balanced, iops: 4000 => 5000, throughputMiB: 200 => 300}
  gcpMachine: &gcpMachine {machineType: n2-standard-4 => n2-standard-8, rootDisk: *gcpDisk, secureBoot: false => true}
  gcpMember: &gcpMember {<<: *gcpMachine, spot: refuses true, etcdDisk: *gcpDisk, userData: *script, tags: *tags, networkTags: [a => b]}
  gcpAccount: &gcpAccount {serviceAccount: account-a@project-1.iam.gserviceaccount.com => account-b@project-1.iam.gserviceaccount.com}
  gcpRoles: &gcpRoles {roles: [roles/logging.logWriter => roles/monitoring.metricWriter]}
  vsphereDisk: &vsphereDisk {sizeGiB: 60 => 70, iops: 4000 => 5000, throughputMiB: 200 => 300, type: refuses gp3, kmsKey: refuses key}
  vsphereMachine: &vsphereMachine {cpus: 6 => 8, memoryGiB: 24 => 32, rootDisk: *vsphereDisk}
  vsphereMember: &vsphereMember {<<: *vsphereMachine, etcdDisk: *vsphereDisk, userData: *script}
  podRole: &podRole {name: one => two, namespace: a => b, serviceAccounts: [a => b]}
  counts: &counts {kubernetes: {version: v1.36.8}, addons: {metrics: none}, controlPlane: {replicas: 1}, workers: [{name: default, replicas: 1}]}

bases:
  world: {kubernetes: {version: v1.36.8}, provider: {ssh: {user: root}}, addons: {metrics: none}}
  ssh:
    kubernetes: {version: v1.36.8}
    provider: {ssh: {}}
    addons: {metrics: none}
    controlPlane: {hosts: [{name: cp-1, address: 192.0.2.11}]}
    workers: [{name: default, hosts: [{name: w-1, address: 192.0.2.21}]}]
  local: {<<: *counts, provider: {local: {}}}
  aws: {<<: *counts, provider: {aws: {region: eu-central-1, zones: [eu-central-1a], access: {sshFrom: [198.51.100.0/24]}}}}
  gcp: {<<: *counts, provider: {gcp: {project: project-1, region: europe-west3, zones: [europe-west3-a], access: {sshFrom: [198.51.100.0/24]}}}}
  vsphere:
    <<: *counts
    provider:
      vsphere: {server: 127.0.0.1, datacenter: dc, cluster: c, datastore: d, network: net, template: debian-12,
        addresses: {hostCIDR: 192.0.2.64/26, subnet: 192.0.2.0/24, gateway: 192.0.2.1, nameservers: [192.0.2.2]}}

samples:
  world:
  - kubernetes:
      apiServerArgs: {v: 3 => 4}
      controllerManagerArgs: {v: 3 => 4}
      schedulerArgs: {v: 3 => 4}
      kubeletArgs: {v: 3 => 4}
      kubeProxyArgs: {conntrack-min: 200000 => 300000}
      kubeletConfig: {maxPods: 50 => 60}
  - kubernetes:
      podSecurity: restricted => privileged
      podSecurityExemptions: {namespaces: [a => b], usernames: [a => b], runtimeClasses: [a => b]}
      auditPolicyPath: a/audit.yaml => b/audit.yaml
      auditWebhook: {configPath: a/webhook.yaml => b/webhook.yaml, caPath: *ca}
      admissionConfigPath: a/admission.yaml => b/admission.yaml
      schedulerConfigPath: a/scheduler.yaml => b/scheduler.yaml
  - kubernetes: {defaultServiceAccounts: unchanged => restricted}
  - kubernetes: {encryption: aescbc => none}
  - kubernetes: {serviceAccountIssuer: {url: 'https://a.test => https://b.test', jwksURI: 'https://a.test/keys => https://b.test/keys', accepted: ['https://c.test => https://d.test']}}
  - controlPlane: {endpoint: a.test => b.test, certSANs: [c.test => d.test]}
  - controlPlane: {schedulable: *flag, kubeletConfig: {maxPods: 50 => 60}, exposeMetrics: *flag, hosts: [{labels: {a: b => c}}]}
  - workers: [{name: one => two, labels: {a: b => c}, taints: [{key: a => b, value: c => d, effect: PreferNoSchedule => NoSchedule}], kubeletConfig: {maxPods: 50 => 60}, maxUnavailable: 2 => 3}]
  - network: {podCIDR: 10.245.0.0/16 => 10.246.0.0/16}
  - network: {serviceCIDR: 10.97.0.0/16 => 10.98.0.0/16}
  - network: {nodeMask: 25 => 26}
  - network: {clusterDomain: a.test => b.test}
  - network: {upstreamDNS: [192.0.2.53 => 192.0.2.54], networkPolicies: ignore => enforce, tunnelPeers: [192.0.2.1 => 192.0.2.2]}
  - addons: {dns: {nameServers: [192.0.2.53 => 192.0.2.54], zones: {corp.test: [192.0.2.53 => 192.0.2.54]}}}
  - addons: {pods: {dns: {resources: {requests: {cpu: 150m => 250m}, limits: {memory: 1Gi => 2Gi}}}}}
  - addons: {manifests: [{path: a/manifest.yaml => b/manifest.yaml, name: one, namespace: a => b, podSecurity: restricted => privileged}]}
  - authentication:
      anonymous: all => health
      webhook: {configPath: a/webhook.yaml => b/webhook.yaml, caPath: *ca, cacheTTL: 1m => 3m}
  - authorization: {webhooks: [{name: a => b, configPath: a/webhook.yaml => b/webhook.yaml, caPath: *ca, timeout: 1s => 2s, failurePolicy: NoOpinion => Deny, matchConditions: ["request.user == 'a' => request.user == 'b'"]}]}
  - access: [{role: view => edit, users: [a => b], groups: [a => b], namespaces: [a => b]}]
  - registries: [{name: a.test => b.test, serversOnly: *flag, servers: [{url: 'https://127.0.0.1:1 => https://127.0.0.1:2', caPath: *ca, useProxy: false => true, credentials: *passwordFile}]}]
  - runtimeClasses: [{name: a => b, binaryPath: /usr/bin/a => /usr/bin/b, nodeSelector: {a: b => c}}]
  - etcd: {args: {snapshot-count: 5000 => 6000}, quota: 4Gi => 6Gi, backupEvery: 2h => never}
  - etcd: {backupRetention: {all: 2h => 3h, hourly: 2d => 3d, daily: 8d => 9d, weekly: 5w => 6w}}
  - pki: {algorithm: rsa => ecdsa}
  - pki: {certificateValidityPeriod: 4000h => 5000h}
  - pki: {successors: 2 => 3}
  - host: {imageProxy: 'http://127.0.0.1:1 => http://127.0.0.1:2', imageProxyCAPath: *ca, noProxy: [a.test => b.test], timeoutScale: 2 => 3}
  - host: {swap: allow => disable}
  - addons: {charts: [{name: a => b, chart: a/chart => b/chart, namespace: d => e, podSecurity: restricted => privileged, timeout: 1m => 2m, valuesFiles: [a/values.yaml => b/values.yaml],
      values: {a: 1 => 2}, secretValues: {b: SECRET_A => SECRET_B}}]}
  - state: {ageRecipients: [$RECIPIENT_A => $RECIPIENT_B]}
  - kubernetes: {version: v1.37.4 => v1.36.8}
  ssh:
  - {kind: refuses Other, apiVersion: refuses clusterctl/v2, metadata: {name: one => two}}
  - kubernetes: {kms: {name: a => b, socketPath: /run/a.sock => /run/b.sock}}
  - bundle: {registry: 'oci://127.0.0.1/a => oci://127.0.0.1/b', caPath: *ca, keyPath: *ca}
  - bundle: {registry: 'oci://127.0.0.1/a', digest: 'sha256:1111111111111111111111111111111111111111111111111111111111111111 => sha256:2222222222222222222222222222222222222222222222222222222222222222'}
  - provider: {ssh: *login}
  - provider: {ssh: *proxy}
  - provider: {ssh: {cloudController: {addon: one => two}}}
    addons: {manifests: [{name: one, path: a/manifest.yaml}, {name: two, path: b/manifest.yaml, namespace: b}]}
  - controlPlane: {virtualIP: 192.0.2.100 => 192.0.2.101, hosts: [{<<: *node, address: 192.0.2.12 => 192.0.2.13, power: *noPower}]}
  - controlPlane: {hosts: [{<<: *proxy, privateAddress: 192.0.2.12 => 192.0.2.13}]}
  - {kubernetes: {version: v1.37.4}, workers: [{kubernetesVersion: v1.36.7 => v1.36.8}]}
  - workers: [{hosts: [{<<: *node, address: 192.0.2.22 => 192.0.2.23}]}]
  - workers: [{hosts: [{<<: *proxy, privateAddress: 192.0.2.22 => 192.0.2.23}]}]
  - workers: [{autoscaling: {max: 1}, hosts: [{power: {start: [a => b], stop: [a => b]}}]}]
  - etcd: {hosts: [{<<: *login, name: one => two, address: 192.0.2.31 => 192.0.2.32, labels: {a: refuses b}, kubeletDir: refuses /a, power: *noPower,
      staticPods: [{name: refuses a, content: refuses a, source: refuses a, secret: refuses true}]}]}
  - etcd: {hosts: [{<<: *proxy, name: one, address: 192.0.2.31, privateAddress: 192.0.2.32 => 192.0.2.33}]}
  - etcd: {external: {endpoints: ['https://127.0.0.1:1 => https://127.0.0.1:2'], caFile: *ca, certFile: *ca, keyFile: a/ca.key => b/ca.key, prefix: /a => /b}}
  - etcd: {backupBucket: *bucket, backupUpload: {accessKeyID: A => B, secretAccessKeyPath: a/secret => b/secret}}
    state: {ageRecipients: [$RECIPIENT_A]}
    host: {ignorePreflight: [offsite-backup]} # No server has that bucket.
  - state: {s3: *bucket, unencrypted: *flag}
  - host: *hostConfig
  - controlPlane: {host: *hostConfig}
  - workers: [{host: *hostConfig}]
  - host: {firewalld: ignore => manage, ufw: ignore => manage, selinux: ignore => manage, ignorePreflight: [swap => memory]}
  - {allowRemove: [a => b], peers: [a => b]}
  - host: {etcdClients: cluster => controlPlane}
  - network: {mtu: 1300 => 1400, vxlanPort: 4790 => 4791, kubeProxy: iptables => ipvs, exposeKubeProxyMetrics: *flag}
  - network: {cni: none => calico, ports: [udp/4790 => udp/4791]}
  - network: {cni: none, daemonSet: a/a => a/b}
  - network: {cni: none, daemonSet: a/a, rollout: allNodes => nodeByNode}
  - network: {podCIDR: '10.244.0.0/16,fd00:1::/56', serviceCIDR: '10.96.0.0/16,fd00:2::/112', nodeMaskIPv6: 65 => 66}
    controlPlane: {hosts: [{privateAddress: '192.0.2.11,2001:db8::11'}]}
    workers: [{hosts: [{privateAddress: '192.0.2.21,2001:db8::21'}]}]
  - network:
      cni: calico
      chart: {repo: 'https://127.0.0.1:1 => https://127.0.0.1:2', version: v3.33.0 => v3.33.1, caPath: *ca, credentials: *credentials, valuesFiles: [a/values.yaml => b/values.yaml],
        values: {a: 1 => 2}, secretValues: {b: SECRET_A => SECRET_B}, after: [one => two]}
    addons: {manifests: [{name: one, path: a/manifest.yaml}, {name: two, path: b/manifest.yaml, namespace: b}]}
  - network: {cni: calico, chart: {repo: 'https://127.0.0.1:1', credentials: *passwordFile}}
  - addons: {metrics: metrics-server => none, storage: local-path => none, ingress: traefik => none, loadBalancer: {addresses: [192.0.2.200/30 => 192.0.2.204/30]}, dns: {cache: node => none, address: 10.96.0.20 => 10.96.0.30}}
  - addons: {dns: {server: none => coredns}}
  - addons:
      metrics: metrics-server
      storage: local-path
      dns: {cache: node}
      pods:
        dns: *pods
        metrics: *pods
        storage: *pods
        dnsCache: {resources: {requests: {cpu: 150m => 250m}, limits: {memory: 1Gi => 2Gi}}, nodeSelector: {a: refuses b}, tolerations: [{key: refuses a, value: refuses a, effect: refuses NoSchedule}]}
  - addons: {ingress: traefik, pods: {ingress: *pods}}
  - addons: {loadBalancer: {addresses: [192.0.2.200/30]}, pods: {loadBalancer: *pods, loadBalancerSpeaker: *pods}}
  - addons:
      manifests: [{name: one, path: a/manifest.yaml}, {name: two, path: b/manifest.yaml, namespace: b}, {name: three => four, path: a/manifest.yaml, namespace: c, after: [one => two]}]
      charts: [{name: a, chart: a/chart, after: [one => two]}]
  - addons:
      charts:
      - {name: a, chart: a, repo: 'https://127.0.0.1:1 => https://127.0.0.1:2', version: 1.0.0 => 1.0.1, caPath: *ca, credentials: *credentials,
        digest: 'sha256:1111111111111111111111111111111111111111111111111111111111111111 => sha256:2222222222222222222222222222222222222222222222222222222222222222'}
      - {name: b, chart: b, repo: 'https://127.0.0.1:1', version: 1.0.0, credentials: *passwordFile}
  - authentication:
      jwt:
      - issuer: {url: 'https://a.test => https://b.test', discoveryURL: 'https://c.test/a => https://c.test/b', audiences: [a => b], audienceMatchPolicy: 'MatchAny => ', caPath: *ca}
        claimValidationRules: [{claim: a => b, requiredValue: a => b}, {expression: claims.a == 1 => claims.a == 2, message: a => b}]
        claimMappings:
          username: {claim: a => b, prefix: a- => b-}
          groups: {claim: c => d, prefix: a- => b-}
          uid: {claim: a => b}
          extra: [{key: a.test/a => a.test/b, valueExpression: claims.a => claims.b}]
        userValidationRules: [{expression: user.username != 'a' => user.username != 'b', message: a => b}]
      - issuer: {url: 'https://d.test', audiences: [a], certificateAuthorityPath: *ca}
        claimMappings: {username: {expression: claims.a => claims.b}, groups: {expression: claims.a => claims.b}, uid: {expression: claims.a => claims.b}}
      - issuer: {url: 'https://e.test', audiences: [a], certificateAuthority: $CA_A => $CA_B}
        claimMappings: {username: {claim: a}}
  - registries: [{name: a.test, servers: [{url: 'https://127.0.0.1:1', credentials: *credentials}]}]
  - runtimeClasses: [{name: a, type: io.containerd.runsc.v1 => io.containerd.kata.v2}]
  - pki: {authorities: {cluster: &authority {certPath: *ca, keyPath: a/ca.key => b/ca.key, signCommand: [refuses sign]}}}
  - pki: {authorities: {etcd: *authority}}
  - pki: {authorities: {frontProxy: *authority}}
  - upgradePolicy:
      maxUnavailable: 2 => 3
      drainTimeout: 1m => 2m
      maxGracePeriod: 1m => 2m
      stuckBudget: skip => delete
      workloadTimeout: 1m => 2m
      surge: false => true
      surgeWithLocalData: false => true
      testImagePulls: false => true
      emulate: *flag
      checks:
      - {name: a => b, objects: {apiVersion: v1 => apps/v1, kind: Pod => Node, namespace: a => b, name: a => b}, expression: has(object.a) => has(object.b), timeout: 1m => 2m}
      - {name: c, objects: {apiVersion: v1, kind: Pod, selector: a=b => a=c}, expression: has(object.a)}
      - {name: d, command: [a => b]}
      hooks: {beforeDrain: &hook {command: [a => b], timeout: 1m => 2m}, afterUncordon: *hook}
  local:
  - provider: {local: {subnet: 10.89.1.0/24 => 10.89.2.0/24}}
    controlPlane: {replicas: 3 => 5}
    workers: [{replicas: 2 => 3}]
    etcd: {replicas: 1 => 3}
  - workers: [{replicas: omit, autoscaling: {min: 1 => 2, max: 2 => 3, scaleDownAfter: 1m => 2m, startTimeout: 1m => 2m, maxAwake: 1 => 2}}]
    upgradePolicy: {waitForPods: [{namespace: a => b, selector: a=b => a=c, timeout: 1m => 2m}]}
  aws:
  - provider: {aws: {<<: *cloud, tags: *tags, apiProxy: 'http://127.0.0.1:1 => http://127.0.0.1:2', access: *access, network: {cidr: 10.1.0.0/16 => 10.2.0.0/16}, image: {owner: '111111111111 => 222222222222', name: a-* => b-*}}}
  - provider: {aws: {zones: [eu-central-1b => eu-central-1c], network: {nat: none => single}, image: {id: ami-0000000000000000a => ami-0000000000000000b}, ecr: *flag,
      cloudController: {endpoints: [{service: ec2 => kms, url: 'https://127.0.0.1:1 => https://127.0.0.1:2', caPath: *ca, signingRegion: us-east-1 => us-east-2}]}}}
  - provider: {aws: {region: refuses us-east-1, cloudController: {enabled: false => true}, proxyCommand: [a => b], access: {ssh: private, podNetworkPorts: [udp/4790 => udp/4791]}, dnsZone: ZA => ZB}}
    network: {cni: none}
    controlPlane: {endpoint: api.a.test}
  - provider: {aws: {network: {vpcID: vpc-a => vpc-b, subnets: [{id: subnet-a => subnet-b, zone: "eu-central-1a => ", hostCIDR: 10.0.1.0/26 => 10.0.1.64/26}], edgeSubnetIDs: [subnet-c => subnet-d]},
      iam: {workers: {instanceProfile: c => d}}}}
  - provider: {aws: {controlPlane: *awsMember, workers: {<<: *awsMachine, spot: *flag}, bastion: {instanceType: t3.micro => t3.small, rootDisk: *awsDisk}}}
  - provider: {aws: {etcd: *awsMember, additionalSecurityGroups: {controlPlane: [sg-3 => sg-4], etcd: [sg-3 => sg-4], loadBalancer: [sg-3 => sg-4], workers: [sg-3 => sg-4]}}}
    etcd: {replicas: 1}
  - provider:
      aws:
        controlPlane: {rootDisk: *awsType, etcdDisk: *awsType}
        workers: {rootDisk: *awsType}
        bastion: {rootDisk: *awsType}
        iam: {controlPlane: *awsPolicies, workers: *awsPolicies}
  - provider:
      aws:
        etcd: {rootDisk: *awsType, etcdDisk: *awsType}
        iam: {controlPlane: {instanceProfile: a => b}}
        pools: [{name: default, rootDisk: *awsType, iam: {instanceProfile: e => f}, image: {id: ami-0000000000000000a => ami-0000000000000000b}, dataDisks: [{<<: *awsType, name: a, mountPath: /mnt/a, sizeGiB: 60}]}]
    etcd: {replicas: 1, backupBucket: {bucket: one}, backupUpload: {instanceRole: 'true => '}}
    state: {ageRecipients: [$RECIPIENT_A]}
  - provider:
      aws:
        zones: [eu-central-1a, eu-central-1b, eu-central-1c]
        pools:
        - {<<: *awsMachine, name: default => other, spot: *flag, image: {owner: '111111111111 => 222222222222', name: a-* => b-*}, iam: *awsPolicies, additionalSecurityGroups: [sg-1 => sg-2],
          zones: [eu-central-1c => eu-central-1a], tags: *tags, userData: *script, dataDisks: [{<<: *awsDisk, name: a => b, mountPath: /mnt/a => /mnt/b}]}
    workers: [{replicas: 2}, {name: other, replicas: 1}]
  - provider: {aws: {pools: [{name: default, instanceType: g4dn.xlarge, accelerators: [{type: "nvidia-tesla-t4 => ", count: "1 => "}]}]}}
    workers: [{replicas: omit, autoscaling: {max: 1}}]
  - provider: {aws: {revision: 1 => 2, workloadIdentity: {bucket: one => two, existingBucket: *flag, prefix: a => b, keyPropagationDelay: 1m => 2m, roles: [{<<: [*podRole, *awsPolicies]}]}}}
    addons: {storage: cloud, cloudStorage: {registry: a.test => b.test, driverVersion: v1.0.0 => v1.0.1, type: gp2 => gp3}}
  - addons: {storage: cloud, cloudStorage: {healthCheck: false => true}}
  gcp:
  - provider: {gcp: {<<: *cloud, tags: *tags, access: *access, network: {cidr: 10.1.0.0/20 => 10.2.0.0/20}, image: {project: project-a => project-b, family: a => b}}}
  - provider: {gcp: {project: project-2 => project-3, zones: [europe-west3-b => europe-west3-c], network: {nat: none => auto}, image: {name: a => b}, artifactRegistry: *flag, diskDriver: *flag,
      apiProxy: 'http://127.0.0.1:1 => http://127.0.0.1:2', cloudController: {image: 'a.test/a:1 => a.test/a:2', args: {v: 3 => 4}}}}
  - provider: {gcp: {metadataAccess: allow => deny}}
    network: {cni: none}
  - provider: {gcp: {region: refuses us-east1, revision: 1 => 2, cloudController: {manifest: a/manifest.yaml => b/manifest.yaml}, proxyCommand: [a => b], access: {ssh: private, podNetworkPorts: [udp/4790 => udp/4791]}, dnsZone: a => b}}
    network: {cni: none}
    controlPlane: {endpoint: api.a.test}
  - provider: {gcp: {network: {name: a => b, subnetwork: a => b, hostCIDR: 10.0.1.0/26 => 10.0.1.64/26}}}
  - provider: {gcp: {controlPlane: *gcpMember, workers: {<<: *gcpMachine, spot: *flag}, bastion: {machineType: e2-small => e2-medium, rootDisk: *gcpDisk}, iam: {controlPlane: *gcpRoles, workers: *gcpRoles}}}
  - provider: {gcp: {etcd: *gcpMember, iam: {controlPlane: *gcpAccount}}}
    etcd: {replicas: 1}
  - provider:
      gcp:
        controlPlane: {machineType: n4-standard-2, rootDisk: *gcpFast, etcdDisk: *gcpFast}
        workers: {machineType: n4-standard-2, rootDisk: *gcpFast}
        bastion: {machineType: n4-standard-2, rootDisk: *gcpFast}
        iam: {workers: *gcpAccount}
  - provider:
      gcp:
        etcd: {machineType: n4-standard-2, rootDisk: *gcpFast, etcdDisk: *gcpFast}
        pools: [{name: default, machineType: n4-standard-2, rootDisk: *gcpFast, iam: *gcpAccount, image: {name: a => b}, dataDisks: [{<<: *gcpFast, name: a, mountPath: /mnt/a, sizeGiB: 60}]}]
    etcd: {replicas: 1}
  - provider:
      gcp:
        zones: [europe-west3-a, europe-west3-b, europe-west3-c]
        pools:
        - {<<: *gcpMachine, name: default => other, spot: *flag, image: {project: project-a => project-b, family: a => b}, iam: *gcpRoles, networkTags: [a => b],
          zones: [europe-west3-c => europe-west3-a], tags: *tags, userData: *script, dataDisks: [{<<: *gcpDisk, name: a => b, mountPath: /mnt/a => /mnt/b}]}
    workers: [{replicas: 2}, {name: other, replicas: 1}]
  - provider: {gcp: {pools: [{name: default, machineType: n1-standard-4, accelerators: [{type: nvidia-tesla-t4 => nvidia-tesla-p4, count: 1 => 2}]}]}}
  - provider:
      gcp:
        workloadIdentity:
          keyPropagationDelay: 1m => 2m
          roles:
          - {<<: *podRole, projectRoles: [roles/dns.admin => roles/dns.reader]}
          - {name: other, namespace: c, serviceAccounts: [c], impersonate: account-a@project-1.iam.gserviceaccount.com => account-b@project-1.iam.gserviceaccount.com}
  vsphere:
  - provider:
      vsphere:
        <<: *cloud
        tags: {a: refuses b}
        datacenter: a => b
        cluster: a => b
        folder: a => b
        datastore: a => b
        network: a => b
        template: debian-13 => debian-14
        addresses: {hostCIDR: 192.0.2.32/27 => 192.0.2.96/27, subnet: 192.0.2.0/25 => 192.0.2.0/23, gateway: 192.0.2.3 => 192.0.2.4, nameservers: [192.0.2.5 => 192.0.2.6]}
        skipChecks: [guest-tools => privileges]
        allowSharedHosts: *flag
        controlPlane: *vsphereMember
        workers: *vsphereMachine
        cloudController: {manifest: a/manifest.yaml => b/manifest.yaml, image: refuses a, args: {a: refuses b}}
    controlPlane: {replicas: 3}
  - provider: {vsphere: {proxyCommand: [a => b], datastore: omit, datastoreCluster: a => b, resourcePool: a => b, etcd: *vsphereMember}}
    etcd: {replicas: 1}
  - provider:
      vsphere:
        pools:
        - {<<: *vsphereMachine, name: default => other, template: debian-13 => debian-14, network: a => b, datastore: a => b, resourcePool: a => b, userData: *script,
          addresses: {hostCIDR: 198.51.100.32/27 => 198.51.100.96/27, subnet: 198.51.100.0/25 => 198.51.100.0/24, gateway: 198.51.100.3 => 198.51.100.4, nameservers: [192.0.2.5 => 192.0.2.6]},
          dataDisks: [{<<: *vsphereDisk, name: a => b, mountPath: /mnt/a => /mnt/b}]}
    workers: [{replicas: 1}, {name: other, replicas: 1}]
  - provider: {vsphere: {server: 127.0.0.2 => 127.0.0.3, caPath: *ca, apiProxy: 'http://127.0.0.1:1 => http://127.0.0.1:2', revision: 1 => 2, autoscalerCredentials: *credentials}}
    workers: [{replicas: omit, autoscaling: {max: 1}}]
    addons: {storage: cloud, cloudStorage: {credentials: *credentials, storagePolicy: a => b}}
  - provider: {vsphere: {allowUnverifiedTLS: *flag, autoscalerCredentials: *passwordFile}}
    workers: [{replicas: omit, autoscaling: {max: 1}}]
    addons: {storage: cloud, cloudStorage: {credentials: *passwordFile}}
