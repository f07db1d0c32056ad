package standin

import (
	"errors"
	"maps"
	"strings"
)

// What the real providers do that nobody would expect of all: as their documentation and their source say
// (terraform-provider-aws, -google and -vsphere).

// denied is how a provider says that the credentials have run out.
func (c *cloud) denied() error {
	return errors.New(map[string]string{
		"aws":     "api error ExpiredToken: the security token included in the request is expired",
		"gcp":     "googleapi: Error 401: Request had invalid authentication credentials. Expected OAuth 2 access token, login cookie or other valid authentication credential., authError",
		"vsphere": "ServerFaultCode: The session is not authenticated.",
	}[c.pkg])
}

// minds says whether to delete a thing that is gone is an error.
func minds(typ string) bool {
	return typ == "gcp:compute/instance:Instance" || strings.HasPrefix(typ, "vsphere:")
}

// unread are the inputs that a provider cannot find out when it imports a thing.
func unread(typ string) []string {
	return map[string][]string{"vsphere:index/virtualMachine:VirtualMachine": {"clone", "extraConfig", "waitForGuestNetTimeout"}}[typ]
}

// imported are the inputs of a thing as an import finds them.
func imported(t Thing) map[string]any {
	out := maps.Clone(t.Inputs)
	for _, field := range unread(t.Type) {
		delete(out, field)
	}
	if disks := disksOf(out); len(disks) > 0 {
		out["disks"], out["waitForGuestNetTimeout"] = importedDisks(disks), 5.0
	}
	return out
}

// updated are the inputs of a thing after an update: what cannot be read back stays where the new inputs
// lack it.
func updated(t Thing, inputs map[string]any) map[string]any {
	for _, field := range unread(t.Type) {
		if old, ok := t.Inputs[field]; ok && inputs[field] == nil {
			inputs[field] = old
		}
	}
	return inputs
}
