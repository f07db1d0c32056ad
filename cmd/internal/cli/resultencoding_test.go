package cli

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/bundle"
	"clusterctl/components/bundle/notices"
	"clusterctl/phases/diagnostics/conformance"
	"clusterctl/phases/pipeline/run"
)

// encoding/json/v2 rejects some types, such as time.Duration, only when it meets a value. This test sets every field.
func TestResultsEncodeAsWithEncodingJSON(t *testing.T) {
	for _, result := range []any{
		&view.Audit{}, &view.Backups{}, &view.Benchmark{}, &view.BundleDiff{}, &view.Certificates{}, &view.Checkup{}, &view.Defragmented{},
		&view.Done{}, &view.EtcdStatus{}, &view.Extracted{}, &view.History{}, &view.Imported{}, &view.Locks{}, &view.Migrated{}, &view.Paused{},
		&view.Plan{}, &view.Proof{}, &view.Result{}, &view.RunDetails{}, &view.Status{}, &view.SupportBundle{}, &view.Triage{}, &view.Upgrade{},
		&view.Version{}, &SpecCheck{}, &bundle.Manifest{}, &bundle.Finding{}, &notices.Notice{}, &conformance.Results{}, &run.SavedPlan{},
	} {
		setEveryField(reflect.ValueOf(result).Elem())
		want, err := json.MarshalIndent(result, "", "  ")
		var got bytes.Buffer
		noError(t, err, view.Output{W: &got}.JSON(result))
		if diff := cmp.Diff(string(want)+"\n", got.String()); diff != "" {
			t.Errorf("%T (-want +got):\n%s", result, diff)
		}
	}
}

// setEveryField gives each exported pointer, slice and map an element, and each string and time a value.
// Numbers and booleans stay zero, which tests omitempty.
func setEveryField(v reflect.Value) {
	switch kind := v.Kind(); {
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Date(2026, 3, 1, 9, 0, 0, 5, time.UTC)))
	case kind == reflect.String:
		v.SetString("text")
	case kind == reflect.Struct:
		for i := range v.NumField() {
			setEveryField(v.Field(i))
		}
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		setEveryField(v.Elem())
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		setEveryField(v.Index(0))
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
	}
}
