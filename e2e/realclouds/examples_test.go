//go:build realclouds

package realclouds

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/provision"
	"clusterctl/provision/event"
)

// productionExample replaces the example's state bucket, and the vendor's CLI in its proxy command.
func productionExample(t *testing.T, s *simulator, cloud, bucket, program string) infrastructure {
	i := newInfrastructure(t, s, newSpec(t, s.dir, "../../../examples/"+cloud+"-production.yaml", bucket, "file://"+t.TempDir(), "["+program+",", "[./tunnel,"))
	tunnel := "#!/bin/bash\nexec 3<>/dev/tcp/" + strings.Replace(i.sshd, ":", "/", 1) + "\ncat <&3 &\nexec cat >&3\n"
	must(t, os.WriteFile(filepath.Join(s.dir, "tunnel"), []byte(tunnel), 0o700))
	if cloud == "aws" {
		i.edit(t, "example-prod-issuer", "dev-issuer") // the bucket in the operator's policy
	}
	i.converge(t)
	i.edit(t, "{name: default, replicas: 3}", "{name: default, autoscaling: {min: 2, max: 3}}")
	return i
}

// wantReplacement requires that new user data replaces the control planes, and only them.
func wantReplacement(t *testing.T, i infrastructure) {
	const script = `userData: "#!/bin/sh", `
	i.edit(t, "tags: {tier: core}", script+"tags: {tier: core}")
	changes, err := i.Preview(t.Context(), i.load(t))
	must(t, err)
	got := fmt.Sprint(slices.DeleteFunc(changes, func(c provision.Change) bool { return c.Verb == provision.Keep }))
	if strings.Count(got, "{") != 3 || strings.Count(got, "{replace host") != 3 || strings.Count(got, "controlPlane.userData") != 3 {
		t.Errorf("the plan is %s", got)
	}
	i.edit(t, script, "")
}

func TestAWSProductionExample(t *testing.T) {
	t.Parallel()
	s := startAWS(t)
	defer checkAWSRequests(t, s)
	before, i := s.account(t).Resources, productionExample(t, s, "aws", "s3://example-pulumi-state", "aws")
	plane := s.instance(t, "prod-aws-cp-1")
	group := s.query(t, "ec2", "CreateSecurityGroup&GroupName=site&GroupDescription=site&VpcId="+plane.Network.VPC, "groupId")
	i.edit(t, "m6i.xlarge}", "m6i.xlarge, tags: {tier: core}, detailedMonitoring: true, additionalSecurityGroups: ["+group+"]}", "ecr: true", "ecr: true\n      additionalSecurityGroups: {loadBalancer: ["+group+"]}")
	switchesMachine(t, s, i, "prod-aws-default-2", "prod-aws-default-3", "stopped", "AWS_ACCESS_KEY_ID=controlplane")
	if now := s.instance(t, "prod-aws-cp-1"); now.ID != plane.ID || now.Tags["tier"] != "core" || !slices.Contains(now.Groups, group) {
		t.Errorf("the control plane is %+v", now)
	}
	requests, err := s.requests()
	must(t, err)
	wantParts(t, "the requests", fmt.Sprint(requests), "MonitorInstances", "SetSecurityGroups")
	wantReplacement(t, i)
	i.refuses(t, `workers: {policyARNs: ["arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore"]}`, "workers: {instanceProfile: "+s.instance(t, "prod-aws-db-1").Identity+"}",
		"revert the change, or name a resource that you created")
	s.query(t, "ec2", "DeleteSecurityGroup&GroupId="+group, "[rR]equestId") // moto allows that while it is in use.
	must(t, i.Destroy(t.Context(), i.load(t), event.Discard))
	s.wantResources(t, before)
}

func TestAWSBucketBecomesAnExistingOne(t *testing.T) {
	t.Parallel()
	s := startAWS(t)
	f := &specFile{filepath.Join(s.dir, "cluster.yaml"), `{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: dev}, spec: {kubernetes: {version: v1.38.0}, controlPlane: {replicas: 1},
  provider: {aws: {region: eu-central-1, zones: [eu-central-1a], network: {nat: none}, access: {ssh: private, sshFrom: [198.51.100.0/24]}, workloadIdentity: {bucket: dev-issuer}}}}}`}
	f.edit(t)
	i := newInfrastructure(t, s, f)
	i.converge(t)
	i.edit(t, "dev-issuer", "dev-issuer, existingBucket: true")
	i.converge(t)
	wantParts(t, "the published keys", s.get(t, publishedKeys), `"kid"`)
	must(t, i.Destroy(t.Context(), i.load(t), event.Discard))
	wantParts(t, "the account", fmt.Sprint(s.account(t).Resources), "dev-issuer")
}

func TestGCPProductionExample(t *testing.T) {
	t.Parallel()
	s := startGCP(t)
	i := productionExample(t, s, "gcp", "gs://example-pulumi-state", "gcloud")
	i.edit(t, "n2-standard-4}", "n2-standard-4, tags: {tier: core}, networkTags: [core]}")
	switchesMachine(t, s, i, "prod-gcp-default-2", "prod-gcp-default-3", "terminated")
	if now := s.instance(t, "prod-gcp-cp-1"); now.Tags["tier"] != "core" || !slices.Contains(now.Groups, "core") {
		t.Errorf("the control plane is %+v", now)
	}
	wantReplacement(t, i)
	i.refuses(t, "artifactRegistry: true", "iam: {workers: {serviceAccount: prod-gcp-worker@my-project.iam.gserviceaccount.com}}", "would delete it")
	inv, err := i.Inventory(t.Context(), i.load(t))
	must(t, err)
	_, err = s.call(http.MethodDelete, "/"+strings.Replace(inv.OIDCProvider, "123456", "my-project", 1), "", nil)
	must(t, err)
	_, err = i.Preview(t.Context(), i.load(t))
	wantParts(t, "the error", fmt.Sprint(err), "restore it with the undelete command of gcloud, or run up once without workloadIdentity")
	must(t, i.Destroy(t.Context(), i.load(t), event.Discard))
	s.wantResources(t, []string{})
	checkGCPRequests(t, s)
}
