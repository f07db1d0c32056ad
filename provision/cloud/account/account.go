// Package account checks a plan against an AWS account or a Google Cloud project. It changes nothing in the cloud.
package account

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"clusterctl/provision/remedy"
)

// ErrNotFound means that the cloud has no such machine type, image or quota.
var ErrNotFound = errors.New("not found")

// Resource is a Pulumi resource in a plan.
type Resource struct {
	Type, Name string
	Inputs     map[string]any // by path, such as rootBlockDevice.volumeSize; nil if the value is not known yet
}

// Text returns a string input, or "".
func (r Resource) Text(path string) string {
	text, _ := r.Inputs[path].(string)
	return text
}

// Has reports whether an input is set, even if its value is not known yet.
func (r Resource) Has(path string) bool {
	_, set := r.Inputs[path]
	return set
}

// Map returns an input that is a map of strings.
func (r Resource) Map(path string) map[string]string {
	out := map[string]string{}
	for leaf := range r.Inputs {
		if key, ok := strings.CutPrefix(leaf, path+"."); ok {
			out[key] = r.Text(leaf)
		}
	}
	return out
}

// Number returns a numeric input, or 0.
func (r Resource) Number(path string) int {
	number, _ := r.Inputs[path].(float64)
	return int(number)
}

// Plan lists the resources that a run creates, and those that it deletes first. A replacement is in both lists.
type Plan struct{ Created, Deleted []Resource }

// Machine holds the settings of a machine that the cloud can reject.
type Machine struct {
	Type, Image string
	Zone        string // empty if the plan does not know it
	RootGiB     int    // 0 selects the size of the image
}

// MachineType describes an instance type. Architectures is empty if the cloud does not report it.
type MachineType struct {
	CPUs          int // as counted by quotas
	Architectures []string
}

// Image describes a boot image. Values that the cloud does not report are zero.
type Image struct {
	Architecture string
	SizeGiB      int
	Retired      bool // the cloud still lists the image, but boots no machine from it
}

// Quota is a limit of the account, and its current use.
type Quota struct{ Limit, Used int }

// Client queries one cloud. It is not safe for concurrent use.
type Client interface {
	// CheckAccess reports the permissions and APIs that creating the resources needs and lacks. It must be called
	// before Demand and Quota. An error means that the cloud cannot be queried at all.
	CheckAccess(ctx context.Context, created []Resource, report *Report) error
	// Machine returns false for a resource that is not a machine.
	Machine(Resource) (Machine, bool)
	MachineType(ctx context.Context, name, zone string) (MachineType, error)
	Image(ctx context.Context, id string) (Image, error)
	// Demand returns how much of each quota a resource uses. cpus is 0 unless it is a machine of a known type.
	Demand(r Resource, cpus int) map[string]int
	Quota(ctx context.Context, name string) (Quota, error)
	// Console returns the serial console output of the machine with a Pulumi ID.
	Console(ctx context.Context, id string) (string, error)
}

// Report is the result of the checks. Each entry is one line.
type Report struct {
	Problems []string // the cloud would reject the plan
	Warnings []string // a check could not run

	Skip     []string // the names of the skipped checks
	PlanOnly bool     // missing permissions are warnings
}

// Problem adds a problem, once.
func (r *Report) Problem(format string, args ...any) {
	if line := fmt.Sprintf(format, args...); !slices.Contains(r.Problems, line) {
		r.Problems = append(r.Problems, line)
	}
}

// Unchecked adds a warning about a check that failed to run, once.
func (r *Report) Unchecked(subject string, err error) {
	r.warn(fmt.Sprintf("cannot check %s: %v", subject, err))
}

func (r *Report) warn(line string) {
	if !slices.Contains(r.Warnings, line) {
		r.Warnings = append(r.Warnings, line)
	}
}

// Denied adds a problem for missing permissions.
func (r *Report) Denied(permissions ...string) {
	switch {
	case len(permissions) == 0 || slices.Contains(r.Skip, "permissions"):
	case r.PlanOnly:
		r.warn(fmt.Sprintf(`the credentials do not allow %s, which "up" requires`, strings.Join(permissions, ", ")))
	default:
		r.Problem("the credentials do not allow %s; %s", strings.Join(permissions, ", "),
			remedy.Do("grant the documented permissions").Then("if a condition or another resource grants them, set skipChecks: [permissions]"))
	}
}

