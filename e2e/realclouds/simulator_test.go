//go:build realclouds

package realclouds

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/e2e/apicheck"

	"github.com/google/go-cmp/cmp"
	"github.com/vishvananda/netlink"
)

// simulator is one simulated cloud account, with a Pulumi home whose plugin talks to it.
type simulator struct {
	dir, url string
	env      []string
}

type instance struct {
	ID, State, PrivateIP, PublicIP string
	Zone, Identity                 string   // the instance profile or the service account
	Groups                         []string // security groups or network tags
	UserData                       []byte
	Tags, Metadata                 map[string]string
	Network                        struct{ VPC, Subnet string }
	Disks                          map[string]int // GiB by device
}

type volume struct {
	SizeGiB    int
	Type, Host string
	Encrypted  bool
}

type account struct {
	Instances  []instance
	Volumes    map[string]volume            // by CSI volume ID
	VolumeTags map[string]map[string]string // of the attached volumes, on AWS
	Backends   map[string][]string          // the hosts of each load balancer
	Records    map[string]string            // the target of each DNS record
	Endpoint   string                       // the address of the API's load balancer
	Resources  []string
}

// request is a line of a simulator's log.
type request struct {
	Caller                   string
	Service, Action, Version string // AWS
	Params                   map[string]string
	Method, Path             string // GCP
	Body                     map[string]any
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tool finds a file that "make real-clouds" installs.
func tool(t *testing.T, pattern string) string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(apicheck.CacheDir(t), "real-clouds", pattern))
	if err != nil || len(paths) == 0 {
		t.Fatalf("%s is not installed (%v); run: make real-clouds", pattern, err)
	}
	return paths[0]
}

// start runs a process until the test ends.
func start(t *testing.T, cmd *exec.Cmd, log string) {
	t.Helper()
	output, err := os.Create(log)
	must(t, err)
	// Pdeathsig fires when the parent thread exits, and the local provider discards the threads that it has used.
	runtime.LockOSThread()
	cmd.Stderr, cmd.SysProcAttr = output, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, cmd.Start())
	t.Cleanup(func() { _, _, _ = cmd.Process.Kill(), cmd.Wait(), output.Close() })
}

func startSimulator(t *testing.T, cloud string) *simulator {
	t.Helper()
	if _, err := netlink.RouteGet(net.ParseIP("192.0.2.1")); err == nil {
		t.Fatal("this network namespace has a route to the outside; run: make real-clouds")
	}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	must(t, free.Close())
	dir, err := os.MkdirTemp(t.ArtifactDir(), cloud)
	must(t, err)
	s := &simulator{dir: dir, url: "http://" + free.Addr().String()}
	s.env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + s.dir, "CLUSTERCTL_CACHE=" + apicheck.CacheDir(t), "PULUMI_PARALLEL=32",
		"PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION=true", "CHECKPOINT_DISABLE=1", "GOGC=400", "PULUMI_HOME=" + filepath.Join(s.dir, "pulumi"),
	}
	cmd := exec.Command(tool(t, "env/bin/python"), "testdata/"+cloud+".py", strconv.Itoa(free.Addr().(*net.TCPAddr).Port), filepath.Join(s.dir, "requests.json"))
	cmd.Env = []string{"MOTO_IAM_LOAD_MANAGED_POLICIES=true", "MOTO_AMIS_PATH=testdata/amis.json", "AWS_EC2_METADATA_DISABLED=true"}
	start(t, cmd, filepath.Join(s.dir, "simulator.log"))
	deadline := time.Now().Add(3 * time.Minute)
	for range time.Tick(200 * time.Millisecond) {
		if _, err = s.read(); err == nil || time.Now().After(deadline) {
			break
		}
	}
	must(t, err)
	return s
}

