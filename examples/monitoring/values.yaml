# Values for the kube-prometheus-stack chart. The cluster's spec needs controlPlane.exposeMetrics and network.exposeKubeProxyMetrics.

# These components are systemd services, so the chart's Services would find no pods. The chart's alerts for them stay on.
kubeEtcd: &scraped-below
  service: {enabled: false}
  serviceMonitor: {enabled: false}
kubeControllerManager: *scraped-below
kubeScheduler: *scraped-below
kubeProxy: *scraped-below

defaultRules:
  disabled:
    # This alert fires for client certificates with less than a day left. Those of "clusterctl kubeconfig --user" last 8 hours.
    # rules.yaml has alerts for the cluster's own certificates.
    KubeClientCertificateExpiration: true

prometheus:
  prometheusSpec:
    # Load rules.yaml, whatever the release is called.
    ruleSelectorNilUsesHelmValues: false
    additionalScrapeConfigs:
      - job_name: kube-etcd
        kubernetes_sd_configs: &slices [{role: endpointslice, namespaces: {names: [kube-system]}}]
        relabel_configs:
          - {source_labels: [__meta_kubernetes_service_name], regex: etcd-metrics, action: keep}
      - &controller
        job_name: kube-controller-manager
        kubernetes_sd_configs: *slices
        scheme: https
        authorization: {credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token}
        tls_config: {ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt}
        relabel_configs:
          - {source_labels: [__meta_kubernetes_service_name], regex: kube-controller-manager-metrics, action: keep}
      - <<: *controller
        job_name: kube-scheduler
        relabel_configs:
          - {source_labels: [__meta_kubernetes_service_name], regex: kube-scheduler-metrics, action: keep}
      - job_name: kube-proxy
        kubernetes_sd_configs: [{role: node}]
        relabel_configs:
          - {source_labels: [__address__], regex: '(.*):\d+', replacement: '$1:10249', target_label: __address__}

prometheus-node-exporter:
  # This list replaces the chart's, so it also has to leave out the mounts of pods.
  extraArgs:
    - --collector.textfile.directory=/host/root/var/lib/clusterctl/metrics
    - --collector.filesystem.mount-points-exclude=^/(dev|proc|sys|run|var/lib/kubelet/.+)($|/)
