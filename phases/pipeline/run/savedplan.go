package run

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/renewal"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/report/redact"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// savedPlanVersion increases when a plan must record more, or in another form, to limit a run.
const savedPlanVersion = 2

// SavedPlan is a reviewed plan of one cluster. It limits what a later run may do, and contains no secret.
type SavedPlan struct {
	// Version is absent from the plans of earlier releases. A plan of another version can be shown, but not applied.
	Version int    `json:"version,omitempty"`
	Cluster string `json:"cluster"`
	UID     string `json:"uid,omitempty"` // empty if the plan creates the cluster
	// Follows is the ID of the plan that was last used up. It gives a new plan of the same changes another ID.
	Follows string `json:"follows,omitempty"`
	// SpecSHA256 is set if the plan changes machines or creates the cluster. Addresses and keys are then unknown, so the
	// spec stands for the content of the steps.
	SpecSHA256 string `json:"specSHA256,omitempty"`
	// SettingsSHA256 accompanies SpecSHA256, and stays the same if only comments or the formatting change.
	SettingsSHA256 string `json:"settingsSHA256,omitempty"`
	// InlineSecrets is an HMAC of what SpecSHA256 leaves out.
	InlineSecrets string `json:"inlineSecrets,omitempty"`
	// Commands has an HMAC for each field of the spec with a command.
	Commands   map[string]string `json:"commands,omitzero"`
	Safeguards map[string]string `json:"safeguards,omitempty"`
	Impact     []session.Effect  `json:"impact,omitempty"`
	Reverts    *session.Reverted `json:"reverts,omitempty"`
	NewHosts   []string          `json:"newHosts,omitempty"`
	Changes    []SavedChange     `json:"changes"`
}

// SavedChange is one change that a saved plan allows.
type SavedChange struct {
	Host   string    `json:"host,omitempty"`
	Verb   plan.Verb `json:"verb"`
	Kind   string    `json:"kind"`
	Name   string    `json:"name"`
	Digest string    `json:"digest,omitempty"` // an HMAC of the content; empty if any content is allowed
	// Before has an HMAC of each live value that the change overwrites. If it is nil, any value may be overwritten.
	Before []string `json:"before,omitzero"`
	// WithObjects allows nothing. Earlier releases wrote it, and the file's checksum covers it.
	WithObjects bool `json:"withObjects,omitempty"`

	title string // for messages
}

// Saved returns the plan in the form that a later run is compared with.
func (r *Run) Saved() SavedPlan {
	c := r.Model()
	out := SavedPlan{Version: savedPlanVersion, Cluster: c.Spec.Metadata.Name, Reverts: r.reverts}
	if !r.Prepared.Fresh {
		out.UID = c.Secrets.ClusterUID()
	}
	if used := r.Prepared.UsedPlans(); len(used) > 0 {
		out.Follows = used[len(used)-1]
	}
	impact := r.impact()
	added := impact.Added
	out.Safeguards, out.Impact = r.safeguards(), r.filtered(impact.Effects())
	provisional := r.Prepared.Fresh || len(added) > 0 || len(r.MachineChanges()) > 0
	if provisional {
		out.SpecSHA256, out.InlineSecrets = c.Spec.Hash, r.keyedDigest(redact.InlineSecrets(c.Spec))
		out.SettingsSHA256 = redact.SettingsHash(r.Spec)
	}
	out.Commands = commandDigests(c.Spec, r.digestKeys())
	for _, h := range added {
		out.NewHosts = append(out.NewHosts, h.Name)
	}
	out.Changes = r.savedChanges(provisional)
	return out
}

