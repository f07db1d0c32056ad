package view

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"time"
)

// schema is the version of the JSON output.
const schema = "v1"

// envelope adds the schema version to the fields of a result.
type envelope[T any] struct {
	Schema string `json:"schema"`
	Result T      `json:",embed"`
}

// jsonOptions produce the documented format. By default, nil slices and maps are encoded as empty ones.
var jsonOptions = json.JoinOptions(
	json.Deterministic(true),
	jsonv1.OmitEmptyWithLegacySemantics(true), // omitempty also omits 0 and false.
	jsontext.AllowInvalidUTF8(true),           // Results quote the output of other programs.
	jsontext.WithIndent("  "),
	json.WithMarshalers(json.MarshalFunc(func(t time.Time) ([]byte, error) { return t.UTC().MarshalJSON() })),
)

// write writes a result as JSON with the schema version, or else as text. T must be a struct.
func (o Output) write[T any](result T, text func() string) error {
	if o.Format != JSON {
		return o.print(text())
	}
	return o.JSON(envelope[T]{schema, result})
}

// JSON writes v as indented JSON, regardless of the format. It adds no schema version.
func (o Output) JSON(v any) error {
	document, err := json.Marshal(v, jsonOptions)
	if err != nil {
		return err
	}
	return o.printJSON(append(document, '\n'))
}