// Forbidden adds a problem for a policy of the organization, which the check of permissions includes.
func (r *Report) Forbidden(policy, what string, steps remedy.Steps) {
	if !slices.Contains(r.Skip, "permissions") {
		r.Problem("the organization policy %s forbids %s; %s", policy, what, steps.Then("if a condition exempts the project, set skipChecks: [permissions]"))
	}
}

// Check adds every problem of a plan to the report. An error means that the checks could not run.
func Check(ctx context.Context, client Client, plan Plan, report *Report) error {
	if err := client.CheckAccess(ctx, plan.Created, report); err != nil {
		return err
	}
	c := checker{client, report, map[[2]string]MachineType{}, map[string]Image{}}
	demand := map[string]int{}
	for _, r := range plan.Created {
		var size MachineType
		if m, ok := client.Machine(r); ok && m.Type != "" && m.Image != "" {
			size = c.checkMachine(ctx, m)
		}
		for quota, amount := range client.Demand(r, size.CPUs) {
			demand[quota] += amount
		}
	}
	for _, r := range plan.Deleted {
		var size MachineType
		if m, ok := client.Machine(r); ok {
			size, _ = c.machineType(ctx, m) // The cloud may have retired the type.
		}
		for quota, amount := range client.Demand(r, size.CPUs) {
			demand[quota] -= amount
		}
	}
	for _, name := range slices.Sorted(maps.Keys(demand)) {
		c.checkQuota(ctx, name, demand[name])
	}
	return ctx.Err()
}

// checker looks up each machine type and image once. A failed lookup is stored as the zero value.
type checker struct {
	client Client
	report *Report
	types  map[[2]string]MachineType // by name and zone
	images map[string]Image
}

func (c checker) machineType(ctx context.Context, m Machine) (size MachineType, err error) {
	key := [2]string{m.Type, m.Zone}
	if _, known := c.types[key]; !known {
		c.types[key], err = c.client.MachineType(ctx, m.Type, m.Zone)
	}
	return c.types[key], err
}

func (c checker) image(ctx context.Context, id string) (image Image, err error) {
	if _, known := c.images[id]; !known {
		c.images[id], err = c.client.Image(ctx, id)
	}
	return c.images[id], err
}

func (c checker) checkMachine(ctx context.Context, m Machine) MachineType {
	size, err := c.machineType(ctx, m)
	if errors.Is(err, ErrNotFound) {
		c.report.Problem("the machine type %s is not available in %s; %s", m.Type, cmp.Or(m.Zone, "the region"), remedy.Do("choose another machine type or zone"))
	} else if err != nil {
		c.report.Unchecked("the machine type "+m.Type, err)
	}
	name := path.Base(m.Image)
	image, err := c.image(ctx, m.Image)
	if errors.Is(err, ErrNotFound) {
		c.report.Problem("the image %s does not exist or is not shared with the account; %s", name, remedy.Do("name an available image in the spec"))
	} else if err != nil {
		c.report.Unchecked("the image "+name, err)
	}
	if image.Retired {
		c.report.Problem("the image %s is obsolete, so no machine can boot from it; %s", name, remedy.Do("name an available image in the spec"))
	}
	if image.Architecture != "" && len(size.Architectures) > 0 && !slices.Contains(size.Architectures, image.Architecture) {
		c.report.Problem("the machine type %s cannot run the %s image %s", m.Type, image.Architecture, name)
	}
	if m.RootGiB > 0 && m.RootGiB < image.SizeGiB {
		c.report.Problem("rootDisk.sizeGiB must be at least %d (the size of the image %s), got %d", image.SizeGiB, name, m.RootGiB)
	}
	return size
}

func (c checker) checkQuota(ctx context.Context, name string, need int) {
	if need <= 0 || slices.Contains(c.report.Skip, "quotas") {
		return
	}
	switch quota, err := c.client.Quota(ctx, name); {
	case errors.Is(err, ErrNotFound): // It does not apply to this account.
	case err != nil:
		c.report.Unchecked("the quota "+name, err)
	case quota.Used+need > quota.Limit:
		c.report.Problem("the quota %s is %d with %d in use, but the plan needs %d more; %s", name, quota.Limit, quota.Used, need,
			remedy.Do("raise the quota, or reduce what the spec needs").Then("to continue anyway, add --skip-check quotas"))
	}
}