// savedChanges lists what a run would change, apart from renewing certificates.
func (r *Run) savedChanges(provisional bool) []SavedChange {
	out := []SavedChange{}
	add := func(host string, verb plan.Verb, kind, name string) {
		out = append(out, SavedChange{Host: host, Verb: verb, Kind: kind, Name: name, title: fmt.Sprintf("%s %s %s", verb, kind, name)})
	}
	for _, c := range r.MachineChanges() {
		add("", plan.Verb(c.Verb), c.Kind, c.Name)
	}
	for _, name := range r.Recipients.Added {
		add("", plan.Create, "recipient", name)
	}
	for _, name := range r.Recipients.Removed {
		add("", plan.Delete, "recipient", name)
	}
	if r.Recipients.Decrypts {
		add("", plan.Delete, "encryption", "state")
	}
	if r.replacesLoginKey {
		add("", plan.Update, "ssh-key", "id_ed25519")
	}
	for _, issued := range r.Prepared.Issued {
		if len(issued.Detail) > 0 {
			add(issued.Host, plan.Update, "certificate", issued.Name)
			if !provisional {
				out[len(out)-1].Digest = r.keyedDigest(issued.Detail)
			}
		}
	}
	for s := range engine.Each(r.Planned) {
		// The run plans a check again when the API responds. The record of a trial is left by an interruption of the run itself.
		if !RenewsCertificate(s) && s.Verb != plan.Check && s.Key.Name != resource.TrialRecord {
			out = append(out, SavedChange{Host: s.Key.Host, Verb: s.Verb, Kind: string(s.Key.Kind), Name: s.Key.Name,
				Digest: r.keyedDigest(reviewedContent(s.Want, provisional)), Before: r.overwritten(s, provisional), title: s.Describe()})
		}
	}
	return out
}

// overwritten returns the value of SavedChange.Before. Only a value that the survey has observed is bound, because the
// results of earlier steps depend on the addresses of new hosts.
func (r *Run) overwritten(s plan.Step, provisional bool) []string {
	if r.Prepared.Fresh || provisional && (!s.Have.Exists || s.Have != r.Model().Facts[s.Key]) {
		return nil
	}
	var values []string
	switch s.Key.Kind {
	case resource.KindManifest:
		values = strings.Fields(s.Have.Overwritten)
	case resource.KindFile, resource.KindDir, resource.KindLink, resource.KindSysctl, resource.KindNode:
		if !s.Have.Exists && s.Key.Kind != resource.KindFile { // The kernel or the kubelet may create it during the run.
			return nil
		}
		if s.Have.Exists && s.Have.Digest != s.Want.Digest() {
			values = []string{s.Have.Digest}
		}
	default:
		return nil
	}
	out := make([]string, len(values))
	for i, value := range values {
		out[i] = r.keyedDigest([]string{value})
	}
	return out
}

// filtered returns effects without secrets, as a plan shows them.
func (r *Run) filtered(effects []session.Effect) []session.Effect {
	for i, e := range effects {
		effects[i].Code, effects[i].What = r.Filter.Message(e.Code), r.Filter.Message(e.What)
	}
	return effects
}

// ID identifies the plan in the history. It is empty for a nil plan.
func (p *SavedPlan) ID() string {
	if p == nil {
		return ""
	}
	text, _ := json.Marshal(p) // It was decoded from JSON.
	return resource.Sum(text)[:16]
}

// RenewsCertificate reports whether a step is of those that a routine renewal of certificates takes.
func RenewsCertificate(s plan.Step) bool {
	return strings.HasPrefix(s.Key.Name, components.PKIDir) || strings.HasSuffix(s.Key.Name, renewal.Component{}.Name()+".timer") || s.Key.Name == components.IdentityPath
}

// reviewedContent returns what must stay the same in a resource between the review and the run.
func reviewedContent(r resource.Resource, provisional bool) []string {
	switch r := r.(type) {
	case resource.Release:
		return []string{r.Digest(), string(r.Values)}
	case resource.Manifest:
		if r.Helm || provisional && r.Source == "" { // A chart can render random values. Its release stands for it.
			return nil
		}
	case resource.Unit, resource.Reload, resource.Record: // They follow from files that have their own steps.
		return nil
	case resource.Artifact, resource.Image:
	default:
		if provisional {
			return nil
		}
	}
	return []string{r.Digest()}
}

// digestKeys returns nil for a cluster that does not exist yet.
func (r *Run) digestKeys() *pki.Secrets {
	if r.Prepared.Fresh {
		return nil
	}
	return r.Model().Secrets
}

func (r *Run) keyedDigest(content []string) string { return keyedDigest(r.digestKeys(), content) }

