package helm

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/remedy"
)

// guardSecrets checks the outcome of rendering with secret values. A template can transform a value before it quotes
// it, so the only safe error is that of a rendering with placeholders.
func (r *renderer) guardSecrets(ctx context.Context, revision int, actual rendering, failure error) error {
	if failure != nil && r.release.Missing != nil {
		return r.release.Missing
	}
	suspects := slices.DeleteFunc(actual.all(), func(m resource.Manifest) bool {
		name := alphanumeric(m.Object.GetNamespace() + m.Object.GetName())
		return !slices.ContainsFunc(r.release.Secrets, func(s string) bool { return strings.Contains(name, alphanumeric(s)) && alphanumeric(s) != "" })
	})
	if failure == nil && len(suspects) == 0 {
		return nil
	}
	public, err := r.renderValues(ctx, r.release.Redacted, revision, nil)
	switch {
	case failure != nil && err != nil:
		return err
	case failure != nil:
		return errors.New("the chart rejected one of the secretValues (details hidden: they may contain the secret)")
	case err != nil:
		return nil // the chart rejects placeholders, which says nothing about names
	}
	for _, m := range suspects { // a weak password can match a name by coincidence
		if !slices.Contains(names(public.all()), m.Key().Name) {
			return remedy.With(fmt.Errorf("the chart puts a secret value into an object's name (kind %s), which would expose the value in plans and logs", m.Object.GetKind()), remedy.Do("give the object another name"))
		}
	}
	return nil
}

// secretValues returns the values in a looked-up Secret or list of Secrets, except those short enough to occur anywhere.
func secretValues(found map[string]any) []string {
	var out []string
	items, _ := found["items"].([]any)
	for _, item := range append([]any{found}, items...) {
		fields, _ := item.(map[string]any)
		for _, value := range secretData(&unstructured.Unstructured{Object: fields}) {
			if len(value) >= 6 {
				out = append(out, value)
			}
		}
	}
	return out
}

// alphanumeric returns the letters and digits of a text in lower case, as they would appear in an object name.
func alphanumeric(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, text)
}

// private reports whether the rendered objects of a release may contain a secret.
func private(r resource.Release) bool { return len(r.Secrets) > 0 || r.Sensitive }

// redact removes a release's secret values from an error of Helm or the API server.
func redact(r resource.Release, err error) error {
	if err == nil || !private(r) {
		return err
	}
	return mask(kube.Discreet(resource.Manifest{Private: true}, err), r.Secrets)
}

// mask replaces the secrets in the text of an error.
func mask(err error, secrets []string) error {
	text := err.Error()
	for _, secret := range secrets {
		text = strings.NewReplacer(secret, "***", base64.StdEncoding.EncodeToString([]byte(secret)), "***").Replace(text)
	}
	if text == err.Error() {
		return err
	}
	return errors.New(text)
}
