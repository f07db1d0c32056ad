package ask

import (
	"errors"
	"fmt"
	"path"
	"regexp"
)

// ErrAbsent means that the cloud has no resource with the requested name.
var ErrAbsent = errors.New("the resource does not exist")

// Find is Look for the resource with a name or path. Its error wraps ErrAbsent if that resource does not exist.
//
// Pulumi's plugin protocol returns only the text of a failed lookup. The providers for GCP and vSphere put the resource's
// path directly before "not found". Anything else that is not found, such as a project or a credentials file, is a failure.
func (c *Cloud) Find(function, name string, args map[string]any, out any) error {
	return classify(c.Look(function, args, out), name)
}

func classify(err error, name string) error {
	if err == nil {
		return nil
	}
	absent := regexp.MustCompile(`(^|[\s/'"])` + regexp.QuoteMeta(path.Base(name)) + `(@\S+)?['"]? (was )?not found`)
	if absent.MatchString(err.Error()) {
		return fmt.Errorf("%w: %w", ErrAbsent, err)
	}
	return err
}
