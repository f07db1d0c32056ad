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
		o.warn("%s", formerAlone(o.Spec.Path, trusting))
	}
	if err != nil || len(deaf) == 0 {
		return err
	}
	return deafError(o.Spec.Path, deaf)
}

func deafError(spec string, deaf []kube.Deaf) error {
	var names, restarts []string
	for _, d := range deaf {
		names = append(names, d.Name)
		restarts = append(restarts, string(remedy.Textf("restart the backend: clusterctl kubectl %s -- rollout restart deployments -n %s -l %s", spec, d.Namespace, d.Selector)))
	}
	slices.Sort(restarts)
	return remedy.With(fmt.Errorf("the backends of these APIServices do not trust the new front proxy CA: %s", strings.Join(names, ", ")),
		"%s", strings.Join(slices.Compact(restarts), "; "))
}

func formerAlone(spec string, trusting []string) string {
	var names []string
	for _, object := range trusting {
		names = append(names, strings.Replace(object, " ", "/", 1))
	}
	return fmt.Sprintf("the new cluster CA is missing from the caBundle of %s; %s", strings.Join(names, ", "), remedy.Textf(
		"add it, or calls to the backend will fail once the backend uses a certificate from the new CA; to print the new CA: clusterctl kubectl %s -- get configmap kube-root-ca.crt -o yaml", spec))
}
