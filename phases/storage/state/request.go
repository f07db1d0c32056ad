package state

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"filippo.io/age/armor"
)

// maxRequestSize is that of the largest saved plan.
const maxRequestSize = 256 << 20

// Request is what another machine needs to continue a run, in addition to Rollout.Resume.
type Request struct {
	Spec       string          `json:"spec"`          // a hash of its settings
	Run        string          `json:"run,omitempty"` // the value of --run; stored only with encryption
	SkipChecks []string        `json:"skipChecks,omitempty"`
	PauseAfter string          `json:"pauseAfter,omitempty"` // the value of that flag
	Plan       json.RawMessage `json:"plan,omitempty"`       // the saved plan
}

// EncodeRequest returns the value of Rollout.Request, which is encrypted if the state has recipients.
func (d *Dir) EncodeRequest(r Request) (string, error) {
	if !d.Sealed.on() {
		r.Run = ""
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	if err := json.NewEncoder(w).Encode(r); err != nil {
		return "", err
	}
	if err := w.Close(); err != nil {
		return "", err
	}
	if !d.Sealed.on() {
		return base64.StdEncoding.EncodeToString(compressed.Bytes()), nil
	}
	sealed, err := d.Sealed.seal(compressed.Bytes())
	return string(sealed), err
}

// DecodeRequest returns the request of a run that the journal has returned.
func (d *Dir) DecodeRequest(r Rollout) (out Request, err error) {
	var compressed []byte
	if r.isEncrypted() {
		compressed, err = d.Sealed.open([]byte(r.Request))
	} else {
		compressed, err = base64.StdEncoding.DecodeString(r.Request)
	}
	var text io.Reader
	if err == nil {
		text, err = gzip.NewReader(bytes.NewReader(compressed))
	}
	if err == nil {
		err = json.NewDecoder(io.LimitReader(text, maxRequestSize)).Decode(&out)
	}
	if err != nil {
		return Request{}, fmt.Errorf("cannot read the recorded command: %w", err)
	}
	return out, nil
}

func (r Rollout) isEncrypted() bool { return strings.HasPrefix(r.Request, armor.Header) }
