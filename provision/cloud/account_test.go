package cloud

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/apicheck"
	"clusterctl/e2e/cloudtest"
	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

// fakeAccount serves the requests of the preflight checks for either cloud. Its zero value allows everything.
type fakeAccount struct {
	limits   map[string]int // by quota code or metric; default 1000
	denied   []string       // actions or permissions
	absent   string         // a zone without machine types, or "image"
	disabled []string       // Google APIs
	arm      bool           // the image's architecture
	imageGiB int
	state    string // of the image's deprecation
	freePlan bool
	policies map[string]string   // Google's organization policies as JSON, by constraint
	launches []map[string]string // the dry runs of instances that it has received
	console  string
}

func (a *fakeAccount) limit(name string) int {
	if n, ok := a.limits[name]; ok {
		return n
	}
	return 1000
}

// aws has two running instances with 2 vCPUs on separate pages, one VPC, and one Elastic IP that counts.
func (a *fakeAccount) aws(t *testing.T) http.HandlerFunc {
	model := apicheck.LoadAWS(t, apicheck.DebianBotocore, "ec2")
	return func(w http.ResponseWriter, r *http.Request) {
		reply := func(status int, format string, args ...any) {
			w.WriteHeader(status)
			_, _ = fmt.Fprintf(w, format, args...)
		}
		fail := func(status int, code, message string) {
			reply(status, "<Response><Errors><Error><Code>%s</Code><Message>%s</Message></Error></Errors></Response>", code, message)
		}
		if !strings.Contains(r.Header.Get("Authorization"), "Credential=test/") {
			t.Errorf("the request is not signed: %v", r.Header)
		}
		if r.Header.Get("X-Amz-Target") == "ServiceQuotasV20190624.GetServiceQuota" {
			var in struct{ ServiceCode, QuotaCode string }
			if err := json.NewDecoder(r.Body).Decode(&in); err != nil || slices.Contains(a.denied, "GetServiceQuota") {
				reply(400, `{"__type": "AccessDeniedException", "Message": "not authorized"}`)
				return
			}
			reply(200, `{"Quota": {"QuotaArn": "arn:aws:servicequotas:eu-central-1:123456789012:%s/%s", "Value": %d.0}}`, in.ServiceCode, in.QuotaCode, a.limit(in.QuotaCode))
			return
		}
		action, params := r.FormValue("Action"), map[string]string{}
		if action == "GetRole" {
			reply(400, "<ErrorResponse><Error><Code>%s</Code></Error></ErrorResponse>", map[bool]string{false: "NoSuchEntity", true: "AccessDenied"}[slices.Contains(a.denied, action)])
			return
		}
		for name := range r.Form {
			if name != "Action" && name != "Version" {
				params[name] = r.FormValue(name)
			}
		}
		for _, problem := range model.Check(action, params) {
			t.Error(problem)
		}
		if action == "RunInstances" {
			a.launches = append(a.launches, params)
		}
		const running = "<reservationSet><item><instancesSet><item><instanceType>t3.small</instanceType><cpuOptions><coreCount>1</coreCount><threadsPerCore>2</threadsPerCore></cpuOptions></item>" +
			"<item><instanceType>inf1.xlarge</instanceType><cpuOptions><coreCount>2</coreCount><threadsPerCore>2</threadsPerCore></cpuOptions></item></instancesSet></item></reservationSet>"
		body, known := map[string]string{
			"DescribeInstanceTypeOfferings": "<instanceTypeOfferingSet><item><location>zone</location></item></instanceTypeOfferingSet>",
			"DescribeInstanceTypes": "<instanceTypeSet><item><vCpuInfo><defaultVCpus>2</defaultVCpus></vCpuInfo>" +
				"<processorInfo><supportedArchitectures><item>x86_64</item></supportedArchitectures></processorInfo></item></instanceTypeSet>",
			"DescribeImages": fmt.Sprintf("<imagesSet><item><architecture>%s</architecture><rootDeviceName>/dev/xvda</rootDeviceName><blockDeviceMapping><item><deviceName>/dev/xvda</deviceName>"+
				"<ebs><volumeSize>%d</volumeSize></ebs></item></blockDeviceMapping></item></imagesSet>", map[bool]string{false: "x86_64", true: "arm64"}[a.arm], a.imageGiB),
			"DescribeInstances": running,
			"DescribeVpcs":      "<vpcSet><item><vpcId>vpc-1</vpcId></item></vpcSet>",
			"DescribeAddresses": "<addressesSet><item><publicIpv4Pool>amazon</publicIpv4Pool></item><item><serviceManaged>nlb</serviceManaged></item></addressesSet>",
			"GetConsoleOutput":  "<output>" + base64.StdEncoding.EncodeToString([]byte(a.console)) + "</output>",
		}[action]
		switch {
		case !known && params["DryRun"] != "true":
			t.Errorf("%s would change the account", action)
		case slices.Contains(a.denied, action):
			fail(403, "UnauthorizedOperation", "denied")
		case action == "RunInstances" && a.freePlan:
			fail(400, "InvalidParameterCombination", "The type is not eligible for Free Tier.")
		case !known:
			fail(412, "DryRunOperation", "allowed")
		case action == "DescribeImages" && a.absent == "image":
			fail(400, "InvalidAMIID.NotFound", "absent")
		case a.absent != "" && params["Filter.2.Value.1"] == a.absent:
			reply(200, "<Response><instanceTypeOfferingSet/></Response>")
		case action == "DescribeInstances" && params["NextToken"] == "":
			reply(200, "<Response>%s<nextToken>2</nextToken></Response>", body)
		default:
			reply(200, "<Response>%s</Response>", body)
		}
	}
}

