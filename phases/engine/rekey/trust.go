package rekey

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/access"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

// CheckDependents looks after a rotation at the programs of others. It warns of the webhooks and APIs that people have told to trust the
// former authority of the cluster alone, while that is trusted: what they ask gets certificates of the new one. APIs that refuse
// API servers since the authority of the front proxy was replaced are an error.
func (o *Rotator) CheckDependents(ctx context.Context, rotated []pki.Material) error {
	s, _, err := o.State.Secrets()
	if err != nil {
		return err
	}
	former, proxy := s.Stage(pki.Material(pki.ClusterCA)) == pki.Switched, slices.Contains(rotated, pki.Material(pki.FrontProxyCA))
	if !former && !proxy {
		return nil
	}
	var trusting []string
	var deaf []kube.Deaf
	err = o.Inspect(ctx, func(e *access.Clients) (err error) {
		if former {
			present := s.Signer(pki.ClusterCA).Alone()
			trusting, err = e.Kube.Trusting(ctx, bytes.ReplaceAll(s.Trusted(pki.ClusterCA), present, nil), present)
		}
		if proxy && err == nil {
			deaf, err = e.Kube.DeafAPIs(ctx)
		}
		return err
	})
	if len(trusting) > 0 {
		o.warn(formerAlone(o.Spec.Path, trusting))
	}
	if err != nil || len(deaf) == 0 {
		return err
	}
	return deafError(o.Spec.Path, deaf)
}

func deafError(spec string, deaf []kube.Deaf) error {
	var names []string
	var restarts remedy.Steps
	for _, d := range deaf {
		names = append(names, d.Name)
		restart := remedy.Clusterctl("kubectl", spec, "--", "rollout", "restart", "deployments", "-n", d.Namespace, "-l", d.Selector)
		if !slices.ContainsFunc(restarts, func(s remedy.Step) bool { return slices.Equal(s.Command, restart) }) {
			restarts = restarts.Then("restart the backend").Run(restart...)
		}
	}
	return remedy.With(fmt.Errorf("the backends of these APIServices do not trust the new front proxy CA: %s", strings.Join(names, ", ")),
		restarts)
}

func formerAlone(spec string, trusting []string) remedy.Problem {
	var names []string
	for _, object := range trusting {
		names = append(names, strings.Replace(object, " ", "/", 1))
	}
	return remedy.Problemf("the new cluster CA is missing from the caBundle of %s", strings.Join(names, ", ")).With(remedy.Do("add it, or calls to the backend will fail once the backend uses a certificate from the new CA").
		Then("to print the new CA").Run("clusterctl", "kubectl", spec, "--", "get", "configmap", "kube-root-ca.crt", "-o", "yaml"))
}
