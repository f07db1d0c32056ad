package state

import (
	"encoding/base64"
	"strings"
)

// The journal has no manifest, because Git merges the lines of several machines. An entry that suggests a command has its
// own signatures.

func (d *Dir) resumeStatement(e Entry) ([]byte, error) {
	content := []any{d.cluster(), e.Run, e.Command, e.Rollout.Resume}
	if e.Rollout.Request != "" {
		content = append(content, e.Rollout.Request)
	}
	return statement(journalName, content...)
}

// withSignature signs the command that resumes a run. Without a private key, later runs ignore that command.
func (d *Dir) withSignature(e Entry) Entry {
	message, err := d.resumeStatement(e)
	if err != nil || !d.Sealed.on() || e.Rollout.Resume == "" {
		return e
	}
	signatures, _ := d.Sealed.sign(message, nil)
	var encoded []string
	for _, signature := range signatures {
		encoded = append(encoded, base64.StdEncoding.EncodeToString(signature))
	}
	e.Signatures = strings.Join(encoded, " ")
	return e
}

// authentic returns an entry without a command that no recipient has signed.
func (d *Dir) authentic(e Entry) Entry {
	if !d.Sealed.on() || e.Rollout.Resume == "" {
		return e
	}
	var signatures [][]byte
	for encoded := range strings.FieldsSeq(e.Signatures) {
		if signature, err := base64.StdEncoding.DecodeString(encoded); err == nil {
			signatures = append(signatures, signature)
		}
	}
	if message, err := d.resumeStatement(e); err != nil || !d.Sealed.verifies(message, signatures) {
		e.Rollout.Resume, e.Rollout.Request = "", ""
	}
	return e
}
