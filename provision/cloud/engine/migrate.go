package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/auto"
	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
)

// local returns the engine for the state directory, whatever the backend is.
func (e *Engine) local() *Engine {
	o := e.o
	o.Backend = ""
	return New(o)
}

// CheckLocation returns an error if the backend is empty and the state directory holds the stack.
func (e *Engine) CheckLocation(ctx context.Context) error {
	if e.backendIsLocal() || !e.local().Exists() {
		return nil
	}
	there, err := e.State(ctx)
	if err != nil || len(there.Things) > 0 {
		return err
	}
	if here, err := e.local().State(ctx); err != nil || len(here.Things)+len(here.Pending) == 0 {
		return err
	}
	return remedy.With(remedy.Refuse("the spec names a Pulumi backend, but the Pulumi state is still in %s", e.stateDir()),
		remedy.Do("move it").Run("clusterctl", "state", "migrate", "SPEC"))
}

// Migrate copies the stack from the state directory to the backend, verifies the copy and deletes the original. It reports
// whether there was a stack to move, and resumes after an interruption.
func (e *Engine) Migrate(ctx context.Context, keepDestination bool) (bool, error) {
	local := e.local()
	if err := file.RemoveTree(e.retiredDir()); err != nil || e.backendIsLocal() || !local.Exists() {
		return false, err
	}
	from, err := local.unlockedStack(ctx)
	if err != nil {
		return false, err
	}
	to, err := e.unlockedStack(ctx)
	if err != nil {
		return false, err
	}
	if err := e.copyStack(ctx, from, to, keepDestination); err != nil {
		return false, err
	}
	return true, e.retireLocal()
}

// unlockedStack opens or creates the stack. It fails if another run holds the lock.
func (e *Engine) unlockedStack(ctx context.Context) (auto.Stack, error) {
	p, err := e.own()
	if err != nil {
		return auto.Stack{}, err
	}
	s, _, err := e.stack(ctx, p, func(*pulumi.Context) error { return nil }, true)
	if err != nil {
		return s, err
	}
	return s, e.clearDeadLock(ctx, &s)
}

func (e *Engine) copyStack(ctx context.Context, from, to auto.Stack, keepDestination bool) error {
	exported, source, err := e.export(ctx, from)
	if err != nil {
		return err
	}
	_, target, err := e.export(ctx, to)
	if err != nil {
		return err
	}
	occupied := len(target.Resources) > 0
	switch {
	case occupied && (keepDestination || sameDeployment(source, target)):
		return nil
	case occupied:
		return remedy.With(remedy.Refuse("the Pulumi backend already has a different stack named %s, so neither stack was changed", e.o.Stack),
			remedy.Do("if it is this cluster's current stack, delete the local one").Run("clusterctl", "state", "migrate", "SPEC", "--keep-destination").
				Then("otherwise use another backend"))
	case len(source.PendingOperations) > 0: // An import discards them, and with them the only trace of those resources.
		return remedy.With(remedy.Refuse("the Pulumi state has unfinished cloud operations"),
			remedy.Do("remove the backend from the spec and run \"up\" to finish them, then migrate"))
	}
	if err := to.Import(ctx, exported); err != nil {
		return e.explain("cannot write the Pulumi state", err, nil)
	}
	if _, target, err = e.export(ctx, to); err != nil {
		return err
	}
	if !sameDeployment(source, target) {
		return fmt.Errorf("the stack in the Pulumi backend differs from the original, so the state in %s was kept", e.stateDir())
	}
	return nil
}

func (e *Engine) export(ctx context.Context, s auto.Stack) (apitype.UntypedDeployment, apitype.DeploymentV3, error) {
	var d apitype.DeploymentV3
	exported, err := s.Export(ctx)
	if err != nil || len(exported.Deployment) == 0 {
		return exported, d, e.explain("cannot read the Pulumi state", err, nil)
	}
	if err := json.Unmarshal(exported.Deployment, &d); err != nil {
		return exported, d, fmt.Errorf("the Pulumi state is corrupt or has an unsupported format: %w", err)
	}
	return exported, d, nil
}

func sameDeployment(a, b apitype.DeploymentV3) bool {
	return reflect.DeepEqual(a.Resources, b.Resources) && len(a.PendingOperations) == len(b.PendingOperations)
}

// retiredDir holds the local state while it is being deleted.
func (e *Engine) retiredDir() string { return e.stateDir() + ".moved" }

// retireLocal deletes the local state. The rename takes it out of use in one step.
func (e *Engine) retireLocal() error {
	if err := errors.Join(os.Rename(e.stateDir(), e.retiredDir()), file.Sync(e.o.Dir)); err != nil {
		return fmt.Errorf("cannot delete the local Pulumi state: %w", err)
	}
	return file.RemoveTree(e.retiredDir())
}

// backendIsLocal reports whether the backend is the default or a file URL that leads into the state directory.
func (e *Engine) backendIsLocal() bool {
	path, isDirectory := e.directory()
	if !isDirectory || e.o.Backend == "" {
		return isDirectory
	}
	path, _, _ = strings.Cut(path, "?")
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(path, "~") {
		path = filepath.Join(home, path[1:])
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(e.o.Dir, "work", path)
	}
	own, err := filepath.EvalSymlinks(e.stateDir())
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return err == nil && strings.HasPrefix(path+"/", own+"/")
}
