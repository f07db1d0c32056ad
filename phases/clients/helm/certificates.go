package helm

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"time"

	"github.com/Masterminds/sprig/v3"
	"helm.sh/helm/v4/pkg/release/common"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
)

// certificates makes a chart's certificate functions return earlier results, in the order of their calls. A pod keeps
// serving the certificate that it started with, so a new CA in a webhook's caBundle would lock the release out.
type certificates []generated

// generated is the result of one call, as PEM. Cert is empty for genPrivateKey.
type generated struct{ function, Cert, Key string }

var generators = []string{"genPrivateKey", "genCA", "genCAWithKey", "genSelfSignedCert", "genSelfSignedCertWithKey", "genSignedCert", "genSignedCertWithKey"}

// replay returns funcs with the certificate functions added.
func (c certificates) replay(funcs template.FuncMap) template.FuncMap {
	if len(c) == 0 {
		return funcs
	}
	return c.record(funcs, new(certificates))
}

// record is replay that also appends each result to calls. It needs reflection, because Sprig does not export the type
// that its functions return and accept.
func (c certificates) record(funcs template.FuncMap, calls *certificates) template.FuncMap {
	out, builtin := template.FuncMap{}, sprig.TxtFuncMap()
	maps.Copy(out, funcs)
	for _, name := range generators {
		generate := reflect.ValueOf(builtin[name])
		out[name] = reflect.MakeFunc(generate.Type(), func(args []reflect.Value) []reflect.Value {
			var results []reflect.Value
			if n := len(*calls); n < len(c) && c[n].function == name {
				results = c[n].results(generate.Type())
			} else {
				results = generate.Call(args)
			}
			*calls = append(*calls, resultOf(name, results[0]))
			return results
		}).Interface()
	}
	return out
}

func resultOf(function string, v reflect.Value) generated {
	if v.Kind() == reflect.String {
		return generated{function: function, Key: v.String()}
	}
	return generated{function, v.FieldByName("Cert").String(), v.FieldByName("Key").String()}
}

func (g generated) results(function reflect.Type) []reflect.Value {
	if function.NumOut() == 1 {
		return []reflect.Value{reflect.ValueOf(g.Key)}
	}
	v := reflect.New(function.Out(0)).Elem()
	v.FieldByName("Cert").SetString(g.Cert)
	v.FieldByName("Key").SetString(g.Key)
	return []reflect.Value{v, reflect.Zero(function.Out(1))}
}

// keepCertificates reuses the certificates of the last revision if that did not complete, or if the release has both a
// webhook and custom resources. It reuses all of them or none, because they sign each other.
func (r *renderer) keepCertificates(ctx context.Context, c *change, revision int) error {
	if len(c.history) == 0 {
		return nil
	}
	last := c.history[0]
	retry := last.Info.Status == common.StatusFailed || last.Info.Status.IsPending()
	admitsItself := len(c.target.webhooks()) > 0 && slices.ContainsFunc(c.target.all(), func(m resource.Manifest) bool { return !kube.IsBuiltIn(m.Object) })
	if !retry && !admitsItself {
		return nil
	}
	previous, err := r.parse(last.Manifest, last.Hooks)
	if err != nil || len(previous.pemBlocks()) == 0 {
		return nil // An unreadable revision has nothing to keep.
	}
	var calls certificates
	fresh, err := r.render(ctx, revision, certificates{}.record(c.passwords.replay(), &calls))
	if err != nil || len(calls) == 0 || !calls.replace(fresh.pemBlocks(), previous.pemBlocks(), time.Now()) {
		return err
	}
	r.certificates, c.certificates, r.release.Sensitive = calls, calls, true
	c.target, err = r.render(ctx, revision, c.passwords.replay())
	return err
}

// replace swaps each result that fresh contains for the block at the same place in previous. It reports whether all of
// them have a usable one.
func (c certificates) replace(fresh, previous map[string]string, now time.Time) bool {
	for i := range c {
		for _, block := range []*string{&c[i].Cert, &c[i].Key} {
			used, kept := false, ""
			for _, place := range slices.Sorted(maps.Keys(fresh)) {
				if fresh[place] != strings.TrimSpace(*block) {
					continue
				}
				if used = true; kept == "" && interchangeable(previous[place], *block, now) {
					kept = previous[place]
				}
			}
			if used && kept == "" {
				return false
			}
			if used {
				*block = kept + "\n"
			}
		}
	}
	return true
}

// interchangeable reports whether an old PEM block can stand in for a new one. A certificate needs the same names, and
// is renewed when half of its lifetime has passed.
func interchangeable(old, fresh string, now time.Time) bool {
	a, _ := pem.Decode([]byte(old))
	b, _ := pem.Decode([]byte(fresh))
	if a == nil || b == nil || a.Type != b.Type {
		return false
	}
	if a.Type != "CERTIFICATE" {
		return true
	}
	have, haveErr := x509.ParseCertificate(a.Bytes)
	want, wantErr := x509.ParseCertificate(b.Bytes)
	identity := func(c *x509.Certificate) string {
		return fmt.Sprint(c.Subject, c.Issuer, c.IsCA, c.DNSNames, c.IPAddresses, c.NotAfter.Sub(c.NotBefore).Round(time.Hour))
	}
	return haveErr == nil && wantErr == nil && identity(have) == identity(want) && have.NotAfter.Sub(now) > now.Sub(have.NotBefore)
}

var pemBlock = regexp.MustCompile(`(?s)-----BEGIN [A-Z ]+-----.*?-----END [A-Z ]+-----`)

// pemBlocks returns the PEM blocks in a revision, plain or in base64, by object, field and position.
func (r rendering) pemBlocks() map[string]string {
	out := map[string]string{}
	var collect func(place string, value any)
	collect = func(place string, value any) {
		switch value := value.(type) {
		case map[string]any:
			for name, field := range value {
				collect(place+"."+name, field)
			}
		case []any:
			for i, item := range value {
				collect(fmt.Sprint(place, "[", i, "]"), item)
			}
		case string:
			for i, block := range pemBlock.FindAllString(value+decoded(value), -1) {
				out[fmt.Sprint(place, "#", i)] = block
			}
		}
	}
	for _, m := range r.all() {
		collect(m.Key().Name, m.Object.Object)
	}
	return out
}
