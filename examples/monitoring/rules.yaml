# Alerts for the metrics in /var/lib/clusterctl/metrics. Without the Prometheus Operator, use the content of spec as a rule file.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: clusterctl
spec:
  groups:
    - name: clusterctl-backups
      rules:
        - alert: EtcdBackupMissed
          expr: time() - max(clusterctl_backup_timestamp_seconds) > 2 * max(clusterctl_job_interval_seconds{name="etcd-backup"})
          labels: {severity: critical}
          annotations: {summary: No host has backed up etcd for two intervals.}
        - alert: EtcdBackupMissedOnHost
          expr: time() - clusterctl_backup_timestamp_seconds > ignoring(name) 2 * clusterctl_job_interval_seconds{name="etcd-backup"}
          labels: {severity: warning}
          annotations: {summary: "{{ $labels.instance }} has not backed up etcd for two intervals. Check etcd-backup.timer."}
        - alert: EtcdBackupFailed
          expr: clusterctl_job_failed{name="etcd-backup"} > 0
          labels: {severity: warning}
          annotations: {summary: "The last backup failed on {{ $labels.instance }}. See the journal of etcd-backup.service."}
        - alert: EtcdBackupMetricsAbsent
          expr: absent(clusterctl_backup_timestamp_seconds)
          for: 25h # The first backup can wait for most of an interval, which can be a day.
          labels: {severity: critical}
          annotations: {summary: No host reports a backup of etcd.}
        - alert: OffSiteBackupOverdue
          expr: time() - max(clusterctl_offsite_backup_timestamp_seconds) > 3 * max(clusterctl_job_interval_seconds{name="etcd-backup"})
          labels: {severity: critical}
          annotations: {summary: No host has uploaded a backup of etcd for three intervals.}
        - alert: OffSiteBackupMissing
          expr: max(clusterctl_offsite_backup_enabled) > 0 unless on() clusterctl_offsite_backup_timestamp_seconds
          for: 2h
          labels: {severity: critical}
          annotations: {summary: "The spec asks for uploads, but no host has ever uploaded a backup of etcd."}
        - alert: RestoreTestFailed
          expr: clusterctl_job_failed{name="etcd-drill"} > 0
          labels: {severity: critical}
          annotations: {summary: "The restore test failed on {{ $labels.instance }}. See the journal of etcd-drill.service."}
        - alert: RestoreTestOverdue
          expr: time() - max(clusterctl_proven_restore_timestamp_seconds) > 3 * 86400
          labels: {severity: critical}
          annotations: {summary: No restore test has passed for three days.}
        - alert: RestoreTestMissing
          expr: absent(clusterctl_proven_restore_timestamp_seconds)
          for: 3d
          labels: {severity: critical}
          annotations: {summary: No host reports a restore test.}
    - name: clusterctl-certificates
      rules:
        - alert: CertificateRenewalFailed
          expr: clusterctl_certificate_renewal_failed > 0 or clusterctl_job_failed{name="clusterctl-renewal"} > 0
          for: 2h
          labels: {severity: critical}
          annotations: {summary: "{{ $labels.instance }} cannot renew a certificate. See the journal of clusterctl-renewal.service."}
        - alert: CertificateRenewalStopped
          expr: time() - clusterctl_certificate_renewal_timestamp_seconds > 86400
          labels: {severity: critical}
          annotations: {summary: "{{ $labels.instance }} has not checked its certificates for a day. Check clusterctl-renewal.timer."}
        # No certificate outlives its CA, so these two also cover an expiring CA.
        - alert: CertificateRenewalsRunningOut
          expr: min(clusterctl_unattended_until_timestamp_seconds) - time() < 90 * 86400
          labels: {severity: warning}
          annotations: {summary: A CA or the last renewal of a certificate expires within 90 days. Run clusterctl certs check.}
        - alert: CertificateExpiresSoon
          expr: min(clusterctl_unattended_until_timestamp_seconds) - time() < 21 * 86400
          labels: {severity: critical}
          annotations: {summary: A CA or the last renewal of a certificate expires within 21 days. Run clusterctl certs check.}
        - alert: CertificateMetricsAbsent
          expr: absent(clusterctl_certificate_renewal_timestamp_seconds)
          for: 2h
          labels: {severity: critical}
          annotations: {summary: No host reports the renewal of its certificates.}
        - alert: CertificateMetricsAbsentOnNode
          expr: (up{job="node-exporter"} == 1) unless on(instance) clusterctl_certificate_renewal_timestamp_seconds
          for: 2h
          labels: {severity: warning}
          annotations: {summary: "The node exporter on {{ $labels.instance }} cannot read /var/lib/clusterctl/metrics."}