// installPlugin installs the bridge as the Pulumi plugin pkg, in front of a Terraform provider.
func (s *simulator) installPlugin(t *testing.T, pkg, version, provider string, types, functions []string) {
	t.Helper()
	type field struct{ MaxItemsOne bool }
	type mapping struct {
		Tok    string
		Fields map[string]field
	}
	mappings := func(tokens []string) map[string]mapping {
		out := map[string]mapping{}
		for _, token := range tokens {
			m := mapping{Tok: token}
			if strings.HasSuffix(token, ":RegionBackendService") {
				m.Fields = map[string]field{"health_checks": {true}}
			}
			if strings.HasSuffix(token, ":Record") {
				m.Fields = map[string]field{"alias": {false}}
			}
			out[terraformName(provider, token)] = m
		}
		return out
	}
	dir := filepath.Join(s.dir, "pulumi", "plugins", "resource-"+pkg+"-v"+version)
	binary := filepath.Join(dir, "provider", "terraform-provider-"+provider)
	settings, err := json.Marshal(struct {
		Name, Version, Binary string
		Resources, Functions  map[string]mapping
	}{pkg, version, binary, mappings(types), mappings(functions)})
	must(t, err)
	must(t, os.MkdirAll(filepath.Dir(binary), 0o700))
	must(t, os.WriteFile(filepath.Join(dir, "bridged.json"), settings, 0o600))
	must(t, os.Symlink(tool(t, "env/plugins/*/hashicorp/"+provider+"/*/*/terraform-provider-*"), binary))
	must(t, os.Symlink(tool(t, "bridge"), filepath.Join(dir, "pulumi-resource-"+pkg)))
}

// terraformName converts a Pulumi token such as aws:iam/role:Role to aws_iam_role.
func terraformName(provider, token string) string {
	m := regexp.MustCompile(`:(\w+)/\w+:(?:get)?(\w+)`).FindStringSubmatch(strings.ReplaceAll(token, "IAM", "Iam"))
	name := m[1] + strings.ToLower(regexp.MustCompile(`[A-Z]`).ReplaceAllString(m[2], "_$0"))
	return provider + "_" + strings.NewReplacer(
		"ec2_subnet_cidr", "ec2_subnet_cidr", "ec2transitgateway", "ec2", "ec2_", "", "lb_load_balancer", "lb", "lb_lbs", "lbs", "ebs_ebs", "ebs",
		"bucket_v2", "bucket", "bucket_objectv2", "object", "open_id", "openid",
		"serviceaccount_account", "service_account", "serviceaccount", "service_account", "projects", "project",
	).Replace(name)
}

func (s *simulator) call(method, path, body string, header http.Header) ([]byte, error) {
	r, err := http.NewRequest(method, s.url+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("User-Agent", "test") // The GCP stub attributes Go's default to the autoscaler.
	maps.Copy(r.Header, header)
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	data, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, data)
	}
	return data, err
}

func (s *simulator) read() (account, error) {
	var a account
	data, err := s.call(http.MethodGet, "/inventory", "", nil)
	if err == nil {
		err = json.Unmarshal(data, &a)
	}
	return a, err
}

func (s *simulator) account(t *testing.T) account {
	t.Helper()
	a, err := s.read()
	must(t, err)
	return a
}

func (s *simulator) instance(t *testing.T, name string) instance {
	t.Helper()
	for _, i := range s.account(t).Instances {
		if i.Tags["Name"] == name {
			return i
		}
	}
	t.Fatalf("instance %s does not exist", name)
	return instance{}
}

func (s *simulator) wantResources(t *testing.T, want []string) {
	t.Helper()
	if diff := cmp.Diff(want, s.account(t).Resources); diff != "" {
		t.Errorf("resources (-want +got):\n%s", diff)
	}
}

// wantRecord requires that the only DNS record points a name at the API's load balancer.
func (s *simulator) wantRecord(t *testing.T, name string) {
	t.Helper()
	if a := s.account(t); len(a.Records) != 1 || a.Records[name] != a.Endpoint || a.Endpoint == "" {
		t.Errorf("DNS records are %v, want %s for %q", a.Records, name, a.Endpoint)
	}
}

// requests returns the complete lines of the log.
func (s *simulator) requests() ([]request, error) {
	data, err := os.ReadFile(filepath.Join(s.dir, "requests.json"))
	var out []request
	for line := range bytes.Lines(data[:bytes.LastIndexByte(data, '\n')+1]) {
		var r request
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, err
		}
		out = append(out, r)
	}
	return out, err
}