// gcp uses 4 of each quota.
func (a *fakeAccount) gcp(t *testing.T) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer test" {
			t.Errorf("the request has no token: %v", r.Header)
		}
		failure := func(code int, reason string) any {
			w.WriteHeader(code)
			return map[string]any{"error": map[string]any{"code": code, "message": "failed", "details": []any{map[string]any{"reason": reason}}}}
		}
		var out any
		switch service, rest, _ := strings.Cut(r.URL.Path[1:], "/"); {
		case slices.Contains(a.disabled, service):
			out = failure(403, "SERVICE_DISABLED")
		case slices.Contains(a.denied, path.Base(path.Dir(rest))):
			out = failure(403, "IAM_PERMISSION_DENIED")
		case strings.HasSuffix(rest, ":getEffectiveOrgPolicy") && slices.Contains(a.denied, "orgpolicy.policy.get"):
			out = failure(403, "IAM_PERMISSION_DENIED")
		case strings.HasSuffix(rest, ":getEffectiveOrgPolicy"):
			var in struct{ Constraint string }
			wantError(t, json.NewDecoder(r.Body).Decode(&in), "")
			out = json.RawMessage(cmp.Or(a.policies[path.Base(in.Constraint)], "{}"))
		case strings.HasSuffix(rest, ":testIamPermissions"):
			var in struct{ Permissions []string }
			role, err := os.ReadFile("../../docs/gcp-role.yaml")
			wantError(t, errors.Join(err, json.NewDecoder(r.Body).Decode(&in)), "")
			out = map[string]any{"permissions": slices.DeleteFunc(in.Permissions, func(p string) bool {
				return slices.Contains(a.denied, p) || !strings.Contains(string(role), "- "+p+"\n")
			})}
		case service == "iam" || a.absent != "" && strings.Contains(rest, "/"+a.absent):
			out = failure(404, "")
		case strings.Contains(rest, "/machineTypes/"):
			out = map[string]any{"guestCpus": 2, "isSharedCpu": strings.HasSuffix(rest, "-micro"), "architecture": "X86_64"}
		case strings.Contains(rest, "/images/"):
			out = map[string]any{"architecture": map[bool]string{false: "ARCHITECTURE_UNSPECIFIED", true: "ARM64"}[a.arm], "diskSizeGb": fmt.Sprint(a.imageGiB),
				"deprecated": map[string]string{"state": a.state}}
		case strings.HasSuffix(rest, "/serialPort"):
			out = map[string]any{"contents": a.console}
		default:
			metrics := []string{"NETWORKS", "CPUS_ALL_REGIONS"}
			if strings.Contains(rest, "/regions/") {
				metrics = []string{"CPUS", "N2_CPUS", "PREEMPTIBLE_CPUS", "SSD_TOTAL_GB", "IN_USE_ADDRESSES"}
			}
			var quotas []any
			for _, metric := range metrics {
				quotas = append(quotas, map[string]any{"metric": metric, "limit": a.limit(metric), "usage": 4})
			}
			out = map[string]any{"quotas": quotas}
		}
		wantError(t, json.NewEncoder(w).Encode(out), "")
	}
}

