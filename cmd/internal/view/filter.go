package view

import (
	"encoding/json"
	"io"
	"regexp"
)

// Filtered is a stream on which NewOutput filters every result, in any format. Direct writes are unchanged: they carry data
// that the user asked for, such as a kubeconfig.
type Filtered struct {
	io.Writer
	Filter func(string) string
}

// Unfiltered returns the underlying stream, for a child process that must see a terminal.
func Unfiltered(w io.Writer) io.Writer {
	if f, ok := w.(Filtered); ok {
		return f.Writer
	}
	return w
}

// print writes a result in any format except JSON.
func (o Output) print(text string) error {
	if o.filter != nil {
		text = o.filter(text)
	}
	_, err := io.WriteString(o.W, withoutWorkflowCommands(text))
	return err
}

// jsonString matches a string, and the colon after it if it is a key.
var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*":?`)

// printJSON filters each string value separately, so that the document stays valid.
func (o Output) printJSON(document []byte) error {
	_, err := o.W.Write(jsonString.ReplaceAllFunc(document, func(literal []byte) []byte {
		var text string
		if o.filter == nil || json.Unmarshal(literal, &text) != nil {
			return literal
		}
		if filtered := o.filter(text); filtered != text {
			literal, _ = json.Marshal(filtered) // A string always encodes.
		}
		return literal
	}))
	return err
}
