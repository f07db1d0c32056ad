package cli

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/invopop/jsonschema"

	"clusterctl/cmd/internal/view"
	"clusterctl/e2e/golden"
	"clusterctl/phases/model/pending"
	"clusterctl/provision/remedy"
)

// schemaOf describes the JSON of a value. It adds the fields of the further values, as optional ones.
func schemaOf(title string, value any, optional ...any) *jsonschema.Schema {
	type operation struct {
		pending.Operation
		Args []string `json:"resumeArgs"`
	}
	reflector := &jsonschema.Reflector{AllowAdditionalProperties: true, Anonymous: true, DoNotReference: true}
	reflector.Mapper = func(t reflect.Type) *jsonschema.Schema {
		switch t {
		case reflect.TypeFor[remedy.Command](), reflect.TypeFor[remedy.Steps](), reflect.TypeFor[remedy.Problem]():
			return &jsonschema.Schema{Type: "string"}
		case reflect.TypeFor[pending.Operation]():
			return schemaOf("", operation{})
		}
		return nil
	}
	out := reflector.Reflect(value)
	out.Version, out.Title = "", title
	for _, more := range optional {
		for name, field := range reflector.Reflect(more).Properties.FromOldest() {
			if _, known := out.Properties.Get(name); !known {
				out.Properties.Set(name, field)
			}
		}
	}
	return out
}

// TestReferenceIsCurrentForResults generates the schema. The tests in cmd/internal/simulation validate the output against it.
func TestReferenceIsCurrentForResults(t *testing.T) {
	type versioned struct {
		Schema string `json:"schema" jsonschema:"enum=v1"`
	}
	type rebootHost struct {
		Name  string   `json:"name"`
		Role  string   `json:"role"`
		Steps []string `json:"steps"`
		Note  string   `json:"note,omitempty"`
	}
	schema := schemaOf("The result of a clusterctl command that changes a cluster", view.Result{},
		view.Done{}, view.PhaseDone{}, view.Paused{}, view.RolledBack{}, view.Defragmented{}, struct {
			Rebooted []string `json:"rebooted"`
			Objects  int      `json:"objects"`
		}{})
	schema.Version = jsonschema.Version
	schema.Definitions = jsonschema.Definitions{
		"plan": schemaOf("The result of plan, and of --dry-run except for reboot", struct {
			versioned
			view.Plan
			Summary view.Summary `json:"summary"`
		}{}),
		"rebootPlan": schemaOf("The result of reboot --dry-run", struct {
			versioned
			Cluster        string       `json:"cluster"`
			Hosts          []rebootHost `json:"hosts"`
			MaxUnavailable int          `json:"maxUnavailable"`
			Notes          []string     `json:"notes"`
		}{}),
		"status": schemaOf("The result of status", struct {
			versioned
			view.Status
		}{}),
		"certificates": schemaOf("The result of certs check", struct {
			versioned
			view.Certificates
		}{}),
		"clusters": schemaOf("The result of a command for several clusters", struct {
			versioned
			Clusters []view.ClusterResult `json:"clusters"`
		}{}),
	}
	text, err := json.MarshalIndent(schema, "", "  ")
	noError(t, err)
	golden.Check(t, "../../../docs/reference/result.schema.json", string(text)+"\n")
}
