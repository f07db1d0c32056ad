package spec_test

import (
	"strings"
	"testing"
)

func TestControlPlaneFilesConflictWithFlags(t *testing.T) {
	with := func(fields string) string { return strings.Replace(local(""), "v1.37.4}", "v1.37.4, "+fields+"}", 1) }
	const webhookFlag = "apiServerArgs: {audit-webhook-config-file: /etc/audit.conf}"
	check(t, specCases{
		"flags only": {with(webhookFlag + ", schedulerArgs: {kube-api-qps: 100}"), nil},
		"audit webhook": {with(webhookFlag + ", auditWebhook: {configPath: a}"),
			[]string{"5: spec.kubernetes.apiServerArgs[audit-webhook-config-file]: cannot be used with spec.kubernetes.auditWebhook; remove one of them"}},
		"scheduler": {with("schedulerConfigPath: s.yaml, schedulerArgs: {kube-api-qps: 100, v: 2}"),
			[]string{"5: spec.kubernetes.schedulerArgs[kube-api-qps]: kube-scheduler ignores this flag when it has a configuration file; the equivalent field in s.yaml is clientConnection.qps"}},
	})
}
