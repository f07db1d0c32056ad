package spec_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func TestPoolsProxiesAndPodRolesAreValidated(t *testing.T) {
	pool := func(fields string) string { return ", pools: [{name: default, " + fields + "}]" }
	disks := func(a, b string) string {
		return pool("dataDisks: [{name: a, sizeGiB: 10, mountPath: " + a + "}, {name: b, sizeGiB: 10, mountPath: " + b + "}]")
	}
	roles := func(list string) string { return aws(", workloadIdentity: {bucket: issuer, roles: [" + list + "]}") }
	const t4 = "accelerators: [{type: nvidia-tesla-t4, count: 2}]"
	for _, c := range []struct{ text, want string }{
		{aws(pool("zones: [eu-central-1b]")), "zones[0]: eu-central-1b is not one of the cluster's zones (eu-central-1a); append it to the provider's zones, or choose one of them"},
		{aws(pool("tags: {Name: a}")), "is a tag reserved"},
		{aws(pool("userData: '#!" + strings.Repeat("x", 8000) + "'")), "bytes of user data (maximum 8000)"},
		{aws(disks("/mnt/a", "/mnt/ab")), ""},
		{aws(disks("/mnt/a", "/mnt/a")), "dataDisks[1].mountPath: overlaps spec.provider.aws.pools[0].dataDisks[0].mountPath"},
		{aws(disks("/mnt/a/b", "/mnt/a")), "dataDisks[1].mountPath: overlaps"},
		{aws(disks("/mnt/a", "/var/lib")), "which holds data of the cluster or the system; mount the disk in a directory of its own, such as /mnt/data"},
		{gcpWith(disks("/mnt/a", "/var/lib/kubelet/pods")), "overlaps /var/lib/kubelet"},
		{aws(disks("/mnt/a", "/mnt/../etc")), "must be an absolute path"},
		{aws(disks("/mnt/a", `"/mnt/it's"`)), "must be an absolute path"},
		{aws(pool("dataDisks: [{name: a, mountPath: /a}]")), "sizeGiB: is required"},
		{gcpWith(pool("dataDisks: [{name: a, mountPath: /a, sizeGiB: 10, type: gp3}]")), "dataDisks[0].type: machine type n2-standard-2 does not support"},
		{gcpWith(pool("machineType: n1-standard-4, " + t4)), ""},
		{gcpWith(pool(t4)), "n2-standard-2 cannot have GPUs; choose an accelerated type, such as g6.xlarge on AWS or g2-standard-4 on GCP"},
		{gcpWith(pool("machineType: g1-small, " + t4)), "cannot have GPUs"},
		{gcpWith(pool("machineType: g2-standard-4, " + t4)), "type: must be nvidia-l4"},
		{aws(pool(t4)), "m6i.large cannot have GPUs"},
		{aws(pool("instanceType: g4dn.xlarge, " + t4)), "count: must be 1"},
		{aws(", proxyCommand: [tunnel]"), "access.ssh: must be private or public"},
		{aws(`, proxyCommand: [tunnel, "%x"]`), "proxyCommand[1]: has an unknown token"},
		{aws(`, proxyCommand: ["nc %h %p"]`), "write each argument as a separate list entry"},
		{roles("{name: a, serviceAccounts: [a]}"), "namespace"},
		{roles(`{name: a, namespace: "", serviceAccounts: [a]}`), "namespace"},
		{roles(`{name: a, namespace: a, serviceAccounts: ["*"]}`), "must be the name of one service account"},
		{roles("{name: a, namespace: a, serviceAccounts: [a]}, {name: b, namespace: a, serviceAccounts: [a]}"), "the service account a/a"},
		{aws(", workloadIdentity: {bucket: a.b.c}"), "bucket: must be a bucket name"},
		{gcpWith(", workloadIdentity: {roles: [{name: a, namespace: a, serviceAccounts: [a]}]}"), "exactly one of projectRoles and impersonate"},
	} {
		_, err := spec.Parse("f", []byte(c.text))
		if (err == nil) != (c.want == "") || err != nil && (!strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "f:10: ")) {
			t.Errorf("got %v, want %q on line 10", err, c.want)
		}
	}
}