// keyedDigest hashes content with a key of the cluster, so that a reader of the plan cannot test guesses of a password.
func keyedDigest(keys *pki.Secrets, content []string) string {
	if len(content) == 0 || keys == nil {
		return ""
	}
	mac := hmac.New(sha256.New, keys.ServiceAccount().KeyPEM.Reveal())
	mac.Write([]byte("saved plan " + resource.SumStrings(content...)))
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

// allows reports whether a change is the same as a reviewed one, or what remains of it after an interruption.
func (c SavedChange) allows(now SavedChange) bool {
	writes := func(v plan.Verb) bool { return v == plan.Create || v == plan.Update }
	sameVerb := c.Verb == now.Verb || c.Verb == plan.Restart && now.Verb == plan.Start ||
		writes(c.Verb) && writes(now.Verb) && c.Digest != "" && (c.Verb == plan.Create || c.Before != nil)
	return sameVerb && (c.Digest == "" || c.Digest == now.Digest)
}

// showed reports whether the review has shown every live value that a change overwrites.
func (c SavedChange) showed(now SavedChange) bool {
	return c.Before == nil || !slices.ContainsFunc(now.Before, func(value string) bool { return !slices.Contains(c.Before, value) })
}

func (c SavedChange) key() [3]string { return [3]string{c.Host, c.Kind, c.Name} }

// newHosts returns the hosts whose installation was reviewed. A plan cannot inspect a machine that it starts or adopts, and
// shows it as empty. Such a machine counts only if it is among the hosts that turn out to be empty.
func (p *SavedPlan) newHosts(empty []inventory.Host) []string {
	out := slices.Clone(p.NewHosts)
	for _, c := range p.Changes {
		starts := c.Kind == "host" && (c.Verb == plan.Verb(provision.Start) || c.Verb == plan.Verb(provision.Adopt))
		if starts && slices.ContainsFunc(empty, func(h inventory.Host) bool { return h.Name == c.Name }) {
			out = append(out, c.Name)
		}
	}
	return out
}

func (p *SavedPlan) changesHost(name string) bool {
	return slices.ContainsFunc(p.Changes, func(c SavedChange) bool { return c.Host == name })
}

// sameSpec reports whether a spec has the settings with which the plan was made.
func (p *SavedPlan) sameSpec(s *spec.Cluster) bool {
	return p.SpecSHA256 == s.Hash || p.SettingsSHA256 == redact.SettingsHash(s)
}

// check returns an error if a run would do anything that the saved plan does not allow. A nil plan allows everything.
func (p *SavedPlan) check(r *Run) error {
	if p == nil {
		return nil
	}
	c := r.Model()
	if err := p.checkSpec(r.Spec, r.digestKeys()); err != nil {
		return err
	}
	changes := r.savedChanges(false)
	if len(changes) > 0 && slices.Contains(r.Prepared.UsedPlans(), p.ID()) {
		return p.refuse(c.Spec, "it was already applied, and the cluster or the spec has changed since")
	}
	sameSecrets := p.UID == "" || p.InlineSecrets == r.keyedDigest(redact.InlineSecrets(c.Spec))
	if p.SpecSHA256 != "" && (!p.sameSpec(r.Spec) || !sameSecrets) && len(changes) > 0 {
		return p.refuse(c.Spec, "it changes machines or adds hosts, and the spec has changed since")
	}
	impact := r.impact()
	newHosts := p.newHosts(impact.Added)
	reviewed := map[[3]string][]SavedChange{}
	for _, c := range p.Changes {
		reviewed[c.key()] = append(reviewed[c.key()], c)
	}
	_, resumes := pending.Find(r.Unfinished, pending.StoppedRollout)
	var more []string
	for _, now := range changes {
		same := reviewed[now.key()]
		text := strings.TrimPrefix(now.Host+": "+now.title, ": ")
		switch {
		case slices.ContainsFunc(same, func(c SavedChange) bool { return c.allows(now) && c.showed(now) }):
		case slices.Contains(newHosts, cmp.Or(now.Host, now.Name)) && now.Verb != plan.Verb(provision.Replace): // An earlier run has set it up in part.
		case resumes && now.Verb == plan.Uncordon && p.changesHost(now.Host): // The interrupted run has cordoned it for a reboot.
		case slices.ContainsFunc(same, func(c SavedChange) bool { return c.allows(now) }):
			more = append(more, text+" (over a change that was made after the review)")
		case slices.ContainsFunc(same, func(c SavedChange) bool { return c.Verb == now.Verb }):
			more = append(more, text+" (with other content)")
		default:
			more = append(more, text)
		}
	}
	if len(more) > 0 {
		return p.refuse(c.Spec, "the run would also do this: "+prose.Few(more))
	}
	if len(changes) == 0 {
		return nil
	}
	for _, name := range r.Spec.SkipFlags {
		if p.Safeguards[skipPrefix+name] == "" {
			return session.WithCode("stale-plan", remedy.With(remedy.Refuse("the saved plan of cluster %q does not allow --skip-check %s", p.Cluster, name),
				remedy.Do("save and review a plan that skips the check").Run("clusterctl", "plan", c.Spec.Path, "--skip-check", name, "--out", "FILE")))
		}
	}
	if weaker := weakened(p.Safeguards, r.safeguards()); len(weaker) > 0 {
		return p.refuse(c.Spec, "these safeguards differ from the reviewed ones: "+prose.Few(weaker))
	}
	impact.OfSteps, impact.OfContent = nil, nil // The steps were compared above.
	impact.Added = slices.DeleteFunc(impact.Added, func(h inventory.Host) bool { return slices.Contains(newHosts, h.Name) })
	if resumes {
		impact.Outages = nil // The run waits for the replicas that the interrupted drain has evicted.
	}
	if more := session.Beyond(r.filtered(impact.Effects()), p.Impact); len(more) > 0 {
		return p.refuse(c.Spec, "the impact is larger than the reviewed one: "+prose.Few(more))
	}
	return nil
}

// maxUsedPlans limits the size of the identity.
const maxUsedPlans = 100

// UseUp records that a run has applied all of the plan, so that another run cannot undo a later rollback with it.
func (p *SavedPlan) UseUp(dir *state.Dir) error {
	if p == nil || len(p.Changes) == 0 {
		return nil
	}
	id, _, err := dir.Identity()
	if err != nil || slices.Contains(id.UsedPlans, p.ID()) {
		return err
	}
	id.UsedPlans = append(id.UsedPlans[max(0, len(id.UsedPlans)+1-maxUsedPlans):], p.ID())
	return dir.SaveIdentity(id)
}

// unneeded returns a warning that names the reviewed steps that a run of the whole spec does not take.
func (p *SavedPlan) unneeded(r *Run) []finding.Finding {
	if p == nil || !r.Intent.Whole() || len(r.Model().Untouched) > 0 {
		return nil
	}
	planned := map[[3]string]bool{}
	for _, c := range r.savedChanges(false) {
		planned[c.key()] = true
	}
	var gone []string
	for _, c := range p.Changes {
		if !planned[c.key()] {
			gone = append(gone, strings.TrimPrefix(fmt.Sprintf("%s: %s %s %s", c.Host, c.Verb, c.Kind, c.Name), ": "))
		}
	}
	if len(gone) == 0 {
		return nil
	}
	return []finding.Finding{{Check: finding.SavedPlan, Code: "unneeded-steps", Severity: finding.SeverityWarning,
		Message: "the run omits these reviewed steps, which are already applied or no longer follow from the spec: " + prose.AtMost(10, gone)}}
}

// checkInspected returns an error if phases would apply an object that could not be inspected, and so was not compared
// with the saved plan. A nil plan allows everything.
func (p *SavedPlan) checkInspected(planned []engine.Planned) error {
	if p == nil {
		return nil
	}
	for step := range engine.Each(planned) {
		if kind := step.Key.Kind; step.Verb == plan.Check && (kind == resource.KindManifest || kind == resource.KindRelease) {
			return remedy.With(fmt.Errorf("cannot compare the run with the saved plan of cluster %q, because this step's result is unknown: %s", p.Cluster, step.Describe()),
				remedy.Do("when the Kubernetes API responds, run the same command again"))
		}
	}
	return nil
}

func (p *SavedPlan) refuse(s *spec.Cluster, why string) error {
	return session.WithCode("stale-plan", remedy.With(remedy.Refuse("the saved plan of cluster %q does not apply: %s", p.Cluster, why),
		remedy.Do("save and review a new plan").Run("clusterctl", "plan", s.Path, "--out", "FILE")))
}
