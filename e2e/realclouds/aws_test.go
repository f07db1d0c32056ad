//go:build realclouds

package realclouds

import (
	_ "embed"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/e2e/apicheck"
	"clusterctl/provision/cloud/aws"
	"clusterctl/provision/event"
)

const (
	awsSubnet = "10.92.0.0/16"
	ecrImage  = "123456789012.dkr.ecr.eu-central-1.amazonaws.com/testpod:1"
	ebsDriver = "cmd" // the name of its main package
)

//go:embed testdata/boot-aws.sh
var awsBootScript string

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

func (s *simulator) createHostedZone(t *testing.T, name string) (id string) {
	t.Helper()
	body := `<CreateHostedZoneRequest xmlns="https://route53.amazonaws.com/doc/2013-04-01/"><Name>` + name + `</Name><CallerReference>1</CallerReference></CreateHostedZoneRequest>`
	out, err := s.call(http.MethodPost, "/2013-04-01/hostedzone", body, http.Header{
		"Authorization": {"AWS4-HMAC-SHA256 Credential=admin/20260101/us-east-1/route53/aws4_request, SignedHeaders=host, Signature=0"},
	})
	must(t, err)
	return strings.TrimPrefix(regexp.MustCompile(`/hostedzone/\w+`).FindString(string(out)), "/hostedzone/")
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

// awsRole is the environment of a program that uses the role of an instance: node or controlplane.
func awsRole(s *simulator, role string) []string {
	return []string{"AWS_ENDPOINT_URL=" + s.url, "AWS_ACCESS_KEY_ID=" + role, "AWS_SECRET_ACCESS_KEY=test", "AWS_EC2_METADATA_DISABLED=true"}
}

// bootAWS runs cloud-init with the user data and the key pair that moto received.
func bootAWS(s *simulator) bootFunc {
	return func(i instance) (string, []string, []byte, error) {
		requests, err := s.requests()
		imported := slices.IndexFunc(requests, func(r request) bool { return r.Action == "ImportKeyPair" })
		if imported < 0 {
			return "", nil, nil, errors.Join(err, errors.New("an instance was created before its key pair"))
		}
		key, err := base64.StdEncoding.DecodeString(requests[imported].Params["PublicKeyMaterial"])
		role := "node"
		if strings.Contains(i.Tags["Name"], "-cp-") {
			role = "controlplane"
		}
		return awsBootScript, []string{"INSTANCE_ID=" + i.ID, "LOGIN_KEY=" + string(key), "ROLE=" + role, "VPC=" + i.Network.VPC, "SUBNET=" + i.Network.Subnet}, i.UserData, err
	}
}

// TestAWSCluster takes a cluster through its life with the CLI and the bundled cloud controller.
func TestAWSCluster(t *testing.T) {
	t.Parallel()
	s := startAWS(t)
	defer checkAWSRequests(t, s)
	before, c := s.account(t).Resources, newCluster(t, s, "aws.yaml", awsSubnet, bootAWS(s))
	pushTestpod(t, c.images)
	c.cli(t, 2, "create host dev-cp-1", "plan", "--detailed-exitcode", "--full")
	s.wantResources(t, before)
	c.cli(t, 0, "", "up", "--yes")
	c.ready(t, "dev-cp-1", "dev-web-1")
	c.cli(t, 0, "it's dev-web-1", "ssh", "dev-web-1", "--", "cat", "/etc/from-user-data")
	c.cli(t, 0, "created", "kubectl", "--", "run", "from-ecr", "--image", ecrImage)
	t.Run("Services", func(t *testing.T) {
		c.expose(t, "classic", nil)
		c.expose(t, "network", map[string]string{"service.beta.kubernetes.io/aws-load-balancer-type": "nlb"})
		c.wantBackends(t, 2, "dev-web-1")
	})
	t.Run("EBSNodePlugin", func(t *testing.T) { // without instance metadata, it reads the Node
		d := startCSIDriver(t, s, c.load(t), "DaemonSet", ebsDriver, append(awsRole(s, "node"), "CSI_NODE_NAME=dev-web-1"), "--kubeconfig="+c.kubeconfig(t))
		got := d.call(t, "Node", "NodeGetInfo", "{}")
		if want := s.instance(t, "dev-web-1").ID; got.NodeID != want || got.AccessibleTopology.Segments[corev1.LabelTopologyZone] != "eu-central-1a" {
			t.Errorf("got %+v, want %s in eu-central-1a", got, want)
		}
	})
	c.cli(t, 0, "No changes", "plan", "--detailed-exitcode")
	c.cli(t, 0, "condition met", "kubectl", "--", "wait", "--for=condition=Ready", "--timeout=3m", "pod/from-ecr")
	c.cli(t, 0, "deleted", "kubectl", "--", "delete", "pod/from-ecr")

	t.Log("changed tag, one more worker, reclaimed spot worker, new service account issuer")
	token, review := regexp.MustCompile(`eyJ\S+`).FindString(c.cli(t, 0, "", "kubectl", "--", "create", "token", "default")), path.Join(s.dir, "review.yaml")
	must(t, os.WriteFile(review, []byte("apiVersion: authentication.k8s.io/v1\nkind: TokenReview\nspec:\n  token: "+token), 0o600))
	c.edit(t, "{version:", "{serviceAccountIssuer: {url: 'https://oidc.example.com'}, version:")
	controlPlane := s.instance(t, "dev-cp-1")
	s.query(t, "ec2", "TerminateInstances&InstanceId.1="+s.instance(t, "dev-web-1").ID, "instanceId")
	c.edit(t, "environment: test", "environment: prod", "web, replicas: 1", "web, replicas: 2", "{etcdDisk", "{metadataHopLimit: 2, etcdDisk")
	c.cli(t, 0, "", "up", "--yes")
	c.ready(t, "dev-web-1", "dev-web-2")
	c.cli(t, 0, "authenticated: true", "kubectl", "--", "create", "--validate=false", "-f", review, "-o", "yaml")
	c.cli(t, 0, `"issuer":"https://oidc.example.com"`, "kubectl", "--", "get", "--raw", "/.well-known/openid-configuration")
	if got := s.instance(t, "dev-cp-1"); got.ID != controlPlane.ID || got.Tags["environment"] != "prod" {
		t.Errorf("instance %s with tags %v, want %s with the new tag", got.ID, got.Tags, controlPlane.ID)
	}

	worker := s.instance(t, "dev-web-2")
	c.cli(t, 0, "", "replace", "dev-web-2", "--force", "--yes")
	c.ready(t, "dev-web-2")
	if s.instance(t, "dev-web-2").ID == worker.ID {
		t.Error("the worker was not replaced")
	}
	t.Run("BackendsFollowTheNodes", func(t *testing.T) { c.wantBackends(t, 2, "dev-web-1", "dev-web-2") })
	c.edit(t, "sizeGiB: 20", "sizeGiB: 40")
	c.cli(t, 3, "volumeSize 20 -> 40", "up", "--yes")
	c.cli(t, 0, "", "down", "--yes")
	s.wantResources(t, before)
}

// TestAWSExistingVPC also uses an existing security group, instance profile, policy and DNS zone. All must outlive the cluster.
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
	zone := s.createHostedZone(t, "example.test")
	before := s.account(t).Resources
	i := newInfrastructure(t, s, newSpec(t, s.dir, "aws-existing.yaml", "VPC", vpc, "SUBNET", subnet, "GROUP", group, "POLICY", policy, "DOCUMENT", document, "ZONE", zone))
	i.converge(t)
	s.wantRecord(t, "api.example.test.")
	i.refuses(t, "internalAPI: false", "internalAPI: true", "load balancer dev-api")
	i.refuses(t, "10.9.100.0/24", "203.0.113.0/24", "lock you out")

	t.Run("EBSDriver", func(t *testing.T) {
		node := csiNode{"dev-cp-1", s.instance(t, "dev-cp-1").ID, corev1.LabelTopologyZone, "eu-central-1a"}
		t.Run("HealthCheckNeedsTheCloud", func(t *testing.T) {
			d := startCSIDriver(t, s, i.load(t), "Deployment", ebsDriver, append(awsRole(s, "controlplane"), "AWS_EC2_ENDPOINT=http://127.0.0.1:1"))
			if out, err := exec.CommandContext(t.Context(), tool(t, "drivers/csicall"), d.socket, "Identity", "Probe", "{}").CombinedOutput(); err == nil {
				t.Errorf("the driver is healthy without EC2: %s", out)
			}
		})
		d := startCSIDriver(t, s, i.load(t), "Deployment", ebsDriver, awsRole(s, "controlplane"))
		d.call(t, "Identity", "Probe", "{}")
		d.useVolume(t, node, "gp3", func() {
			i.edit(t, "environment: test", "environment: prod") // an update reads the attached volume into the state
			i.converge(t)
		})
	})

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