func TestControlPlaneSettingsAndTyposAreReportedOnce(t *testing.T) {
	for text, want := range map[string]string{
		aws(", controlPlane: {tags: {Name: a}}"):                                                             "is a tag reserved",
		gcpWith(", controlPlane: {networkTags: [A]}"):                                                        "a lowercase network tag",
		aws(", controlPlane: {userData: '#!" + strings.Repeat("x", 8000) + "'}"):                             "bytes of user data",
		aws(", controlPlane: {additionalSecurityGroups: [web]}"):                                             "a security group ID",
		aws(", additionalSecurityGroups: {loadBalancer: [web]}"):                                             "a security group ID",
		aws(", pools: [{name: default, iam: }]"):                                                             "iam: must not be empty",
		aws(", pools: [{name: default, dataDisks: [{name: a, mountPath: /a, sizeGiB: 100Gi, iops: 6000}]}]"): "sizeGiB",
		aws(", proxyCommand: [tunnel, %i]"):                                                                  "put the token in quotes",
	} {
		_, err := spec.Parse("f", []byte(text))
		if invalid, ok := errors.AsType[*spec.Error](err); !ok || len(invalid.Problems) != 1 || invalid.Problems[0].Line != 10 || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want only %q on line 10", err, want)
		}
	}
}

func sshWorker(fields string) string {
	return `{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: a}, spec: {kubernetes: {version: v1.37.4}, provider: {ssh: {proxyCommand: [tunnel]}},
 controlPlane: {hosts: [{name: c, address: 192.0.2.1}]}, workers: [{name: w, hosts: [{name: w, address: 192.0.2.2, ` + fields + `}]}]}}`
}

func TestSpecWarnsOfValuesThatCannotWork(t *testing.T) {
	for text, want := range map[string]string{
		sshWorker("power: {start: [ipmitool power on]}"):         "write each argument as a separate list entry",
		sshWorker("power: {start: [./power, $CLUSTERCTL_NODE]}"): "write the value out, or start the command with sh and -c",
		sshWorker(`power: {start: [./power, "%n"]}`):             "read the host's name from the variable CLUSTERCTL_NODE",
		sshWorker("proxyCommand: [~/bin/tunnel]"):                "without a shell",
		sshWorker("power: {start: [sh, -c, $START]}"):            "[]",
		aws(", image: {name: ubuntu}, pools: [{name: default, dataDisks: [{name: a, mountPath: /a, sizeGiB: 9}, {name: b, mountPath: /b, sizeGiB: 9}]}]"): "give each disk a different size",
	} {
		if s, err := spec.Parse("f", []byte(text)); err != nil {
			t.Error(err)
		} else if !strings.Contains(fmt.Sprint(s.Warnings), want) {
			t.Errorf("got %v, want %q", s.Warnings, want)
		}
	}
}

func TestProxyCommandOfAHostMayBeEmpty(t *testing.T) {
	s, err := spec.Parse("f", []byte(sshWorker("proxyCommand: []")))
	if err != nil || len(s.Spec.Workers[0].Hosts[0].ProxyCommand) > 0 {
		t.Errorf("the host does not connect directly: %v", err)
	}
}

func TestAutoscalingOverABaseRecommendsRemove(t *testing.T) {
	base := filepath.Join(t.TempDir(), "base.yaml")
	if err := os.WriteFile(base, []byte("spec: {kubernetes: {version: v1.37.4}, provider: {local: {}}, controlPlane: {replicas: 1}, workers: [{name: w, replicas: 1}]}"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := spec.Parse("f", []byte("{apiVersion: clusterctl/v1alpha1, kind: Cluster, extends: "+base+", metadata: {name: a}, spec: {workers: [{name: w, autoscaling: {max: 2}}]}}"))
	if text := fmt.Sprint(err); !strings.HasPrefix(text, "f:1") || !strings.Contains(text, "to drop the base's value, list spec.workers[w].replicas in remove") {
		t.Errorf("got %v", err)
	}
}
