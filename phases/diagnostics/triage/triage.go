// Package triage walks the path of a workload, from its object to a connection to its pods, in the order in which each
// part needs the one before it, and names the first that does not do its work. It also judges the workloads of a whole
// cluster.
package triage

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/provision/remedy"
)

// Target is an object that a person asks about. As a flag's value (pflag.Value) it is KIND/NAMESPACE/NAME, or KIND/NAME
// in the namespace default.
type Target struct {
	Kind            string // as in kinds
	Namespace, Name string
}

// kinds are what can be asked about, each with the other names that kubectl takes for it.
var kinds = [][]string{
	{"deployment", "deployments", "deploy"},
	{"statefulset", "statefulsets", "sts"},
	{"daemonset", "daemonsets", "ds"},
	{"job", "jobs"},
	{"pod", "pods", "po"},
	{"service", "services", "svc"},
	{"ingress", "ingresses", "ing"},
}

// Set takes the flag's value.
func (t *Target) Set(text string) error {
	parts := strings.Split(text, "/")
	if len(parts) == 2 {
		parts = []string{parts[0], metav1.NamespaceDefault, parts[1]}
	}
	if len(parts) != 3 || slices.Contains(parts, "") {
		return fmt.Errorf("%q must have the form KIND/NAMESPACE/NAME, such as deployment/shop/web", text)
	}
	var known []string
	for _, names := range kinds {
		if slices.Contains(names, strings.ToLower(parts[0])) {
			*t = Target{names[0], parts[1], parts[2]}
			return nil
		}
		known = append(known, names[0])
	}
	return fmt.Errorf("kind %q is not one of %s", parts[0], strings.Join(known, ", "))
}

// String is the flag's value; empty where nothing was asked for.
func (t *Target) String() string {
	if t.Name == "" {
		return ""
	}
	return t.Kind + "/" + t.Namespace + "/" + t.Name
}

// Type is what the help text calls the value.
func (*Target) Type() string { return "kind/namespace/name" }

// Result says how far a walk came.
type Result string

// The results of a step.
const (
	OK         Result = "ok"
	Faulty     Result = "fault"
	NotReached Result = "not reached" // a step before it has the fault
)

// Step is one part of the path.
type Step struct {
	Name   string `json:"name"`
	Result Result `json:"result"`
	Seen   string `json:"seen"` // a description; has several lines if it quotes a container's log
}

// The parts of a cluster that a fault may be of.
const (
	itself      = "the workload itself"
	theService  = "the Service"
	quota       = "resource quota"
	security    = "Pod Security"
	webhook     = "admission webhook"
	admission   = "admission"
	controllers = "controller manager"
	storage     = "storage"
	scheduler   = "scheduler"
	registry    = "image registry"
	engine      = "container runtime"
	kubelet     = "kubelet"
	podNetwork  = "pod network"
	policies    = "network policy"
	proxy       = "kube-proxy"
	dns         = "cluster DNS"
	ingress     = "ingress controller"
)

// Fault is why a workload does not answer.
type Fault struct {
	Component string // that does not do its part
	Text      string // as Seen of a step
	Remedy    remedy.Steps
}

func (f *Fault) Error() string { return f.Text }

// faultf returns a fault whose text is filled in, as fmt.Sprintf does.
func faultf(component string, do remedy.Steps, format string, args ...any) error {
	return &Fault{component, fmt.Sprintf(format, args...), do}
}

// Report is how far a walk came.
type Report struct {
	Target Target
	Steps  []Step
	Fault  *Fault // nil: everything answers
}

// Hide has all texts pass through a function that takes out what nobody may see.
func (r *Report) Hide(hide func(string) string) {
	for i := range r.Steps {
		r.Steps[i].Seen = hide(r.Steps[i].Seen)
	}
	if r.Fault != nil {
		r.Fault = &Fault{r.Fault.Component, hide(r.Fault.Text), r.Fault.Remedy}
	}
}

// Verdict is nil when everything answers.
func (r Report) Verdict() error {
	if r.Fault == nil {
		return nil
	}
	return fmt.Errorf("%s does not respond", r.Target.String())
}

// Network asks from hosts of the cluster.
type Network interface {
	// Hosts returns the names of those that can be asked.
	Hosts() []string
	// Connect returns why an address accepts no TCP connection from a host.
	Connect(ctx context.Context, from string, to netip.AddrPort) error
	// LookUp returns what cluster DNS says to a host of a service.
	LookUp(ctx context.Context, from, namespace, service string) ([]netip.Addr, error)
}

// Walk is what a walk needs.
type Walk struct {
	API     kubernetes.Interface
	Network Network
	Guarded bool   // somebody enforces NetworkPolicies
	Spec    string // path of the cluster's spec, for commands
	Now     time.Time
	// HideLogs omits container logs, which may contain a secret that the caller cannot redact.
	HideLogs bool
}

// path is a walk on its way: each step finds what the next ones look at.
type path struct {
	Walk
	Target
	all      Objects               // of the namespace
	makers   []Workload            // of the pods
	pods     []corev1.Pod          // that are to serve
	services []corev1.Service      // by which they are reached
	ingress  *networkingv1.Ingress // that was asked about; nil: something else was
	guarded  string                // NetworkPolicies that keep hosts from asking, and let others in
}

// step looks at one part. It returns what it saw, or a *Fault; any other error says that nobody can tell.
type step struct {
	name string
	look func(context.Context) (string, error)
}

func (p *path) steps() []step {
	out := []step{{"object", p.object}}
	if p.Kind == "ingress" {
		out = append(out, step{"class", p.class}, step{"backends", p.backends})
	}
	return append(out,
		step{"pods", p.made},
		step{"volumes", p.bound}, // before the scheduler, which waits for them
		step{"scheduling", p.scheduled},
		step{"containers", p.running},
		step{"readiness", p.ready},
		step{"services", p.served},
		step{"network", p.answers},
	)
}

// To walks to an object, up to the first fault.
func (w Walk) To(ctx context.Context, t Target) (Report, error) {
	p := &path{Walk: w, Target: t}
	out := Report{Target: t}
	for _, s := range p.steps() {
		step := Step{Name: s.name, Result: NotReached}
		if out.Fault == nil {
			seen, err := s.look(ctx)
			fault, faulty := errors.AsType[*Fault](err)
			switch {
			case faulty:
				step.Result, step.Seen, out.Fault = Faulty, fault.Text, fault
			case err != nil:
				return out, fmt.Errorf("cannot run the %q check for %s: %w", s.name, t.String(), err)
			default:
				step.Result, step.Seen = OK, seen
			}
		}
		out.Steps = append(out.Steps, step)
	}
	return out, nil
}

// status is where to look for a part of the control plane, doctor for a host.
func (p *path) status() remedy.Steps {
	return remedy.Do("check that the control plane components are running").Run("clusterctl", "status", p.Spec)
}

func (p *path) doctor() remedy.Steps {
	return remedy.Do("diagnose the cluster").Run("clusterctl", "doctor", p.Spec)
}

// describe is for an object in the namespace, as an argument of kubectl.
func (p *path) describe(ref string) remedy.Steps {
	return remedy.Do("check the events").Run("clusterctl", "kubectl", p.Spec, "--", "describe", ref, "-n", p.Namespace)
}

// count is how many there are of something, in words.
func count(n int, noun string) string {
	if n == 0 {
		return "no " + noun
	}
	return english.Plural(n, noun, "")
}
