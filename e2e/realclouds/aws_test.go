//go:build realclouds

package realclouds

import (
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"testing"

	"clusterctl/e2e/apicheck"
	"clusterctl/provision/cloud/aws"
	"clusterctl/provision/event"
)

func startAWS(t *testing.T) *simulator {
	t.Helper()
	s := startSimulator(t, "aws")
	s.installPlugin(t, "aws", aws.Version, "aws", aws.Types(), aws.Functions())
	s.env = append(s.env, "AWS_ENDPOINT_URL="+s.url, "AWS_ACCESS_KEY_ID=operator", "AWS_SECRET_ACCESS_KEY=test", "AWS_EC2_METADATA_DISABLED=true", "AWS_MAX_ATTEMPTS=2")
	return s
}

// query calls moto as another user of the account, and returns the text of an element of the response. The request has
// no API version, which distinguishes it from those of the provider.
func (s *simulator) query(t *testing.T, service, action, element string) string {
	t.Helper()
	out, err := s.call(http.MethodPost, "/", "Action="+action, http.Header{
		"Content-Type":  {"application/x-www-form-urlencoded"},
		"Authorization": {"AWS4-HMAC-SHA256 Credential=admin/20260101/eu-central-1/" + service + "/aws4_request, SignedHeaders=host, Signature=0"},
	})
	must(t, err)
	m := regexp.MustCompile("<" + element + ">([^<]+)").FindSubmatch(out)
	if m == nil {
		t.Fatalf("%s: no %s in %s", action, element, out)
	}
	return string(m[1])
}

// checkAWSRequests checks every request against botocore's models and the IAM policy of its caller.
func checkAWSRequests(t *testing.T, s *simulator) {
	requests, err := s.requests()
	must(t, err)
	iam := exec.Command(tool(t, "env/bin/python"), "testdata/iam.py", "../../docs/aws-policy.json", path.Join(s.dir, "requests.json"))
	iam.Env, iam.Stderr = s.env, t.Output()
	denials, err := iam.Output()
	must(t, err)
	models := map[string]*apicheck.AWSModel{}
	for version, service := range map[string]string{"2016-11-15": "ec2", "2015-12-01": "elbv2", "2012-06-01": "elb", "2010-05-08": "iam", "2011-06-15": "sts"} {
		models[version] = apicheck.LoadAWS(t, tool(t, "env/lib/python3*/site-packages/botocore/data"), service)
	}
	t.Logf("checking %d requests", len(requests))
	problems := strings.FieldsFunc(string(denials), func(r rune) bool { return r == '\n' })
	for _, r := range requests {
		if r.Version != "" { // the Query protocol
			problems = append(problems, models[r.Version].Check(r.Action, r.Params)...)
		}
	}
	report(t, problems)
}

