package plan

import "clusterctl/components/resource"

// actions names what creating, updating or deleting a resource does, for the kinds where the generic verb would mislead.
var actions = map[resource.Kind]string{
	resource.KindAside:    "rename",
	resource.KindBridge:   "repair",
	resource.KindData:     "replace",
	resource.KindDNSPods:  "restart",
	resource.KindHandback: "return",
	resource.KindImage:    "import",
	resource.KindModule:   "load",
	resource.KindNoPods:   "evict",
	resource.KindOriginal: "revert",
	resource.KindPackage:  "install",
	resource.KindReboot:   "reboot",
	resource.KindReload:   "reload",
	resource.KindRestored: "restore",
	resource.KindSwap:     "turn",
	resource.KindSysctl:   "set",
	resource.KindUpload:   "upload",
	resource.KindVoter:    "promote",
}

// Action returns the word that text output puts before the title of a resource. JSON output uses the verb itself.
func (v Verb) Action(kind resource.Kind) string {
	if action, ok := actions[kind]; ok && v != Check {
		return action
	}
	if kind == resource.KindUnit && v == Update {
		return "reload"
	}
	return string(v)
}

// Describe returns the step as a phrase, such as "load kernel module overlay".
func (s Step) Describe() string { return s.Verb.Action(s.Key.Kind) + " " + s.Want.Title() }