// provider returns a provider whose last preview creates a cluster of a control-plane host, two workers and a bastion.
func (a *fakeAccount) provider(t *testing.T, cloud, settings string) (*Provider, known) {
	t.Helper()
	for name, value := range map[string]string{"AWS_PROFILE": "", "AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull, "AWS_EC2_METADATA_DISABLED": "true"} {
		t.Setenv(name, value)
	}
	handler, place := a.gcp(t), "project: my-project, region: europe-west3, zones: [europe-west3-a, europe-west3-b], image: {name: boot}"
	if cloud == "aws" {
		handler, place = a.aws(t), "region: eu-central-1, zones: [eu-central-1a, eu-central-1b], image: {id: ami-0b007}"
	}
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	p := New(Options{StateDir: t.TempDir(), Env: []string{
		"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "AWS_ENDPOINT_URL_EC2=" + server.URL, "AWS_ENDPOINT_URL_IAM=" + server.URL, "AWS_ENDPOINT_URL_SERVICE_QUOTAS=" + server.URL,
		"GOOGLE_OAUTH_ACCESS_TOKEN=test", "GOOGLE_COMPUTE_CUSTOM_ENDPOINT=" + server.URL + "/compute/", "GOOGLE_IAM_CUSTOM_ENDPOINT=" + server.URL + "/iam/",
		"GOOGLE_RESOURCE_MANAGER_CUSTOM_ENDPOINT=" + server.URL + "/cloudresourcemanager/",
	}})
	c := cloudtest.Cluster(t, fmt.Sprintf(`{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: dev}, spec: {kubernetes: {version: v1.37.4}, addons: {storage: cloud},
  provider: {%s: {%s, access: {sshFrom: [100.64.0.7/32]}, %s}}, controlPlane: {replicas: 1}, workers: [{name: web, replicas: 2}]}}`, cloud, place, settings))
	kd, err := kindOf(c.Spec)
	wantError(t, err, "")
	for _, asked := range cloudtest.Run(t, kd.program(c), nil).Asked() {
		step := engine.Step{Op: engine.Create, Type: asked.Type, Name: asked.Name}
		if host := strings.TrimSuffix(asked.Name, "-etcd"); slices.Contains(c.Spec.HostNames(), host) {
			step = ofHost(engine.Create, asked.Type, host)
		}
		step.New = asked.Inputs
		p.steps = append(p.steps, step)
	}
	return p, known{kind: kd, cluster: c}
}

