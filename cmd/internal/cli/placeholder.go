package cli

import (
	"os"

	"clusterctl/cmd/internal/view"
	"clusterctl/provision/remedy"
)

// withSpecPath returns err with path in place of the SPEC placeholder. It returns err unless path is a file.
func withSpecPath(err error, path string) error {
	if info, statErr := os.Stat(path); statErr != nil || info.IsDir() {
		return err
	}
	return remedy.Reword(err, remedy.Explain(err).ForSpec(path))
}

// results returns the output for the command's results. Its suggested commands name the session's spec file.
func (s *session) results() view.Output {
	out := view.NewOutput(s.streams.Out, s.format)
	out.Spec = s.Spec.File
	return out
}