// TestAWSCluster takes a cluster through its life with the CLI.
func TestAWSCluster(t *testing.T) {
	t.Parallel()
	s := startAWS(t)
	defer checkAWSRequests(t, s)
	before, f := s.account(t).Resources, newSpec(t, s.dir, "aws.yaml")
	startECR(t, s)
	ctx := runInstances(t, s)
	cli := func(code int, want, command string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(ctx, "../../bin/clusterctl", append([]string{command, f.path}, args...)...)
		cmd.Env = s.env
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
			t.Fatalf("%s: %v, want exit code %d and %q\n%s", command, err, code, want, out)
		}
		t.Log(command, args)
		return string(out)
	}
	ready := func(nodes ...string) {
		t.Helper()
		cli(0, "condition met", "kubectl", append([]string{"--", "wait", "--for=condition=Ready", "node"}, nodes...)...)
	}
	cli(2, "create host dev-cp-1", "plan", "--detailed-exitcode", "--full")
	s.wantResources(t, before)
	cli(0, "", "up", "--yes")
	ready("dev-cp-1", "dev-web-1")
	cli(0, "it's dev-web-1", "ssh", "dev-web-1", "--", "cat", "/etc/from-user-data")
	cli(0, "created", "kubectl", "--", "run", "from-ecr", "--image", ecrImage)
	cli(0, "No changes", "plan", "--detailed-exitcode")
	cli(0, "condition met", "kubectl", "--", "wait", "--for=condition=Ready", "--timeout=3m", "pod/from-ecr")
	cli(0, "deleted", "kubectl", "--", "delete", "pod/from-ecr")

	t.Log("changed tag, one more worker, reclaimed spot worker, new service account issuer")
	token, review := regexp.MustCompile(`eyJ\S+`).FindString(cli(0, "", "kubectl", "--", "create", "token", "default")), path.Join(s.dir, "review.yaml")
	must(t, os.WriteFile(review, []byte("apiVersion: authentication.k8s.io/v1\nkind: TokenReview\nspec:\n  token: "+token), 0o600))
	f.edit(t, "{version:", "{serviceAccountIssuer: {url: 'https://oidc.example.com'}, version:")
	controlPlane := s.instance(t, "dev-cp-1")
	s.query(t, "ec2", "TerminateInstances&InstanceId.1="+s.instance(t, "dev-web-1").ID, "instanceId")
	f.edit(t, "environment: test", "environment: prod", "web, replicas: 1", "web, replicas: 2", "{etcdDisk", "{metadataHopLimit: 2, etcdDisk")
	cli(0, "", "up", "--yes")
	ready("dev-web-1", "dev-web-2")
	cli(0, "authenticated: true", "kubectl", "--", "create", "--validate=false", "-f", review, "-o", "yaml")
	cli(0, `"issuer":"https://oidc.example.com"`, "kubectl", "--", "get", "--raw", "/.well-known/openid-configuration")
	if got := s.instance(t, "dev-cp-1"); got.ID != controlPlane.ID || got.Tags["environment"] != "prod" {
		t.Errorf("instance %s with tags %v, want %s with the new tag", got.ID, got.Tags, controlPlane.ID)
	}

	worker := s.instance(t, "dev-web-2")
	cli(0, "", "replace", "dev-web-2", "--force", "--yes")
	ready("dev-web-2")
	if s.instance(t, "dev-web-2").ID == worker.ID {
		t.Error("the worker was not replaced")
	}
	f.edit(t, "sizeGiB: 20", "sizeGiB: 40")
	cli(3, "volumeSize 20 -> 40", "up", "--yes")
	cli(0, "", "down", "--yes")
	s.wantResources(t, before)
}

// TestAWSExistingVPC also uses an existing security group, instance profile and policy. All must outlive the cluster.
func TestAWSExistingVPC(t *testing.T) {
	t.Parallel()
	s := startAWS(t)
	defer checkAWSRequests(t, s)
	vpc := s.query(t, "ec2", "CreateVpc&CidrBlock=10.20.0.0/16", "vpcId")
	subnet := s.query(t, "ec2", "CreateSubnet&AvailabilityZone=eu-central-1a&CidrBlock=10.20.0.0/20&VpcId="+vpc, "subnetId")
	group := s.query(t, "ec2", "CreateSecurityGroup&GroupName=site&GroupDescription=site&VpcId="+vpc, "groupId")
	const document = `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]}`
	policy := s.query(t, "iam", "CreatePolicy&PolicyName=site&PolicyDocument="+url.QueryEscape(document), "Arn")
	s.query(t, "iam", "CreateInstanceProfile&InstanceProfileName=site", "Arn")
	before := s.account(t).Resources
	i := newInfrastructure(t, s, newSpec(t, s.dir, "aws-existing.yaml", "VPC", vpc, "SUBNET", subnet, "GROUP", group, "POLICY", policy, "DOCUMENT", document))
	i.converge(t)
	i.refuses(t, "internalAPI: false", "internalAPI: true", "load balancer dev-api")
	i.refuses(t, "198.51.100.0/24", "203.0.113.0/24", "lock you out")

	t.Log("larger etcd disk, stopped bastion")
	i.edit(t, "sizeGiB: 20", "sizeGiB: 40")
	must(t, i.Discard(t.Context(), i.load(t), "dev-cp-1", event.Discard))
	s.query(t, "ec2", "StopInstances&InstanceId.1="+s.instance(t, "dev-bastion").ID, "instanceId")
	i.converge(t)
	if size, state := s.instance(t, "dev-cp-1").Disks["/dev/sdf"], s.instance(t, "dev-bastion").State; size != 40 || state != "running" {
		t.Errorf("the etcd disk has %d GiB and the bastion is %s", size, state)
	}
	must(t, i.Destroy(t.Context(), i.load(t), event.Discard))
	s.wantResources(t, before)
}