func wantLines(t *testing.T, got, want []string) {
	t.Helper()
	if !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// problemsOf returns the lines of a refusal below its heading.
func problemsOf(t *testing.T, err error) []string {
	t.Helper()
	if err == nil {
		return nil
	}
	if !errors.As(err, new(*remedy.RefusedError)) {
		t.Fatalf("not a refusal: %v", err)
	}
	return strings.Split(err.Error(), "\n")[1:]
}

func TestPreflightOfANewCluster(t *testing.T) {
	awsLimits := map[string]int{"L-1216C47A": 11, "L-0263D0A3": 3, "L-F678F1CE": 1}
	strictPolicies := map[string]string{
		"compute.requireOsLogin":       `{"booleanPolicy": {"enforced": true}}`,
		"compute.vmExternalIpAccess":   `{"listPolicy": {"allValues": "DENY"}}`,
		"compute.trustedImageProjects": `{"listPolicy": {"allowedValues": ["is:projects/approved"]}}`,
	}
	gcpLimits := map[string]int{"N2_CPUS": 9, "CPUS": 4, "SSD_TOTAL_GB": 183, "IN_USE_ADDRESSES": 6, "NETWORKS": 4}
	for name, c := range map[string]struct {
		cloud, settings    string
		account            fakeAccount
		problems, warnings []string
	}{
		"AWS quotas that just fit": {cloud: "aws", account: fakeAccount{limits: map[string]int{"L-1216C47A": 12, "L-0263D0A3": 4, "L-F678F1CE": 2}}},
		"AWS permission and quotas": {cloud: "aws", account: fakeAccount{limits: awsLimits, denied: []string{"CreateVpc"}}, problems: []string{
			"the credentials do not allow ec2:CreateVpc; grant the documented permissions; if a condition or another resource grants them, set skipChecks: [permissions]",
			"(Elastic IPs) is 3 with 1 in use, but the plan needs 3 more; raise the quota, or reduce what the spec needs; to continue anyway, add --skip-check quotas",
			"(vCPUs of On-Demand Standard instances) is 11 with 4 in use, but the plan needs 8 more", "(VPCs) is 1 with 1 in use",
		}},
		"AWS denies an instance without its network": {cloud: "aws", account: fakeAccount{denied: []string{"RunInstances"}}, warnings: []string{"ec2:RunInstances"}},
		"AWS without IAM rights":                     {cloud: "aws", account: fakeAccount{denied: []string{"GetRole"}}, problems: []string{"iam:GetRole"}},
		"AWS skipped":                                {cloud: "aws", settings: "skipChecks: [permissions, quotas]", account: fakeAccount{limits: awsLimits, denied: []string{"CreateVpc"}}},
		"AWS spot": {cloud: "aws", settings: "workers: {spot: true}", account: fakeAccount{limits: map[string]int{"L-1216C47A": 8, "L-34B43A08": 3}},
			problems: []string{"(vCPUs of Standard Spot Instances) is 3 with 0 in use, but the plan needs 4 more"}},
		"AWS policy of earlier releases": {cloud: "aws", account: fakeAccount{limits: awsLimits, denied: []string{"GetServiceQuota"}},
			warnings: []string{"cannot check the quota L-0263D0A3 (Elastic IPs): AccessDeniedException", "L-1216C47A", "L-F678F1CE"}},
		"AWS zone": {cloud: "aws", account: fakeAccount{absent: "eu-central-1b"},
			problems: []string{"the machine type m6i.large is not available in eu-central-1b; choose another machine type or zone"}},
		"AWS missing image": {cloud: "aws", account: fakeAccount{absent: "image"},
			problems: []string{"the image ami-0b007 does not exist or is not shared with the account; name an available image in the spec"}},
		"AWS unfit image": {cloud: "aws", account: fakeAccount{arm: true, imageGiB: 60},
			problems: []string{"t3.nano cannot run the arm64 image", "m6i.large cannot run", "rootDisk.sizeGiB must be at least 60 (the size of the image ami-0b007), got 50"}},
		"AWS Free plan": {cloud: "aws", account: fakeAccount{freePlan: true},
			problems: []string{"Free plan does not allow the machine type t3.nano; choose an eligible type, or upgrade the account's plan", "m6i.large"}},

		"GCP quotas that just fit": {cloud: "gcp", account: fakeAccount{limits: map[string]int{"N2_CPUS": 10, "SSD_TOTAL_GB": 184, "IN_USE_ADDRESSES": 7, "NETWORKS": -1}}},
		"GCP permission and quotas": {cloud: "gcp", account: fakeAccount{limits: gcpLimits, denied: []string{"iam.roles.create", "compute.firewalls.create"}}, problems: []string{
			"do not allow compute.firewalls.create, iam.roles.create;", "IN_USE_ADDRESSES is 6 with 4 in use, but the plan needs 3 more",
			"N2_CPUS is 9 with 4 in use, but the plan needs 6 more", "NETWORKS is 4", "SSD_TOTAL_GB is 183 with 4 in use, but the plan needs 180 more",
		}},
		"GCP spot": {cloud: "gcp", settings: "workers: {spot: true}", account: fakeAccount{limits: map[string]int{"N2_CPUS": 6, "PREEMPTIBLE_CPUS": 7}},
			problems: []string{"PREEMPTIBLE_CPUS is 7 with 4 in use, but the plan needs 4 more"}},
		"GCP spot without its quota": {cloud: "gcp", settings: "workers: {spot: true, machineType: e2-standard-2}", account: fakeAccount{limits: map[string]int{"CPUS": 7, "PREEMPTIBLE_CPUS": 0}},
			problems: []string{"quota CPUS is 7 with 4 in use, but the plan needs 4 more"}},
		"GCP APIs": {cloud: "gcp", account: fakeAccount{disabled: []string{"iam", "cloudresourcemanager"}}, problems: []string{
			"the API iam.googleapis.com is disabled; enable it, also in the project of your service account: gcloud services enable iam.googleapis.com --project my-project",
			"the API cloudresourcemanager.googleapis.com is disabled",
		}},
		"GCP organization policies": {cloud: "gcp", account: fakeAccount{policies: strictPolicies},
			problems: []string{"compute.requireOsLogin", "compute.vmExternalIpAccess", "compute.trustedImageProjects"}},
		"GCP skipped policies": {cloud: "gcp", settings: "skipChecks: [permissions]", account: fakeAccount{policies: strictPolicies}},
		"GCP policies with exceptions": {cloud: "gcp", account: fakeAccount{policies: map[string]string{
			"compute.vmExternalIpAccess":   `{"listPolicy": {"allowedValues": ["projects/my-project/zones/europe-west3-a/instances/dev-bastion"]}}`,
			"compute.trustedImageProjects": `{"listPolicy": {"allowedValues": ["under:folders/1"]}}`,
		}}},
		"GCP unreadable policies": {cloud: "gcp", account: fakeAccount{policies: strictPolicies, denied: []string{"orgpolicy.policy.get"}}, warnings: []string{"organization policies"}},
		"GCP narrow role": {cloud: "gcp", account: fakeAccount{limits: gcpLimits, denied: []string{"regions", "images"}},
			warnings: []string{"cannot check the quotas: HTTP 403", "cannot check the image boot: HTTP 403"}},
		"GCP zone":             {cloud: "gcp", account: fakeAccount{absent: "europe-west3-b"}, problems: []string{"n2-standard-2 is not available in europe-west3-b"}},
		"GCP missing image":    {cloud: "gcp", account: fakeAccount{absent: "image"}, problems: []string{"the image boot does not exist"}},
		"GCP deprecated image": {cloud: "gcp", account: fakeAccount{state: "DEPRECATED"}},
		"GCP obsolete image":   {cloud: "gcp", account: fakeAccount{state: "OBSOLETE"}, problems: []string{"the image boot is obsolete"}},
		"GCP unfit image": {cloud: "gcp", account: fakeAccount{arm: true, imageGiB: 20},
			problems: []string{"e2-micro cannot run the ARM64 image boot", "must be at least 20", "n2-standard-2 cannot run"}},
	} {
		t.Run(name, func(t *testing.T) {
			p, k := c.account.provider(t, c.cloud, c.settings)
			wantLines(t, problemsOf(t, p.checkPlan(t.Context(), k, nil)), c.problems)
			wantLines(t, p.Notes(), c.warnings)
		})
	}
}

func TestDryRunOfANewWorkerIsComplete(t *testing.T) {
	const key = "arn:aws:kms:eu-central-1:123456789012:key/1"
	account := &fakeAccount{denied: []string{"RunInstances"}}
	p, k := account.provider(t, "aws", `tags: {team: a}, workers: {rootDisk: {kmsKey: "`+key+`"}}`)
	p.steps = slices.DeleteFunc(p.steps, func(s engine.Step) bool { return hostOf(s) != "dev-web-1" })
	wantLines(t, problemsOf(t, p.checkPlan(t.Context(), k, nil)), []string{"ec2:RunInstances"})
	if len(account.launches) != 1 {
		t.Fatalf("dry runs: %v", account.launches)
	}
	for param, want := range map[string]string{
		"IamInstanceProfile.Name": "dev-eu-central-1-worker", "BlockDeviceMapping.1.Ebs.KmsKeyId": key,
		"NetworkInterface.1.SecurityGroupId.1": "id of dev-worker", "NetworkInterface.1.AssociatePublicIpAddress": "false",
		"TagSpecification.2.ResourceType": "volume", "TagSpecification.2.Tag.1.Key": "team", "TagSpecification.2.Tag.2.Key": "",
	} {
		if got := account.launches[0][param]; got != want {
			t.Errorf("%s is %q, want %q", param, got, want)
		}
	}
}

func TestPlanWithReadOnlyCredentialsOnlyWarns(t *testing.T) {
	for cloud, c := range map[string]struct{ permission, quota string }{"aws": {"CreateVpc", "L-1216C47A"}, "gcp": {"compute.instances.create", "N2_CPUS"}} {
		account := &fakeAccount{denied: []string{c.permission}}
		p, k := account.provider(t, cloud, "")
		p.opts.PlanOnly = true
		wantError(t, p.checkPlan(t.Context(), k, nil), "")
		wantLines(t, p.Notes(), []string{c.permission + `, which "up" requires`})

		account.limits = map[string]int{c.quota: 4}
		wantLines(t, problemsOf(t, p.checkPlan(t.Context(), k, nil)), []string{"the quota " + c.quota})
	}
}

func TestPreflightWarnsIfTheCloudIsUnreachable(t *testing.T) {
	for _, cloud := range []string{"aws", "gcp"} {
		p, k := new(fakeAccount).provider(t, cloud, "")
		p.opts.Env = append(p.opts.Env, "AWS_ENDPOINT_URL_EC2=http://127.0.0.1:1", "GOOGLE_COMPUTE_CUSTOM_ENDPOINT=http://127.0.0.1:1/")
		wantError(t, p.checkPlan(t.Context(), k, nil), "")
		wantLines(t, p.Notes(), []string{"preflight checks were skipped"})
	}
}

func TestPreflightKeepsItsProblemsAfterATimeout(t *testing.T) {
	_, k := new(fakeAccount).provider(t, "gcp", "")
	wantLines(t, problemsOf(t, verdict(t.Context(), k.kind, k.cluster, []string{"no quota"}, context.DeadlineExceeded)), []string{"no quota"})
}

func TestPreflightDoesNotQuoteInvalidCredentials(t *testing.T) {
	for _, value := range []string{"canary", `{"type": "canary"}`} {
		p, k := new(fakeAccount).provider(t, "gcp", "")
		p.opts.Env = append(p.opts.Env, "GOOGLE_OAUTH_ACCESS_TOKEN=", "GOOGLE_CREDENTIALS="+value)
		wantError(t, p.checkPlan(t.Context(), k, nil), "")
		if notes := p.Notes(); len(notes) != 1 || strings.Contains(notes[0], "canary") {
			t.Errorf("notes: %q", notes)
		}
	}
}

func TestPreflightOfARunningCluster(t *testing.T) {
	for cloud, quota := range map[string]string{"aws": "L-1216C47A", "gcp": "N2_CPUS"} {
		account := &fakeAccount{limits: map[string]int{quota: 4}}
		p, k := account.provider(t, cloud, "")
		k.cluster.Seen.Machines = map[string]string{"dev-cp-1": "id"}
		wantError(t, p.checkPlan(t.Context(), k, nil), "")
		wantLines(t, p.Notes(), []string{"is 4 with 4 in use"})

		for i, s := range p.steps {
			p.steps[i].Op, p.steps[i].Old = engine.Same, s.New
		}
		k.cluster.Replacing = "dev-cp-1"
		wantError(t, p.checkPlan(t.Context(), k, []string{"dev-cp-1"}), "") // It releases the quota that it needs.
		account.absent = "image"
		wantError(t, p.checkPlan(t.Context(), k, []string{"dev-cp-1"}), "does not exist")
		wantError(t, p.checkPlan(t.Context(), k, nil), "") // No machine is created.
	}
}

func TestFailedPreviewNamesTheDisabledAPIs(t *testing.T) {
	account, cause := &fakeAccount{}, &engine.FailedError{Doing: "cannot preview", Problems: []string{"lookup failed"}}
	p, k := account.provider(t, "gcp", "")
	if err := p.explainPreview(t.Context(), k, cause); !errors.Is(err, cause) {
		t.Errorf("got %v", err)
	}
	account.disabled = []string{"compute", "iam"}
	wantLines(t, problemsOf(t, p.explainPreview(t.Context(), k, cause)), []string{"compute.googleapis.com is disabled", "iam.googleapis.com is disabled", "lookup failed"})
}

func TestConsoleOutputIsShortQuotedAndLacksTheNonce(t *testing.T) {
	for cloud, denial := range map[string]string{"aws": "GetConsoleOutput", "gcp": "dev-cp-1"} {
		account := &fakeAccount{console: strings.Repeat("early\r\n", 100) + "nonce=SECRET\n\x1b[31mKernel panic\x1b[0m\a\n"}
		p, k := account.provider(t, cloud, "")
		k.cluster.Seen.Machines, k.cluster.Seen.Nonces = map[string]string{"dev-cp-1": "projects/p/zones/z/instances/dev-cp-1"}, map[string]string{"dev-cp-1": "SECRET"}
		show := func() (lines []string) {
			p.showConsole(t.Context(), k, "dev-cp-1", event.Func(func(e event.Event) { lines = append(lines, e.Text) }))
			return lines
		}
		wantLines(t, show(), append(slices.Repeat([]string{`"early"`}, consoleLines-2), `console: "nonce=***"`, `console: "Kernel panic\a"`))
		account.console = ""
		wantLines(t, show(), []string{"the console output is empty"})
		account.denied = []string{denial}
		wantLines(t, show(), []string{"cannot read the console output"})
	}
}
