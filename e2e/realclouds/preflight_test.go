//go:build realclouds

package realclouds

import (
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/provision/cloud"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

// restrictions limit a simulated account. The zero value allows everything.
type restrictions struct {
	Quotas  map[string]int `json:",omitempty"` // by quota code or metric
	Denied  []string       `json:",omitempty"` // AWS actions or Google permissions, as the preflight checks see them
	Failing []string       `json:",omitempty"` // AWS actions or Google collections whose requests fail
}

func (s *simulator) restrict(t *testing.T, r restrictions) {
	t.Helper()
	body, err := json.Marshal(r)
	must(t, err)
	_, err = s.call(http.MethodPost, "/restrictions", string(body), nil)
	must(t, err)
}

// firstUp describes the obstacles to the first "up" in a cloud.
type firstUp struct {
	quota, permission string
	lateRequest       string // is sent after the control-plane machine exists
	old, resized      string // a spec edit that replaces that machine
}

func (f firstUp) run(t *testing.T, s *simulator, file *specFile) {
	before := s.account(t).Resources
	i := newInfrastructure(t, s, file, func(o *cloud.Options) { o.EtcdStarted = func() bool { return false } })

	t.Log("an exhausted quota and a denied permission")
	s.restrict(t, restrictions{Quotas: map[string]int{f.quota: 1}, Denied: []string{f.permission}})
	_, err := i.Preview(t.Context(), i.load(t))
	if !errors.As(err, new(*remedy.RefusedError)) {
		t.Fatalf("got %v, want a refusal", err)
	}
	wantParts(t, "the refusal", err.Error(), "the quota "+f.quota, f.permission+"; grant the documented permissions")
	s.wantResources(t, before)

	t.Log("a failure that the preflight checks cannot foresee")
	s.restrict(t, restrictions{Failing: []string{f.lateRequest}})
	_, err = i.Preview(t.Context(), i.load(t))
	must(t, err)
	if notes := strings.Join(i.Notes(), "\n"); strings.Contains(notes, "preflight") {
		t.Errorf("some checks did not run:\n%s", notes)
	}
	if _, err := i.Ensure(t.Context(), i.load(t), event.Discard); err == nil {
		t.Fatal("the first run succeeded")
	}
	unused := s.instance(t, "dev-cp-1").ID

	t.Log("an edited spec")
	s.restrict(t, restrictions{})
	i.edit(t, f.old, f.resized)
	i.converge(t)
	if s.instance(t, "dev-cp-1").ID == unused {
		t.Error("the control-plane machine was not replaced")
	}
	must(t, i.Destroy(t.Context(), i.load(t), event.Discard))
	s.wantResources(t, before)
}

func TestAWSFirstUp(t *testing.T) {
	t.Parallel()
	s := startAWS(t)
	defer checkAWSRequests(t, s)
	firstUp{"L-1216C47A", "CreateVpc", "RegisterTargets", "controlPlane: {etcdDisk", "controlPlane: {instanceType: m6i.xlarge, etcdDisk"}.
		run(t, s, newSpec(t, s.dir, "aws.yaml", "RELAY", "127.0.0.1:1"))
}

// TestAWSDryRunIsThePluginsRequest adds a worker, and compares the two requests for its instance.
func TestAWSDryRunIsThePluginsRequest(t *testing.T) {
	t.Parallel()
	s := startAWS(t)
	i := newInfrastructure(t, s, newSpec(t, s.dir, "aws.yaml", "RELAY", "127.0.0.1:1"))

	t.Log("no billed resource without IAM rights")
	s.restrict(t, restrictions{Failing: []string{"PutRolePolicy"}})
	if _, err := i.Ensure(t.Context(), i.load(t), event.Discard); err == nil {
		t.Fatal("the run succeeded without instance profiles")
	}
	requests, err := s.requests()
	must(t, err)
	for _, r := range requests {
		if slices.Contains([]string{"AllocateAddress", "CreateNatGateway", "CreateLoadBalancer", "RunInstances"}, r.Action) && r.Params["DryRun"] == "" {
			t.Errorf("%s was sent", r.Action)
		}
	}
	s.restrict(t, restrictions{})
	i.converge(t)

	i.edit(t, "web, replicas: 1", "web, replicas: 2")
	i.converge(t)
	requests, err = s.requests()
	must(t, err)
	launches := map[string][]string{}
	for _, r := range requests {
		if r.Action == "RunInstances" {
			launches[r.Params["DryRun"]] = judgedParams(r.Params)
		}
	}
	if diff := cmp.Diff(launches[""], launches["true"]); diff != "" {
		t.Errorf("the plugin's request (-) differs from the dry run (+):\n%s", diff)
	}
	if !slices.Contains(launches[""], "volume tag environment=test") {
		t.Errorf("the volume is not tagged at launch: %q", launches[""])
	}

	i.edit(t, "environment: test", "stage: prod")
	i.converge(t)
	for id, tags := range s.account(t).VolumeTags {
		if tags["stage"] != "prod" || tags["environment"] != "" {
			t.Errorf("%s has the tags %v", id, tags)
		}
	}
}

// judgedParams returns the parameters of RunInstances that a policy can judge, without the order of the tags.
func judgedParams(params map[string]string) (out []string) {
	ignored := regexp.MustCompile(`^(DryRun|ClientToken|UserData|TagSpecification\..*)$|PrivateIpAddress$|DeleteOnTermination$`)
	tagKey := regexp.MustCompile(`^(TagSpecification\.\d+\.)(Tag\.\d+\.)Key$`)
	for name, value := range params {
		if tag := tagKey.FindStringSubmatch(name); tag != nil {
			out = append(out, params[tag[1]+"ResourceType"]+" tag "+value+"="+params[tag[1]+tag[2]+"Value"])
		} else if isDefault := value == "" || value == "false" && !strings.HasSuffix(name, "PublicIpAddress"); !isDefault && !ignored.MatchString(name) {
			out = append(out, name+"="+value)
		}
	}
	return slices.Sorted(slices.Values(out))
}

func TestGCPFirstUp(t *testing.T) {
	t.Parallel()
	s := startGCP(t)
	defer checkGCPRequests(t, s)
	firstUp{"IN_USE_ADDRESSES", "compute.instances.create", "instanceGroups", "machineType: n4-standard-2\n", "machineType: n4-standard-4\n"}.
		run(t, s, newSpec(t, s.dir, "gcp.yaml"))
}
